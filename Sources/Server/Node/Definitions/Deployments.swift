// Joins the compiled revisions of APIs, and the domains that lead to them, into what a node serves.
import APIKeys
import APIModel
import AWSWire
import Auth
import Catalog
import Config
import ControlPlane
import Gateway
import Runtime

/// The deployed APIs, and the domains that lead to them.
public struct Deployments: Sendable {
  /// Revisions that were compiled since the last publication. A search for what can be served compiles each only once.
  typealias Attempts = [CompiledAPI.Key: CompiledAPI]

  private(set) var entries: [ServedAPI] = []
  /// By entry.
  public private(set) var apis: [DeployedAPI] = []
  /// The entries that are not ordinary, as of the last link.
  private(set) var special: [ServedAPI] = []
  private(set) var totals: ServedAPIIndex = ServedAPIIndex()
  var domains: [DeployedDomain] = []
  var findings: [DeploymentWarning] = []
  private var managedPlans: [UsagePlan] = []
  /// Including those of plain routes, once they are compiled.
  var localFunctions: [any FunctionInvoker] = []
  /// The keys and usage plans of the configuration and of all deployed stacks.
  private(set) var declarations: [Declarations]
  /// Their roles and secrets.
  private(set) var resources: StackResources = StackResources()
  /// By `API/STAGE`: the log groups that stacks name for access logs.
  private(set) var accessLogGroups: [String: String] = [:]
  /// The APIs and domains, as the catalog has them once this is published.
  var catalog: SiteCatalog
  /// By API.
  private(set) var apiHosts: [[String]] = []
  /// Including those of plain routes.
  var firewalls: ServedFirewalls = ServedFirewalls()
  var managedReview: ManagedReview
  private(set) var restrictedHosts: RestrictedHosts = RestrictedHosts()
  /// How many of `apis` come from configuration files. The managed ones follow.
  private(set) var configuredCount: Int = 0
  var faults: [String] = []
  private let configuration: Configuration
  public let services: ServiceDirectory
  /// What all revisions are compiled against.
  private var commonKey: CompiledAPI.Key
  private var commonGuard: StageGuard?
  private let functionNames: FunctionNames
  /// The APIs of plain routes, which `catalog` starts with.
  private let plainAPIs: CatalogTable<CatalogAPI>
  /// How many entries were created for this value, and not taken from the previous one.
  var linkedCount: Int = 0
  /// As `DeployedSites` has them.
  private var listeners: [Int?] = []
  private var redirects: [Int: HTTPSRedirect] = [:]

  public var served: DeployedSites { DeployedSites(apis: apis, domains: domains, listeners: listeners, redirects: redirects) }

  /// What has hosts, in the order in which the host table knows it.
  var sites: [(name: String, hosts: [String])] {
    let names: [String] = apis.map { $0.name }
    let hosts: [[String]] = apiHosts
    return names.indices.map { (names[$0], hosts[$0]) } + domains.map { ($0.name, [$0.name]) }
  }

  var servers: [Backend.Server] { totals.servers }

  /// The APIs of configuration files that call the node's upstreams.
  var poolCallers: [DeployedAPI] { entries.prefix(configuredCount).filter { $0.callsPools }.map { $0.api } }

  var places: ConfigurationPlaces { configuration.places }

  /// What was found in documents and does not keep them from being served.
  public var warnings: [String] { typedWarnings.map(\.description) }

  public var typedWarnings: [DeploymentWarning] {
    let plans: [UsagePlan] = declarations.plans.map(\.value.plan) + managedPlans
    let relevant: [DeployedAPI] = plans.isEmpty ? entries.filter { $0.hasKeyedRoutes }.map { $0.api } : apis
    let coverage: [String] = PlanCoverage.warnings(configuration, plans: plans, keys: declarations.flatMap(\.keys), relevant)
    return findings + (catalog.conflicts + coverage).map(DeploymentWarning.text)
  }

  subscript(group: String) -> ServedAPI? { totals.byGroup[group] }

