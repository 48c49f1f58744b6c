// Owns the quota of a usage plan as requests meet it: the days that count now are found once a period, not for each request.
import APIModel
import Gateway
import Gossip
import Runtime
import Synchronization

/// SAFETY: (@unchecked Sendable) nothing changes after `init` but what is atomic.
final class QuotaLimiter: RateLimiter, @unchecked Sendable {
  private let limit: UInt32
  private let period: QuotaPeriod
  private let owner: Unmanaged<NodeLimiters>
  /// The first day of the period, and the first after it, in the upper and in the lower half.
  private let days = Atomic<UInt64>(0)

  init(_ limit: UInt32, in period: QuotaPeriod, _ owner: NodeLimiters) {
    self.limit = limit
    self.period = period
    self.owner = .passRetained(owner)
    super.init()
  }

  deinit { owner.release() }

  private func terms(_ now: WallTime) -> QuotaTerms {
    let today = now.nanoseconds / 86_400_000_000_000
    var known = days.load(ordering: .relaxed)
    if today < known >> 32 || today >= known & 0xFFFF_FFFF {
      let fresh = period.days(at: now)
      known = UInt64(max(fresh.lowerBound, 0)) << 32 | UInt64(fresh.upperBound)
      days.store(known, ordering: .relaxed)
    }
    let first = UInt32(truncatingIfNeeded: known >> 32)
    return QuotaTerms(limit: limit, firstDay: first, days: UInt32(truncatingIfNeeded: known) - first)
  }

  override func consume(_ key: UInt64, cost: UInt32, now: WallTime) -> RateVerdict {
    owner._withUnsafeGuaranteedRef { owner in
      RateVerdict(owner.counters.consume(key, cost: cost, quota: terms(now), now: now.nanoseconds))
    }
  }

  override func isExhausted(_ key: UInt64, cost: UInt32) -> Bool {
    let terms = terms(SystemTime().wall())
    return owner._withUnsafeGuaranteedRef { owner in
      guard let level = owner.quotas.level(of: key), level.firstDay >= terms.firstDay else { return false }
      return level.used + UInt64(cost) > UInt64(limit) + level.added
    }
  }

  override func ask(_ decider: UInt64, _ key: UInt64, cost: UInt32, _ completion: @escaping @Sendable (RateVerdict) -> Void) {
    let terms = terms(SystemTime().wall())
    owner._withUnsafeGuaranteedRef { owner in
      guard let loop = owner.loop else { return completion(consume(key, cost: cost, now: SystemTime().wall())) }
      loop._withUnsafeGuaranteedRef { $0.ask(MemberID(decider), key, cost: cost, quota: terms) { completion(RateVerdict($0)) } }
    }
  }
}
