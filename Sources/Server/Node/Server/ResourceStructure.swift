// Describes what a node serves besides routes, for the tests that compare ways of deploying. Mask the result: it has secrets.
import APIModel
import Catalog
import Runtime

extension ResourceCatalog {
  var structure: JSONValue {
    let keys: [JSONValue] = access.listed.map { entry in
      let key: APIKey = entry.value.key
      return [
        "name": .string(entry.value.displayName), "digest": .string(key.digest.description), "enabled": .bool(key.isEnabled),
        "plans": JSONValue(strings: key.plans.map { access.plans[$0]?.value.displayName ?? $0 }),
      ]
    }
    return [
      "keys": .array(keys), "plans": .array(access.plans.entries.map(\.value.structure)),
      "functions": .array(functions.entries.map(\.value.current.json)), "triggers": .array(triggers.entries.map(\.value.json)),
      "domains": .array(sites.orderedDomains.map(\.value.structure)),
    ]
  }
}

extension CatalogPlan {
  fileprivate var structure: JSONValue {
    func describe(_ limits: [RateLimit]) -> JSONValue {
      .array(limits.map { [JSONValue($0.units), JSONValue($0.period), JSONValue($0.burst), JSONValue($0.quotaPeriod?.offset ?? 0)] })
    }
    let stages: [JSONValue] = plan.apis.map { stage in
      let methods: [JSONValue] = plan.methodLimits(of: stage).map { ["route": .string($0.key), "limits": describe($0.value)] }
      return ["stage": .string(stage), "methods": .array(methods)]
    }
    let quotas: [RateLimit] = plan.quota.map { [$0] } ?? []
    return ["name": .string(displayName), "stages": .array(stages), "limits": describe(plan.limits), "quota": describe(quotas)]
  }
}

extension DomainDefinition {
  /// By reflection, so that a new property is included.
  fileprivate var structure: JSONValue {
    var domain: DomainDefinition = self
    if rules.isEmpty && routingMode == nil { domain.routingMode = .mappingsOnly }
    let members: [JSONMember] = Mirror(reflecting: domain).children.map { child in
      let items: [Any] = child.value as? [Any] ?? [child.value]
      return JSONMember(child.label ?? "", JSONValue(strings: items.map { String(describing: $0) }))
    }
    return .object(members)
  }
}
