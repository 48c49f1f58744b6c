// Owns the node's metrics on their way to an OpenTelemetry collector, ever so often. They count from the node's start, so that a report
// that gets lost loses nothing.
import Config
import Dispatch
import Instrumentation
import Observability
import Runtime

/// SAFETY: (@unchecked Sendable) what changes is used on the queue only.
public final class MetricReports: @unchecked Sendable {
  public typealias Gather = @Sendable (_ completion: @escaping @Sendable ([MetricFamily]) -> Void) -> Void

  /// Seconds for which the last report is waited for.
  private static let lastPatience = 2.0

  private let queue = DispatchQueue(label: "telemetry", qos: .utility)
  private let collector: Collector
  private let node: String
  private let log: NodeLog
  private let time: any TimeSource
  private let started: WallTime
  private let gather: Gather
  private var settings: Configuration.OpenTelemetry?
  /// Counts changes of the settings: what was planned before one is void.
  private var plan = 0
  private var hasFailed = false
  /// When the collector's `Retry-After` ends.
  private var postponedUntil: MonotonicTime?

  /// - Parameter gather: finds all metrics; calls back once, on any thread.
  public init(_ collector: Collector, node: String, log: NodeLog, time: any TimeSource = SystemTime(), gather: @escaping Gather) {
    (self.collector, self.node, self.log, self.time, self.gather) = (collector, node, log, time, gather)
    started = time.wall()
  }

  public func use(_ settings: Configuration.OpenTelemetry?) {
    queue.async { [self] in
      if settings == self.settings { return }
      if settings?.endpoint != self.settings?.endpoint { postponedUntil = nil }
      self.settings = settings
      plan += 1
      schedule(plan)
    }
  }

  /// Sends what there is now, and nothing more.
  public func close() {
    let done = DispatchSemaphore(value: 0)
    queue.async { [self] in
      plan += 1
      send { done.signal() }
    }
    _ = done.wait(timeout: .now() + MetricReports.lastPatience)
  }

  private func schedule(_ plan: Int) {
    guard let interval = settings.map({ UInt64($0.interval.wholeNanoseconds) }), interval > 0 else { return }
    let delay: Int = postponedUntil.map { Int($0.nanoseconds(since: time.monotonic())) + 1_000_000 } ?? Int(interval)
    queue.asyncAfter(deadline: .now() + .nanoseconds(delay)) { [weak self] in
      guard let self, plan == self.plan else { return }
      send { self.queue.async { if plan == self.plan { self.schedule(plan) } } }
    }
  }

  /// - Parameter completion: called once, on any thread.
  private func send(_ completion: @escaping @Sendable () -> Void) {
    guard let settings, settings.interval > .zero, time.monotonic() >= postponedUntil ?? .zero else { return completion() }
    let resource = TelemetryResource(service: settings.service, node: node, version: Version.number)
    gather { [self] families in
      queue.async { [self] in
        collector.post(.metrics, MetricText.message(families, resource, since: started, at: time.wall())) { [self] answer in
          queue.async { [self] in note(answer) }
          completion()
        }
      }
    }
  }

  private func note(_ answer: CollectorAnswer) {
    postponedUntil = if case .postponed(_, let delay) = answer { time.monotonic() + delay } else { nil }
    switch answer {
    case .taken, .partlyTaken:
      if hasFailed { log.info("metrics reach the collector again") }
      hasFailed = false
    case .refused(let reason), .failed(let reason), .postponed(let reason, _):
      if !hasFailed { log.warning("cannot send metrics to the collector", ["reason": .string(reason)]) }
      hasFailed = true
    }
  }
}
