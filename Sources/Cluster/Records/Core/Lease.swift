// Leases with fencing tokens, for work that one node does at a time. They are ordinary records and changes.
//
// Safety needs no clock: a change that carries the lease's fence applies only while the grant exists. A contender's own clock decides only
// when it takes over, so no two clocks are ever compared.
import Runtime

/// A granted lease. The holder renews it a few times per duration, and stops working when a change reports a conflict on `fence`.
public struct Lease: Equatable, Sendable {
  public let name: String
  /// The index at which the grant was done. Each later grant has a greater token.
  public let token: UInt64

  public init(name: String, token: UInt64) { (self.name, self.token) = (name, token) }

  /// Add this to every change that only the holder may make.
  public var fence: Change.Condition { .record(Lease.grantKey(name), version: token) }
  public var renewal: Change { Change(conditions: [fence], writes: [Lease.renewalKey(name): []]) }
  public var release: Change { Change(conditions: [fence], writes: [Lease.grantKey(name): nil, Lease.renewalKey(name): nil]) }

  public static let grantPrefix: String = "lease/grant/"

  static func grantKey(_ name: String) -> RecordKey { RecordKey(grantPrefix + name) }
  /// Apart from the grant, so that a renewal leaves the token unchanged.
  static func renewalKey(_ name: String) -> RecordKey { RecordKey("lease/renewal/\(name)") }
}

/// Watches a lease in order to take it when it is free or no longer renewed.
public struct LeaseContender: Sendable {
  public let name: String
  private let holder: String
  private let duration: Duration
  private var observed: (renewal: UInt64, since: MonotonicTime)?

  /// - Parameters:
  ///   - holder: stored in the grant, for operators.
  ///   - duration: how long a lease may go without a renewal.
  public init(name: String, holder: String, duration: Duration) { (self.name, self.holder, self.duration) = (name, holder, duration) }

  /// Call this regularly. A stale view is harmless: the change then ends in a conflict.
  /// - Returns: the change that takes the lease, or nil while it is held. If the change is done, its index is the token.
  public mutating func claim(in view: RecordView, now: MonotonicTime) throws -> Change? {
    let (grantKey, renewalKey): (RecordKey, RecordKey) = (Lease.grantKey(name), Lease.renewalKey(name))
    let renewal: UInt64 = try view.summary(renewalKey)?.version ?? 0
    if observed?.renewal != renewal { observed = (renewal, now) }
    guard renewal == 0 || now - (observed?.since ?? now) >= duration else { return nil }
    return Change(conditions: [.record(renewalKey, version: renewal)], writes: [grantKey: Array(holder.utf8), renewalKey: []])
  }
}
