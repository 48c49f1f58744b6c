// Owns the way from a configuration to what the engine serves by: certificates loaded, routes compiled, options in the engine's words.
// Publishing it is Server's.
import APIModel
import Catalog
import Certificates
import ClusterServices
import Config
import Gateway
import Instrumentation
import Metrics
import Portal
import Proxy
import Runtime

/// What a configuration comes to whatever is deployed: files are read once for it, and not again when only a deployment changes.
public struct CompiledNode: Sendable {
  let configuration: Configuration
  /// What the file defines by itself.
  let catalog: SiteCatalog
  /// Those of `catalog`.
  let upstreams: [UpstreamOptions]
  let listeners: [ListenerOptions]
  let admin: ListenerOptions
  let functions: FileFunctions
  public let stacks: FiledStacks
  /// Under `tidegate dev`: routes that cannot be served answer 501, and one stage may be served at the root.
  let isTolerant: Bool
  let rootStage: String?
  var managed: ManagedAccount = ManagedAccount()
  var certificates: CertificateWatcher = CertificateWatcher()
  var trustStores: [String: TLSTrustStore] = [:]
  var clientCertificates: [String: PEMCertificate] = [:]
  var portals: [PortalContent] = []

  func hasSameAccount(as other: CompiledNode) -> Bool {
    managed.version == other.managed.version && managed.problems == other.managed.problems
  }
}

/// A compiled configuration that is not published yet.
public struct CompiledConfiguration: Sendable {
  public var node: CompiledNode
  let plain: PlainAPIs
  public internal(set) var apis: HTTPAPISet
  public var deployments: Deployments
  /// Those of the configuration, then those that documents name by their address.
  var upstreams: [UpstreamOptions]
  let limits: Limits
  let forwarding: ForwardingOptions
  /// Whether it differs from what is served only in the routes of some deployed APIs.
  var changesRoutesOnly: Bool = false
  /// The ids of the APIs that portals show. A change to one of them links the portals again.
  public internal(set) var listedAPIs: Set<String> = []

  public var configuration: Configuration { node.configuration }
  var listeners: [ListenerOptions] { node.listeners }
  var admin: ListenerOptions { node.admin }

  /// - Parameter peers: the other nodes: their upstream comes first, their listener after the node's own.
  func snapshot(
    observer: ExchangeObserver, cache: CacheService, peers: ClusterPeers?, answering: any NodePeer, limiters: RateLimiters,
    meters: TrafficMeters, keys: KeyTable, revision: UInt64, services: GatewayServices = GatewayServices(),
    callbacks: CallbackEndpoints? = nil, kubernetes: KubernetesService? = nil, previous: GatewayApplication? = nil
  ) -> Snapshot {
    let upstreams = peers.map { [$0.upstreamOptions] + self.upstreams } ?? self.upstreams
    var (own, sites, services) = (self.listeners, deployments.served, services)
    callbacks?.add(to: &own, &sites, &services)
    var listeners = own + (peers.map { [$0.listenerOptions] } ?? [])
    let groups: RouteGroupChanges = kubernetes?.add(to: &listeners, configuration) ?? RouteGroupChanges()
    let application = GatewayApplication(
      apis, sites: sites, upstreams: upstreams.map(\.name), observer: observer, cache: cache,
      peerListener: peers == nil ? -1 : own.count,
      definitions: configuration.definitions, answering: answering, limiters: limiters, limits: configuration.limitsOfAll,
      keys: keys, meters: meters, services: services,
      previous: previous, groups: groups)
    return Snapshot(
      application: application, upstreams: upstreams, listeners: listeners, limits: limits, forwarding: forwarding, revision: revision,
      pushed: kubernetes?.upstreams ?? PushedUpstreams())
  }
}

