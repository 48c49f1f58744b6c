// Owns what API keys have used of their quotas, as operators ask for it (API Gateway API reference, "GetUsage").
import Gateway
import Gossip
import Runtime

/// The quota of one API key by one usage plan.
public struct KeyQuota: Sendable, Equatable {
  public let apiKey: String
  public let plan: String
  let limit: UInt32
  let period: QuotaPeriod
  /// What it is counted under.
  let counted: UInt64

  static func all(of keys: [APIKey], by plans: [String: UsagePlan]) -> [KeyQuota] {
    keys.flatMap { key in
      key.plans.compactMap { name in
        guard let quota = plans[name]?.quota, let period = quota.quotaPeriod else { return nil }
        return KeyQuota(apiKey: key.name, plan: name, limit: quota.units, period: period, counted: quota.key(for: key.name))
      }
    }
  }

  func terms(at now: WallTime) -> QuotaTerms { QuotaTerms(limit: limit, period.days(at: now)) }
}

/// How much of it is used.
public struct KeyUsage: Sendable, Equatable {
  public let quota: KeyQuota
  /// By all nodes.
  public let used: UInt64
  /// By operators, for this period.
  public let added: UInt64
  /// When it begins anew.
  public let reset: WallTime
  /// In the period before; nil where this node knows of nothing.
  public var usedBefore: UInt64?

  var left: UInt64 { UInt64(quota.limit) + added - min(used, UInt64(quota.limit) + added) }
}

extension QuotaTerms {
  init(limit: UInt32, _ days: Range<Int>) {
    self.init(limit: limit, firstDay: UInt32(clamping: days.lowerBound), days: UInt32(days.count))
  }
}

extension NodeLimiters {
  func usage(of quotas: [KeyQuota]) -> [KeyUsage] {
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

  func add(_ units: UInt64, to quota: KeyQuota) -> KeyUsage? {
    let now = SystemTime().wall()
    quotas.add(units, to: quota.counted, quota.terms(at: now), now: now.nanoseconds)
    return usage(of: [quota]).first
  }
}