  /// Links APIs, domains and hosts.
  ///
  /// - Parameters:
  ///   - groups: the revisions of each API. Those of the management API come last.
  ///   - previous: what is served now. Its revisions are not compiled again unless something that they depend on has changed.
  init(
    _ node: CompiledNode, _ groups: [[APISource]], after previous: Deployments?, functions: FunctionService, attempts: inout Attempts
  ) throws(CompileFault) {
    let configuration = node.configuration
    (self.configuration, catalog, findings) = (configuration, node.catalog, node.stacks.warnings)
    declarations = [Declarations(origin: .file, keys: configuration.apiKeys, plans: configuration.usagePlans)]
    managedReview = ManagedReview(configuration)
    functionNames = node.functions.names
    plainAPIs = node.catalog.apis
    services = functions.services(for: configuration.executeAPI)
    var securePools: [String: APICompiler.PoolTLS] = [:]
    for upstream in node.catalog.orderedUpstreams {
      securePools[upstream.name] = upstream.tls.map { $0.verify ? .verified(name: $0.serverName?.lowercased()) : .unverified }
    }
    commonKey = CompiledAPI.Key(
      digest: RevisionDigest(of: []), pools: Set(node.catalog.orderedUpstreams.map(\.name)), securePools: securePools,
      shared: configuration.executeAPI, functions: node.functions.names.generation, authorizers: configuration.authorizers, stageGuard: nil)
    // Collections that share their storage are compared in constant time.
    if let known = previous?.commonKey, known == commonKey { commonKey = known }
    for id in node.stacks.webSocketAPIs { functions.prepareCallbacks(for: id) }
    var review: AccessReview = AccessReview(node)
    collect(groups, after: previous, on: node, functions, &attempts)
    let change = ServedAPIIndex.Change(from: previous?.entries ?? [], to: entries)
    totals = previous?.totals ?? ServedAPIIndex()
    totals.apply(change, configured: entries.prefix(configuredCount))
    apis = entries.map { $0.api }
    special = entries.filter { !$0.isOrdinary }
    managedReview.reserved = totals.reserved
    catalog.deployedHosts = totals.hosts
    for entry in special { add(entry, &review) }
    catalog.replaceAPIs(with: catalogAPIs(after: previous, change))
    declarations += node.stacks.remainders.map { $0.declarations(besides: declarations) }
    for remainder in node.stacks.remainders {
      let skipped: [String] = add(domainsOf: remainder)
      findings += skipped.map(DeploymentWarning.text)
    }
    managedReview.reserve(
      node, apis: special.filter { !$0.isManaged }.map(\.api), domains: catalog.orderedDomains.map(\.id), roles: resources.roles)
    let managed: ManagedAccount = managedReview.admit(node.managed, besides: catalog)
    // No host but the listener's own is served in development.
    for (index, domain) in catalog.orderedDomains.map(\.value).enumerated() where !node.isTolerant {
      add(domain, at: "domains[\(index)]")
      review.check(domain, apis: domains.last?.targets.map { apis[$0] } ?? [])
    }
    add(managed: managed.domains, trustStores: Set(configuration.access.trustStores.keys))
    for domain in node.managed.domains where catalog.domains[Grant.normalized(domain.name), from: .awsAPI] == nil {
      catalog.add(unserved: domain.definition, from: .awsAPI)
    }
    let declared: [(String, DomainDefinition)] = managed.domains.filter(\.settings.isRestricted).map { ($0.name, $0.settings) }
    catalog.inheritRestrictions(stacks: node.stacks.domains.restrictions(for: catalog), aws: Dictionary(declared) { first, _ in first })
    restrictedHosts = RestrictedHosts(node, apis: entries, domains: catalog.orderedDomains.map(\.value))
    findings += (restrictedHosts.warnings + node.warnings(aboutCertificatesFor: special.flatMap(\.servers))).map(DeploymentWarning.text)
    for (index, listener) in configuration.listeners.enumerated() {
      let api = listener.api.flatMap { find($0, at: "listeners[\(index)].api") }
      redirects[index] = listener.httpsRedirect
      let earlier: Int? = configuration.listeners[..<index].firstIndex { $0.api == listener.api }.flatMap { listeners[$0] }
      listeners.append(api.map { earlier ?? site(of: $0, rootStage: node.rootStage, servesBasePaths: node.isTolerant) })
    }
    if special.contains(where: { !$0.api.closedHosts.isEmpty }) {
      for (index, api) in apis.enumerated() { domains += api.closedHosts.map { DeployedDomain(closing: $0, of: index) } }
    }
    faults += review.faults
    findings += review.warnings.map(DeploymentWarning.text)
    if !faults.isEmpty { throw CompileFault(faults: faults) }
    (apiHosts, managedPlans) = (hosts(in: configuration), managed.plans)
    catalog.awsHosts = totals.awsHosts
  }

