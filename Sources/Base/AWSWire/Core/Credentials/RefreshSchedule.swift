// Decides how long cached credentials are used and when they are fetched again.
import Runtime

struct RefreshSchedule: Sendable {
  /// How long expired credentials are used after a failed refresh. It covers the longest pause and the next attempt. After a longer
  /// time without calls the outage may be over, so callers wait for a refresh.
  private static let outageGrace: Duration = .seconds(90)
  /// Credentials are not used this close to their expiration, because they could expire on the way.
  private static let margin: Duration = .seconds(10)
  /// How often credentials without an expiration are read again, so that rotated files take effect.
  private static let rereadInterval: Duration = .seconds(60)
  /// The shortest time between refreshes that a service's rejections cause.
  private static let rejectionInterval: Duration = .seconds(5)
  private static let retrySecondsMax: Int = 30

  private var usableUntil: WallTime = .zero
  /// Whether the cached credentials may be used past their expiration while refreshes fail.
  private var outlastsOutages: Bool = false
  private var extendedUntil: WallTime = .zero
  private var refreshAt: WallTime = .zero
  private var lastAttempt: WallTime = .zero
  private var failures: Int = 0

  func isUsable(at now: WallTime) -> Bool { now < usableUntil || now < extendedUntil }

  /// Whether the credentials are usable only because their source is failing.
  func isExtended(at now: WallTime) -> Bool { now >= usableUntil && now < extendedUntil }

  /// Also true if the clock was set back.
  func isDue(at now: WallTime) -> Bool { now >= refreshAt || now < lastAttempt }

  /// - Parameter expiration: one that has passed counts as a failed refresh.
  mutating func succeeded(expiration: WallTime?, outlastsOutages: Bool, at now: WallTime) {
    (self.outlastsOutages, extendedUntil) = (outlastsOutages, .zero)
    if let expiration, expiration <= now {
      usableUntil = .zero
      return failed(isDenial: false, at: now)
    }
    (lastAttempt, failures) = (now, 0)
    guard let expiration else {
      (usableUntil, refreshAt) = (.distantFuture, now + RefreshSchedule.rereadInterval)
      return
    }
    let lifetime: Duration = expiration - now
    usableUntil = expiration - min(RefreshSchedule.margin, lifetime / 10)
    // botocore's lead times.
    let lead: Duration = .seconds(lifetime <= .seconds(1200) ? 300 : lifetime < .seconds(5400) ? 900 : 3600)
    refreshAt = expiration - min(lead, lifetime / 2)
  }

  /// The pause before the next attempt doubles from one second. Earlier credentials stay usable.
  /// - Parameter isDenial: the source works and refuses, so the credentials end at their expiration.
  mutating func failed(isDenial: Bool, at now: WallTime) {
    if isDenial { outlastsOutages = false }
    extendedUntil = outlastsOutages ? now + RefreshSchedule.outageGrace : .zero
    lastAttempt = now
    refreshAt = now + .seconds(min(1 << min(failures, 5), RefreshSchedule.retrySecondsMax))
    failures += 1
  }

  /// A service reported that the credentials are invalid or expired.
  mutating func rejected() {
    if failures == 0 { refreshAt = min(refreshAt, lastAttempt + RefreshSchedule.rejectionInterval) }
  }
}
