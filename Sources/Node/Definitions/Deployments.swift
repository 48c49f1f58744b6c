// Joins the compiled revisions of APIs, and the domains that lead to them, into what a node serves.
import APIModel
import AWSWire
import Auth
import Catalog
import Config
import ControlPlane
import Gateway
import Runtime

/// The deployed APIs, and the domains that lead to them.
struct Deployments {
  private(set) var apis: [DeployedAPI] = []
  var domains: [DeployedDomain] = []
  /// Backends that documents name by their address.
  private(set) var servers: [Backend.Server] = []
  /// What was found in documents and does not keep them from being served.
  private(set) var warnings: [String] = []
  /// Including those of plain routes, once they are compiled.
  var localFunctions: [any FunctionInvoker] = []
  /// The keys and usage plans of the configuration and of all deployed stacks.
  private(set) var declarations: [Declarations]
  /// Their domains, roles and secrets.
  private(set) var resources: StackResources
  /// By API.
  private(set) var apiHosts: [[String]] = []
  /// The regions that deployment tools print in an API's address, by its id.
  private(set) var clientRegions: [String: Set<String>] = [:]
  var managedReview: ManagedReview
  /// How many of `apis` come from configuration files. The managed ones follow.
  private(set) var configuredCount: Int = 0
  var faults: [String] = []
  /// Whether a route that cannot be served answers 501, instead of refusing its API.
  private let isTolerant: Bool
  let places: ConfigurationPlaces
  private let catalog: AuthorizerCatalog
  let services: ServiceDirectory
  /// As `StageOptions` has them.
  private var securePools: [String: StageOptions.PoolTLS] = [:]
  /// As `DeployedSites` has them.
  private var listeners: [Int?] = []
  private var redirects: [Int: HTTPSRedirect] = [:]

  var served: DeployedSites { DeployedSites(apis: apis, domains: domains, listeners: listeners, redirects: redirects) }

  /// What has hosts, in the order in which the host table knows it.
  var sites: [(name: String, hosts: [String])] { zip(apis, apiHosts).map { ($0.name, $1) } + domains.map { ($0.name, [$0.name]) } }

  /// - Parameter compiled: revisions that were compiled before; those that are served now when it returns.
  init(
    _ node: CompiledNode, _ sources: [APISource], functions: FunctionService, compiled: inout [CompiledAPI.Key: CompiledAPI]
  ) throws(CompileFault) {
    let configuration = node.configuration
    (isTolerant, resources, warnings) = (node.isTolerant, StackResources(configuration), node.stacks.warnings)
    (places, catalog) = (configuration.places, configuration.authorizers)
    declarations = [Declarations(origin: .file, keys: configuration.apiKeys, plans: configuration.usagePlans)]
    managedReview = ManagedReview(configuration)
    services = functions.services(for: configuration.executeAPI)
    let pools = Set(configuration.upstreams.map(\.name))
    for upstream in configuration.upstreams {
      securePools[upstream.name] = upstream.tls.map { $0.verify ? .verified(name: $0.serverName?.lowercased()) : .unverified }
    }
    var served: [CompiledAPI.Key: CompiledAPI] = [:]
    for id in node.stacks.webSocketAPIs { functions.prepareCallbacks(for: id) }
    var review: AccessReview = AccessReview(node)
    var commonGuard: StageGuard?
    for source in sources {
      if source.managed != nil && commonGuard == nil { commonGuard = StageGuard(node, apis: apis) }
      let stageGuard: StageGuard? = source.managed.flatMap { commonGuard?.acting(as: managedReview.current($0.author)) }
      let key = CompiledAPI.Key(
        digest: source.digest, pools: pools, securePools: securePools, shared: configuration.executeAPI, functions: node.functions.names,
        authorizers: catalog, stageGuard: stageGuard)
      warnings += source.warnings
      if let known = compiled[key] {
        served[key] = known
        warnings += known.warnings
      } else {
        var compiler: RevisionCompiler = RevisionCompiler(key, on: node, functions: functions)
        served[key] = compiler.compile(source)
        // The stages of a managed API may share a document.
        faults += compiler.faults.filter { !faults.contains($0) }
        warnings += compiler.warnings
      }
      guard let api = served[key] else { continue }
      // The stages of a managed API follow each other.
      if source.managed != nil, let last = apis.last, last.stages[0].plan.identity.apiID == source.apiID {
        apis[apis.count - 1] = last.joining(api.api)
      } else {
        apis.append(api.api)
      }
      if source.managed == nil { configuredCount = apis.count }
      if let region = source.managed?.region { clientRegions[source.apiID, default: []].insert(region) }
      review.check(api.api, file: source.file(0), isDocument: api.resources.stack == nil && source.managed == nil)
      managedReview.reserved.functions.formUnion(api.reservedNames)
      if let stageGuard { managedReview.note(stage: source.id, uses: api.uses, by: stageGuard.deployer) }
      localFunctions += api.localFunctions
      resources.merge(api.resources)
      if let stack = api.resources.stack {
        declarations.append(Declarations(origin: .stack(stack), keys: api.resources.keys, plans: api.resources.plans))
      }
    }
    managedReview.reserve(node, apis: apis.prefix(configuredCount), resources: resources)
    let managed: ManagedAccount = managedReview.admit(node.managed)
    // No host but the listener's own is served in development.
    for (index, domain) in resources.domains.enumerated() where !isTolerant {
      add(domain, at: "domains[\(index)]")
      review.check(domain, apis: domains.last?.targets.map { apis[$0] } ?? [])
    }
    for (domain, settings) in managed.domains(for: apis, beside: domains, configuration, &managedReview) {
      domains.append(domain)
      resources.add(settings)
    }
    resources.inheritTrustStores(from: node.stacks.domains.trustStores, managed, configured: configuration.domains)
    for (index, listener) in configuration.listeners.enumerated() {
      let api = listener.api.flatMap { find($0, at: "listeners[\(index)].api") }
      redirects[index] = listener.httpsRedirect
      listeners.append(api.map { site(of: $0, rootStage: node.rootStage) })
    }
    for (index, api) in apis.enumerated() { domains += api.closedHosts.map { DeployedDomain(closing: $0, of: index) } }
    (faults, warnings) = (faults + review.faults, warnings + review.warnings)
    compiled.merge(served) { known, _ in known }
    if !faults.isEmpty { throw CompileFault(faults: faults) }
    (compiled, apiHosts) = (served, hosts(in: configuration))
    warnings += PlanCoverage.warnings(configuration, plans: declarations.plans.map(\.value.plan) + managed.plans, apis)
    var seen: Set<Backend.Server> = []
    for plan in apis.flatMap({ $0.stages.flatMap { [$0.plan] + ($0.canary.map { [$0] } ?? []) } }) {
      for case .server(let server) in plan.backends where seen.insert(server).inserted { servers.append(server) }
    }
  }
}
