// Tells a source that makes no progress from one that has had a passing error.
import Runtime

struct SourceStalls: Sendable {
  struct Stall: Sendable {
    let since: MonotonicTime
    let lastFailure: MonotonicTime
    let reason: String
  }

  /// Longer than the election of a leader or the takeover of a lease.
  private static let threshold: Duration = .seconds(15)
  /// A failed message may leave its queue by redrive or expiry, and then no success follows.
  private static let queueMemory: Duration = .seconds(300)

  private var byActivity: [String: Stall] = [:]

  mutating func noteFailure(of activity: String, reason: String, now: MonotonicTime) {
    byActivity[activity] = Stall(since: byActivity[activity]?.since ?? now, lastFailure: now, reason: reason)
  }

  mutating func clear(_ activity: String) { byActivity[activity] = nil }

  func longest(isQueue: Bool, now: MonotonicTime) -> Stall? {
    byActivity.values.filter { $0.lastFailure - $0.since >= SourceStalls.threshold }
      .filter { !isQueue || now - $0.lastFailure < SourceStalls.queueMemory }.min { $0.since < $1.since }
  }
}
