// Keeps two nodes from sending the same minute when the sender stalls. CloudWatch would add both.
import Runtime

/// A new sender waits, in case its predecessor returns. A sender that stalled for as long waits too, to hear what was sent meanwhile.
struct SenderHandover {
  private static let wait: Duration = .seconds(4)

  private var waitingSince: MonotonicTime?
  private var lastAllowed: MonotonicTime?

  /// Call it every two seconds.
  mutating func maySend(isSender: Bool, now: MonotonicTime) -> Bool {
    let hasStalled: Bool = lastAllowed.map { now - $0 >= SenderHandover.wait } ?? false
    if !isSender || hasStalled { self = SenderHandover() }
    guard isSender else { return false }
    let start: MonotonicTime = waitingSince ?? now
    waitingSince = start
    guard now - start >= SenderHandover.wait else { return false }
    lastAllowed = now
    return true
  }
}
