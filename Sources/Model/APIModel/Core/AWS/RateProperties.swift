// AWS's rate and burst limits, and the throttle that they stand for.

/// The limits of a stage, a method or a usage plan. A negative value means that there is no such limit.
public struct RateProperties: Equatable, Sendable {
  /// AWS's limits for a whole account. The rate applies where only a burst is given.
  public static let account: RateProperties = RateProperties(rate: 10_000, burst: 5_000)

  /// Requests per second.
  public var rate: Double?
  public var burst: Double?

  public init(rate: Double? = nil, burst: Double? = nil) { (self.rate, self.burst) = (rate, burst) }

  /// The limits that apply, or nil for none. If either is zero, both are.
  public var effective: (rate: Double, burst: Int?)? {
    let limits: [Double?] = [rate, burst].map { $0.flatMap { $0 < 0 ? nil : min($0, 1_000_000_000) } }
    guard limits != [nil, nil] else { return nil }
    return limits.contains(0) ? (0, 0) : (limits[0] ?? RateProperties.account.rate ?? 0, limits[1].map { Int($0.rounded(.up)) })
  }

  /// A throttle admits at least one request a day, also where AWS would admit none.
  public var throttle: Throttle? {
    guard let (rate, burst) = effective else { return nil }
    let second: UInt64 = 1_000_000_000
    var throttle: Throttle =
      rate < 0.001 ? Throttle(rate: max(1, (rate * 86_400).rounded()), per: 86_400 * second) : Throttle(rate: rate, per: second)
    throttle.burst = UInt32(max(1, burst ?? Int(rate.rounded(.up))))
    return throttle
  }
}
