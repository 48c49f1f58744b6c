// Owns the names, units and dimensions by which AWS/ApiGateway counts requests, and what a count says of each (API Gateway developer guide,
// "Amazon API Gateway dimensions and metrics", "Working with metrics for HTTP APIs"). Pure.
import APIModel
import Runtime

public enum TrafficMetric: CaseIterable, Hashable, Sendable {
  case count, clientErrors, serverErrors, cacheHits, cacheMisses, latency, integrationLatency, dataProcessed
  case invocations, functionErrors, duration, throttles, concurrentExecutions
  case event(EventMetric)
  case firewall(FirewallMetric)

  public static let allCases: [TrafficMetric] =
    [
      .count, .clientErrors, .serverErrors, .cacheHits, .cacheMisses, .latency, .integrationLatency, .dataProcessed, .invocations,
      .functionErrors, .duration, .throttles, .concurrentExecutions,
    ] + EventMetric.allCases.map(TrafficMetric.event) + FirewallMetric.allCases.map(TrafficMetric.firewall)

  public static let namespace = "AWS/ApiGateway"

  /// nil where APIs of a kind have no such metric. Caches of HTTP APIs are this gateway's own, and have the names of REST APIs'.
  public func name(_ kind: TrafficSeries.Kind) -> String? {
    if kind == .webSocket { return webSocketName }
    if kind == .function { return functionName }
    return switch self {
    case .count: "Count"
    case .clientErrors: kind == .rest ? "4XXError" : "4xx"
    case .serverErrors: kind == .rest ? "5XXError" : "5xx"
    case .cacheHits: "CacheHitCount"
    case .cacheMisses: "CacheMissCount"
    case .latency: "Latency"
    case .integrationLatency: "IntegrationLatency"
    case .dataProcessed: kind == .rest ? nil : "DataProcessed"
    case .invocations, .functionErrors, .duration, .throttles, .concurrentExecutions, .event, .firewall: nil
    }
  }

  private var webSocketName: String? {
    switch self {
    case .count: "MessageCount"
    case .clientErrors: "ClientError"
    case .serverErrors: "ExecutionError"
    case .integrationLatency: "IntegrationLatency"
    // These APIs have no cache; its two places in a count take what they alone have, so that minutes have one format.
    case .cacheHits: "ConnectCount"
    case .cacheMisses: "IntegrationError"
    case .latency, .dataProcessed, .invocations, .functionErrors, .duration, .throttles, .concurrentExecutions, .event, .firewall: nil
    }
  }

  /// What a name and dimensions mean. HTTP and WebSocket APIs share their dimensions, and the name tells them apart.
  public static func find(_ name: String, _ dimensions: [MetricDimension]) -> (series: TrafficSeries, metric: TrafficMetric)? {
    guard let named = TrafficSeries(dimensions: dimensions) else { return nil }
    for kind in named.kind == .http ? [.http, .webSocket] : [named.kind] {
      guard let metric = allCases.first(where: { $0.name(kind) == name }) else { continue }
      return (TrafficSeries(kind: kind, api: named.api, stage: named.stage, operation: named.operation), metric)
    }
    return nil
  }

  public var unit: String {
    switch self {
    case .count, .clientErrors, .serverErrors, .cacheHits, .cacheMisses: "Count"
    case .invocations, .functionErrors, .throttles, .concurrentExecutions, .firewall: "Count"
    case .latency, .integrationLatency, .duration: "Milliseconds"
    case .dataProcessed: "Bytes"
    case .event(let metric): metric.unit
    }
  }

  /// The values that a minute's requests have given.
  public func samples(_ count: TrafficCount) -> MetricSamples {
    switch self {
    case .count, .firewall: .ones(count.requests, of: count.requests)
    case .clientErrors: .ones(count.clientErrors, of: count.requests)
    case .serverErrors: .ones(count.serverErrors, of: count.requests)
    // Their average is a share of all requests; where no cache was asked there is none.
    case .cacheHits: .ones(count.cacheHits, of: count.cacheHits + count.cacheMisses == 0 ? 0 : count.requests)
    case .cacheMisses: .ones(count.cacheMisses, of: count.cacheHits + count.cacheMisses == 0 ? 0 : count.requests)
    // Microseconds, shown as milliseconds.
    case .latency: .values(count.latency, HistogramLayout.trafficLatency, scale: 1000)
    case .integrationLatency: .values(count.integrationLatency, HistogramLayout.trafficLatency, scale: 1000)
    case .dataProcessed: .values(count.bytes, HistogramLayout.trafficBytes, scale: 1)
    case .event(let metric): metric.samples(count)
    case .invocations: .ones(count.invocations, of: count.invocations)
    case .functionErrors: .ones(count.functionErrors, of: count.invocations)
    case .duration: .values(count.durations, HistogramLayout.trafficLatency, scale: 1000)
    case .throttles: .ones(count.throttles, of: count.invocations &+ count.throttles)
    case .concurrentExecutions: .values(count.concurrency, HistogramLayout.trafficLatency, scale: 1)
    }
  }
}

/// A dimension of a metric.
public struct MetricDimension: Hashable, Sendable {
  public var name: String
  public var value: String
}

extension TrafficSeries {
  var dimensions: [MetricDimension] {
    if kind == .function { return functionDimensionSets[0] }
    var all = [MetricDimension(name: kind == .rest ? "ApiName" : "ApiId", value: api)]
    if let stage { all.append(MetricDimension(name: "Stage", value: stage)) }
    guard let operation else { return all }
    if kind == .webSocket { return all + [MetricDimension(name: "Route", value: operation)] }
    // `$default` stands for both.
    let parts = operation.split(separator: " ", maxSplits: 1).map(String.init)
    return all + [
      MetricDimension(name: "Method", value: parts.first ?? ""), MetricDimension(name: "Resource", value: parts.last ?? ""),
    ]
  }

  /// All by which it is listed: the routes of HTTP APIs also by `Route`.
  var dimensionSets: [[MetricDimension]] {
    if kind == .function { return functionDimensionSets }
    guard kind == .http, let operation else { return [dimensions] }
    return [dimensions, dimensions.prefix(2) + [MetricDimension(name: "Route", value: operation)]]
  }

  /// The series that dimensions name, in whatever order; nil where there can be none.
  public init?(dimensions: [MetricDimension]) {
    func value(_ name: String) -> String? { dimensions.first { $0.name == name }?.value }
    let names = Set(dimensions.map(\.name))
    guard names.count == dimensions.count else { return nil }
    let isREST = names.contains("ApiName")
    guard let api = value(isREST ? "ApiName" : "ApiId") else { return nil }
    let kind: Kind = isREST ? .rest : .http
    switch names.subtracting([isREST ? "ApiName" : "ApiId"]) {
    case []: self.init(kind: kind, api: api)
    case ["Stage"]: self.init(kind: kind, api: api, stage: value("Stage"))
    case ["Stage", "Route"] where !isREST:
      // AWS's older guide names the routes of HTTP APIs so too; theirs have a path.
      let route = value("Route")!
      self.init(kind: route.contains(" /") || route == "$default" ? .http : .webSocket, api: api, stage: value("Stage"), operation: route)
    case ["Stage", "Method", "Resource"]:
      let (method, resource) = (value("Method")!, value("Resource")!)
      self.init(kind: kind, api: api, stage: value("Stage"), operation: method == resource ? method : "\(method) \(resource)")
    case _: return nil
    }
  }
}
