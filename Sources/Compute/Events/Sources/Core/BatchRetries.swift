// Decides what happens next to a batch of a stream: a call, a retry, a split, or giving up on some records.
import APIModel

/// Records leave it in their order, and only through a success or `discard`.
struct BatchRetries {
  enum Condition: String {
    case retriesExhausted = "RetryAttemptsExhausted"
    case tooOld = "RecordAgeExceeded"
    case tooLarge = "MaximumPayloadSizeExceeded"

    var explanation: String {
      switch self {
      case .retriesExhausted: rawValue
      case .tooOld: rawValue + " (expired in the stream, or older than the mapping allows)"
      case .tooLarge: rawValue + " (too large for an event of 6 MiB)"
      }
    }
  }

  enum Step: Equatable {
    case invoke([SourceRecord])
    case discard([SourceRecord], Condition, invocations: Int)
  }

  /// DynamoDB's retention, and the shortest of Kinesis.
  private static let retentionSeconds: Double = 86_400
  /// Arrival times are approximate, and not quite in order.
  private static let arrivalTolerance: Double = 2

  private let mapping: EventSourceMapping
  /// The last one is the next.
  private var pending: [[SourceRecord]]
  /// Of the next batch. As at AWS, it starts again after a split and after a partial success.
  private(set) var failures: Int = 0
  /// The id of the last record that needs no further call.
  private(set) var completed: String?
  /// The stream no longer has the records that arrived before this time.
  private var horizon: Double = 0
  private var isTooLarge: Bool = false

  init(_ records: [SourceRecord], mapping: EventSourceMapping) { (pending, self.mapping) = ([records], mapping) }

  /// The pause after a number of failures in a row.
  static func delay(after failures: Int) -> Duration { failures == 0 ? .zero : .milliseconds(250 << min(failures, 7)) }

  /// Nil when nothing is left.
  func next(now: Double) -> Step? {
    guard let batch = pending.last else { return nil }
    if failures > mapping.retriesMax ?? .max { return .discard(batch, .retriesExhausted, invocations: failures) }
    if isTooLarge { return .discard(batch, .tooLarge, invocations: 0) }
    if failures > 0, let first = batch.first, first.arrival < horizon {
      return .discard(Array(batch.prefix { $0.arrival < horizon }), .tooOld, invocations: failures)
    }
    guard let age = mapping.ageSecondsMax else { return .invoke(batch) }
    let expired: [SourceRecord] = Array(batch.prefix { now - $0.arrival > Double(age) })
    // The last call of a tumbling window has no record that could expire, so its pauses are counted instead.
    let isOverdue: Bool = batch.isEmpty && BatchRetries.delay(after: failures) * failures > .seconds(age)
    return expired.isEmpty && !isOverdue ? .invoke(batch) : .discard(expired, .tooOld, invocations: failures + 1)
  }

  mutating func note(_ outcome: BatchOutcome) {
    guard let batch = pending.last else { return }
    let succeeded: Int = batch.indices.first(where: outcome.hasFailed) ?? batch.count
    if outcome == .succeeded || succeeded > 0 { return advance(by: succeeded) }
    guard mapping.bisects, batch.count > 1 else { return failures += 1 }
    split()
  }

  /// The event was refused for its size, so no retry can succeed.
  mutating func noteTooLarge() {
    if let batch = pending.last, batch.count > 1 { split() } else { isTooLarge = true }
  }

  func mayHaveExpired(now: Double) -> Bool { now - (pending.last?.first?.arrival ?? now) > BatchRetries.retentionSeconds }

  /// Gives up failing records that are over a day old and precede the shard's oldest page. An empty page counts from its end.
  mutating func expire(before oldest: ShardPage, now: Double) {
    let reached: Double = oldest.next == nil ? now : now - (oldest.secondsBehind ?? 0)
    horizon = min((oldest.records.first?.arrival ?? reached) - BatchRetries.arrivalTolerance, now - BatchRetries.retentionSeconds)
  }

  private mutating func split() {
    let batch: [SourceRecord] = pending.removeLast()
    pending += [Array(batch[(batch.count / 2)...]), Array(batch[..<(batch.count / 2)])]
  }

  /// Removes records from the front of the next batch.
  mutating func advance(by count: Int) {
    let batch: [SourceRecord] = pending.removeLast()
    if count < batch.count { pending.append(Array(batch[count...])) }
    isTooLarge = false
    (failures, completed) = (0, batch[..<count].last?.id ?? completed)
  }
}
