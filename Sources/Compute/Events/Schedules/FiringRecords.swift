// Reads and changes the `FiringLog` records in the record store.
import Records
import Runtime

/// Any thread but a worker may use it. Changes block, and need a majority of the voters.
final class FiringRecords: Sendable {
  private static let attemptsMax: Int = 5

  let replica: RecordReplica
  private let cache: Locked<[String: (summary: RecordSummary, log: FiringLog)]> = Locked([:])

  init(_ replica: RecordReplica) { self.replica = replica }

  /// As this node has them, by key.
  var logs: [String: FiringLog] {
    cache.withLock { cache in
      let known: [String: (summary: RecordSummary, log: FiringLog)] = exchange(&cache, with: [:])
      for summary in replica.records.summaries(prefix: FiringLog.prefix) {
        let key: String = summary.key.description
        cache[key] =
          known[key]?.summary == summary ? known[key] : FiringLog(bytes: try? replica.records.value(key)?.content).map { (summary, $0) }
      }
      return cache.mapValues(\.log)
    }
  }

  func apply(_ edits: [String: FiringLog.Edit], now: Int) throws {
    try change(Array(edits.keys)) { key, log in if let edit = edits[key] { FiringLog.apply(edit, to: &log, now: now) } }
  }

  func claim(_ firing: Firing, for event: EventID) throws -> Bool {
    // A lost claim writes nothing, so no conflict would reveal an outdated record.
    try replica.requireCurrent()
    var isWon: Bool = false
    try change([firing.key]) { _, log in isWon = log?.claim(firing.time, for: event) ?? false }
    return isWon
  }

  private func change(_ keys: [String], _ body: (String, inout FiringLog?) -> Void) throws {
    for _ in 0..<FiringRecords.attemptsMax {
      let draft: RecordDraft = try replica.draft()
      for key in keys {
        let stored: FiringLog? = FiringLog(bytes: try draft.stored(key))
        var log: FiringLog? = stored
        body(key, &log)
        if log != stored { draft.write(key, log?.bytes) }
      }
      if try replica.commit(draft) != nil { return }
    }
    throw RecordError.unavailable("Other nodes keep changing the records of the schedules.")
  }
}
