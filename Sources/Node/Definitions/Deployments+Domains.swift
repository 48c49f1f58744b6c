// Links domains and bound listeners to the APIs and stages that they name.
import APIModel
import Config
import Gateway
import Runtime

extension Deployments {
  /// The API that the configuration names at a place, by its name or its identifier.
  mutating func find(_ name: String, at place: String) -> Int? {
    // A deployer may delete a managed API at any time, so the configuration cannot depend on one.
    let apis = apis.prefix(configuredCount)
    if let api = apis.firstIndex(where: { $0.name == name || $0.stages[0].plan.identity.apiID == name }) { return api }
    // An API that is refused itself says nothing of what leads to it.
    guard faults.isEmpty else { return nil }
    let reason = "there is no OpenAPI document named \"\(Shown.text(name))\""
    faults.append(places.fault(place, reason, suggestion: NearMiss.nearest(to: name, among: apis.map(\.name))))
    return nil
  }

  /// What a listener that is bound to an API serves: the API, or a domain that maps the root to one of its stages.
  mutating func site(of api: Int, rootStage: String?) -> Int {
    let stages = apis[api].stages.map(\.plan.identity.stage)
    guard let rootStage, stages.contains(rootStage) else { return api }
    let mappings = stages.enumerated().filter { $1 == rootStage || $1 != "$default" }.map { ($1 == rootStage ? "" : $1, api, Optional($0)) }
    guard let domain = try? DeployedDomain(name: "api-\(api).invalid", mappings: mappings) else { return api }
    domains.append(domain)
    return apis.count + domains.count - 1
  }

  /// The indexes of an API and of its stage.
  private mutating func target(_ target: StageReference, at place: String) -> (api: Int, stage: Int?)? {
    guard let api = find(target.api, at: place) else { return nil }
    let stages = apis[api].stages.map(\.plan.identity.stage)
    if let stage = target.stage, !stages.contains(stage) {
      let reason = "\(target.api) has no stage \"\(Shown.text(stage))\""
      faults.append(places.fault(place, reason, suggestion: NearMiss.nearest(to: stage, among: stages)))
    }
    return (api, target.stage.flatMap(stages.firstIndex))
  }

  mutating func add(_ domain: DomainDefinition, at place: String) {
    func path(_ key: String) -> String { ConfigurationChecker.join("\(place).mappings", key) }
    let mappings = domain.mappings.compactMap { mapping in target(mapping.target, at: path(mapping.path)).map { (mapping.path, $0, $1) } }
    var rules: [RoutingRule] = []
    for (index, rule) in domain.rules.enumerated().sorted(by: { $0.element.priority < $1.element.priority }) {
      guard let (api, stage) = target(rule.target, at: "\(place).rules[\(index)].to") else { continue }
      do throws(BasePathFaults) {
        rules.append(try RoutingRule(rule.condition, basePath: rule.basePath, stripsBasePath: rule.stripsBasePath, api: api, stage: stage))
      } catch { faults += error.faults.map { places.fault("\(place).rules[\(index)].base_path", $0.message) } }
    }
    do throws(BasePathFaults) { domains.append(try DeployedDomain(name: domain.name, mappings: mappings, rules: rules)) } catch {
      faults += error.faults.map { places.fault(path($0.key), $0.message) }
    }
  }
}
