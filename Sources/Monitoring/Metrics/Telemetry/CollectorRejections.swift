// Counts and logs the spans and data points that a collector rejects within messages that it otherwise accepts.
import Observability
import Runtime

public final class CollectorRejections: Sendable {
  private struct Tally: Sendable {
    var rejected: UInt64 = 0
    var nextLog: MonotonicTime = .zero
  }

  private static let logInterval: Duration = .seconds(60)

  private let tallies: Locked<[String: Tally]> = Locked(["metrics": Tally(), "traces": Tally()])

  /// Logs at most once a minute for each signal.
  func note(_ rejected: UInt64, of signal: TelemetryText.Signal, message: String, log: NodeLog?) {
    let (name, now): (String, MonotonicTime) = (signal.rawValue, SystemTime().monotonic())
    let isDue: Bool = tallies.withLock { tallies in
      tallies[name, default: Tally()].rejected &+= rejected
      guard now >= tallies[name, default: Tally()].nextLog else { return false }
      tallies[name]?.nextLog = now + CollectorRejections.logInterval
      return true
    }
    guard isDue else { return }
    let fields: NodeLog.Fields = ["signal": .string(name), "rejected": JSONValue(rejected), "reason": .string(message)]
    if rejected == 0 {
      log?.warning("the collector accepted a message with a warning", fields)
    } else {
      log?.warning("the collector rejected part of a message; that part is not sent again", fields)
    }
  }

  public func families() -> [MetricFamily] {
    let series: [MetricSeries] = tallies.withLock { $0 }.sorted { $0.key < $1.key }.map {
      MetricSeries(labels: ["signal": $0.key], value: .counter($0.value.rejected))
    }
    let help: String = "Spans and data points that the OpenTelemetry collector rejected in partly accepted messages, by signal."
    return [MetricFamily(name: "tidegate_otlp_rejected_total", help: help, kind: .counter, series: series)]
  }
}
