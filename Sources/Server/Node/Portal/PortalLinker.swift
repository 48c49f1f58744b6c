// Links each portal to its domain and to the stages that it lists. Under `tidegate dev`, each API gets a portal on its listener.
import APIModel
import Auth
import Catalog
import Config
import Gateway
import Portal
import Runtime

struct PortalLinker {
  /// A stage, and the path at which the portal's host serves it.
  private typealias Mapped = (plan: StagePlan, path: String)

  /// Without portals.
  private let compiled: CompiledConfiguration
  private let host: PortalHost
  private var portals: [HTTPAPI] = []
  private var listedAPIs: Set<String> = []
  private var faults: [String] = []
  private var warnings: [String] = []

  private var places: ConfigurationPlaces { compiled.configuration.places }

  static func addingPortals(to compiled: CompiledConfiguration, host: PortalHost) throws(CompileFault) -> CompiledConfiguration {
    guard compiled.node.isTolerant || !compiled.node.portals.isEmpty else { return compiled }
    var linker: PortalLinker = PortalLinker(compiled, host: host)
    var result: CompiledConfiguration = compiled
    do throws(APIFaults) {
      for content in compiled.node.portals { try linker.addToDomain(content) }
      if compiled.node.isTolerant { try linker.addToListeners() }
      result.apis = try HTTPAPISet(compiled.plain.apis + linker.portals, sites: compiled.deployments.sites)
    } catch { throw CompileFault(unplaced: error.faults.map(\.description)) }
    if !linker.faults.isEmpty { throw CompileFault(faults: linker.faults) }
    result.listedAPIs = linker.listedAPIs
    result.deployments.findings += linker.warnings.map(DeploymentWarning.text)
    return result
  }

  private init(_ compiled: CompiledConfiguration, host: PortalHost) {
    self.compiled = compiled
    self.host = host
  }

  private mutating func addToListeners() throws(APIFaults) {
    var seen: Set<String> = []
    for case (let listener, let site?) in zip(compiled.configuration.listeners, compiled.deployments.served.listeners) {
      let plans: [StagePlan] = stages(StageReference(api: listener.api ?? "", stage: nil))
      guard let id = plans.first?.identity.apiID, seen.insert(id).inserted else { continue }
      let mapped: [Mapped] = plans.map { ($0, $0.identity.stage == compiled.node.rootStage ? "" : PortalLinker.path(of: $0)) }
      let content: PortalContent = PortalContent(PortalSettings(domain: id, path: DevelopmentMode.portalPath), places: places)
      try add(content, at: site, listings: listings(ofAll: mapped))
    }
  }

  private mutating func addToDomain(_ content: PortalContent) throws(APIFaults) {
    let settings: PortalSettings = content.settings
    let deployments: Deployments = compiled.deployments
    guard let index = deployments.domains.firstIndex(where: { $0.name == settings.domain }),
      let domain = deployments.catalog.domains[settings.domain]?.value
    else { return faults.append(places.fault(settings.place, "its domain is not served")) }
    let mapped: [Mapped] = (domain.routingMode == .rulesOnly ? [] : domain.mappings).flatMap { mapping -> [Mapped] in
      let base: String = mapping.path.isEmpty ? "" : "/" + mapping.path
      return stages(mapping.target).map { ($0, mapping.target.stage == nil ? base + PortalLinker.path(of: $0) : base) }
    }
    let open: [Mapped] = mapped.filter { $0.plan.restrictions.exposure == .everywhere || domain.privateAccess != nil }
    let listings: [Listing] = settings.apis.isEmpty ? listings(ofAll: open) : listings(chosenBy: settings, among: mapped)
    if listings.isEmpty { warnings.append(places.fault(settings.place, "shows no API; list some under `apis`")) }
    let plans: [String] = (deployments.declarations.flatMap(\.plans) + compiled.node.managed.plans).map(\.name)
    for plan in settings.plans where !plans.contains(plan.name) {
      let place: String = ConfigurationChecker.join(settings.place + ".plans", plan.name)
      let message: String = places.fault(place, "there is no such usage plan", suggestion: NearMiss.nearest(to: plan.name, among: plans))
      report(missing: message)
    }
    try add(content, at: deployments.apis.count + index, listings: listings)
  }

