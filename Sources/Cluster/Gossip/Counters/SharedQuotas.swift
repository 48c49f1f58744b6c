// Quotas as the workers' threads see them: one book behind a lock, held for as long as a count takes. What is kept on disk is taken from
// here by whoever has one.
import Runtime

/// Quotas that any thread may consume from.
public final class SharedQuotas: Sendable {
  private let book: Locked<QuotaBook>
  private let wake: @Sendable () -> Void
  /// Called, on the thread that has changed something, when there is something to keep and was nothing before.
  private let onUnsaved: LockedCallback<@Sendable () -> Void> = LockedCallback()

  /// - Parameter wake: called when the others are to be told earlier than the loop knows.
  public init(_ me: MemberID, wake: @escaping @Sendable () -> Void = {}) {
    book = Locked(QuotaBook(me: me))
    self.wake = wake
  }

  /// See `QuotaBook.consume`. Any thread.
  func consume(
    _ key: UInt64, cost: UInt32, _ terms: QuotaTerms, now: UInt64, mode: CounterMode
  ) -> (verdict: QuotaBook.Verdict, decision: CounterDecision) {
    let (verdict, left) = changing { $0.consume(key, cost: cost, terms: terms, now: now, mode: mode) }
    let reset = terms.end - min(now, terms.end)
    return (
      verdict,
      CounterDecision(
        verdict: verdict == .denied ? .denied : .allowed, remaining: UInt32(clamping: left), reset: reset,
        retryAfter: verdict == .denied ? reset : 0)
    )
  }

  /// See `QuotaBook.add`. Any thread.
  public func add(_ units: UInt64, to key: UInt64, _ terms: QuotaTerms, now: UInt64) {
    changing { $0.add(units, to: key, terms: terms, now: now) }
  }

  /// See `QuotaBook.level`. Any thread.
  public func level(of key: UInt64) -> QuotaLevel? { book.withLock { $0.level(of: key) } }

  /// See `QuotaBook.level(of:endingAt:)`. Any thread.
  public func level(of key: UInt64, endingAt day: UInt32) -> QuotaLevel? { book.withLock { $0.level(of: key, endingAt: day) } }

  /// See `QuotaBook.ownFact`. Any thread.
  public func ownFact(of key: UInt64) -> QuotaFact? { book.withLock { $0.ownFact(of: key) } }

  /// Takes in a fact that another node has sent outside gossip. Any thread.
  /// - Parameter now: wall nanoseconds.
  public func merge(_ fact: QuotaFact, now: UInt64) { changing { _ = $0.merge(fact, now: now) } }

  private func changing<Value>(_ change: (inout QuotaBook) -> Value) -> Value {
    let (value, isDue, isUnsaved) = book.withLock { book in
      let (hadUnsaved, due) = (book.hasUnsaved, book.tellAt)
      let value = change(&book)
      return (value, book.tellAt < due, book.hasUnsaved && !hadUnsaved)
    }
    if isDue { wake() }
    if isUnsaved { onUnsaved.function?() }
    return value
  }

  // MARK: keeping

  /// Takes back what was kept, before anything is consumed, and says when there is more to keep.
  /// - Parameter now: wall nanoseconds.
  public func restore(_ facts: [QuotaFact], now: UInt64, onUnsaved: @escaping @Sendable () -> Void) {
    self.onUnsaved.set(onUnsaved)
    restore(facts, replacing: [], now: now)
    // Others may have told something before anybody listened.
    onUnsaved()
  }

  /// Merges stored facts. Processes without a cluster all count as member 0, so what this one has counted is added to theirs.
  /// - Parameter earlier: the facts that this process has restored before.
  public func restore(_ facts: [QuotaFact], replacing earlier: [QuotaFact], now: UInt64) {
    let standalone: MemberID = MemberID(0)
    let restored: [UInt64: [QuotaFact]] = Dictionary(grouping: earlier.filter { $0.member == standalone }, by: \.key)
    book.withLock { book in
      for var fact in facts {
        if fact.member == standalone, let own = book.ownFact(of: fact.key), own.member == standalone, own.firstDay == fact.firstDay {
          let base: QuotaFact? = restored[fact.key]?.first { $0.firstDay == fact.firstDay }
          fact.used += own.used - min(own.used, base?.used ?? 0)
          fact.added += own.added - min(own.added, base?.added ?? 0)
        }
        // Counted before this node had others.
        if fact.member == standalone { fact.member = book.me }
        book.merge(fact, now: now)
      }
    }
  }

  /// What is to be kept now, and the keys that are nobody's any more.
  public func takeUnsaved(now: UInt64) -> (kept: [(key: UInt64, facts: [QuotaFact])], gone: [UInt64]) {
    book.withLock { ($0.takeUnsaved(), $0.sweep(now: now)) }
  }

  // MARK: the loop's

  var isSpread: Bool { book.withLock { $0.isSpread } }

  func setMembers(_ list: [CounterMember]) { changing { $0.setMembers(list) } }

  /// - Parameter isUrgent: tell also what has time.
  func advance(now: UInt64, isUrgent: Bool) -> (bodies: [(to: MemberID, body: [UInt8])], next: UInt64) {
    book.withLock { ($0.tellAt <= now || isUrgent && $0.tellAt < .max ? $0.advance(now: now) : [], $0.tellAt) }
  }

  func receive(_ body: UnsafeRawBufferPointer, from sender: CounterMember, now: UInt64) throws(ByteReadError) -> UInt64? {
    let copy = Array(body)
    let result = changing { book in
      Result { () throws(ByteReadError) in
        try reading(copy) { (bytes) throws(ByteReadError) in try book.receive(bytes, from: sender, now: now) }
      }
    }
    return try result.get()
  }

  func acknowledged(_ version: UInt64, by sender: CounterMember) { book.withLock { $0.acknowledged(version, by: sender) } }
}
