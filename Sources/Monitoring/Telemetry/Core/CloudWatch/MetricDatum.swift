// Owns a minute of one metric as it goes out of the house: to CloudWatch's PutMetricData, and as embedded metric format (CloudWatch user
// guide, "Specification: Embedded metric format"; distributions as the OpenTelemetry collector writes them). Pure.
import APIModel
import Runtime

public struct MetricDatum: Equatable, Sendable {
  public var name: String
  public var unit: String
  /// At most as many values as it was cut to.
  public var samples: MetricSamples

  /// What a minute of a series says, metric by metric.
  /// - Parameter valuesMax: of each metric; neighbours become one beyond.
  public static func all(_ series: TrafficSeries, _ count: TrafficCount, valuesMax: Int) -> [MetricDatum] {
    TrafficMetric.allCases.compactMap { metric in
      guard let name = metric.name(in: series), case let samples = metric.samples(count), samples.total > 0 else { return nil }
      return MetricDatum(name: name, unit: metric.unit, samples: samples.reduced(to: valuesMax))
    }
  }

  /// A `MetricDatum` of PutMetricData.
  public func value(_ series: TrafficSeries, minute: UInt32) -> JSONValue {
    .object([
      JSONMember("MetricName", .string(name)), JSONMember("Unit", .string(unit)),
      JSONMember("Timestamp", JSONValue(UInt64(minute) * 60)),
      JSONMember(
        "Dimensions",
        .array(
          series.dimensions.map { .object([JSONMember("Name", .string($0.name)), JSONMember("Value", .string($0.value))]) })),
      JSONMember("Values", .array(samples.values.map { JSONValue($0.value) })),
      JSONMember("Counts", .array(samples.values.map { JSONValue($0.count) })),
    ])
  }
}

/// The lines of embedded metric format.
public enum EmbeddedMetrics {
  /// As many as an array of the format has.
  public static let valuesMax = 100

  /// A line for a minute of a series, without its end.
  /// - Parameter group: without one the CloudWatch agent drops the line (user guide, "Embedded metric format specification").
  public static func line(
    _ series: TrafficSeries, _ count: TrafficCount, minute: UInt32, namespace: String, group: String, node: String
  ) -> String {
    var count: TrafficCount = count
    if series.kind == .function { count.concurrency = Distribution(peak: count.peakConcurrency) }
    let data = MetricDatum.all(series, count, valuesMax: valuesMax)
    let dimensions = series.dimensions
    let directive = JSONValue.object([
      JSONMember("Namespace", .string(namespace)), JSONMember("Dimensions", .array([.array(dimensions.map { .string($0.name) })])),
      JSONMember("Metrics", .array(data.map { .object([JSONMember("Name", .string($0.name)), JSONMember("Unit", .string($0.unit))]) })),
    ])
    let head = JSONValue.object([
      JSONMember("Timestamp", JSONValue(UInt64(minute) * 60_000)), JSONMember("LogGroupName", .string(group)),
      JSONMember("CloudWatchMetrics", .array([directive])),
    ])
    return JSONValue.object(
      [JSONMember("_aws", head), JSONMember("node", .string(node))] + dimensions.map { JSONMember($0.name, .string($0.value)) }
        + data.map { JSONMember($0.name, distribution($0.samples)) }
    ).text()
  }

  private static func distribution(_ samples: MetricSamples) -> JSONValue {
    let values = samples.values
    return .object([
      JSONMember("Values", .array(values.map { JSONValue($0.value) })), JSONMember("Counts", .array(values.map { JSONValue($0.count) })),
      JSONMember("Max", JSONValue(values.last?.value ?? 0)), JSONMember("Min", JSONValue(values.first?.value ?? 0)),
      JSONMember("Count", JSONValue(samples.total)), JSONMember("Sum", JSONValue(samples.sum)),
    ])
  }
}
