// Slows down the restarts of a function that keeps failing.

/// Exponential back-off. Times are monotonic nanoseconds.
struct RestartBackoff {
  /// This many failures in a row cause no delay, so that a passing failure affects only one call.
  static let freeFailures: Int = 2
  static let firstDelay: UInt64 = 100_000_000
  static let delayMax: UInt64 = 10_000_000_000

  private var failures: Int = 0
  /// No process may start before this time.
  private(set) var notBefore: UInt64 = 0

  mutating func failed(now: UInt64) {
    failures += 1
    let doublings: Int = failures - RestartBackoff.freeFailures - 1
    if doublings >= 0 { notBefore = now + min(RestartBackoff.firstDelay << UInt64(min(doublings, 16)), RestartBackoff.delayMax) }
  }

  mutating func succeeded() { (failures, notBefore) = (0, 0) }
}
