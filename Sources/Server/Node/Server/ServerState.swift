// Owns what the admin endpoint may know and ask of the serving process: the state that the main thread publishes, and the wishes that
// it wakes up for.
import APIKeys
import APIModel
import Admin
import CEpoll
import Cache
import Catalog
import Certificates
import ClusterDNS
import ClusterServices
import Config
import ControlPlane
import Dispatch
import Gateway
import Glibc
import Metrics
import Observability
import Portal
import Proxy
import RateLimits
import Runtime
import Synchronization

/// The bridge between the admin listener (on the control worker's thread) and the main thread.
///
/// SAFETY: (@unchecked Sendable) what changes is behind `Locked` or atomic; `workers`, `statistics`, the cache and `purges` are written
/// before the control worker serves and only read afterwards; `upstreams` is used on the control worker's thread only.
final class ServerState: AdminSource, @unchecked Sendable {
  struct Published {
    var node = ""
    var certificates: [(listener: String, certificate: TLSCertificate)] = []
    var json = "{}"
    var revision: UInt64 = 0
    var isReady = false
    var isDraining = false
    var reloads = AskedReload()
    var wishes: Wishes = []
    /// Who has changed an API key, and waits until it is served by.
    var awaitingKeys: [@Sendable () -> Void] = []
    /// The `KeyCatalog.version` that the workers serve.
    var keysVersion: Int = 0
    /// How routes with a cache make keys, and the listeners' ports.
    var keyRules: @Sendable () -> [CacheKeyRules] = { [] }
    var application: GatewayApplication?
    var ports: [UInt16] = []
    var stages: @Sendable () -> JSONValue = { .null }
  }

  /// What the main thread is asked to do.
  struct Wishes: OptionSet, Sendable {
    let rawValue: UInt8
    /// The configuration file may have changed.
    static let reload = Wishes(rawValue: 1)
    /// Another node may have deployed something.
    static let deployments = Wishes(rawValue: 2)
    /// Somebody has changed API keys.
    static let keys = Wishes(rawValue: 4)
  }

  /// Those who have asked for a reload, and how.
  struct AskedReload: Sendable {
    var isForced = false
    /// How long the most patient waits for the other nodes, nanoseconds.
    var patience: UInt64 = 0
    var tell: [@Sendable (ReloadOutcome) -> Void] = []
  }

  let published = Locked(Published())
  private let masterPid: Int32
  let log: NodeLog
  let catalog: SharedCatalog
  let mirror: RegisterMirror = RegisterMirror()
  let automaticCertificates: CertificateService
  let dns: DNSService
  private var workers: [Worker] = []
  private(set) var statistics: NodeStatistics!
  private var upstreams: ControlBox<UpstreamRegistry>?
  private(set) var cacheService: CacheService!
  private var purges: PurgeService!
  private var export: MetricExport?
  private(set) var deploymentService: DeploymentService!
  private(set) var limiters: NodeLimiters!
  private(set) var traffic: TrafficRecorder!
  private(set) var keys: ManagedKeys!
  /// Set before the workers run.
  var controlPlane: ControlPlaneNode!
  /// Set before the admin listener serves.
  var kubernetes: KubernetesStatus?
  var identities: IdentityService?
  let authorizers: AuthorizerService = AuthorizerService()
  /// Used on the main thread only.
  var logins: NodeLogins = NodeLogins()
  let recentErrors: RecentErrors
  private let secrets: ServedSecrets
  private let audit: OperatorAudit
  private(set) var nodeInspector: NodeInspector!
  /// What the admin listener serves by; other nodes ask it too.
  let admin = Locked<AdminApplication?>(nil)
  private(set) var control: Worker!
  let clusterService = Locked<ClusterService?>(nil)
  private let started = SystemTime().monotonic()
  /// Readable when there are wishes.
  let wishes: Int32
  /// Set when a drain's deadline cut requests off.
  let cutOff = Atomic<Bool>(false)

