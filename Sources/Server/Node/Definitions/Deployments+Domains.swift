// Links domains and bound listeners to the APIs and stages that they name.
import APIModel
import Catalog
import Config
import ControlPlane
import Gateway
import Runtime

extension Deployments {
  /// A deployer may delete a managed API at any time, so the configuration cannot depend on one.
  private func index(of name: String) -> Int? {
    apis.prefix(configuredCount).firstIndex { $0.name == name || $0.stages[0].plan.identity.apiID == name }
  }

  /// The API that the configuration names at a place, by its name or its identifier.
  mutating func find(_ name: String, at place: String) -> Int? {
    if let api = index(of: name) { return api }
    // An API that is refused itself says nothing of what leads to it.
    guard faults.isEmpty else { return nil }
    let reason = "there is no OpenAPI document named \"\(Shown.text(name))\""
    faults.append(places.fault(place, reason, suggestion: NearMiss.nearest(to: name, among: apis.prefix(configuredCount).map(\.name))))
    return nil
  }

  /// By stage: a base path that a custom domain gives a REST API. `tidegate dev` serves it too, because a function's event includes it.
  /// A path that would hide a stage or its routes is left out.
  public func basePaths(of api: DeployedAPI, rootStage: String?) -> [String: String] {
    let stages: [String] = api.stages.map(\.plan.identity.stage)
    guard let plan = api.plans.first, plan.kind == .rest, plan.webSocket == nil, !stages.contains(rootStage ?? "") else { return [:] }
    var paths: [String: String] = [:]
    for mapping in catalog.orderedDomains.flatMap(\.value.mappings) where [api.name, plan.identity.apiID].contains(mapping.target.api) {
      guard let stage = mapping.target.stage, let first = mapping.path.split(separator: "/").first else { continue }
      let isFree: Bool = !stages.contains(String(first)) && !paths.values.contains(mapping.path)
      if isFree, paths[stage] == nil, (try? BasePathTable([(mapping.path, 0)])) != nil { paths[stage] = mapping.path }
    }
    return paths
  }

  /// What a listener that is bound to an API serves: the API, or a domain that maps the root or base paths to its stages.
  mutating func site(of api: Int, rootStage: String?, servesBasePaths: Bool) -> Int {
    let stages = apis[api].stages.map(\.plan.identity.stage)
    var mappings: [(path: String, api: Int, stage: Int?)] = [("", api, nil)]
    if let rootStage, stages.contains(rootStage) {
      mappings = stages.enumerated().filter { $1 == rootStage || $1 != "$default" }.map { ($1 == rootStage ? "" : $1, api, Optional($0)) }
    } else if servesBasePaths, case let paths = basePaths(of: apis[api], rootStage: rootStage), !paths.isEmpty {
      for (stage, path) in paths.sorted(by: <) { mappings.append((path, api, stages.firstIndex(of: stage))) }
    } else {
      return api
    }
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
    do throws(BasePathFaults) {
      domains.append(try DeployedDomain(name: domain.name, mappings: mappings, rules: rules, mode: domain.routingMode))
    } catch {
      faults += error.faults.map { places.fault(path($0.key), $0.message) }
    }
  }

  /// Puts a stack's other domains into the catalog, with their mappings to the APIs of files and of other stacks.
  /// - Returns: a warning for each mapping that is left out.
  mutating func add(domainsOf remainder: StackRemainder) -> [String] {
    var warnings: [String] = []
    for var domain in remainder.domains {
      for mapping in exchange(&domain.mappings, with: []) {
        if let reason = obstacle(to: mapping.target, path: mapping.path, at: domain.name) {
          warnings.append("stack \(remainder.stack): the mapping \(domain.name)/\(Shown.text(mapping.path)) is not served: \(reason)")
        } else {
          domain.mappings.append(mapping)
        }
      }
      for rule in exchange(&domain.rules, with: []) {
        if let reason = obstacle(to: rule.target, path: nil, at: domain.name) {
          warnings.append("stack \(remainder.stack): the routing rule \(rule.priority) of \(domain.name) is not served: \(reason)")
        } else {
          domain.rules.append(rule)
        }
      }
      if !domain.targets.isEmpty {
        catalog.add(domain, from: .stack(remainder.stack))
      } else if catalog.domains[domain.name] == nil {
        catalog.add(unserved: domain, from: .stack(remainder.stack))
      }
    }
    return warnings
  }

