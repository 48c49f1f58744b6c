// Owns the bounds on what one client may cost.
import APIModel

extension Configuration {
  public struct Limits: Sendable, Equatable {
    public var targetBytes: Int
    /// At most 256 KiB.
    public var headerBytes: Int
    /// At most 256.
    public var headerCount: Int
    /// 0 is no limit.
    public var bodyBytes: Int
    public var headTimeout: Duration
    /// Also of a client that takes a response.
    public var bodyTimeout: Duration
    /// Zero is no limit.
    public var halfCloseTimeout: Duration
    public var idleTimeout: Duration
    public var tunnelTimeout: Duration
    /// For each worker.
    public var connections: Int
    public var http2: HTTP2Limits
  }

  public struct HTTP2Limits: Sendable, Equatable {
    public var maxStreams: Int
    /// Resets, PING, SETTINGS, PRIORITY and empty frames in one second.
    public var controlFrames: Int
    /// For each stream and direction.
    public var streamBufferBytes: Int
  }
}

extension RateLimit {
  /// - Parameters:
  ///   - scope: what is limited; limits of one scope count together, on all nodes.
  ///   - name: `account`, `api`, `route`, `stage` or `method`; the second at one place is `api-2`.
  public static func all(_ throttles: [Configuration.Throttle], scope: String, name: String) -> [RateLimit] {
    throttles.enumerated().map { index, throttle in
      RateLimit(
        scope: scope, name: index == 0 ? name : "\(name)-\(index + 1)", units: throttle.units, period: throttle.period,
        burst: throttle.algorithm == .slidingWindow ? throttle.units : throttle.burst, algorithm: throttle.algorithm,
        subjects: throttle.subjects, exempt: throttle.exempt, isShared: throttle.isShared, isDryRun: throttle.isDryRun,
        tellsClients: throttle.tellsClients)
    }
  }
}