/// Compiles configurations one after the other; ticket keys that nobody configured live on from one to the next, so that a reload keeps
/// clients' sessions good.
public final class SnapshotCompiler {
  private var rings: [String: TLSTicketKeyRing] = [:]
  /// The keys of all listeners of a node in a cluster, so that a session resumes on any node: its own until the cluster has some.
  let clusterTickets = TLSTicketKeyRing()
  let clientRequirements: TLSClientRequirements = TLSClientRequirements()
  private var isClustered = false
  let automaticCertificates: CertificateService = CertificateService()
  let firewallMonitor: FirewallMonitor = FirewallMonitor()
  let portalHost: PortalHost = PortalHost()
  private var acmeDirectory: String = ""
  /// Contexts by settings and contents of the files that they name: an upstream that did not change keeps its connections.
  private var clients: [[AnyHashable]: TLSClientContext] = [:]
  /// What the workers serve. A compilation reuses as much of it as it can.
  private(set) var served: CompiledConfiguration?
  private var attempts: Deployments.Attempts = [:]
  private var serverUpstreams: ServerUpstreams = ServerUpstreams()
  let functions: FunctionService
  private let rootStage: String?
  /// The admin settings that the running listener uses. A new `admin.listen` and everything with it waits for a restart.
  var runningAdmin: Configuration.Admin?

  public init(development: DevelopmentMode? = nil) {
    functions = FunctionService(development: development?.functions)
    rootStage = development?.rootStage
  }

  /// - Parameter earlier: its templates and function code are used, instead of reading those files again.
  func node(_ configuration: Configuration, codeOf earlier: CompiledNode? = nil) throws(CompileFault) -> CompiledNode {
    let certificates = CertificateWatcher(configuration)
    var upstreams: [UpstreamOptions] = []
    let catalog: SiteCatalog = SiteCatalog(configuration)
    for upstream in catalog.orderedUpstreams { upstreams.append(try options(upstream, configuration)) }
    (isClustered, acmeDirectory) = (configuration.cluster != nil, configuration.acme.directory)
    var listeners: [ListenerOptions] = []
    for listener in configuration.listeners { listeners.append(try compile(listener)) }
    let admin = ListenerOptions(
      address: configuration.admin.listen.description, port: configuration.admin.listen.port,
      tls: try compile(configuration.admin.tls, "admin"))
    if !configuration.functions.local.isEmpty { try requireAdminCredentials(configuration) }
    let packager = functions.packager(for: configuration)
    var table: FileFunctions = if let earlier { earlier.functions } else { try functions.fileFunctions(configuration, packager: packager) }
    let stacks: FiledStacks =
      earlier?.stacks
      ?? FiledStacks(
        configuration, packager: packager, isTolerant: functions.isDevelopment,
        services: functions.services(for: configuration.executeAPI), isServed: functions.registry != nil)
    if functions.isDevelopment, configuration.stacks.count > 1 { table.names.share(stacks.functions) }
    return CompiledNode(
      configuration: configuration, catalog: catalog, upstreams: upstreams, listeners: listeners, admin: admin, functions: table,
      stacks: stacks,
      isTolerant: functions.isDevelopment, rootStage: rootStage, certificates: certificates,
      trustStores: try configuration.loadTrustStores(), clientCertificates: try configuration.loadClientCertificates(),
      portals: earlier?.portals ?? configuration.portals.map { PortalContent($0, places: configuration.places) })
  }

  /// Functions can reach loopback, so an admin listener that asks for nothing would be open to them.
  private func requireAdminCredentials(_ configuration: Configuration) throws(CompileFault) {
    if configuration.functions.allowsOpenAdmin { return }
    let needsRestart = runningAdmin.map { $0.listen != configuration.admin.listen && !$0.requiresCredentials } ?? false
    guard needsRestart || !configuration.admin.requiresCredentials else { return }
    throw CompileFault(
      description: "admin.token: is required on a node that runs functions, because they can reach the admin listener; "
        + (needsRestart ? "restart the node, since `admin.listen` has changed" : "add `admin: { token: \"${TIDEGATE_ADMIN_TOKEN}\" }`"))
  }

  /// What a configuration and the documents that it names come to by themselves.
  public func compile(files configuration: Configuration) throws(CompileFault) -> CompiledConfiguration {
    let node = try node(configuration)
    let files = FiledAPI.all(in: node)
    if !files.refusals.isEmpty { throw CompileFault(faults: files.refusals.map(\.fault)) }
    return try compile(node, files.apis.map(\.source))
  }

