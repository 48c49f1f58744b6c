// The limits that apply to a route, and the result of asking one.
import APIModel
import Runtime

/// What stands between a request and its route: the limits in the order in which they are asked, what a request counts for in them, and
/// whether it needs an API key.
public struct AdmissionRules: Hashable, Sendable {
  public var limits: [RateLimit]
  public var cost: UInt32
  public var needsKey: Bool
  /// As `PlainRoute.keyScope`.
  public var keyScope: String?
  public var priority: RequestPriority

  public init(
    _ limits: [RateLimit] = [], cost: UInt32 = 1, needsKey: Bool = false, priority: RequestPriority = .normal
  ) {
    self.priority = priority
    self.limits = limits
    self.cost = cost
    self.needsKey = needsKey
  }
}

/// What became of a request to consume from a limit.
public struct RateVerdict: Sendable, Equatable {
  public enum Outcome: UInt8, Sendable {
    case allowed
    case denied
    /// Somebody else has to be asked (`RateLimiter.ask`).
    case undecided
  }

  public var outcome: Outcome
  /// Units left of the limit, over all nodes that share it.
  public var remaining: UInt32
  /// Nanoseconds until all are there again if nobody consumes any.
  public var reset: UInt64
  /// Nanoseconds until the same would be allowed.
  public var retryAfter: UInt64
  /// Whom to ask, in the words of whoever said so.
  public var decider: UInt64
  /// The request counts until `RateLimiter.release`.
  public var isHeld = false

  public init(_ outcome: Outcome, remaining: UInt32 = 0, reset: UInt64 = 0, retryAfter: UInt64 = 0, decider: UInt64 = 0) {
    self.outcome = outcome
    self.remaining = remaining
    self.reset = reset
    self.retryAfter = retryAfter
    self.decider = decider
  }
}
