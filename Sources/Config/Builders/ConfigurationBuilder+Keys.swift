// Builds API keys and usage plans from a checked configuration.
import APIModel
import Gateway
import Proxy
import Runtime

extension ConfigurationBuilder {
  public func apiKeys(_ root: ConfigurationSection) -> [APIKey] {
    let hasher = SHA256Hasher()
    return (root["api_keys"]?.map ?? []).map { member in
      let key = member.value.mustBeSection
      guard let digest = key.digest(hasher) else { preconditionFailure("`\(key.path)` passed the check without a key") }
      return APIKey(name: member.key, digest: digest, isEnabled: key.needFlag("enabled"), plans: key.texts("plans"))
    }
  }

  public func usagePlan(_ name: String, _ section: ConfigurationSection) -> UsagePlan {
    /// Each key's requests are counted for themselves.
    func limits(_ section: ConfigurationSection, _ scope: String, _ name: String) -> [RateLimit] {
      RateLimit.all(section.sections("throttle").map { $0.throttle() }, scope: scope, name: name).map { limit in
        var limit = limit
        if !limit.subjects.contains(.apiKey) { limit.subjects.insert(.apiKey, at: 0) }
        return limit
      }
    }
    var plan = UsagePlan(name: name, apis: section.texts("apis"))
    if section["throttle"] != nil { plan.limits = limits(section, "plan \(name)", "plan") }
    for member in section["methods"]?.map ?? [] {
      plan.methodLimits[member.key] = limits(member.value.mustBeSection, "plan \(name) \(member.key)", "plan-method")
    }
    plan.quota = section.section("quota").map { quota in
      let period = QuotaPeriod(quota.word("period"), offset: quota.needInteger("offset"))
      return RateLimit(quota: UInt32(quota.needInteger("limit")), in: period, scope: "plan \(name)")
    }
    return plan
  }
}