  /// A deployer may create or delete APIs and plans at any time, so the configuration cannot depend on them.
  private mutating func report(missing message: String) {
    if compiled.configuration.admin.deployers.isEmpty { faults.append(message) } else { warnings.append(message) }
  }

  private mutating func add(_ content: PortalContent, at site: Int, listings: [Listing]) throws(APIFaults) {
    let settings: PortalSettings = content.settings
    faults += content.faults
    warnings += content.warnings
    var compiler: APICompiler = APICompiler(shared: compiled.configuration.executeAPI)
    compiler.authorizers = compiled.configuration.authorizers
    let authorizer: AuthorizerSettings? = compiler.authorizers.authorizers[settings.route.authorizer?.name ?? ""]
    let login: LoginSettings? = if case .login(let found)? = authorizer?.kind { found } else { nil }
    let responder: PortalSite = PortalSite(content, listings: listings, login: login, host: host)
    let mount: PortalMount = PortalMount(site: site, path: settings.path)
    portals.append(try compiler.compile(portal: settings.route, at: mount, admitsGuests: settings.isPublic, responder: responder))
  }

  private mutating func listings(ofAll mapped: [Mapped]) -> [Listing] {
    var listings: [Listing] = []
    var seen: Set<ObjectIdentifier> = []
    for (plan, path) in mapped where seen.insert(ObjectIdentifier(plan)).inserted {
      let api: PortalSettings.API = PortalSettings.API(stage: StageReference(api: plan.identity.apiID, stage: plan.identity.stage))
      listings.append(listing(api, of: plan, at: path, besides: listings))
    }
    return listings
  }

  private mutating func listings(chosenBy settings: PortalSettings, among mapped: [Mapped]) -> [Listing] {
    var listings: [Listing] = []
    for (index, api) in settings.apis.enumerated() {
      let place: String = "\(settings.place).apis[\(index)]"
      let plans: [StagePlan] = stages(api.stage)
      guard plans.count == 1, let plan = plans.first else {
        let reason: String = plans.isEmpty ? "is not a stage of a REST or HTTP API" : "has several stages; write `API/stage`"
        report(missing: places.fault(place, "`\(Shown.text(api.stage.description))` \(reason)"))
        continue
      }
      guard let address = api.url ?? mapped.first(where: { $0.plan === plan })?.path else {
        report(missing: places.fault(place, "is not in the domain's `mappings`; add it there, or give its `url`"))
        continue
      }
      let keys: Set<String> = Set(plan.operations.map(\.name))
      for (number, key) in (api.operations ?? []).enumerated() where !keys.contains(key) {
        let near: String? = NearMiss.nearest(to: key, among: keys.sorted())
        warnings.append(places.fault("\(place).operations[\(number)]", "the stage has no such operation now", suggestion: near))
      }
      listings.append(listing(api, of: plan, at: address, besides: listings))
    }
    return listings
  }

  private mutating func listing(_ api: PortalSettings.API, of plan: StagePlan, at address: String, besides others: [Listing]) -> Listing {
    listedAPIs.insert(plan.identity.apiID)
    let operations: Set<String>? = api.operations.map(Set.init)
    return Listing(api, plan: plan, address: address, besides: others) { [compiled] in
      compiled.publicDescription(of: plan) { operations?.contains($0) ?? true }
    }
  }

  /// Deployers choose the names of their APIs, so those are found only by id.
  private func stages(_ reference: StageReference) -> [StagePlan] {
    let entry: ServedAPI? = compiled.deployments.entries.first { $0.id == reference.api || !$0.isManaged && $0.api.name == reference.api }
    let plans: [StagePlan] = entry?.api.stages.map(\.plan) ?? compiled.plain.apis.filter { $0.name == reference.api }.map(\.stage)
    return plans.filter { $0.webSocket == nil && $0.functionURL == nil && (reference.stage == nil || reference.stage == $0.identity.stage) }
  }

  private static func path(of plan: StagePlan) -> String { plan.identity.stage == "$default" ? "" : "/" + plan.identity.stage }
}

extension ServerState: PortalKeyStore {}
