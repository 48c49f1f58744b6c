// How much of its quotas an API key has used (API Gateway API reference, "GetUsage").
import APIModel
import Catalog
import Gateway
import Runtime

/// The quota of one API key by one usage plan.
public struct KeyQuota: Sendable, Equatable {
  public let apiKey: String
  public let plan: String
  public let limit: UInt32
  public let period: QuotaPeriod
  /// What it is counted under.
  public let counted: UInt64

  public static func all(of entry: KeyCatalog.Key, in catalog: KeyCatalog) -> [KeyQuota] {
    // A key that has joined another one is counted under that key's name.
    guard entry.origin == .adminAPI || catalog.alias(of: entry) == nil else { return [] }
    let key: APIKey = entry.value.key
    return key.plans.compactMap { name in
      guard let quota = catalog.plans[name]?.value.plan.quota, let period = quota.quotaPeriod else { return nil }
      return KeyQuota(apiKey: key.name, plan: name, limit: quota.units, period: period, counted: quota.key(for: key.name))
    }
  }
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

  public init(quota: KeyQuota, used: UInt64, added: UInt64, reset: WallTime, usedBefore: UInt64? = nil) {
    (self.quota, self.used, self.added, self.reset) = (quota, used, added, reset)
    self.usedBefore = usedBefore
  }

  public var left: UInt64 { UInt64(quota.limit) + added - min(used, UInt64(quota.limit) + added) }
}
