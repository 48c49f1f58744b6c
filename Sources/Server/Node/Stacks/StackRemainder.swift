// The keys, usage plans and domains of a stack that no revision carries, because they concern none of the stack's APIs.
import APIModel
import Catalog
import CloudFormation
import Proxy
import Runtime

/// Like the keys, plans and domains of a configuration file, they apply on the nodes whose configuration names the stack.
struct StackRemainder: Sendable {
  let stack: String
  /// With their mappings to APIs outside the stack.
  let domains: [DomainDefinition]
  private let keys: [APIKey]
  private let plans: [UsagePlan]
  private let displayNames: [String: String]

  /// - Parameter domains: the stack's, with the trust stores that other stacks give them.
  init(_ stack: String, _ definition: StackDefinition, domains: [DomainDefinition]) {
    func qualified(_ name: String) -> String { "\(stack).\(name)" }
    let own: Set<String> = Set(definition.apis.map(\.id))
    self.stack = stack
    self.domains = domains.map { domain in domain.keeping { !own.contains($0.api) } }
    plans = definition.plans.compactMap { plan in
      var rest: PlanProperties = plan
      (rest.name, rest.stages) = (qualified(plan.name), plan.stages.filter { !own.contains($0.api) })
      return rest.stages.isEmpty && !plan.stages.isEmpty ? nil : rest.usagePlan
    }
    let carried: Set<String> = Set(definition.plans.filter { $0.stages.contains { own.contains($0.api) } }.map(\.name))
    keys = definition.keys.compactMap { key in
      let rest: [String] = key.plans.filter { !carried.contains($0) }.map(qualified) + key.foreignPlans
      if rest.isEmpty && !key.plans.isEmpty { return nil }
      return APIKey(name: qualified(key.name), digest: SHA256Hasher().digest(key.value), isEnabled: key.isEnabled, plans: rest)
    }
    displayNames = Dictionary(uniqueKeysWithValues: definition.displayNames.map { (qualified($0.key), $0.value) })
  }

  /// A revision from another node can be newer than this node's template. It alone decides which of the stack's keys are in its plans.
  func declarations(besides deployed: [Declarations]) -> Declarations {
    let decided: Set<String> = Set(deployed.filter { $0.origin == .stack(stack) }.flatMap(\.plans).map(\.name))
    var keys: [APIKey] = keys
    for index in keys.indices { keys[index].plans.removeAll(where: decided.contains) }
    return Declarations(origin: .stack(stack), keys: keys, plans: plans, displayNames: displayNames)
  }
}
