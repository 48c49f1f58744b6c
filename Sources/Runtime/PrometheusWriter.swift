// Metric families to the text that Prometheus scrapes: exposition format 0.0.4, or OpenMetrics 1.0, which has exemplars. Serving it is the
// admin listener's.

/// Appends families to bytes that are kept from one scrape to the next.
public struct PrometheusWriter: Sendable {
  public enum Format: Sendable {
    case text, openMetrics

    /// The media type of what is written.
    public var contentType: String {
      switch self {
      case .text: "text/plain; version=0.0.4; charset=utf-8"
      case .openMetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8"
      }
    }
  }

  public private(set) var bytes: [UInt8] = []
  public let format: Format

  public init(_ format: Format = .text) { self.format = format }

  /// Ends the text; nothing follows.
  public mutating func finish() { if format == .openMetrics { put("# EOF\n") } }

  /// Empties the writer and keeps its memory.
  public mutating func removeAll() { bytes.removeAll(keepingCapacity: true) }

  public mutating func write(_ families: [MetricFamily]) {
    for family in families { write(family) }
  }

  public mutating func write(_ family: MetricFamily) {
    // In OpenMetrics the ending is that of a counter's samples.
    let name =
      format == .openMetrics && family.kind == .counter && family.name.hasSuffix("_total") ? family.name.dropLast(6) : family.name[...]
    put("# HELP ")
    put(name)
    put(" ")
    putEscaped(family.help, quotes: format == .openMetrics)
    put("\n# TYPE ")
    put(name)
    put(" ")
    put(typeName(family.kind))
    put("\n")
    for series in family.series {
      switch series.value {
      case .counter(let value): putSample(family.name, "", series.labels, nil, String(value))
      case .gauge(let value): putSample(family.name, "", series.labels, nil, String(value))
      case .real(let value): putSample(family.name, "", series.labels, nil, String(value))
      case .histogram(let snapshot): putHistogram(family, series, snapshot)
      }
    }
  }

  private func typeName(_ kind: MetricKind) -> String {
    switch kind {
    case .counter: "counter"
    case .gauge: "gauge"
    case .histogram: "histogram"
    }
  }

  private mutating func putHistogram(_ family: MetricFamily, _ series: MetricSeries, _ snapshot: HistogramSnapshot) {
    guard case .histogram(_, let ladder) = family.kind else { return }
    for (i, count) in snapshot.cumulative(ladder).enumerated() {
      let bound =
        format == .text ? scaled(ladder.bounds[i], ladder) : (Double(ladder.bounds[i]) / Double(ladder.unitsPerExported)).description
      putSample(family.name, "_bucket", series.labels, bound, String(count), exemplar(series, i, ladder))
    }
    let total = String(snapshot.total)
    putSample(family.name, "_bucket", series.labels, "+Inf", total, exemplar(series, ladder.bounds.count, ladder))
    putSample(family.name, "_sum", series.labels, nil, scaled(snapshot.sum, ladder))
    putSample(family.name, "_count", series.labels, nil, total)
  }

  /// What follows a bucket's count.
  private func exemplar(_ series: MetricSeries, _ bucket: Int, _ ladder: HistogramLadder) -> String {
    guard format == .openMetrics, bucket < series.exemplars.count, let exemplar = series.exemplars[bucket] else { return "" }
    let labels = exemplar.labels.labels.map { "\($0.name)=\"\($0.value)\"" }.joined(separator: ",")
    return " # {\(labels)} \(scaled(exemplar.value, ladder)) \(Double(exemplar.time.nanoseconds / 1_000_000) / 1000)"
  }

  private func scaled(_ value: UInt64, _ ladder: HistogramLadder) -> String {
    let (quotient, remainder) = value.quotientAndRemainder(dividingBy: ladder.unitsPerExported)
    return remainder == 0 ? String(quotient) : (Double(value) / Double(ladder.unitsPerExported)).description
  }

  private mutating func putSample(
    _ name: String, _ suffix: String, _ labels: MetricLabels, _ bound: String?, _ value: String, _ exemplar: String = ""
  ) {
    put(name)
    put(suffix)
    if bound != nil || !labels.labels.isEmpty {
      var separator = "{"
      for label in labels.labels {
        put(separator)
        put(label.name)
        put("=\"")
        putEscaped(label.value, quotes: true)
        put("\"")
        separator = ","
      }
      if let bound {
        put(separator)
        put("le=\"")
        put(bound)
        put("\"")
      }
      put("}")
    }
    put(" ")
    put(value)
    put(exemplar)
    put("\n")
  }

  private mutating func put(_ text: some StringProtocol) { bytes.append(contentsOf: text.utf8) }

  /// Help texts escape backslash and line feed, label values the quote too.
  private mutating func putEscaped(_ text: String, quotes: Bool) {
    for byte in text.utf8 {
      switch byte {
      case UInt8(ascii: "\\"): put("\\\\")
      case UInt8(ascii: "\n"): put("\\n")
      case UInt8(ascii: "\"") where quotes: put("\\\"")
      default: bytes.append(byte)
      }
    }
  }
}