  init(
    masterPid: Int32, log: NodeLog, certificates: CertificateService = CertificateService(), catalog: SharedCatalog = SharedCatalog(),
    recorder: RequestRecorder = RequestRecorder(), portals: PortalHost? = nil
  ) {
    self.catalog = catalog
    (automaticCertificates, dns) = (certificates, DNSService(mirror, log: log))
    let secrets = ServedSecrets()
    (self.secrets, recentErrors) = (secrets, RecentErrors { secrets.errorMask(functions: catalog.read(\.functions)) })
    self.masterPid = masterPid
    self.log = log
    wishes = eventfd(0, Int32(EFD_NONBLOCK | EFD_CLOEXEC))
    audit = OperatorAudit(log: log)
    nodeInspector = NodeInspector(self, secrets: secrets, recorder: recorder)
    portals?.use(self)
  }

  // MARK: from the main thread

  /// - Parameter control: serves the admin listener.
  func setWorkers(_ workers: [Worker], control: Worker, statistics: NodeStatistics) {
    self.control = control
    self.workers = workers
    self.statistics = statistics
  }

  func setCache(
    _ cache: CacheService, _ purges: PurgeService, _ deployments: DeploymentService, _ limiters: NodeLimiters, _ traffic: TrafficRecorder,
    _ keys: ManagedKeys
  ) {
    self.keys = keys
    self.traffic = traffic
    self.limiters = limiters
    deploymentService = deployments
    cacheService = cache
    self.purges = purges
  }

  func published(
    _ compiled: CompiledConfiguration, _ application: GatewayApplication?, revision: UInt64,
    upstreams: ControlBox<UpstreamRegistry>
  ) {
    let configuration = compiled.configuration
    secrets.use(compiled, records: controlPlane.store)
    let stages = StageViews.stages(compiled, secrets: secrets, resources: catalog, logs: controlPlane.logs)
    if self.upstreams == nil { self.upstreams = upstreams }
    cacheService.use(configuration)
    published.withLock {
      $0.node = configuration.node.name
      $0.stages = stages
      $0.application = application
      $0.json = configuration.redactedJSON()
      $0.revision = revision
      $0.keyRules = {
        configuration.apis.flatMap { api in
          api.routes.compactMap { RouteCaching($0.cache ?? api.cache, space: api.name, needsKey: $0.needsKey ?? api.needsKey)?.key }
        }
      }
      $0.ports = configuration.listeners.map(\.address.port)
    }
  }

  /// Lets go of the admin listener and of what is served, which hold on to this.
  func close() {
    controlPlane.close()
    catalog.close()
    secrets.close()
    nodeInspector.close()
    admin.withLock { $0 = nil }
    published.withLock { ($0.application, $0.stages) = (nil, { .null }) }
  }

  /// False while the node starts or drains, when the main thread is busy with that.
  var isServing: Bool { published.withLock { $0.isReady && !$0.isDraining } }

  func setReady() { published.withLock { $0.isReady = true } }
  func setDraining() {
    for worker in workers { worker.post { $0.keepsClients = false } }
    published.withLock { $0.isDraining = true }
  }

  /// Those who have asked for a reload before the file is read.
  func takeReloads() -> AskedReload {
    published.withLock { state in
      defer { state.reloads = AskedReload() }
      return state.reloads
    }
  }

  /// What was wished for since the last call.
  func takeWishes() -> Wishes {
    var count: UInt64 = 0
    _ = read(wishes, &count, 8)
    return published.withLock { state in
      defer { state.wishes = [] }
      return state.wishes
    }
  }

  /// Has the main thread do something, soon. From any thread.
  func wish(_ wish: Wishes) {
    published.withLock { _ = $0.wishes.insert(wish) }
    var one: UInt64 = 1
    _ = write(wishes, &one, 8)
  }

  func show(certificatesOf compiled: CompiledConfiguration) {
    let certificates = (compiled.listeners + [compiled.admin]).flatMap { listener in
      (listener.tls?.certificates ?? []).map { (listener.address, $0) }
    }
    published.withLock { $0.certificates = certificates }
  }

