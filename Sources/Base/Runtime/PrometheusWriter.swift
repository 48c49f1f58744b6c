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
      format == .openMetrics && family.kind == .counter && family.name.hasSuffix("_total") ? String(family.name.dropLast(6)) : family.name
    put("# HELP ")
    put(name)
    put(" ")
    putEscaped(family.help, quotes: format == .openMetrics)
    put("\n# TYPE ")
    put(name)
    put(" ")
    put(typeName(family.kind))
    put("\n")
    if case .histogram(_, let ladder) = family.kind { return putHistograms(family, ladder) }
    for series in family.series {
      switch series.value {
      case .counter(let value): putSample(family.name, series.labels, String(value))
      case .gauge(let value): putSample(family.name, series.labels, String(value))
      case .real(let value): putSample(family.name, series.labels, String(value))
      case .histogram: break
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

  /// Buckets are most of a scrape: their bounds are spelled once for a family, what stands before those once for a series.
  private mutating func putHistograms(_ family: MetricFamily, _ ladder: HistogramLadder) {
    let bounds = ladder.bounds.map { format == .text ? scaled($0, ladder) : (Double($0) / Double(ladder.unitsPerExported)).description }
    let ends = (bounds + ["+Inf"]).map { Array("le=\"\($0)\"} ".utf8) }
    let (bucketName, sumName, countName) = (family.name + "_bucket{", family.name + "_sum", family.name + "_count")
    var start = PrometheusWriter(format)
    for series in family.series {
      guard case .histogram(let buckets) = series.value else { continue }
      start.removeAll()
      start.put(bucketName)
      start.putLabels(series.labels)
      for (bucket, count) in buckets.cumulative.enumerated() {
        bytes += start.bytes
        bytes += ends[bucket]
        put(String(count))
        if !series.exemplars.isEmpty { put(exemplar(series, bucket, ladder)) }
        bytes.append(UInt8(ascii: "\n"))
      }
      putSample(sumName, series.labels, scaled(buckets.sum, ladder))
      putSample(countName, series.labels, String(buckets.total))
    }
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

  private mutating func putSample(_ name: String, _ labels: MetricLabels, _ value: String) {
    put(name)
    if !labels.labels.isEmpty {
      put("{")
      putLabels(labels)
      bytes[bytes.count - 1] = UInt8(ascii: "}")
    }
    put(" ")
    put(value)
    put("\n")
  }

  /// Each with a comma behind it.
  private mutating func putLabels(_ labels: MetricLabels) {
    for label in labels.labels {
      put(label.name)
      put("=\"")
      putEscaped(label.value, quotes: true)
      put("\",")
    }
  }

  private mutating func put(_ text: String) {
    var text = text
    text.withUTF8 { bytes.append(contentsOf: $0) }
  }

  /// Help texts escape backslash and line feed, label values the quote too.
  private mutating func putEscaped(_ text: String, quotes: Bool) {
    var text = text
    let isPlain = text.withUTF8 { $0.allSatisfy { $0 != UInt8(ascii: "\\") && $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\"") } }
    if isPlain { return put(text) }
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
