// The names and dimensions of `AWS/Lambda` (Lambda Developer Guide, "Types of metrics for Lambda functions").
import APIModel

extension TrafficMetric {
  static let functionNamespace: String = "AWS/Lambda"

  /// Nil for the metrics of APIs.
  var functionName: String? {
    switch self {
    case .invocations: "Invocations"
    case .functionErrors: "Errors"
    case .duration: "Duration"
    case .throttles: "Throttles"
    case .concurrentExecutions: "ConcurrentExecutions"
    case .event(let metric): metric.rawValue
    case .firewall(let metric): metric.rawValue
    case .count, .clientErrors, .serverErrors, .cacheHits, .cacheMisses, .latency, .integrationLatency, .dataProcessed: nil
    }
  }

  /// The stage of the function's series that has this metric.
  private var group: String? { if case .event(let metric) = self { metric.group } else { nil } }

  /// Nil if the series has no such metric.
  func name(in series: TrafficSeries) -> String? {
    if case .firewall(let metric) = self { return series.firewallMetric == metric ? metric.rawValue : nil }
    return series.kind == .function && series.stage != group ? nil : name(series.kind)
  }

  public static func find(
    _ name: String, _ dimensions: [MetricDimension], in space: String
  ) -> (series: TrafficSeries, metric: TrafficMetric)? {
    if space == namespace { return find(name, dimensions) }
    if let metric = FirewallMetric(rawValue: name) {
      let series: TrafficSeries = TrafficSeries(metric, dimensions: Dictionary(dimensions.map { ($0.name, $0.value) }) { $1 })
      return space == FirewallMetric.namespace ? (series, .firewall(metric)) : nil
    }
    guard space == functionNamespace, let metric = allCases.first(where: { $0.functionName == name }) else { return nil }
    let series = TrafficSeries(
      kind: .function, api: dimensions.first { ["FunctionName", "EventSourceMappingUUID"].contains($0.name) }?.value ?? "",
      stage: metric.group)
    return series.functionDimensionSets.contains(dimensions.sorted { $0.name < $1.name }) ? (series, metric) : nil
  }
}

extension TrafficSeries {
  public var namespace: String {
    firewallMetric != nil ? FirewallMetric.namespace : kind == .function ? TrafficMetric.functionNamespace : TrafficMetric.namespace
  }

  /// The first set is the exported one. The total of all functions has no dimensions.
  var functionDimensionSets: [[MetricDimension]] {
    if firewallMetric != nil { return [firewallDimensions] }
    if api.isEmpty { return [[]] }
    if stage?.hasPrefix(EventMetric.mappingGroup) == true { return [[MetricDimension(name: "EventSourceMappingUUID", value: api)]] }
    let name = MetricDimension(name: "FunctionName", value: api)
    return [[name], [name, MetricDimension(name: "Resource", value: api)]]
  }
}
