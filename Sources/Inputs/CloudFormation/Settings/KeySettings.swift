// Reads the API keys and usage plans of a template.
import APIModel
import Runtime

/// Collects the keys and plans of a stack, both from their own resources and from SAM's `Auth.UsagePlan`.
struct KeySettings {
  private struct Key {
    let id: String
    let value: Node
    let enabled: Node
    let owner: Resource
  }

  private let catalog: APICatalog
  /// Plans and keys by what `Ref` returns for them.
  private var plans: OrderedMap<PlanProperties> = OrderedMap()
  private var keys: OrderedMap<Key> = OrderedMap()
  private var memberships: [String: [String]] = [:]
  private(set) var displayNames: [String: String] = [:]
  private(set) var links: [StackOutline.Membership] = []
  private var planOwners: [String: String] = [:]

  /// As `StackOutline.accountOwners`.
  var owners: [String: String] { planOwners.merging(keys.entries.map { (name($0.value.id), $0.value.owner.id) }) { $1 } }

  private var expansion: Expansion { catalog.stack.expansion }

  init(_ catalog: APICatalog) {
    self.catalog = catalog
    for (_, draft) in catalog.drafts.entries where draft.resource.type == "AWS::Serverless::Api" { addSAMPlan(of: draft) }
    for plan in catalog.stack.take("AWS::ApiGateway::UsagePlan") where !plan.isBound {
      expansion.demand(plan.doubts + plan["ApiStages"].allDoubts)
      addPlan(plan.physicalID, id: plan.id, plan.select("ApiStages", "Throttle", "Quota", "UsagePlanName"), owner: plan)
    }
    // A key or a membership that may not exist opens nothing.
    for key in catalog.stack.take("AWS::ApiGateway::ApiKey") where !key.isBound {
      expansion.demand(key.doubts + key["Enabled"].unresolved)
      if key.doubts.isEmpty { keys.set(key.physicalID, Key(id: key.id, value: key["Value"], enabled: key["Enabled"], owner: key)) }
      displayNames[name(key.id)] = key["Name"].knownText.flatMap { $0.isEmpty ? nil : $0 }
    }
    for link in catalog.stack.take("AWS::ApiGateway::UsagePlanKey") where !link.isBound {
      expansion.demand(link.doubts)
      guard link.doubts.isEmpty else { continue }
      guard let key = link["KeyId"].text, let plan = link["UsagePlanId"].text else {
        link.omit("it needs a KeyId and a UsagePlanId")
        continue
      }
      if let unresolved = link["UsagePlanId"].unresolved.first {
        link.omit(unresolved: [unresolved], "its API key does not join the usage plan: \(expansion.explanation(of: unresolved))")
        continue
      }
      join(key, plan, owner: link)
      if expansion.inputs.isUploaded {
        expansion.demand(link["KeyId"].unresolved)
      } else if keys[key] == nil {
        link.warn("its API key is not created by this stack; add the key under `api_keys`")
      }
    }
  }

  private mutating func join(_ key: String, _ plan: String, owner: Resource) {
    memberships[key, default: []].append(plan)
    links.append(StackOutline.Membership(logicalID: owner.id, key: keys[key].map { name($0.id) } ?? key, plan: plans[plan]?.name ?? plan))
  }

  /// A name that the configuration accepts.
  private func name(_ id: String) -> String {
    let name: String = id.words(allowing: "._-").joined(separator: "-")
    return name.utf8.count <= 64 ? name : name.suffix(53) + "-" + Resource.physicalID(of: name)
  }

  private mutating func addSAMPlan(of draft: APIDraft) {
    let api: Resource = draft.resource
    var given: Node = api["Auth"]["UsagePlan"]
    expansion.demand(given.allDoubts + given["CreateUsagePlan"].unresolved)
    guard !given.isNull, given["CreateUsagePlan"].unresolved.isEmpty, given["CreateUsagePlan"].text != "NONE" else { return }
    guard ["PER_API", "SHARED"].contains(given["CreateUsagePlan"].text) else {
      return api.fail(at: given, "CreateUsagePlan must be PER_API, SHARED or NONE")
    }
    let (plan, key): (String, String) = (SAMGeneratedNames.link(of: api, "UsagePlan"), SAMGeneratedNames.link(of: api, "ApiKey"))
    given["ApiStages"] = [["ApiId": Node(draft.id), "Stage": Node(api.stageName)]]
    let planID: String = SAMGeneratedNames.physicalID(plan, expansion)
    let keyID: String = SAMGeneratedNames.physicalID(key, expansion)
    addPlan(planID, id: plan, given, owner: api)
    keys.set(keyID, Key(id: key, value: .null, enabled: Node(flag: true), owner: api))
    join(keyID, planID, owner: api)
  }