  /// Fills `entries` with the previous ones where they are still current, and compiles the others.
  private mutating func collect(
    _ groups: [[APISource]], after previous: Deployments?, on node: CompiledNode, _ functions: FunctionService, _ attempts: inout Attempts
  ) {
    // At a start, and when something that all APIs depend on has changed.
    let compilesAll: Bool = previous?.commonKey != commonKey
    var keepsEntries: Bool = !compilesAll && previous?.functionNames == functionNames
    let byGroup: [String: ServedAPI] = previous?.totals.byGroup ?? [:]
    let earlier: [ServedAPI] = previous?.entries ?? []
    let firstManaged: Int = groups.firstIndex { $0[0].managed != nil } ?? groups.count
    for (isManaged, part) in [(false, Array(groups[..<firstManaged])), (true, Array(groups[firstManaged...]))] where !part.isEmpty {
      if isManaged {
        let stageGuard: StageGuard = StageGuard(node, apis: poolCallers)
        commonGuard = stageGuard == previous?.commonGuard ? previous?.commonGuard : stageGuard
        let hasSameGrants: Bool = previous?.configuration.access.deployers == configuration.access.deployers
        keepsEntries = keepsEntries && hasSameGrants && commonGuard == previous?.commonGuard
      }
      if compilesAll { compileAhead(Array(part.joined()), on: node, functions, &attempts) }
      // APIs before a change keep their index, and those after it their distance from the end. Either saves a look-up.
      var shift: Int = 0
      for sources in part {
        let guess: Int = entries.count + shift
        if keepsEntries && guess >= 0 && guess < earlier.count && earlier[guess].sources == sources {
          entries.append(earlier[guess])
          continue
        }
        shift = earlier.count - groups.count
        let known: ServedAPI? = byGroup[ServedAPI.group(of: sources[0].id)]
        if keepsEntries, let known, known.sources == sources {
          entries.append(known)
        } else if let entry = compile(sources, after: known, on: node, functions, &attempts) {
          entries.append(entry)
        }
      }
      if !isManaged { configuredCount = entries.count }
    }
  }

  /// Runs for every special API at each link. `ServedAPI.isOrdinary` must be false for an API that has anything to add here.
  private mutating func add(_ entry: ServedAPI, _ review: inout AccessReview) {
    catalog.add(hostsOf: entry, in: configuration)
    for part in entry.parts {
      findings += part.source.warnings.map(DeploymentWarning.finding)
      findings += part.compiled.warnings.map(DeploymentWarning.text)
      if entry.isRestricted { review.check(part.compiled.api, file: part.source.file(0), isDocument: entry.origin == .file) }
      if entry.isManaged { managedReview.note(stage: part.source.id, uses: part.compiled.uses, by: part.key.stageGuard?.deployer) }
      localFunctions += part.compiled.functions.local
      guard let stack = part.compiled.resources.stack else { continue }
      let own: StackResources = part.compiled.resources
      resources.merge(own)
      declarations.append(Declarations(origin: .stack(stack), keys: own.keys, plans: own.plans, displayNames: own.displayNames))
      for domain in own.domains { catalog.add(domain, from: .stack(stack)) }
      for (stage, group) in own.accessLogGroups {
        accessLogGroups["\(entry.id)/\(stage)"] = group
        managedReview.reserved.logGroups[group, default: []].insert(entry.id)
      }
    }
  }

  /// The previous table of APIs, with the entries that have changed since.
  private func catalogAPIs(after previous: Deployments?, _ change: ServedAPIIndex.Change) -> CatalogTable<CatalogAPI> {
    var table: CatalogTable<CatalogAPI> = plainAPIs
    var added: [ServedAPI] = entries
    if let previous, previous.plainAPIs.entries == plainAPIs.entries {
      table = previous.catalog.apis
      added = change.added
      for gone in change.removed {
        table.set(plainAPIs[gone.id, from: gone.origin], id: gone.id, from: gone.origin)
      }
    }
    for entry in added {
      table.set(CatalogAPI(name: entry.api.name, stages: entry.api.stages.map(\.plan.identity.stage)), id: entry.id, from: entry.origin)
    }
    return table
  }

  private func key(of source: APISource) -> CompiledAPI.Key {
    var key: CompiledAPI.Key = commonKey
    key.digest = source.digest
    key.stageGuard = source.managed.flatMap { commonGuard?.acting(as: managedReview.current($0.author)) }
    return key
  }

  /// Compiles revisions on all processors. One that fails is compiled again by `compile`, so that errors keep their order.
  private func compileAhead(_ sources: [APISource], on node: CompiledNode, _ functions: FunctionService, _ attempts: inout Attempts) {
    let work: [(key: CompiledAPI.Key, source: APISource)] = sources.map { (key(of: $0), $0) }.filter { attempts[$0.0] == nil }
    // SAFETY: `RevisionCompiler` uses the service only within `exclusively`, and this thread waits.
    nonisolated(unsafe) let functions: FunctionService = functions
    let results: [CompiledAPI?] = work.concurrentMap { key, source in
      var compiler: RevisionCompiler = RevisionCompiler(key, on: node, functions: functions)
      return compiler.compile(source)
    }
    for (item, compiled) in zip(work, results) { attempts[item.key] = compiled }
  }

