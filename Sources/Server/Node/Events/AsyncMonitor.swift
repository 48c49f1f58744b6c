// The metrics and log lines of asynchronous calls.
import Catalog
import Events
import Instrumentation
import Logs
import Observability
import Runtime
import Telemetry

final class AsyncMonitor: Sendable {
  private struct Counters: Sendable {
    var received: UInt64 = 0
    var refused: UInt64 = 0
    var dropped: UInt64 = 0
    var undelivered: UInt64 = 0
  }

  /// A backlog that expires at once must not flood the log.
  private static let linesPerSecond: Int = 10

  private let traffic: FunctionTraffic
  private let log: NodeLog
  /// Set under `tidegate dev`.
  private let console: FunctionLog?
  private let counters: Locked<[String: Counters]> = Locked([:])
  private let lines: Locked<(second: UInt64, count: Int)> = Locked((0, 0))

  init(_ traffic: FunctionTraffic, log: NodeLog, console: FunctionLog?) { (self.traffic, self.log, self.console) = (traffic, log, console) }

  func observe(_ observation: AsyncObservation, function: String) {
    if case .received = observation, counters.withLock({ $0[function] == nil }) { removeDeleted() }
    switch observation {
    case .received:
      counters.withLock { $0[function, default: Counters()].received += 1 }
      traffic.record(.received, function: function)
    case .refused:
      counters.withLock { $0[function, default: Counters()].refused += 1 }
      traffic.invocationThrottled(function: function)
    case .started(let age): traffic.record(.age, age, function: function)
    case .dropped(let id, let condition):
      counters.withLock { $0[function, default: Counters()].dropped += 1 }
      traffic.record(.dropped, function: function)
      warn("an asynchronous call has failed; see `tidegate events`", function: function, "\(id): \(condition)")
    case .undelivered(let isDeadLetter, let reason):
      counters.withLock { $0[function, default: Counters()].undelivered += 1 }
      traffic.record(isDeadLetter ? .deadLetterErrors : .deliveryFailures, function: function)
      warn("cannot deliver the result of an asynchronous call; see `tidegate events`", function: function, reason)
    case .tookOver(let count): log.info("took over another node's asynchronous calls", ["count": JSONValue(count)])
    case .cannotStore(let reason): log.error("cannot store events; asynchronous calls are refused", ["reason": .string(reason)])
    }
  }

  func families(_ status: AsyncCalls.Status) -> [MetricFamily] {
    removeDeleted()
    let (totals, now): ([String: Counters], WallTime) = (counters.withLock { $0 }, SystemTime().wall())
    let backlogs: [String: [EventCounts]] = Dictionary(status.counts.map { ($0.key.name, [$0.value]) }, uniquingKeysWith: +)
    let names: [String] = Set(totals.keys).union(backlogs.keys).sorted()
    func counter(_ name: String, _ help: String, _ value: (Counters) -> UInt64) -> MetricFamily {
      let series: [MetricSeries] = names.map { MetricSeries(labels: ["function": $0], value: .counter(totals[$0].map(value) ?? 0)) }
      return MetricFamily(name: name, help: help, kind: .counter, series: series)
    }
    func gauge(_ name: String, _ help: String, kind: MetricKind = .gauge(.sum), _ value: ([EventCounts]) -> Int) -> MetricFamily {
      let series: [MetricSeries] = names.map { MetricSeries(labels: ["function": $0], value: .gauge(Int64(value(backlogs[$0] ?? [])))) }
      return MetricFamily(name: name, help: help, kind: kind, series: series)
    }
    func total(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
      MetricFamily(name: name, help: help, kind: .gauge(.sum), series: [MetricSeries(labels: [:], value: .gauge(Int64(value)))])
    }
    return [
      counter("tidegate_async_events_received_total", "Accepted asynchronous calls and firings of schedules, by function.", \.received),
      counter("tidegate_async_events_refused_total", "Asynchronous calls that found the queue full, by function.", \.refused),
      counter("tidegate_async_events_dropped_total", "Events that ended without a successful run, by function.", \.dropped),
      counter(
        "tidegate_async_delivery_failures_total", "Results not sent to a destination or dead-letter queue, by function.", \.undelivered),
      gauge("tidegate_async_events_waiting", "Events that wait or run, by function.") { $0.reduce(0) { $0 + $1.waiting + $1.running } },
      gauge("tidegate_async_events_failed", "Failed events that can be run again, by function.") { $0.reduce(0) { $0 + $1.failed } },
      gauge("tidegate_async_oldest_event_seconds", "Age of the oldest event that waits or runs, by function.", kind: .gauge(.max)) {
        Int(now.nanoseconds(since: $0.compactMap(\.oldest).min() ?? now) / 1_000_000_000)
      },
      total("tidegate_async_copies", "Copies of other nodes' events.", status.copies),
      total("tidegate_async_events_uncopied", "Events of a cluster's node that have no second node.", status.uncopied),
    ]
  }

  private func removeDeleted() {
    for name in counters.withLock({ Array($0.keys) }) where !traffic.isReported(name) { counters.withLock { $0[name] = nil } }
  }

  private func warn(_ message: StaticString, function: String, _ detail: String) {
    let second: UInt64 = SystemTime().wall().secondsSinceEpoch
    let count: Int = lines.withLock { lines in
      lines = (second, lines.second == second ? lines.count + 1 : 1)
      return lines.count
    }
    guard count <= AsyncMonitor.linesPerSecond else { return }
    console?.write("warning: \(function): \(message) (\(detail))")
    log.warning(message, ["function": .string(function), "detail": .string(detail)])
  }
}
