// Builds API keys and usage plans from a checked configuration.
import APIModel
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
    func throttles(_ section: ConfigurationSection) -> [Throttle] { section.sections("throttle").map { $0.throttle() } }
    return UsagePlan(
      name: name, apis: section.texts("apis"), throttles: throttles(section),
      methods: (section["methods"]?.map ?? []).map { ($0.key, throttles($0.value.mustBeSection)) },
      quota: section.section("quota").map {
        PlanProperties.Quota(
          limit: UInt32($0.needInteger("limit")), period: QuotaPeriod($0.word("period"), offset: $0.needInteger("offset")))
      })
  }
}
