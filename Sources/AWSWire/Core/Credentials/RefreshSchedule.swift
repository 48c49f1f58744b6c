// Decides how long cached credentials are used and when they are fetched again.
import Runtime

struct RefreshSchedule: Sendable {
  /// How long before their expiration credentials are refreshed, at most. EC2 offers new ones at least this early.
  private static let lead: Duration = .seconds(300)
  /// Credentials are not used this close to their expiration, because they could expire on the way.
  private static let margin: Duration = .seconds(10)
  /// How often credentials without an expiration are read again, so that rotated files take effect.
  private static let rereadInterval: Duration = .seconds(60)
  /// The shortest time between refreshes that a service's rejections cause.
  private static let rejectionInterval: Duration = .seconds(5)
  private static let retrySecondsMax: Int = 30

  private var usableUntil: WallTime = .zero
  private var refreshAt: WallTime = .zero
  private var lastAttempt: WallTime = .zero
  private var failures: Int = 0

  func isUsable(at now: WallTime) -> Bool { now < usableUntil }

  /// Also true if the clock was set back.
  func isDue(at now: WallTime) -> Bool { now >= refreshAt || now < lastAttempt }

  /// - Parameter expiration: later than `now`, if there is one.
  mutating func succeeded(expiration: WallTime?, at now: WallTime) {
    (lastAttempt, failures) = (now, 0)
    guard let expiration else {
      (usableUntil, refreshAt) = (.distantFuture, now + RefreshSchedule.rereadInterval)
      return
    }
    let lifetime: Duration = expiration - now
    usableUntil = expiration - min(RefreshSchedule.margin, lifetime / 10)
    refreshAt = expiration - min(RefreshSchedule.lead, lifetime / 2)
  }

  /// The pause before the next attempt doubles from one second. Earlier credentials stay usable.
  mutating func failed(at now: WallTime) {
    lastAttempt = now
    refreshAt = now + .seconds(min(1 << min(failures, 5), RefreshSchedule.retrySecondsMax))
    failures += 1
  }

  /// A service reported that the credentials are invalid or expired.
  mutating func rejected() {
    if failures == 0 { refreshAt = min(refreshAt, lastAttempt + RefreshSchedule.rejectionInterval) }
  }
}
