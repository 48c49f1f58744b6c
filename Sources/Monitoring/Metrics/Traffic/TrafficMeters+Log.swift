// Tells the operator when routes no longer get metrics of their own.
import Gateway
import Observability
import Runtime

extension TrafficMeters {
  public convenience init(_ registry: MetricRegistry, isDetailed: Bool, log: NodeLog) {
    self.init(registry, isDetailed: isDetailed) { series in
      log.warning(
        "too many routes for separate metrics, so this route and further ones are counted only in their stage; see metrics.by_route",
        ["api": .string(series.api), "route": .string(series.operation ?? "")])
    }
  }
}
