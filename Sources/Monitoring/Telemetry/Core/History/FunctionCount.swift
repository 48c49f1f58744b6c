// How a function's metrics are stored in a `TrafficCount`, so that they share the history, replication and export of API metrics.
import APIModel
import Runtime

extension TrafficSeries {
  /// The series of all functions together.
  public static let allFunctions: TrafficSeries = TrafficSeries(function: "")

  public init(function name: String) { self.init(kind: .function, api: name) }
}

/// In a function's count, `requests` counts every change. That keeps the rule that the larger of two copies is the newer one.
extension TrafficCount {
  public var invocations: UInt64 { durations.total }

  /// Microseconds.
  public var durations: Distribution {
    get { latency }
    set { latency = newValue }
  }

  public var functionErrors: UInt64 {
    get { serverErrors }
    set { serverErrors = newValue }
  }

  public var throttles: UInt64 {
    get { clientErrors }
    set { clientErrors = newValue }
  }

  /// Observed numbers of running invocations. Only the largest is used; unlike a counter, it survives the addition of counts.
  public var concurrency: Distribution {
    get { integrationLatency }
    set { integrationLatency = newValue }
  }

  /// Exact up to 255, and within 1 % above.
  public var peakConcurrency: UInt64 {
    let layout: HistogramLayout = HistogramLayout.trafficLatency
    return concurrency.cells.last { $0.index < layout.cellCount }.map { layout.lowest(at: Int($0.index)) } ?? 0
  }

  /// Adds up what the nodes counted in one minute of a series. For a function, the concurrency becomes the sum of the nodes' peaks.
  public init(ofCluster parts: [(key: MinuteKey, value: TrafficCount)], kind: TrafficSeries.Kind) {
    self.init()
    for part in parts { add(part.value) }
    guard kind == .function else { return }
    let peaks: [UInt64: UInt64] = Dictionary(parts.map { ($0.key.origin.node, $0.value.peakConcurrency) }) { max($0, $1) }
    concurrency = Distribution(peak: peaks.values.reduce(0, &+))
  }
}

extension Distribution {
  /// One observation of concurrency, or none for 0.
  public init(peak: UInt64) {
    self.init()
    if peak > 0 { record(peak, in: HistogramLayout.trafficLatency) }
  }
}

extension TrafficAnswer {
  /// The form for release 0.1.0, which rejects a whole message if it names a function's series.
  public var withoutFunctions: TrafficAnswer {
    let hidden: Set<UInt64> = Set(series.filter { $0.series.kind == .function }.map(\.series.number))
    if hidden.isEmpty { return self }
    return TrafficAnswer(
      serial: serial, series: series.filter { $0.series.kind != .function }, minutes: minutes.filter { !hidden.contains($0.key.series) })
  }
}
