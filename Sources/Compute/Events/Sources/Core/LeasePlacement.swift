// Spreads leases over the live nodes without a coordinator.
import Runtime

/// Each lease has a preferred node, by rendezvous hashing. That node may lack the trigger, because configuration files can differ, so
/// any other node takes a lease that stays free, and offers it to the preferred one now and then.
struct LeasePlacement {
  private static let claimDelay: Duration = .seconds(3)
  /// Gives a node that has just joined the time to start its sources.
  private static let firstOffer: Duration = .seconds(5)
  private static let laterOffers: Duration = .seconds(300)

  let lease: String
  private var preferred: String?
  private var isPreferred: Bool = false
  private var freeSince: MonotonicTime?
  private var nextOffer: MonotonicTime = .distantFuture

  init(lease: String) { self.lease = lease }

  mutating func observe(own: String, peers: [String], isFree: Bool, now: MonotonicTime) {
    let best: String? = (peers + [own]).max { StableHash.hash("\(lease) \($0)") < StableHash.hash("\(lease) \($1)") }
    if exchange(&preferred, with: best) != best { nextOffer = now + LeasePlacement.firstOffer }
    (isPreferred, freeSince) = (best == own, isFree ? freeSince ?? now : nil)
  }

  /// A claim of a lease that is held succeeds only after its holder has stopped renewing it.
  func shouldClaim(now: MonotonicTime) -> Bool { isPreferred || freeSince.map { now - $0 >= LeasePlacement.claimDelay } ?? true }

  /// For the holder.
  mutating func shouldRelease(now: MonotonicTime) -> Bool {
    guard !isPreferred, now >= nextOffer else { return false }
    nextOffer = now + LeasePlacement.laterOffers
    return true
  }
}
