// What this node has done for one queue or stream, for metrics and listings.
import Runtime

public enum SourceCounter: String, CaseIterable, Sendable {
  case polled, filtered, invoked, failed, deleted, dropped
  /// Given up, and reported to the destination.
  case reported
}

public struct SourceStatus: Sendable {
  public var function: String = ""
  /// Records, since the trigger was added.
  public var counts: [SourceCounter: Int] = [:]
  /// Visible messages in the queue.
  public var backlog: Int?
  /// By the shards that this node reads: the age of the newest record of the current batch, in milliseconds.
  public var iteratorAges: [String: Int] = [:]
  /// By the activity that fails, such as a shard's id.
  public var problems: [String: String] = [:]
  /// The latest batch of a queue that had failed messages.
  public var lastFailure: MessageFailure?
  var stalls: SourceStalls = SourceStalls()
  /// The ARN of the queue or stream.
  var source: String = ""
  var isQueue: Bool = false

  public init() {}

  /// The activity has succeeded or ended.
  mutating func clear(_ activity: String) {
    problems[activity] = nil
    stalls.clear(activity)
  }

  private var stall: (seconds: Int, reason: String)? {
    let now: MonotonicTime = SystemTime().monotonic()
    return stalls.longest(isQueue: isQueue, now: now).map { (Int((now - $0.since).components.seconds), $0.reason) }
  }

  /// Nil unless the source is stalled.
  public var stallMessage: String? {
    stall.map { "the event source \(source) of the function \(function) has been stalled for \($0.seconds) s: \($0.reason)" }
  }

  /// Lambda's `LastProcessingResult`.
  public var lastResult: String {
    problems.values.min().map { "PROBLEM: \($0)" } ?? (counts[.invoked] == nil ? "No records processed" : "OK")
  }

  static func families(_ statuses: [String: SourceStatus]) -> [MetricFamily] {
    let all: [(key: String, value: SourceStatus)] = statuses.sorted { $0.key < $1.key }
    func gauge(_ name: String, _ kind: MetricKind, _ help: String, _ value: (SourceStatus) -> Int?) -> MetricFamily {
      let series: [MetricSeries] = all.compactMap { id, status in
        value(status).map { MetricSeries(labels: ["function": status.function, "mapping": id], value: .gauge(Int64($0))) }
      }
      return MetricFamily(name: name, help: help, kind: kind, series: series)
    }
    let records: [MetricSeries] = all.flatMap { id, status in
      SourceCounter.allCases.map {
        MetricSeries(
          labels: ["function": status.function, "mapping": id, "step": $0.rawValue], value: .counter(UInt64(status.counts[$0] ?? 0)))
      }
    }
    return [
      MetricFamily(name: "tidegate_source_records_total", help: "Records of queues and streams, by step.", kind: .counter, series: records),
      gauge("tidegate_source_backlog_messages", .gauge(.max), "Visible messages in a polled queue.") { $0.backlog },
      gauge("tidegate_source_iterator_age_seconds", .gauge(.max), "How far the slowest shard of a stream is behind.") {
        $0.iteratorAges.values.max().map { $0 / 1_000 }
      },
      gauge("tidegate_source_shards", .gauge(.sum), "Shards that the node reads.") { $0.iteratorAges.count },
      gauge("tidegate_source_failing", .gauge(.max), "1 while a source cannot be read or its function fails.") {
        min($0.problems.count, 1)
      },
      gauge("tidegate_source_stalled_seconds", .gauge(.max), "How long a stalled queue or shard has failed without progress, or 0.") {
        $0.stall?.seconds ?? 0
      },
    ]
  }
}
