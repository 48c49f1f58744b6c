// Owns how metrics look to a collector: counters as monotonic sums, gauges, and histograms in the buckets that Prometheus sees, all of
// them since the node began (OpenTelemetry metrics data model, "Cumulative temporality"). Pure.
import Runtime

public enum MetricText {
  private static let cumulative: JSONValue = 2

  /// A message with all metrics.
  /// - Parameter start: when counting began.
  public static func message(_ families: [MetricFamily], _ resource: TelemetryResource, since start: WallTime, at now: WallTime) -> [UInt8]
  {
    let (head, end) = TelemetryText.Signal.metrics.frame(resource)
    var writer = JSONWriter()
    for (i, family) in families.enumerated() {
      if i > 0 { writer.write(raw: ",") }
      writer.write(
        metric(family, [JSONMember("startTimeUnixNano", TelemetryText.time(start)), JSONMember("timeUnixNano", TelemetryText.time(now))]))
    }
    return head + writer.bytes + end
  }

  private static func metric(_ family: MetricFamily, _ times: [JSONMember]) -> JSONValue {
    let points = JSONValue.array(
      family.series.map { series in
        let labels = TelemetryText.attributes(series.labels.labels.map { ($0.name, .string($0.value)) })
        return .object([JSONMember("attributes", labels)] + times + values(series.value, family.kind))
      })
    let data: JSONMember =
      switch family.kind {
      case .counter: JSONMember("sum", ["aggregationTemporality": cumulative, "isMonotonic": true, "dataPoints": points])
      case .gauge: JSONMember("gauge", ["dataPoints": points])
      case .histogram: JSONMember("histogram", ["aggregationTemporality": cumulative, "dataPoints": points])
      }
    return .object([JSONMember("name", .string(family.name)), JSONMember("description", .string(family.help)), data])
  }

  private static func values(_ value: MetricValue, _ kind: MetricKind) -> [JSONMember] {
    switch value {
    case .counter(let count): return [JSONMember("asInt", .string(String(count)))]
    case .gauge(let level): return [JSONMember("asInt", .string(String(level)))]
    case .real(let value): return [JSONMember("asDouble", JSONValue(value))]
    case .histogram(let buckets):
      guard case .histogram(_, let ladder) = kind else { return [] }
      let unit = Double(ladder.unitsPerExported)
      var (seen, counts) = (UInt64(0), [JSONValue]())
      for count in buckets.cumulative {
        counts.append(.string(String(count - seen)))
        seen = count
      }
      return [
        JSONMember("count", .string(String(buckets.total))), JSONMember("sum", JSONValue(Double(buckets.sum) / unit)),
        JSONMember("bucketCounts", .array(counts)),
        JSONMember("explicitBounds", .array(ladder.bounds.map { JSONValue(Double($0) / unit) })),
      ]
    }
  }
}
