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
    requests = try counter(
      "tidegate_api_requests_total",
      "Requests, by API, stage and route. The route is empty if none matched, or if the route has no metrics of its own.")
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

/// Whatever may count in a meter holds its claim. Without a holder, the meter's cells go to another series.
final class MeterClaim: Sendable {
  let meter: TrafficMeter

  fileprivate init(_ meter: TrafficMeter) { self.meter = meter }
}

/// The meters of a node. They are made when routes are compiled, and removed some time after the last of those routes.
public final class TrafficMeters: Sendable {
  /// How long the series of a deleted route or function stay in `/metrics`, so that scrapers get their last counts.
  public static let retention: Duration = .seconds(120)

  private struct Entry {
    var series: TrafficSeries
    let meter: TrafficMeter
    weak var claim: MeterClaim?
    var unclaimedSince: WallTime?
  }

  private let registry: MetricRegistry
  /// Also by operation, where a stage does not say otherwise; by stage alone if not.
  private let isDetailed: Bool
  /// By series without its kind: an API that has become of another kind goes on in the same cells, which are known by names alone.
  private let table: Locked<[TrafficSeries: Entry]> = Locked([:])
  private let onFull: @Sendable (TrafficSeries) -> Void
  private let wasFull: Locked<Bool> = Locked(false)

  /// - Parameter onFull: called once, with the first series that does not fit into the registry.
  public init(_ registry: MetricRegistry, isDetailed: Bool = true, onFull: @escaping @Sendable (TrafficSeries) -> Void) {
    self.onFull = onFull
    self.registry = registry
    self.isDetailed = isDetailed
  }

  public var all: [(series: TrafficSeries, meter: TrafficMeter)] { table.withLock { $0.values.map { ($0.series, $0.meter) } } }

  /// Removes the meters that have had no claim for `retention`, and returns them. Read all meters between two calls.
  public func removeUnclaimed(now: WallTime, from workers: [MetricCells]) -> [TrafficMeter] {
    table.withLock { table in
      var removed: [TrafficMeter] = []
      for (names, entry) in table.filter({ $0.value.claim == nil }) {
        let since: WallTime = entry.unclaimedSince ?? now
        table[names]?.unclaimedSince = since
        guard now - since >= TrafficMeters.retention else { continue }
        table[names] = nil
        removed.append(entry.meter)
      }
      guard !removed.isEmpty else { return [] }
      // Under the lock, because a new meter with the same names would get the cells that are being removed.
      registry.remove(
        counters: removed.flatMap { [$0.requests, $0.clientErrors, $0.serverErrors, $0.cacheHits, $0.cacheMisses] },
        histograms: removed.flatMap { [$0.latency, $0.integrationLatency, $0.bytes] }, from: workers)
      return removed
    }
  }

  /// The meter of a series; of what is wider where there is no room for more, so that the requests are counted at least there.
  func meter(_ series: TrafficSeries, isDetailed wanted: Bool? = nil) -> MeterClaim {
    if series.operation != nil && !(wanted ?? isDetailed) {
      return meter(TrafficSeries(kind: series.kind, api: series.api, stage: series.stage))
    }
    let made = table.withLock { table -> MeterClaim? in
      let names: TrafficSeries = TrafficSeries(kind: .http, api: series.api, stage: series.stage, operation: series.operation)
      // APIs that come later have their stages counted too.
      let mayAdd: Bool = series.operation == nil || registry.hasRoomToSpare
      let known: Entry? = table[names]
      guard known != nil || mayAdd, let meter = known?.meter ?? (try? TrafficMeter(registry, series)) else { return nil }
      let claim: MeterClaim = known?.claim ?? MeterClaim(meter)
      table[names] = Entry(series: series, meter: meter, claim: claim)
      return claim
    }
    if let made { return made }
    if !wasFull.withLock({ exchange(&$0, with: true) }) { onFull(series) }
    return series.operation == nil ? MeterClaim(.discard) : meter(TrafficSeries(kind: series.kind, api: series.api, stage: series.stage))
  }
}

/// The meters of one API while its routes are compiled.
final class MeterTable {
  private let all: TrafficMeters?
  private let memory: PlanMemory
  private(set) var claims: [MeterClaim] = []
  /// What each meter was requested for. It may count a wider series.
  private(set) var series: [TrafficSeries] = []

  init(_ all: TrafficMeters?, heldBy memory: PlanMemory) {
    self.all = all
    self.memory = memory
  }

  /// The index of a series' meter; -1 where nothing is counted.
  /// - Parameter isDetailed: whether an operation is counted by itself; nil: as all are.
  func place(_ series: TrafficSeries, isDetailed: Bool? = nil) -> Int32 {
    guard let all else { return -1 }
    let claim: MeterClaim = all.meter(series, isDetailed: isDetailed)
    memory.keep(claim)
    claims.append(claim)
    self.series.append(series)
    return Int32(claims.count - 1)
  }
}
