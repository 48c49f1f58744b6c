// A rate or concurrency limit as a source states it, before it is attached to an API, a stage or a route.
import Runtime

/// The members mean the same as those of `RateLimit`.
public struct Throttle: Hashable, Sendable {
  /// Requests per `period`.
  public var units: UInt32
  /// Nanoseconds.
  public var period: UInt64
  public var burst: UInt32
  public var algorithm: RateLimit.Algorithm = .tokenBucket
  public var subjects: [RateLimit.Subject] = []
  public var exempt: [AddressRange] = []
  public var isShared: Bool = true
  public var isDryRun: Bool = false
  public var tellsClients: Bool = true

  public init(units: UInt32, period: UInt64, burst: UInt32) { (self.units, self.period, self.burst) = (units, period, burst) }

  /// A rate above 0 and up to a billion in `time` nanoseconds. The burst is the rate, rounded up.
  public init(rate: Double, per time: UInt64) {
    func isWhole(_ count: Double) -> Bool { count.rounded() == count && count <= 1_000_000_000 }
    let count: Double = rate.rounded(.up)
    // 0.5 a second is 1 in two seconds: the least whole number of requests.
    if let factor = (1...1000).first(where: { isWhole(rate * Double($0)) }) {
      self.init(units: UInt32(rate * Double(factor)), period: time * UInt64(factor), burst: UInt32(count))
    } else {
      self.init(units: UInt32(count), period: UInt64(min(Double(time) * (count / rate), 0x1p62)), burst: UInt32(count))
    }
  }
}

extension RateLimit {
  /// - Parameters:
  ///   - scope: what is limited; limits of one scope count together, on all nodes.
  ///   - name: `account`, `api`, `route`, `stage` or `method`; the second limit of a list is `api-2`.
  public static func all(_ throttles: [Throttle], scope: String, name: String) -> [RateLimit] {
    throttles.enumerated().map { index, throttle in
      RateLimit(
        scope: scope, name: index == 0 ? name : "\(name)-\(index + 1)", units: throttle.units, period: throttle.period,
        burst: throttle.algorithm == .slidingWindow ? throttle.units : throttle.burst, algorithm: throttle.algorithm,
        subjects: throttle.subjects, exempt: throttle.exempt, isShared: throttle.isShared, isDryRun: throttle.isDryRun,
        tellsClients: throttle.tellsClients)
    }
  }
}
