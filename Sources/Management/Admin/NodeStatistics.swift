// Sums the metrics of all threads for `/stats`, `/metrics` and the status line of `make run`.
import Gateway
import Observability
import Proxy
import Runtime

/// Sums of what was counted for requests.
public struct TrafficNumbers: Equatable {
  /// Requests begun, malformed ones included.
  var total: UInt64
  /// Answered in about the last second.
  var perSecond = 0.0
  /// Responses, "1xx" to "5xx".
  var byClass: [ClassCount]
  var errors: UInt64
  /// Nil when there was no request.
  var latency: LatencySummary?
  /// Of about the last second.
  var recent: LatencySummary?
  /// Open connections of WebSocket APIs.
  var webSockets: UInt64 = 0

  struct ClassCount: Equatable {
    var name: String
    var count: UInt64
  }
}

/// Collects from the cells of everybody who counts. Any thread may ask; the time it takes is that of `MetricRegistry.collect`.
public final class NodeStatistics: Sendable {
  private let registry: MetricRegistry
  private let cells: [MetricCells]
  private let engine: EngineMetrics
  private let metrics: TrafficMetrics
  private let time: any TimeSource
  private let exemplars: ExemplarBook?
  private let webSockets: WebSocketMetrics?
  private let sources: Locked<[@Sendable () -> [MetricFamily]]> = Locked([])
  private let window = Locked(LatencyWindow())

  /// - Parameter cells: of all workers, of the access log, and of whoever else counts.
  public init(
    _ registry: MetricRegistry, cells: [MetricCells], engine: EngineMetrics, traffic: TrafficMetrics, exemplars: ExemplarBook? = nil,
    webSockets: WebSocketMetrics? = nil, time: any TimeSource = SystemTime()
  ) {
    self.webSockets = webSockets
    self.exemplars = exemplars
    self.registry = registry
    self.cells = cells
    self.engine = engine
    metrics = traffic
    self.time = time
  }

  /// Takes a snapshot of the latencies now and ever so often. Once a process, on the thread of the worker that is to do it.
  public func start(on worker: Worker) {
    tick()
    worker.after(LatencyWindow.interval) { [self, unowned worker] in start(on: worker) }
  }

  func tick() {
    let snapshot = registry.snapshot(metrics.duration, cells)
    let now = time.monotonic()
    window.withLock { $0.add(snapshot, at: now) }
  }

  public func traffic() -> TrafficNumbers {
    let durations = registry.snapshot(metrics.duration, cells)
    let now = time.monotonic()
    let (recent, perSecond) = window.withLock { ($0.recent(durations, at: now), $0.rate(durations, at: now)) }
    let classes = TrafficMetrics.classNames.enumerated().map { i, name in
      TrafficNumbers.ClassCount(name: name, count: registry.total(metrics.responses(class: i + 1), cells))
    }
    return TrafficNumbers(
      total: registry.total(engine.requests, cells), perSecond: perSecond, byClass: classes, errors: registry.total(metrics.errors, cells),
      latency: LatencySummary(durations), recent: LatencySummary(recent), webSockets: webSockets?.open(in: registry, cells) ?? 0)
  }

  public func total(_ counter: CounterHandle) -> UInt64 { registry.total(counter, cells) }

  /// Adds metrics that are not counted in cells. A source is called on whichever thread collects.
  public func include(_ more: @Sendable () -> [MetricFamily]...) { sources.withLock { $0 += more } }

  public func families() -> [MetricFamily] {
    var families = registry.collect(cells)
    if let place = families.firstIndex(where: { $0.name == TrafficMetrics.durationName }), !families[place].series.isEmpty {
      families[place].series[0].exemplars = exemplars?.latest ?? []
    }
    return families + sources.withLock { $0 }.flatMap { $0() }
  }
}
