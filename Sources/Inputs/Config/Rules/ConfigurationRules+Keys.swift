// The rules between API keys and usage plans.
import APIModel
import Proxy
import Runtime

extension ConfigurationRules {
  public func keys(_ checker: inout ConfigurationChecker) {
    var plans: [String: [String]] = [:]
    for member in root["usage_plans"]?.map ?? [] {
      guard let plan = member.value.section else { continue }
      plans[member.key] = plan.texts("apis")
      check(plan: plan, &checker)
    }
    for api in root.sections("apis") { costs(of: api, &checker) }
    let hasher = SHA256Hasher()
    var owners: [SHA256Digest: String] = [:]
    for member in root["api_keys"]?.map ?? [] {
      guard let key = member.value.section else { continue }
      check(key, of: plans, &checker)
      switch (key["value"], key["sha256"]) {
      case (let value?, let digest?):
        checker.fault(digest.mark, digest.path, "cannot be used with `value`; set only one of them")
        _ = value
      case (nil, nil): checker.fault(key.mark, key.path, "has neither `value` nor `sha256`")
      case (let given?, nil), (nil, let given?):
        guard let digest = key.digest(hasher) else { continue }
        if let owner = owners.updateValue(member.key, forKey: digest) {
          checker.fault(given.mark, given.path, "is the key of `\(Shown.text(owner))` already")
        }
      }
    }
  }

  private func check(plan: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    checkLimits(plan, &checker)
    for member in plan["methods"]?.map ?? [] { if let method = member.value.section { checkLimits(method, &checker) } }
    let apis = root.sections("apis")
    // A document may be named by itself.
    let areNamed = apis.allSatisfy { $0.text("name") != nil } && root.sections("stacks").isEmpty
    let names = apis.flatMap { [$0.text("name"), $0.text("id")].compactMap { $0 } }
    for value in plan["apis"]?.list ?? [] {
      guard areNamed, let text = value.text, !names.contains(where: { text == $0 || text.hasPrefix("\($0)/") }) else { continue }
      checker.fault(
        value.mark, value.path, "there is no API `\(Shown.text(text))`", suggestion: NearMiss.nearest(to: text, among: names))
    }
    guard let quota = plan.section("quota"), let offset = quota["offset"], let days = offset.integer,
      let unit = quota.text("period").flatMap({ QuotaPeriod.Unit(rawValue: $0) })
    else { return }
    let offsets = QuotaPeriod.offsets(of: unit)
    if !offsets.contains(days) {
      let reason = offsets.count == 1 ? "has no effect on a quota of a day" : "a \(unit) begins 0 to \(offsets.upperBound) days later"
      checker.fault(offset.mark, offset.path, reason)
    }
  }

  /// A request that costs more than a plan ever lets through at once would never pass.
  private func costs(of api: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    let names = [api.text("name"), api.text("id")].compactMap { $0 }
    func check(_ section: ConfigurationSection, _ route: String, stage: String?) {
      guard let cost = section["cost"], let count = cost.integer, count > 1 else { return }
      guard section["api_key_required"]?.flag ?? api["api_key_required"]?.flag ?? false else { return }
      for member in root["usage_plans"]?.map ?? [] {
        guard let plan = member.value.section, UsagePlan(name: member.key, apis: plan.texts("apis")).covers(names, stage: stage) else {
          continue
        }
        let method = plan["methods"]?.map?.first { $0.key == route }?.value.section
        let limits = plan.sections("throttle") + (method?.sections("throttle") ?? [])
        var bounds = limits.map { ($0.path, ConfigurationRules.burst($0)) }
        if let quota = plan.section("quota") { bounds.append((quota.path, quota["limit"]?.integer)) }
        for case (let path, let most?) in bounds where count > most {
          checker.fault(cost.mark, cost.path, "is more than `\(path)` ever lets through (\(most)): no request would pass")
        }
      }
    }
    for (key, route) in api.routeEntries { check(route, key, stage: nil) }
    for stage in api["stages"]?.map ?? [] {
      for member in stage.value.section?["methods"]?.map ?? [] {
        if let method = member.value.section { check(method, member.key, stage: stage.key) }
      }
    }
  }

  /// An entry of a plan's `apis` by the API's name, also where it has the identifier.
  private func byName(_ text: String) -> String {
    for api in root.sections("apis") {
      guard let name = api.text("name"), let id = api.text("id") else { continue }
      if text == id || text.hasPrefix("\(id)/") { return name + text.dropFirst(id.count) }
    }
    return text
  }

  private func check(_ key: ConfigurationSection, of plans: [String: [String]], _ checker: inout ConfigurationChecker) {
    var covered: [(api: String, plan: String)] = []
    for value in key["plans"]?.list ?? [] {
      guard let name = value.text else { continue }
      let before = covered
      guard let apis = plans[name] else {
        checker.fault(
          value.mark, value.path, "there is no usage plan `\(Shown.text(name))`",
          suggestion: NearMiss.nearest(to: name, among: plans.keys.sorted()))
        continue
      }
      for api in apis {
        if let other = before.first(where: { UsagePlan.overlap($0.api, byName(api)) })?.plan {
          checker.fault(
            value.mark, value.path, "covers `\(Shown.text(api))` as `\(Shown.text(other))` does; a key can have only one plan per API")
        }
        covered.append((byName(api), name))
      }
    }
  }
}

extension ConfigurationSection {
  /// The digest of a section `api_keys`; nil where it says none, or none that is sound.
  public func digest(_ hasher: SHA256Hasher) -> SHA256Digest? {
    text("sha256").flatMap { SHA256Digest(hex: $0) } ?? text("value").map { hasher.digest($0) }
  }
}