  private mutating func addPlan(_ reference: String, id: String, _ given: Node, owner: Resource) {
    var plan: PlanProperties = plans[reference] ?? PlanProperties(name: name(id))
    for entry in given["ApiStages"].items {
      let doubts: [String] =
        owner.flaws + owner.properties.doubts + [entry, given["Throttle"], given["Quota"]].flatMap(ThrottleSettings.doubts)
      let draft: APIDraft? = entry["ApiId"].text.flatMap { catalog.drafts[$0] }
      draft?.block(doubts)
      guard let stage = draft.map({ stage(entry, of: $0, owner: owner) }) ?? foreignStage(entry, doubts: doubts, owner: owner) else {
        continue
      }
      var methods: NamedValues<RateProperties> = [:]
      for (method, limits) in entry["Throttle"].members {
        let parts: [String] = method.parts(separatedBy: "/")
        let throttle: RateProperties? = throttle(limits, of: owner)
        let path: String = path(ofMethod: method)
        let all: [String] = path == "/*" ? draft?.document.routeKeys.sorted() ?? [] : ["\(parts[parts.count - 1].uppercased()) \(path)"]
        guard expansion.charge(all.count * all.count, at: limits.origin) else { return }
        for key in all where throttle != nil { methods[key] = throttle }
      }
      plan.add(stage, methods: methods)
    }
    if let text = given["UsagePlanName"].knownText, !text.isEmpty { displayNames[plan.name] = text }
    plan.limits = throttle(given["Throttle"], of: owner) ?? plan.limits
    plan.quota = quota(given["Quota"], of: owner) ?? plan.quota
    plans.set(reference, plan)
    planOwners[plan.name] = owner.id
    let extra: String = plan.name + ".Key"
    guard let value = expansion[given: extra] else { return }
    keys.set(extra, Key(id: extra, value: Node(value), enabled: Node(flag: true), owner: owner))
    join(extra, reference, owner: owner)
  }

  /// - Parameter method: such as `/pets/GET`.
  private func path(ofMethod method: String) -> String {
    StageProperties.path(method.parts(separatedBy: "/").dropLast().joined(separator: "/"))
  }

  private func stage(_ entry: Node, of draft: APIDraft, owner: Resource) -> StageReference? {
    let stage: String? = entry["Stage"].unresolved.isEmpty ? entry["Stage"].text : "default"
    if draft.stages.contains(where: { $0.name == stage }) { return StageReference(api: draft.id, stage: stage) }
    owner.warn(
      at: entry, "the usage plan names the stage \(Shown.text(stage ?? "(none)")), which \(Shown.text(draft.logicalID)) does not have")
    return nil
  }

  /// A stage of an API outside the stack. The plan covers it only if all limits for it are known.
  private func foreignStage(_ entry: Node, doubts: [String], owner: Resource) -> StageReference? {
    let reason: String
    if let unresolved = (entry.unresolved + doubts).first {
      reason = expansion.explanation(of: unresolved)
    } else if entry["Throttle"].members.contains(where: { path(ofMethod: $0.name) == "/*" }) {
      reason = "its routes are not known here, so `Throttle` must name each method"
    } else if let api = entry["ApiId"].knownText, let stage = entry["Stage"].knownText {
      return StageReference(api: api, stage: stage)
    } else {
      reason = "ApiId or Stage is missing"
    }
    owner.omit(at: entry, unresolved: entry.unresolved, "the usage plan does not cover an API outside the stack: \(reason)")
    return nil
  }

  private func throttle(_ given: Node, of owner: Resource) -> RateProperties? {
    let limits: RateProperties = ThrottleSettings.limits(rate: given["RateLimit"], burst: given["BurstLimit"], of: owner)
    return limits.effective == nil ? nil : limits
  }

  private func quota(_ given: Node, of owner: Resource) -> PlanProperties.Quota? {
    expansion.demand(given.unresolved)
    guard !given.isNull, given.unresolved.isEmpty else { return nil }
    guard let limit = given["Limit"].integer, limit > 0, let unit = QuotaPeriod.Unit(rawValue: given["Period"].text?.lowercased() ?? "")
    else {
      owner.fail(at: given, "a Quota needs a Limit of at least 1 and a Period of DAY, WEEK or MONTH")
      return nil
    }
    let offset: Int = given["Offset"].integer ?? 0
    let period: QuotaPeriod = QuotaPeriod(unit, offset: QuotaPeriod.offsets(of: unit).contains(offset) ? offset : 0)
    return PlanProperties.Quota(limit: UInt32(min(limit, 4_000_000_000)), period: period)
  }

  var usagePlans: [PlanProperties] { plans.entries.map(\.value) }

  /// The keys that have a value. AWS would generate the value of the others, so it is reported as missing.
  func apiKeys() -> [StackDefinition.Key] {
    var result: [StackDefinition.Key] = []
    for (reference, key) in keys.entries {
      let joined: [String] = (memberships[reference] ?? []).distinct
      let own: [PlanProperties] = joined.compactMap { plans[$0] }
      let valueName: String = key.id + ".Value"
      let given: Node = expansion[given: valueName].map { Node($0) } ?? key.value
      // The stack's APIs can be served without a key that opens none of them.
      let isNeeded: Bool = expansion.inputs.isUploaded || own.flatMap(\.stages).contains { catalog.drafts[$0.api] != nil }
      guard isNeeded || given.knownText.map(KeySettings.isKeyValue) == true else {
        key.owner.warn("the API key is not created; give it 20 to 128 characters with `values: { \(Shown.text(valueName)): VALUE }`")
        continue
      }
      let value: Node = given.or(
        expansion.value(valueName, topic: .apiKeyValue, at: key.owner.origin, "the API key \(Shown.text(key.id)) has no value"))
      expansion.demand(value.unresolved)
      guard let text = value.knownText else { continue }
      guard KeySettings.isKeyValue(text) else {
        key.owner.fail(at: value, "the value of an API key has 20 to 128 visible ASCII characters")
        continue
      }
      if key.enabled.isNull { key.owner.warn("the API key is disabled, as at AWS, because it does not set Enabled") }
      result.append(
        StackDefinition.Key(
          name: name(key.id), value: text, isEnabled: key.enabled.flag ?? false, plans: own.map(\.name),
          foreignPlans: joined.filter { plans[$0] == nil }))
    }
    return result
  }

  private static func isKeyValue(_ text: String) -> Bool {
    (20...128).contains(text.utf8.count) && text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
  }
}
