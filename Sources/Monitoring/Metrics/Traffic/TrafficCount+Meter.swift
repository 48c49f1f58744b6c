// Reads a meter's cells. When that is done, and what becomes of the readings, is TrafficRecorder's.
import Gateway
import Runtime
import Telemetry

extension TrafficCount {
  /// All that a meter has counted since the start.
  /// - Parameter cells: of the workers.
  init(_ meter: TrafficMeter, _ registry: MetricRegistry, _ cells: [MetricCells]) {
    self.init()
    requests = registry.total(meter.requests, cells)
    clientErrors = registry.total(meter.clientErrors, cells)
    serverErrors = registry.total(meter.serverErrors, cells)
    cacheHits = registry.total(meter.cacheHits, cells)
    cacheMisses = registry.total(meter.cacheMisses, cells)
    latency = Distribution(registry.snapshot(meter.latency, cells))
    integrationLatency = Distribution(registry.snapshot(meter.integrationLatency, cells))
    bytes = Distribution(registry.snapshot(meter.bytes, cells))
  }
}
