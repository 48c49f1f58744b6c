// The response to `/apis`: recent traffic by API, stage and route, summed over all nodes.
import APIModel
import Gateway
import Proxy
import Runtime
import Telemetry

enum TrafficViews {
  /// How far back `/apis` looks at most.
  static let minutesMax: UInt32 = 180

  /// - Parameters:
  ///   - series: what had requests in that time.
  ///   - from: the first minute, since 1970; `through` is the last.
  static func apis(_ series: [TrafficSeries], _ found: ClusterTraffic, from: UInt32, through: UInt32) -> JSONValue {
    var counts: [UInt64: TrafficCount] = [:]
    var timelines: [UInt64: [UInt64]] = [:]
    var errors: [UInt64: [UInt64]] = [:]
    for (key, count) in found.withoutSocketEvents(of: series).minutes where key.minute >= from && key.minute <= through {
      counts[key.series, default: TrafficCount()].add(count)
      let line = [UInt64](repeating: 0, count: Int(through - from + 1))
      timelines[key.series, default: line][Int(key.minute - from)] += count.requests
      errors[key.series, default: line][Int(key.minute - from)] += count.serverErrors
    }
    func summary(_ series: TrafficSeries, _ name: String, _ more: [JSONMember] = []) -> JSONValue {
      let number = series.number
      let count = counts[number] ?? TrafficCount()
      return .object(
        [JSONMember("name", .string(name))] + numbers(count)
          + [
            JSONMember("by_minute", .array((timelines[number] ?? []).map { JSONValue($0) })),
            JSONMember("errors_by_minute", .array((errors[number] ?? []).map { JSONValue($0) })),
          ] + more)
    }
    let known = series.filter { $0.kind != .function }.sorted {
      ($0.api, $0.stage ?? "", $0.operation ?? "") < ($1.api, $1.stage ?? "", $1.operation ?? "")
    }
    let apis = known.filter { $0.stage == nil }.map { api -> JSONValue in
      let stages = known.filter { $0.api == api.api && $0.kind == api.kind && $0.stage != nil && $0.operation == nil }.map { stage in
        let routes = known.filter { $0.api == api.api && $0.kind == api.kind && $0.stage == stage.stage && $0.operation != nil }
        return summary(stage, stage.stage!, [JSONMember("routes", .array(routes.map { summary($0, $0.operation!) }))])
      }
      return summary(api, api.api, [JSONMember("kind", .string("\(api.kind)")), JSONMember("stages", .array(stages))])
    }
    return .object([
      JSONMember("from", .string(WallTime(nanoseconds: UInt64(from) * 60_000_000_000).rfc3339)),
      JSONMember("minutes", JSONValue(through - from + 1)), JSONMember("silent", .array(found.silent.map { .string($0) })),
      JSONMember(
        "all", .object(numbers(known.filter { $0.stage == nil }.reduce(into: TrafficCount()) { $0.add(counts[$1.number] ?? .init()) }))),
      JSONMember("apis", .array(apis)), JSONMember("functions", FunctionTrafficView.functions(series, found, from: from, through: through)),
    ])
  }

  static func percentiles(_ samples: MetricSamples) -> JSONValue {
    .object(
      [("p50", 50), ("p90", 90), ("p99", 99)].map { name, percent in
        JSONMember(name, samples.value(of: .percentile(percent)).map { JSONValue(($0 * 1000).rounded() / 1000) } ?? .null)
      })
  }

  private static func numbers(_ count: TrafficCount) -> [JSONMember] {
    func milliseconds(_ metric: TrafficMetric) -> JSONValue { percentiles(metric.samples(count)) }
    return [
      JSONMember("requests", JSONValue(count.requests)), JSONMember("errors_4xx", JSONValue(count.clientErrors)),
      JSONMember("errors_5xx", JSONValue(count.serverErrors)), JSONMember("cache_hits", JSONValue(count.cacheHits)),
      JSONMember("cache_misses", JSONValue(count.cacheMisses)), JSONMember("latency_ms", milliseconds(.latency)),
      JSONMember("integration_latency_ms", milliseconds(.integrationLatency)), JSONMember("bytes", JSONValue(count.bytes.sum)),
    ]
  }
}

extension ClusterTraffic {
  /// A WebSocket API counts connects and integration errors in the cells that other APIs have for cache hits and misses.
  func withoutSocketEvents(of series: [TrafficSeries]) -> ClusterTraffic {
    let numbers: Set<UInt64> = Set(series.filter { $0.kind == .webSocket }.map(\.number))
    var result: ClusterTraffic = self
    for (key, var count) in minutes where numbers.contains(key.series) {
      (count.serverErrors, count.cacheHits, count.cacheMisses) = (count.serverErrors + count.cacheMisses, 0, 0)
      result.minutes[key] = count
    }
    return result
  }
}
