// Owns what metrics are called in answers: labels, and what they may say of their metric (CloudWatch user guide, "Using dynamic labels").
// Pure.
import Runtime

/// The name of a metric's values, and what a label may ask of it.
struct MetricLabel: Equatable, Sendable {
  var text = ""
  /// By the names that `PROP` has for them, such as `MetricName` and `Dim.Stage`.
  private var properties: [MetricDimension] = []

  init(_ text: String = "") { self.text = text }

  init(_ text: String, _ query: MetricQuery, _ statistic: MetricStatistic) {
    self.text = text
    guard let series = query.series, let name = query.metric?.name(series.kind) else { return }
    properties = [
      MetricDimension(name: "Namespace", value: series.namespace), MetricDimension(name: "MetricName", value: name),
      MetricDimension(name: "Stat", value: statistic.name), MetricDimension(name: "Period", value: String(query.period * 60)),
    ]
    properties += series.dimensions.map { MetricDimension(name: "Dim.\($0.name)", value: $0.value) }
  }

  /// Of a label in a call; what is filled in ends soon behind as many.
  static let bytesMax = 1024

  /// A label as its call has it, with what it asks for: `${PROP('Dim.Stage')} ${MAX}`. What is not known stays as it stands.
  func filling(_ template: String, _ points: MetricPoints) -> String {
    var (filled, rest) = ("", template[...])
    while let start = rest.firstRange(of: "${"), let end = rest[start.upperBound...].firstIndex(of: "}") {
      if filled.utf8.count > MetricLabel.bytesMax { return filled }
      let asked = rest[start.upperBound..<end]
      filled += rest[..<start.lowerBound] + (value(asked, points) ?? "${\(asked)}")
      rest = rest[rest.index(after: end)...]
    }
    return filled + rest
  }

  static func isDynamic(_ template: String) -> Bool { template.firstRange(of: "${") != nil }

  private func value(_ asked: Substring, _ points: MetricPoints) -> String? {
    if asked.hasPrefix("PROP('"), asked.hasSuffix("')") {
      let name = asked.dropFirst(6).dropLast(2)
      return properties.first { $0.name == name }?.value
    }
    let values = points.filter(\.value.isFinite)
    let sum = values.reduce(0) { $0 + $1.value }
    let number: Double? =
      switch asked {
      case "SUM": sum
      case "AVG": values.isEmpty ? nil : sum / Double(values.count)
      case "MIN": values.values.min()
      case "MAX": values.values.max()
      case "FIRST": values.min { $0.key < $1.key }?.value
      case "LAST": values.max { $0.key < $1.key }?.value
      case "DATAPOINT_COUNT": Double(values.count)
      case _: nil
      }
    if asked == "LABEL" { return text }
    return number.map { value in
      let rounded = (value * 1000).rounded() / 1000
      return rounded == rounded.rounded() && abs(rounded) < 1e15 ? String(Int64(rounded)) : String(rounded)
    }
  }
}

extension MetricStatistic {
  /// As it is asked for.
  public var name: String {
    func text(_ value: Double) -> String { value == value.rounded() && abs(value) < 1e15 ? String(Int64(value)) : String(value) }
    switch self {
    case .sampleCount: return "SampleCount"
    case .average: return "Average"
    case .sum: return "Sum"
    case .minimum: return "Minimum"
    case .maximum: return "Maximum"
    case .percentile(let percent): return "p\(text(percent))"
    case .trimmed(let kind, let bounds):
      let sign = bounds.isPercent ? "%" : ""
      func end(_ value: Double) -> String { value.isFinite && value >= 0 ? text(value) + sign : "" }
      return "\(kind.rawValue.uppercased())(\(end(bounds.low)):\(end(bounds.high)))"
    }
  }
}
