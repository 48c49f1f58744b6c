// Limits how often tokens with an unknown key id can make the gateway fetch an issuer's keys.
import Runtime

/// A token bucket: `burst` fetches at once, then one for each `interval`.
public struct KeyFetchBudget: Sendable {
  public static let interval: Duration = .seconds(5)
  public static let burst: Int = 3

  /// When the bucket is full again.
  private var full: MonotonicTime = .zero

  public init() {}

  /// Returns whether a fetch may start now, and counts it if so.
  public mutating func take(at now: MonotonicTime) -> Bool {
    let next: MonotonicTime = max(full, now) + KeyFetchBudget.interval
    guard next - now <= KeyFetchBudget.interval * KeyFetchBudget.burst else { return false }
    full = next
    return true
  }
}
