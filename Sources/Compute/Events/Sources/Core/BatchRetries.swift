// Decides what happens next to a batch of a stream: a call, a retry, a split, or giving up on some records.
import APIModel

/// Records leave it in their order, and only through a success or `discard`.
struct BatchRetries {
  enum Condition: String {
    case retriesExhausted = "RetryAttemptsExhausted"
    case tooOld = "RecordAgeExceeded"
  }

  enum Step: Equatable {
    case invoke([SourceRecord])
    case discard([SourceRecord], Condition, invocations: Int)
  }

  private let mapping: EventSourceMapping
  /// The last one is the next.
  private var pending: [[SourceRecord]]
  /// Of the next batch. As at AWS, it starts again after a split and after a partial success.
  private(set) var failures: Int = 0
  /// The id of the last record that needs no further call.
  private(set) var completed: String?

  init(_ records: [SourceRecord], mapping: EventSourceMapping) { (pending, self.mapping) = ([records], mapping) }

  /// The pause after a number of failures in a row.
  static func delay(after failures: Int) -> Duration { failures == 0 ? .zero : .milliseconds(250 << min(failures, 7)) }

  /// Nil when nothing is left.
  func next(now: Double) -> Step? {
    guard let batch = pending.last else { return nil }
    if failures > mapping.retriesMax ?? .max { return .discard(batch, .retriesExhausted, invocations: failures) }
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
    pending.removeLast()
    pending += [Array(batch[(batch.count / 2)...]), Array(batch[..<(batch.count / 2)])]
  }

  /// Removes records from the front of the next batch.
  mutating func advance(by count: Int) {
    let batch: [SourceRecord] = pending.removeLast()
    if count < batch.count { pending.append(Array(batch[count...])) }
    (failures, completed) = (0, batch[..<count].last?.id ?? completed)
  }
}