  /// Call it when the workers have taken a compiled configuration over.
  func serve(_ compiled: CompiledConfiguration) {
    if !compiled.changesRoutesOnly { for part in compiled.deployments.special.flatMap(\.parts) { part.compiled.functions.activate() } }
    (served, attempts) = (compiled, [:])
    if !compiled.changesRoutesOnly {
      let apiIDs: [String] = compiled.deployments.special.map(\.id)
      clients = clients.filter { ($0.key[0] as? UpstreamDefinition.TLS)?.clientPEM.map(compiled.node.hasClientCertificate) ?? true }
      functions.callbacks.keep(Set(apiIDs + compiled.node.stacks.webSocketAPIs))
    }
    served?.changesRoutesOnly = false
    served?.deployments.linkedCount = 0
  }

  /// The TLS files of the served configuration that have changed.
  func pollCertificates() -> [String] { served?.node.certificates.poll() ?? [] }

  /// - Parameters:
  ///   - sources: the revisions that are to be served.
  ///   - ids: the ids of the served revisions that `sources` replace, under the configuration that is served. Nil replaces all.
  public func compile(
    _ node: CompiledNode, _ sources: [APISource], replacing ids: Set<String>? = nil
  ) throws(CompileFault) -> CompiledConfiguration {
    functions.compiling = node.configuration
    guard let ids, var next = served else {
      var groups: [[APISource]] = []
      for source in sources {
        // The stages of a managed API follow each other.
        let continues: Bool = source.managed != nil && groups.last?[0].managed?.apiID == source.apiID
        if continues { groups[groups.count - 1].append(source) } else { groups.append([source]) }
      }
      return try link(node, groups)
    }
    let changed: [String: [APISource]] = next.deployments.groups(replacing: ids, with: sources)
    guard node.hasSameAccount(as: next.node), !sources.contains(where: { next.listedAPIs.contains($0.apiID) }),
      let deployments = try next.deployments.replacing(changed, on: node, functions: functions, attempts: &attempts)
    else { return try link(node, next.deployments.groups(with: changed)) }
    (next.node, next.deployments, next.changesRoutesOnly) = (node, deployments, true)
    return next
  }

  private func link(_ node: CompiledNode, _ groups: [[APISource]]) throws(CompileFault) -> CompiledConfiguration {
    let configuration = node.configuration
    var deployments = try Deployments(node, groups, after: served?.deployments, functions: functions, attempts: &attempts)
    let plain: PlainAPIs = try PlainAPIs(node, after: served?.plain, functions: functions)
    for api in plain.apis { deployments.findings += api.stage.restrictions.policyWarnings.map { .text("the API \(api.name): \($0)") } }
    // Documents may name the same server, and what is measured may go to one place.
    let exports: [Backend.Server?] = [configuration.metrics.cloudWatch?.endpoint.server, configuration.openTelemetry?.endpoint.server]
    let adaptive: Set<Backend.Server> = configuration.executeAPI.isAdaptive ? Set(deployments.servers) : []
    var denied: [Backend.Server: Set<AddressRange>] = [:]
    for entry in deployments.special {
      for index in entry.outline.origins.indices { denied.merge(entry.outline.origins[index].deniedAddresses) { $0.union($1) } }
    }
    let zone: String? = configuration.node.zone
    try serverUpstreams.update(to: deployments.servers + plain.apis.flatMap(\.servers) + exports.compactMap(\.self)) { server in
      let certificate: PEMCertificate? = if let name = server.clientCertificate { node.clientCertificate(name) } else { nil }
      let pool: UpstreamDefinition? = if let name = server.pool { node.catalog.upstreams[name]?.value } else { nil }
      return ServerUpstreams.Settings(
        zone: zone, isAdaptive: adaptive.contains(server), deniedAddresses: denied[server], clientCertificate: certificate, pool: pool)
    } compile: { upstream throws(CompileFault) in
      try options(upstream, configuration)
    }
    let upstreams: [UpstreamOptions] = node.upstreams.isEmpty ? serverUpstreams.options : node.upstreams + serverUpstreams.options
    let apis: HTTPAPISet = try hostSet(plain, deployments)
    deployments.firewalls = ServedFirewalls(node, deployments, after: served?.deployments.firewalls, monitor: firewallMonitor)
    deployments.localFunctions += plain.localFunctions
    deployments.managedReview.reserved.functions.formUnion(plain.reservedNames)
    let hasTriggers: Bool = node.stacks.triggers.contains { $0.value.isActive && $0.value.asyncSettings == nil }
    if hasTriggers || !deployments.localFunctions.isEmpty { try requireAdminCredentials(configuration) }
    let compiled: CompiledConfiguration = CompiledConfiguration(
      node: node, plain: plain, apis: apis, deployments: deployments, upstreams: upstreams,
      limits: configuration.limits,
      forwarding: ForwardingOptions(configuration.forwarding, traces: configuration.openTelemetry?.traces))
    return try PortalLinker.addingPortals(to: compiled, host: portalHost)
  }