  /// - Parameter path: of a mapping.
  private func obstacle(to target: StageReference, path: String?, at host: String) -> String? {
    let stages: [String] = index(of: target.api).map { apis[$0].stages.map(\.plan.identity.stage) } ?? []
    guard target.stage.map(stages.contains) ?? !stages.isEmpty else {
      return "no OpenAPI document and no stack has \(Shown.text(target.description))"
    }
    guard let served = catalog.domains[host]?.value else { return catalog.isTaken(host) ? "an API has this host" : nil }
    return served.mappings.contains { $0.path == path } ? "another mapping has its path" : nil
  }

  /// Adds the domains of the management API that can be served, with their mappings to stages that are served.
  /// - Parameter trustStores: the names of those that this node has.
  mutating func add(managed: [ServedDomain], trustStores: Set<String>) {
    guard !managed.isEmpty else { return }
    let indices: [String: Int] = Dictionary(apis.enumerated().map { ($1.stages[0].plan.identity.apiID, $0) }) { first, _ in first }
    func served(_ target: StageReference) -> (api: Int, stage: Int?)? {
      guard let api = indices[target.api] else { return nil }
      let stage: Int? = apis[api].stages.firstIndex { $0.plan.identity.stage == target.stage }
      return target.stage != nil && stage == nil ? nil : (api, stage)
    }
    for domain in managed.map(\.definition) {
      if let conflict = catalog.conflict(at: domain.name) {
        managedReview.note(problem: conflict)
        continue
      }
      guard domain.trustStore.map(trustStores.contains) != false else {
        managedReview.note(problem: "the domain \(domain.name) is not served, because this node lacks its trust store")
        continue
      }
      let mappings: [(path: String, api: Int, stage: Int?)] = domain.mappings.compactMap { mapping in
        served(mapping.target).map { (mapping.path, $0.api, $0.stage) }
      }
      let rules: [RoutingRule] = domain.rules.compactMap { rule in
        guard let (api, stage) = served(rule.target) else { return nil }
        return try? RoutingRule(rule.condition, basePath: rule.basePath, stripsBasePath: rule.stripsBasePath, api: api, stage: stage)
      }
      if mappings.isEmpty && rules.isEmpty { continue }
      guard let deployed = try? DeployedDomain(name: domain.name, mappings: mappings, rules: rules, mode: domain.routingMode) else {
        managedReview.note(problem: "the domain \(domain.name) is not served, because its base paths are not valid together")
        continue
      }
      domains.append(deployed)
      catalog.add(domain, from: .awsAPI)
    }
  }
}

extension SiteCatalog {
  /// The file's APIs with plain routes, its hosts, domains and upstreams. APIs with documents follow when their revisions are known.
  init(_ configuration: Configuration) {
    self.init()
    for api in configuration.apis where api.document == nil {
      add(CatalogAPI(name: api.name, stages: ["$default"], routeKeys: api.routes.map(\.key)), id: FiledAPI.id(of: api.name), from: .file)
    }
    add(apiHosts: configuration.apis.flatMap(\.hosts))
    for domain in configuration.domains { add(domain, from: .file) }
    portals = configuration.portals.map { ($0.domain, $0.title, $0.color, $0.isPublic) }
    for upstream in configuration.upstreams { add(upstream, from: .file) }
  }

  mutating func add(hostsOf served: ServedAPI, in configuration: Configuration) {
    add(apiHosts: served.api.hosts)
    add(apiHosts: served.api.closedHosts)
    if served.isRestricted { add(apiHosts: served.api.privateAliases(in: configuration)) }
  }
}
