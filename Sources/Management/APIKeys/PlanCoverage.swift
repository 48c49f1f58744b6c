// Owns what an operator should know of usage plans although they can be served: what they name and nobody has, and what nobody can call.
import APIModel
import Config
import Gateway
import Runtime

public enum PlanCoverage {
  private struct Served {
    /// Name and identifier of an API.
    let names: [String]
    /// Nil for an API without stages.
    let stage: String?
    /// Route or operation, and whether it needs an API key.
    let routes: [(name: String, needsKey: Bool)]
  }

  /// - Parameter apis: those that are deployed.
  public static func warnings(_ configuration: Configuration, plans: [UsagePlan], keys: [APIKey], _ apis: [DeployedAPI]) -> [String] {
    var served = configuration.apis.filter { $0.document == nil }.map { api in
      Served(names: [api.name], stage: nil, routes: api.routes.map { ($0.key, $0.needsKey ?? api.needsKey) })
    }
    for stage in apis.flatMap(\.stages) where !plans.isEmpty || stage.plan.operations.contains(where: \.admission.needsKey) {
      let identity = stage.plan.identity
      served.append(
        Served(
          names: [identity.apiName, identity.apiID], stage: identity.stage,
          routes: stage.plan.operations.map { ($0.name, $0.admission.needsKey) }))
    }
    let names: Set<String> = Set(plans.map(\.name))
    let absent: [String] = keys.flatMap { key in
      key.plans.filter { !names.contains($0) }.map {
        "the API key \(key.name) names the usage plan \(Shown.text($0)), which does not exist"
      }
    }
    return absent + plans.flatMap { unknown(in: $0, served, configuration.places) } + uncovered(served, plans)
  }

  private static func unknown(in plan: UsagePlan, _ served: [Served], _ places: ConfigurationPlaces) -> [String] {
    let place = ConfigurationChecker.join("usage_plans", plan.name)
    var warnings: [String] = []
    for (index, api) in plan.apis.enumerated() {
      let only = UsagePlan(name: plan.name, apis: [api])
      if served.contains(where: { only.covers($0.names, stage: $0.stage) }) { continue }
      warnings.append(places.fault("\(place).apis[\(index)]", "covers nothing: there is no `\(Shown.text(api))` now"))
    }
    let covered = served.filter { plan.covers($0.names, stage: $0.stage) }
    let routes: Set<String> = Set(plan.methodLimits.keys).union(plan.stageMethodLimits.values.flatMap(\.keys))
    for route in routes.sorted() where !covered.contains(where: { $0.routes.contains { $0.name == route } }) {
      warnings.append(
        places.fault(ConfigurationChecker.join("\(place).methods", route), "limits nothing: no API of the plan has such a route now"))
    }
    return warnings
  }

  private static func uncovered(_ served: [Served], _ plans: [UsagePlan]) -> [String] {
    served.compactMap { api in
      guard let route = api.routes.first(where: { $0.needsKey }), !plans.contains(where: { $0.covers(api.names, stage: api.stage) }) else {
        return nil
      }
      let name = api.names[0] + (api.stage.map { "/\($0)" } ?? "")
      return "\(name): `\(route.name)` needs an API key, and no usage plan covers it: nobody can call it"
    }
  }
}