  /// Compiles the revisions of one API, unless they are compiled already. Nil if that adds to `faults`.
  private mutating func compile(
    _ sources: [APISource], after previous: ServedAPI?, on node: CompiledNode, _ functions: FunctionService, _ attempts: inout Attempts
  ) -> ServedAPI? {
    var parts: [ServedAPI.Part] = []
    linkedCount += 1
    for source in sources {
      let key: CompiledAPI.Key = key(of: source)
      let candidates: [CompiledAPI?] = [previous?.parts.first { $0.key == key }?.compiled, attempts[key]]
      var compiled: CompiledAPI? = candidates.compactMap { $0 }.first { $0.functions.hold(with: node.functions.names) }
      if compiled == nil {
        var compiler: RevisionCompiler = RevisionCompiler(key, on: node, functions: functions)
        let earlier: ServedAPI.Part? = previous?.parts.first { $0.compiled.resources.stack != nil && $0.key == self.key(of: $0.source) }
        compiled = compiler.compile(source, after: earlier?.compiled)
        attempts[key] = compiled
        // The stages of a managed API may share a document.
        faults += compiler.faults.filter { !faults.contains($0) }
      }
      if let compiled { parts.append(ServedAPI.Part(source: source, key: key, compiled: compiled)) }
    }
    return parts.count == sources.count ? ServedAPI(parts, after: previous) : nil
  }

  // MARK: changes

  /// The revisions of each API that a change concerns, by group. An API that is no longer served has none.
  ///
  /// - Parameter ids: the ids of the revisions that `sources` replace.
  func groups(replacing ids: Set<String>, with sources: [APISource]) -> [String: [APISource]] {
    var groups: [String: [APISource]] = [:]
    for group in Set(ids.map(ServedAPI.group)) { groups[group] = self[group]?.sources.filter { !ids.contains($0.id) } ?? [] }
    for source in sources { groups[ServedAPI.group(of: source.id), default: []].append(source) }
    return groups.mapValues { $0.sorted { $0.id < $1.id } }
  }

  /// The revisions of all APIs after a change, in the order that `init` needs.
  func groups(with changed: [String: [APISource]]) -> [[APISource]] {
    var all: [[APISource]] = entries.map { $0.sources }
    // From the end, so that the other ranges stay valid.
    let edits: [(range: Range<Int>, group: String)] = changed.keys.map { (range(of: $0), $0) }
    func order(_ edit: (range: Range<Int>, group: String)) -> (Int, Int, Int, String) {
      (edit.range.lowerBound, edit.range.count, edit.group.hasSuffix("/") ? 1 : 0, edit.group)
    }
    for edit in edits.sorted(by: { order($0) > order($1) }) {
      let sources: [APISource] = changed[edit.group] ?? []
      all.replaceSubrange(edit.range, with: sources.isEmpty ? [] : [sources])
    }
    return all
  }

  /// The entry of an API, or the empty range at which a new one belongs. Managed APIs are sorted.
  private func range(of group: String) -> Range<Int> {
    let all: [ServedAPI] = entries
    var low: Int = configuredCount
    var high: Int = group.hasSuffix("/") ? all.count : low
    while low < high {
      let middle: Int = (low + high) / 2
      if all[middle].group < group { low = middle + 1 } else { high = middle }
    }
    guard let entry = totals.byGroup[group] else { return low..<low }
    let index: Int = low < all.count && all[low] === entry ? low : all.firstIndex { $0 === entry } ?? low
    return index..<index + 1
  }

  /// Replaces some APIs and keeps all links. Nil if an API is added or removed, or its outline changes.
  func replacing(
    _ changed: [String: [APISource]], on node: CompiledNode, functions: FunctionService, attempts: inout Attempts
  ) throws(CompileFault) -> Deployments? {
    var next: Deployments = self
    for (group, sources) in changed where !sources.isEmpty || self[group] != nil {
      guard let index = range(of: group).first, !sources.isEmpty else { return nil }
      guard let entry = next.compile(sources, after: entries[index], on: node, functions, &attempts) else { continue }
      guard entry.outline == entries[index].outline else { return nil }
      (next.entries[index], next.apis[index]) = (entry, entry.api)
      next.totals.replace(entry)
      if let old = special.firstIndex(where: { $0.group == group }) { next.special[old] = entry }
    }
    if !next.faults.isEmpty { throw CompileFault(faults: next.faults) }
    return next
  }
}
