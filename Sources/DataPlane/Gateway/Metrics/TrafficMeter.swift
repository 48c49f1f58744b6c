// Owns what is counted of the requests of one series, each worker in its own cells. Who reads it, and what minutes it makes of it, is
// Node's.
import APIModel
import Proxy
import Runtime

/// Handles of one series.
public struct TrafficMeter: Sendable {
  /// Microseconds, up to an hour.
  public static let latencyLayout = HistogramLayout.trafficLatency
  /// Bytes, up to a terabyte.
  public static let bytesLayout = HistogramLayout.trafficBytes

  public let requests: CounterHandle
  /// Answered with 4xx.
  public let clientErrors: CounterHandle
  /// Answered with 5xx.
  public let serverErrors: CounterHandle
  public let cacheHits: CounterHandle
  public let cacheMisses: CounterHandle
  /// From the request's head to the end of the response.
  public let latency: HistogramHandle
  /// From the departure to the backend to the first byte of its answer; of requests that went there.
  public let integrationLatency: HistogramHandle
  /// Of the request and the response together.
  public let bytes: HistogramHandle

  /// Counts where nobody looks.
  static let discard = TrafficMeter()

  private init() {
    (requests, clientErrors, serverErrors, cacheHits, cacheMisses) = (.discard, .discard, .discard, .discard, .discard)
    (latency, integrationLatency, bytes) = (.discard, .discard, .discard)
  }

  init(_ registry: MetricRegistry, _ series: TrafficSeries) throws(MetricError) {
    let labels = [
      (name: "api", value: series.api), (name: "stage", value: series.stage ?? ""), (name: "route", value: series.operation ?? ""),
    ]
    func counter(_ name: String, _ help: String, _ more: (name: String, value: String)? = nil) throws(MetricError) -> CounterHandle {
      try registry.counter(name, help: help, labels: MetricLabels(labels + (more.map { [$0] } ?? [])))
    }
    func latency(_ name: String, _ help: String) throws(MetricError) -> HistogramHandle {
      try registry.histogram(name, help: help, labels: MetricLabels(labels), layout: TrafficMeter.latencyLayout, ladder: .latency)
    }
    // In a row, so that a request's counts lie side by side.
    requests = try counter("tidegate_api_requests_total", "Requests, by API, stage and route. The route is empty if none matched.")
    let errors = "Requests with an error response, by API, stage and route."
    clientErrors = try counter("tidegate_api_errors_total", errors, (name: "class", value: "4xx"))
    serverErrors = try counter("tidegate_api_errors_total", errors, (name: "class", value: "5xx"))
    let cached = "Cache hits and misses, by API, stage and route."
    cacheHits = try counter("tidegate_api_cached_total", cached, (name: "result", value: "hit"))
    cacheMisses = try counter("tidegate_api_cached_total", cached, (name: "result", value: "miss"))
    self.latency = try latency(
      "tidegate_api_latency_seconds", "Time from the request headers to the end of the response, by API, stage and route.")
    integrationLatency = try latency(
      "tidegate_api_integration_latency_seconds", "Time until the backend started its response, by API, stage and route.")
    bytes = try registry.histogram(
      "tidegate_api_processed_bytes", help: "Bytes of a request and its response, by API, stage and route.",
      labels: MetricLabels(labels), layout: TrafficMeter.bytesLayout, ladder: .bytes)
  }

  /// Counts an exchange that has ended.
  @inline(__always)
  func count(_ x: ExchangeRef, _ cells: MetricCells) {
    let status = x.pointee.status
    if status >= 400 { cells.add(status >= 500 ? serverErrors : clientErrors) }
    let outcome = x.pointee.cacheOutcome
    if outcome != .none { cells.add(outcome == .hit ? cacheHits : cacheMisses) }
    cells.record(latency, x.elapsed / 1000)
    // Another node that had it in its cache is no backend.
    if outcome != .hit, let elapsed = x.integrationElapsed { cells.record(integrationLatency, elapsed / 1000) }
    cells.record(bytes, UInt64(truncatingIfNeeded: x.pointee.bytesReceived &+ x.pointee.bytesSent))
    // Last: who finds this count as it was looks no further.
    cells.add(requests)
  }
}

extension ExchangeRef {
  /// Nanoseconds for which a backend was waited for: until it began to answer, or was given up for being late.
  @inline(__always)
  var integrationElapsed: UInt64? {
    if let elapsed = firstByteElapsed { return elapsed }
    let begun = pointee.upstreamStarted != 0 ? pointee.upstreamStarted : pointee.asked
    let isLate = pointee.fault == .firstByteTimeout || pointee.fault == .requestTimeout
    return isLate && begun != 0 ? pointee.ended &- begun : nil
  }
}

/// The meters of a node: made when a configuration is compiled, and never given back, so that no count is lost.
public final class TrafficMeters: Sendable {
  private struct Table {
    /// By series without its kind: an API that has become of another kind goes on in the same cells, which are known by names alone.
    var places: [TrafficSeries: Int] = [:]
    var meters: [(series: TrafficSeries, meter: TrafficMeter)] = []
  }

  private let registry: MetricRegistry
  /// Also by operation, where a stage does not say otherwise; by stage alone if not.
  private let isDetailed: Bool
  private let table = Locked(Table())

  public init(_ registry: MetricRegistry, isDetailed: Bool = true) {
    self.registry = registry
    self.isDetailed = isDetailed
  }

  /// All of them, in the order in which they were made.
  public var all: [(series: TrafficSeries, meter: TrafficMeter)] { table.withLock { $0.meters } }

  /// The meter of a series; of what is wider where there is no room for more, so that the requests are counted at least there.
  func meter(_ series: TrafficSeries, isDetailed wanted: Bool? = nil) -> TrafficMeter {
    if series.operation != nil && !(wanted ?? isDetailed) {
      return meter(TrafficSeries(kind: series.kind, api: series.api, stage: series.stage))
    }
    let made = table.withLock { table -> TrafficMeter? in
      let names: TrafficSeries = TrafficSeries(kind: .http, api: series.api, stage: series.stage, operation: series.operation)
      if let place = table.places[names] {
        table.meters[place].series = series
        return table.meters[place].meter
      }
      // APIs that come later have their stages counted too.
      guard series.operation == nil || registry.hasRoomToSpare, let meter = try? TrafficMeter(registry, series) else { return nil }
      table.places[names] = table.meters.count
      table.meters.append((series, meter))
      return meter
    }
    if let made { return made }
    return series.operation == nil ? .discard : meter(TrafficSeries(kind: series.kind, api: series.api, stage: series.stage))
  }
}

/// The meters of one API while its routes are compiled.
final class MeterTable {
  private let all: TrafficMeters?
  private(set) var meters: [TrafficMeter] = []
  /// What each meter was requested for. It may count a wider series.
  private(set) var series: [TrafficSeries] = []

  init(_ all: TrafficMeters?) { self.all = all }

  /// The index of a series' meter; -1 where nothing is counted.
  /// - Parameter isDetailed: whether an operation is counted by itself; nil: as all are.
  func place(_ series: TrafficSeries, isDetailed: Bool? = nil) -> Int32 {
    guard let all else { return -1 }
    meters.append(all.meter(series, isDetailed: isDetailed))
    self.series.append(series)
    return Int32(meters.count - 1)
  }
}
