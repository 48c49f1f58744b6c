// Keeps two nodes from sending the same minute when the sender stalls. CloudWatch would add both.
import Runtime

/// A new sender waits, in case its predecessor returns. A sender that stalled for as long waits too, to hear what was sent meanwhile.
struct SenderHandover {
  private static let wait: Duration = .seconds(4)
  /// After this many late calls in a row, the node is slow rather than stalled, and must send anyway.
  private static let lateCallsMax: Int = 5

  private var waitingSince: MonotonicTime?
  private var lastCall: MonotonicTime?
  private var lateCalls: Int = 0

  /// Call it every two seconds.
  mutating func maySend(isSender: Bool, now: MonotonicTime) -> Bool {
    lateCalls = now - (lastCall ?? now) >= SenderHandover.wait ? lateCalls + 1 : 0
    lastCall = now
    let hasStalled: Bool = (1...SenderHandover.lateCallsMax).contains(lateCalls)
    let start: MonotonicTime = hasStalled ? now : waitingSince ?? now
    waitingSince = isSender ? start : nil
    return isSender && now - start >= SenderHandover.wait
  }
}
