// A cache lifetime by status. Both the cache and the model of APIs use it.

/// A lifetime of responses of some statuses.
public struct StatusTTL: Sendable, Hashable {
  public var statuses: ClosedRange<Int>
  /// Seconds.
  public var ttl: Int64

  public init(statuses: ClosedRange<Int>, ttl: Int64) { (self.statuses, self.ttl) = (statuses, ttl) }
}
