// Counts the invocations of local functions for `/metrics` and for the minutes that `TrafficRecorder` stores.
import APIModel
import AWSWire
import Gateway
import Runtime
import Telemetry

/// Can be called from any thread. Each event takes one short lock.
public final class FunctionTraffic: FunctionObserver {
  private struct Meter: Sendable {
    /// Since the node started.
    var durations: HistogramSnapshot = HistogramSnapshot(layout: TrafficMeter.latencyLayout)
    var errors: UInt64 = 0
    var throttles: UInt64 = 0
    /// Since the recorder's last look.
    var fresh: TrafficCount = TrafficCount()
    var freshPeak: Int64 = 0
    var running: Int64 = 0
    var processes: Int64 = 0
    var deletedSince: WallTime?
  }

  private struct State: Sendable {
    var functions: [String: Meter] = [:]
    /// Since the recorder's last look.
    var events: [TrafficSeries: TrafficCount] = [:]
    var running: Int64 = 0
    var freshPeak: Int64 = 0
  }

  private let state: Locked<State> = Locked(State())

  /// Whether a function of this name exists. Until it is set, all do.
  public let exists: LockedCallback<@Sendable (String) -> Bool> = LockedCallback()

  public init() {}

  /// Whether the function exists, or was deleted so recently that its series are still shown.
  public func isReported(_ function: String) -> Bool {
    state.withLock { $0.functions[function] != nil } || exists.function?(function) ?? true
  }

  /// Removes the series of functions that were deleted and have been idle for `TrafficMeters.retention`.
  public func removeDeleted(now: WallTime) {
    guard let exists = exists.function else { return }
    for name in state.withLock({ Array($0.functions.keys) }) {
      let isDeleted: Bool = !exists(name)
      state.withLock { state in
        guard var meter = state.functions[name] else { return }
        let isIdle: Bool = meter.processes == 0 && meter.freshPeak == 0 && meter.fresh.throttles == 0
        meter.deletedSince = isDeleted && isIdle ? meter.deletedSince ?? now : nil
        let isExpired: Bool = now - (meter.deletedSince ?? now) >= TrafficMeters.retention
        state.functions[name] = isExpired ? nil : meter
      }
    }
  }

  public func invocationBegan(function: String) {
    state.withLock { state in
      state.running += 1
      state.freshPeak = max(state.freshPeak, state.running)
      FunctionTraffic.update(&state.functions[function, default: Meter()]) { meter in
        meter.running += 1
        meter.freshPeak = max(meter.freshPeak, meter.running)
      }
    }
  }

  public func invocationEnded(function: String, durationNanoseconds: UInt64, failed: Bool) {
    state.withLock { state in
      state.running -= 1
      FunctionTraffic.update(&state.functions[function, default: Meter()]) { meter in
        meter.running -= 1
        meter.durations.record(durationNanoseconds / 1000)
        meter.fresh.latency.record(durationNanoseconds / 1000, in: TrafficMeter.latencyLayout)
        if failed { (meter.errors, meter.fresh.functionErrors) = (meter.errors + 1, meter.fresh.functionErrors + 1) }
      }
    }
  }

  public func invocationThrottled(function: String) {
    state.withLock { state in
      FunctionTraffic.update(&state.functions[function, default: Meter()]) { meter in
        meter.throttles += 1
        meter.fresh.throttles += 1
      }
    }
  }

  public func processCountChanged(function: String, change: Int) {
    state.withLock { $0.functions[function, default: Meter()].processes += Int64(change) }
  }

  /// - Parameter value: a number of events, or one age in milliseconds.
  public func record(_ metric: EventMetric, _ value: Int = 1, function: String) {
    state.withLock { state in
      for name in [function, TrafficSeries.allFunctions.api] {
        metric.record(UInt64(clamping: value), in: &state.events[metric.series(function: name), default: TrafficCount()])
      }
    }
  }

  /// Returns what happened since the last call, for each function that was active and for all together.
  public func takeCounts() -> [(series: TrafficSeries, count: TrafficCount)] {
    state.withLock { state in
      var counts: [(series: TrafficSeries, count: TrafficCount)] = exchange(&state.events, with: [:]).map { ($0.key, $0.value) }
      var all = TrafficCount()
      for (name, meter) in state.functions where meter.freshPeak > 0 || meter.fresh.throttles > 0 {
        all.add(meter.fresh)
        counts.append((TrafficSeries(function: name), FunctionTraffic.stored(meter.fresh, peak: meter.freshPeak)))
        FunctionTraffic.update(&state.functions[name, default: Meter()]) { meter in
          // Invocations that are still running also count for the next interval.
          (meter.fresh, meter.freshPeak) = (TrafficCount(), meter.running)
        }
      }
      if !counts.isEmpty { counts.append((.allFunctions, FunctionTraffic.stored(all, peak: state.freshPeak))) }
      state.freshPeak = state.running
      return counts
    }
  }

  /// This node's figures since it started.
  public func families() -> [MetricFamily] {
    let meters: [(name: String, meter: Meter)] = state.withLock { $0.functions }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    func family(_ name: String, _ kind: MetricKind, _ help: String, _ value: (Meter) -> MetricValue) -> MetricFamily {
      let series: [MetricSeries] = meters.map { MetricSeries(labels: ["function": $0.name], value: value($0.meter)) }
      return MetricFamily(name: name, help: help, kind: kind, series: series)
    }
    let layout: HistogramLayout = TrafficMeter.latencyLayout
    return [
      family("tidegate_function_invocations_total", .counter, "Invocations of local functions that have ended, by function.") {
        .counter($0.durations.total)
      },
      family("tidegate_function_errors_total", .counter, "Invocations that failed, timed out or whose process exited, by function.") {
        .counter($0.errors)
      },
      family("tidegate_function_throttles_total", .counter, "Calls rejected because the function's queue was full, by function.") {
        .counter($0.throttles)
      },
      family("tidegate_function_duration_seconds", .histogram(layout, .latency), "Time that an invocation ran, by function.") {
        .histogram(HistogramBuckets($0.durations, .latency))
      },
      family("tidegate_function_concurrent_executions", .gauge(.sum), "Invocations that are running, by function.") { .gauge($0.running) },
      family("tidegate_function_processes", .gauge(.sum), "Running processes, busy or idle, by function.") { .gauge($0.processes) },
    ]
  }

  private static func update(_ meter: inout Meter, _ change: (inout Meter) -> Void) { change(&meter) }

  private static func stored(_ count: TrafficCount, peak: Int64) -> TrafficCount {
    var count: TrafficCount = count
    count.concurrency = Distribution(peak: UInt64(clamping: peak))
    count.requests = 1 + count.invocations + count.throttles
    return count
  }
}