  /// The served one, unless a host or an API of plain routes has changed.
  private func hostSet(_ plain: PlainAPIs, _ deployments: Deployments) throws(CompileFault) -> HTTPAPISet {
    if let served, served.deployments.apiHosts == deployments.apiHosts,
      served.deployments.domains.map(\.name) == deployments.domains.map(\.name),
      served.apis.apis.elementsEqual(plain.apis, by: { $0.routes === $1.routes })
    {
      return served.apis
    }
    do throws(APIFaults) { return try HTTPAPISet(plain.apis, sites: deployments.sites) } catch {
      throw CompileFault(unplaced: error.faults.map(\.description))
    }
  }

  private func options(_ upstream: UpstreamDefinition, _ configuration: Configuration) throws(CompileFault) -> UpstreamOptions {
    UpstreamOptions(upstream, zone: configuration.node.zone, tls: try clientContext(upstream))
  }

  private func compile(_ listener: Configuration.Listener) throws(CompileFault) -> ListenerOptions {
    var options = ListenerOptions(
      address: listener.address.description, port: listener.address.port,
      tls: try compile(listener.tls, listener.address.description), proxyProtocol: listener.proxyProtocol, http2: listener.http2)
    options.isRestricted = listener.api != nil || listener.endpoint != nil
    return options
  }

  private func compile(_ tls: Configuration.ServerTLS?, _ place: String) throws(CompileFault) -> TLSServerContext? {
    guard let tls else { return nil }
    let mode: TLSServerOptions.ClientMode
    switch tls.clientMode {
    case .off: mode = .off
    case .optional: mode = .optional
    case .required: mode = .required
    }
    let automatic = try tls.acme.map { name throws(CompileFault) in try automaticCertificates.files(for: name, directory: acmeDirectory) }
    let keys = try tls.ticketKeys.map { path throws(CompileFault) in
      guard let bytes = try? NamedFile.read(path, bytesMax: 4096).get(), let key = TicketKey(bytes: bytes) else {
        throw CompileFault(description: "\(path): a ticket key is a file of 80 bytes")
      }
      return key
    }
    var options = TLSServerOptions(
      certificates: tls.certificates.map { TLSCertificateFiles(certificatePath: $0.certificate, keyPath: $0.key) } + automatic,
      clientMode: mode, clientTrustPath: tls.clientTrust, minVersion: tls.minVersion == .tls13 ? .tls13 : .tls12, alpn: tls.alpn,
      ticketKeys: keys)
    if place != "admin" { options.clientRequirements = clientRequirements }
    do throws(TLSFault) {
      if !keys.isEmpty { return try TLSServerContext(options) }
      let ring = isClustered ? clusterTickets : rings[place] ?? TLSTicketKeyRing()
      rings[place] = ring
      return try TLSServerContext(options, tickets: ring)
    } catch {
      throw CompileFault(description: "\(place): \(error)")
    }
  }

  private func clientContext(_ upstream: UpstreamDefinition) throws(CompileFault) -> TLSClientContext? {
    guard let settings = upstream.tls else { return nil }
    let paths = [settings.trust, settings.clientCertificate?.certificate, settings.clientCertificate?.key].compactMap { $0 }
    let contents = paths.map { path in
      (try? NamedFile.read(path, bytesMax: 4 << 20).get()).map { $0.withUnsafeBytes { StableHash.hash($0) } } ?? 0
    }
    let key: [AnyHashable] = [settings, upstream.protocol, contents]
    if let known = clients[key] { return known }
    do throws(TLSFault) {
      let context = try TLSClientContext(TLSClientOptions(settings, protocol: upstream.protocol))
      clients[key] = context
      return context
    } catch {
      throw CompileFault(description: "upstreams.\(upstream.name).tls: \(error)")
    }
  }
}
