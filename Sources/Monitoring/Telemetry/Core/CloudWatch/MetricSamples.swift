// Owns the statistics of CloudWatch over the values of some time (CloudWatch user guide, "CloudWatch statistics definitions"). Pure.
import Runtime

/// How often a metric had which values.
public struct MetricSamples: Equatable, Sendable {
  /// From the least value to the greatest.
  public private(set) var values: [(value: Double, count: UInt64)] = []
  /// More exact than the values are.
  public private(set) var sum: Double = 0

  public static func == (left: MetricSamples, right: MetricSamples) -> Bool {
    left.sum == right.sum && left.values.elementsEqual(right.values) { $0 == $1 }
  }

  /// Of each of `total` requests 1 or 0.
  public static func ones(_ ones: UInt64, of total: UInt64) -> MetricSamples {
    var samples = MetricSamples()
    if total > ones { samples.values.append((0, total - ones)) }
    if ones > 0 { samples.values.append((1, ones)) }
    samples.sum = Double(ones)
    return samples
  }

  /// - Parameter scale: how many of the counted units are one of the metric's.
  public static func values(_ distribution: Distribution, _ layout: HistogramLayout, scale: Double) -> MetricSamples {
    var samples = MetricSamples()
    samples.values = distribution.cells.compactMap { cell in
      if cell.index >= UInt16(layout.cellCount) { return nil }
      // The middle of what is counted together: at most half its width from the truth.
      let (low, high) = (layout.lowest(at: Int(cell.index)), layout.highest(at: Int(cell.index)))
      return ((Double(low) + Double(high)) / 2 / scale, cell.count)
    }
    samples.sum = Double(distribution.sum) / scale
    return samples
  }

  /// The same with fewer values: neighbours become one at their common mean.
  func reduced(to valuesMax: Int) -> MetricSamples {
    if values.count <= valuesMax { return self }
    var reduced = self
    let width = (values.count + valuesMax - 1) / valuesMax
    reduced.values = stride(from: 0, to: values.count, by: width).map { start in
      let group = values[start..<min(start + width, values.count)]
      let count = group.reduce(0) { $0 + $1.count }
      return (group.reduce(0) { $0 + $1.value * Double($1.count) } / Double(count), count)
    }
    return reduced
  }

  public var total: UInt64 { values.reduce(0) { $0 &+ $1.count } }

  public func value(of statistic: MetricStatistic) -> Double? {
    guard let first = values.first, let last = values.last else { return nil }
    let total = total
    switch statistic {
    case .sampleCount: return Double(total)
    case .sum: return sum
    case .average: return sum / Double(total)
    case .minimum: return first.value
    case .maximum: return last.value
    case .percentile(let percent):
      // One step down: binary fractions make 99.9 % of 1,000 a little more than 999.
      var rank = min(max(1, UInt64((percent.nextDown / 100 * Double(total)).rounded(.up))), total)
      for (value, count) in values {
        if rank <= count { return value }
        rank -= count
      }
      return last.value
    case .trimmed(let kind, let bounds): return trimmed(kind, bounds)
    }
  }

  /// What the values between two bounds come to.
  private func trimmed(_ kind: MetricStatistic.Trimmed, _ bounds: MetricStatistic.Bounds) -> Double? {
    let total = Double(total)
    var (count, sum, before) = (0.0, 0.0, 0.0)
    var edges: (low: Double, high: Double)?
    for (value, number) in values {
      let number = Double(number)
      // Of values that are counted together, the part within.
      let inside =
        bounds.isPercent
        ? max(0, min(before + number, total * bounds.high / 100) - max(before, total * bounds.low / 100))
        : value > bounds.low && value <= bounds.high ? number : 0
      before += number
      if inside <= 0 { continue }
      (count, sum) = (count + inside, sum + inside * value)
      edges = (edges?.low ?? value, value)
    }
    switch kind {
    case .mean: return count > 0 ? sum / count : nil
    case .count: return count
    case .sum: return sum
    case .rank: return 100 * count / total
    case .winsorized:
      // What lies outside counts as the nearest value within.
      guard let edges else { return nil }
      let below = bounds.isPercent ? total * bounds.low / 100 : values.reduce(0) { $0 + ($1.value <= bounds.low ? Double($1.count) : 0) }
      return (sum + below * edges.low + max(0, total - count - below) * edges.high) / total
    }
  }
}

public enum MetricStatistic: Hashable, Sendable {
  case sampleCount, average, sum, minimum, maximum
  /// 0 to 100.
  case percentile(Double)
  /// `tm99`, `TC(0.005:0.03)`, `PR(:300)`
  case trimmed(Trimmed, Bounds)

  public enum Trimmed: String, Hashable, Sendable {
    case mean = "tm"
    case winsorized = "wm"
    case count = "tc"
    case sum = "ts"
    case rank = "pr"
  }

  /// Of values, or of their ranks in per cent.
  public struct Bounds: Hashable, Sendable {
    var low: Double
    var high: Double
    var isPercent: Bool
  }

  /// Reads `Sum`, or `p99.9`.
  public init?(_ text: String) {
    switch text {
    case "SampleCount": self = .sampleCount
    case "Average": self = .average
    case "Sum": self = .sum
    case "Minimum": self = .minimum
    case "Maximum": self = .maximum
    case "IQM": self = .trimmed(.mean, Bounds(low: 25, high: 75, isPercent: true))
    case _:
      let digits = text.drop { !$0.isNumber && $0 != "(" }
      let name = text[..<digits.startIndex].lowercased()
      if name == "p", let percent = MetricStatistic.percent(digits) {
        self = .percentile(percent)
      } else if let kind = Trimmed(rawValue: name), let bounds = MetricStatistic.bounds(digits, of: kind) {
        self = .trimmed(kind, bounds)
      } else {
        return nil
      }
    }
  }

  private static func number(_ text: Substring) -> Double? {
    text.utf8.allSatisfy { $0 == 0x2E || (0x30...0x39).contains($0) } ? Double(text) : nil
  }

  private static func percent(_ text: Substring) -> Double? { number(text).flatMap { (0...100).contains($0) ? $0 : nil } }

  /// `99`, `(10%:90%)`, `(150:)`
  private static func bounds(_ text: Substring, of kind: Trimmed) -> Bounds? {
    if !text.hasPrefix("(") { return kind == .rank ? nil : percent(text).map { Bounds(low: 0, high: $0, isPercent: true) } }
    let parts = text.dropFirst().dropLast().split(separator: ":", omittingEmptySubsequences: false)
    guard text.hasSuffix(")"), parts.count == 2, parts[0] != "" || parts[1] != "" else { return nil }
    let isPercent = parts.contains { $0.hasSuffix("%") }
    if isPercent && kind == .rank { return nil }
    var ends = [0, isPercent ? 100 : Double.infinity]
    for (i, part) in parts.enumerated() where part != "" {
      guard part.hasSuffix("%") == isPercent, let value = isPercent ? percent(part.dropLast()) : number(part) else { return nil }
      ends[i] = value
    }
    // Values from the least on are above nothing.
    return ends[0] < ends[1] ? Bounds(low: !isPercent && parts[0] == "" ? -1 : ends[0], high: ends[1], isPercent: isPercent) : nil
  }
}
