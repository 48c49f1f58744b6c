// Reads and extends the quotas of API keys for the admin API.
import Admin
import Gateway
import Gossip
import RateLimits
import Runtime

extension KeyQuota {
  func terms(at now: WallTime) -> QuotaTerms { QuotaTerms(limit: limit, period.days(at: now)) }
}

extension QuotaTerms {
  init(limit: UInt32, _ days: Range<Int>) {
    self.init(limit: limit, firstDay: UInt32(clamping: days.lowerBound), days: UInt32(days.count))
  }
}

extension NodeLimiters {
  public func usage(of quotas: [KeyQuota]) -> [KeyUsage] {
    let now = SystemTime().wall()
    return quotas.map { quota in
      let days = quota.period.days(at: now)
      // Of a period that is over nothing counts any more.
      let level = self.quotas.level(of: quota.counted).flatMap { Int($0.firstDay) >= days.lowerBound ? $0 : nil }
      return KeyUsage(
        quota: quota, used: level?.used ?? 0, added: level?.added ?? 0,
        reset: WallTime(nanoseconds: UInt64(days.upperBound) * 86_400_000_000_000),
        usedBefore: self.quotas.level(of: quota.counted, endingAt: UInt32(clamping: days.lowerBound))?.used)
    }
  }

  public func add(_ units: UInt64, to quota: KeyQuota) -> KeyUsage? {
    let now = SystemTime().wall()
    quotas.add(units, to: quota.counted, quota.terms(at: now), now: now.nanoseconds)
    return usage(of: [quota]).first
  }
}
