// Tells a source that makes no progress from one that has had a passing error.
import Runtime

struct SourceStalls: Sendable {
  struct Stall: Sendable {
    let since: MonotonicTime
    let lastFailure: MonotonicTime
    let reason: String
    /// Ids of the failed messages, up to `messagesMin`. Nil if a single failure blocks the source.
    let messages: Set<String>?
  }

  /// Longer than the election of a leader or the takeover of a lease.
  private static let threshold: Duration = .seconds(15)
  /// A failed message may leave its queue by redrive or expiry, and then no success follows.
  private static let queueMemory: Duration = .seconds(300)
  /// Fewer failing messages say nothing about the rest of their queue.
  private static let messagesMin: Int = 3

  private var byActivity: [String: Stall] = [:]

  /// - Parameter messages: the ids of failed messages that hold up no others.
  mutating func noteFailure(of activity: String, messages: [String]? = nil, reason: String, now: MonotonicTime) {
    let earlier: Stall? = byActivity[activity]
    let known: Set<String> = earlier?.messages ?? []
    let ids: Set<String>? = messages.map { Set(known.union($0).prefix(SourceStalls.messagesMin)) }
    byActivity[activity] = Stall(since: earlier?.since ?? now, lastFailure: now, reason: reason, messages: ids)
  }

  mutating func clear(_ activity: String) { byActivity[activity] = nil }

  func longest(isQueue: Bool, now: MonotonicTime) -> Stall? {
    byActivity.values.filter { $0.lastFailure - $0.since >= SourceStalls.threshold }
      .filter { (stall: Stall) -> Bool in (stall.messages?.count ?? Int.max) >= SourceStalls.messagesMin }
      .filter { !isQueue || now - $0.lastFailure < SourceStalls.queueMemory }.min { $0.since < $1.since }
  }
}
