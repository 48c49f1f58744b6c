// The `functions` member of `/apis`: recent invocations of local functions on all nodes.
import APIModel
import Gateway
import Runtime
import Telemetry

enum FunctionTrafficView {
  static func functions(_ series: [TrafficSeries], _ found: ClusterTraffic, from: UInt32, through: UInt32) -> JSONValue {
    let functions: [TrafficSeries] = series.filter { $0.kind == .function && $0.stage == nil && $0 != .allFunctions }.sorted {
      $0.api < $1.api
    }
    if functions.isEmpty { return [] }
    let parts: [UInt64: [(key: MinuteKey, value: TrafficCount)]] = Dictionary(
      grouping: found.minutes.filter { $0.key.minute >= from && $0.key.minute <= through }
    ) { $0.key.series }
    return .array(
      functions.map { function in
        var count = TrafficCount()
        for minute in Dictionary(grouping: parts[function.number] ?? [], by: \.key.minute).values {
          count.add(TrafficCount(ofCluster: minute, kind: .function))
        }
        return [
          "name": .string(function.api), "invocations": JSONValue(count.invocations), "errors": JSONValue(count.functionErrors),
          "throttles": JSONValue(count.throttles), "duration_ms": TrafficViews.percentiles(TrafficMetric.duration.samples(count)),
          "concurrency_max": JSONValue(count.peakConcurrency),
        ]
      })
  }
}