  /// What the admin listener serves by.
  func adminSnapshot(_ compiled: CompiledConfiguration) -> Snapshot {
    let identity = AdminIdentity(
      name: compiled.configuration.node.name, version: Version.number, workers: workers.count, started: started)
    let shown = compiled.admin.tls?.certificates ?? []
    var options = AdminOptions(compiled.configuration.admin, port: compiled.admin.port)
    options.certifiedNames = shown.flatMap(\.names)
    AdminCertificateFile.write(shown, compiled.configuration)
    let application = AdminApplication(options, identity: identity, statistics: statistics, source: self)
    application.controlPlane = ControlPlaneEndpoint(controlPlane, compiled.configuration, server: self)
    application.authorizers = authorizers
    if let kubernetes { application.kubernetes = kubernetes.listing }
    admin.withLock { $0 = application }
    show(certificatesOf: compiled)
    var limits = compiled.limits
    // Each call has its own limit, which the application enforces and audits.
    limits.bodyBytesMax = 0
    return Snapshot(
      application: application, upstreams: [], listeners: [compiled.admin], limits: limits, forwarding: ForwardingOptions(via: ""),
      revision: published.withLock { $0.revision })
  }

  func startStatistics(on worker: Worker) { statistics.start(on: worker) }

  // MARK: AdminSource

  func readiness() -> [String] {
    var reasons = published.withLock { state in
      state.isDraining ? ["draining"] : state.isReady ? [] : ["starting"]
    }
    for name in upstreams?.value.unresolved ?? [] { reasons.append("upstream \(name): its names are not resolved yet") }
    if let reason = clusterService.withLock({ $0 }).flatMap({ $0.exclusion($0.loop.status) }) { reasons.append(reason) }
    return reasons + [controlPlane.unreadiness, deploymentService?.unreadiness, kubernetes?.unreadiness].compactMap(\.self)
  }

  func configurationJSON() -> String { published.withLock { $0.json } }

  func gatherReports(on worker: Worker, _ completion: @escaping @Sendable ([WorkerReport]) -> Void) {
    WorkerPoll.reports(of: workers, on: worker, completion)
  }

  func gatherConnections(max count: Int, _ completion: @escaping @Sendable (ConnectionsReport) -> Void) {
    let workers = workers
    control.post { control in
      WorkerPoll.ask(workers, on: control, { $0.connections(max: count) }) { completion(ConnectionsReport.merged($0, max: count)) }
    }
  }

  /// All metrics of this node, as `/metrics` has them.
  /// - Parameter completion: called once, on the control worker's thread.
  func gatherFamilies(_ completion: @escaping @Sendable ([MetricFamily]) -> Void) {
    let workers = workers
    control.post { [self] control in
      WorkerPoll.reports(of: workers, on: control) { [self] reports in
        completion(admin.withLock { $0 }.map { $0.families(reports) } ?? [])
      }
    }
  }

  func requestReload(_ question: ReloadQuestion, _ completion: @escaping @Sendable (ReloadOutcome) -> Void) {
    let refusal: ReloadOutcome? = published.withLock { state in
      if state.isDraining { return .unavailable("the node is draining") }
      if state.reloads.tell.count >= 16 { return .unavailable("reloads are in progress") }
      state.reloads.tell.append(completion)
      state.reloads.isForced = state.reloads.isForced || question.isForced
      state.reloads.patience = max(state.reloads.patience, question.patience)
      return nil
    }
    if let refusal { return completion(refusal) }
    wish(.reload)
  }

  func deploymentCounts() -> DeploymentCounts { DeploymentCounts(deploymentService) }

  func deployments() -> DeploymentView {
    var view: DeploymentView = deploymentService.state.withLock { DeploymentView($0.ledger, stages: $0.stages) }
    view.fault = deploymentService.store.fault
    return view.adding(controlPlane.managed, stages: stages(), scope: admin.withLock { $0 }?.controlPlane?.access.scope)
  }

