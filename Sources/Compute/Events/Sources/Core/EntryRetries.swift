// Divides a change of messages into SQS's batch calls, and decides which entries to send again.
import APIModel
import Runtime

/// A batch call can succeed while single entries fail (SQS API reference, `BatchResultErrorEntry`).
struct EntryRetries: Sendable {
  struct FailedEntry: Sendable {
    /// Its place in the call.
    let index: Int
    let code: String
    let isTransient: Bool
  }

  static let entriesPerCall: Int = 10
  /// The pauses between this many calls add up to half a minute.
  static let failuresMax: Int = 10

  /// Receipt handles.
  private var pending: ArraySlice<String>
  /// Calls in a row in which no entry succeeded.
  private(set) var failures: Int = 0
  private(set) var succeeded: Int = 0
  private(set) var lastError: String = ""

  init(_ handles: [String]) { pending = handles[...] }

  /// The entries of the next call. Empty when all have succeeded or are given up.
  var next: [String] { failures < EntryRetries.failuresMax ? Array(pending.prefix(EntryRetries.entriesPerCall)) : [] }
  var delay: Duration { failures == 0 ? .zero : .milliseconds(min(50 << failures, 10_000)) }

  /// Takes the response to `next`. Repeats go last, so that they hold up no other entry.
  mutating func note(failed: [FailedEntry]) {
    let sent: [String] = next
    let before: Int = succeeded
    var isRepeating: Bool = false
    pending = pending.dropFirst(sent.count)
    for (index, handle) in sent.enumerated() {
      guard let entry = failed.first(where: { $0.index == index }) else {
        succeeded += 1
        continue
      }
      lastError = Shown.text(entry.code)
      if entry.isTransient { pending.append(handle) }
      isRepeating = isRepeating || entry.isTransient
    }
    failures = isRepeating && succeeded == before ? failures + 1 : 0
  }

  /// The call has failed as a whole. Even a refusal gets a second attempt, which may have new credentials.
  mutating func note(error: String, isTransient: Bool) {
    lastError = error
    failures = isTransient || failures == 0 ? failures + 1 : EntryRetries.failuresMax
  }
}

extension EntryRetries.FailedEntry {
  init?(json: JSONValue) {
    guard let number = json[text: "Id"].flatMap({ Int($0) }) else { return nil }
    let code: String = json[text: "Code"] ?? ""
    self.init(index: number, code: code, isTransient: !json.isTrue("SenderFault") || code.contains("Throttl"))
  }
}