  func gatherDeployments(_ completion: @escaping @Sendable (DeploymentView) -> Void) {
    deploymentService.standings(within: 250_000_000) { [self] standings in
      control.post { [self] _ in completion(deployments().adding(standings, mask: secrets.mask)) }
    }
  }

  func identityListing() -> JSONValue { (identities ?? IdentityService()).listing }

  func changeIdentity(_ path: AdminPath, body: [UInt8]) -> LocalResponse {
    IdentityChanges.respond(to: path, body: body, service: identities ?? IdentityService())
  }

  func setExport(_ export: MetricExport) { self.export = export }

  func secondsBehindCloudWatch() -> Int? { export?.secondsBehind }

  func setCluster(_ service: ClusterService) { clusterService.withLock { $0 = service } }

  func cluster() -> ClusterView? {
    clusterService.withLock { $0 }.map { ClusterView(name: $0.name, status: $0.forgotten.removed(from: $0.loop.status), keys: $0.keyIDs) }
  }

  func requestLeave(_ completion: @escaping @Sendable () -> Void) {
    guard let service = clusterService.withLock({ $0 }) else { return completion() }
    // Waits for the goodbye to be told, which the control worker must not.
    DispatchQueue.global().async { [self] in
      controlPlane.lifecycle.handOver(within: .seconds(5), isRestart: false) { usleep(50_000) }
      traffic.handOver()
      service.leave()
      completion()
    }
  }

  func cache() -> CacheView {
    let results = cacheService.metrics.results.map { (name: $0.name, count: statistics.total($0.counter)) }
    return CacheView(
      report: cacheService.report, results: results, diskHits: statistics.total(cacheService.metrics.diskHits))
  }

  func limits() -> LimitsView {
    LimitsView(
      results: limiters.results.map { (name: $0.name, count: statistics.total($0.counter)) },
      refused: limiters.refused(LimitViews.refusedMax).map { (record: $0, remaining: limiters.remaining($0.key)) })
  }

  func hotKeys() -> [String] { cacheService.hotKeys(max: 20) }

  func cacheQuestion(url: String, request: HeadFields) -> CacheQuestion? {
    let (rules, ports, application) = published.withLock { ($0.keyRules, $0.ports, $0.application) }
    let gateways: [UInt16] = Set(kubernetes?.sockets.map(\.socket.options.port) ?? []).sorted()
    return CacheQuestion(url: url, request: request, rules: rules(), ports: ports + gateways, deployed: application)
  }

  func placement(of key: [UInt8]) -> [String] {
    cacheService.placement.map { $0.rank(key, count: $0.members.count).map(\.name) } ?? []
  }

  func inspectCache(_ question: CacheQuestion, _ completion: @escaping @Sendable (CacheInspection) -> Void) {
    cacheService.inspect(question.keys, request: question.request, completion)
  }

  func requestPurge(_ purge: Purge, within nanoseconds: UInt64, _ completion: @escaping @Sendable (PurgeReport?) -> Void) {
    purges.purge(purge, within: nanoseconds, completion)
  }

  var logLevel: Configuration.Log.Level { log.level }

  func set(logLevel: Configuration.Log.Level) { log.set(level: logLevel) }

  var wrongSecrets: UInt64 { audit.wrongSecrets }
  func noteWrongSecret(_ client: SocketAddress) { audit.noteWrongSecret(client) }
  func recentChanges() -> [(time: WallTime, request: OperatorRequest)] { audit.recentChanges }
  func record(_ request: OperatorRequest) { audit.record(request) }

  var inspector: any Inspector { nodeInspector }

  func stages() -> JSONValue { published.withLock { $0.stages }() }

  func functions() -> CatalogTable<CatalogFunction> { catalog.read(\.functions) }

  func routeOutlines() -> [RouteOutline] {
    let mask: SecretMask = secrets.mask
    return (published.withLock { $0.application }?.routeOutlines ?? []).map { $0.masked(by: mask) }
  }

  func requestUpgrade() { kill(masterPid, SIGUSR2) }

  func requestDrain() {
    log.info("drain requested through the admin API")
    kill(masterPid, SIGTERM)
  }
}
