// Owns the life of the serving process: from the configuration to workers that serve, through reloads, to the end of the drain. It runs
// on the main thread and waits for the master's commands; requests are the workers' business.
import APIKeys
import Admin
import CEpoll
import Certificates
import ClusterDNS
import ClusterServices
import Config
import Foundation
import Gateway
import Instrumentation
import Logs
import MasterProcess
import Metrics
import Observability
import Proxy
import RateLimits
import Runtime
import Telemetry

/// The state of the serving process. Confined to the main thread, but for what the admin endpoint reads through `ServerState`.
final class ServingProcess {
  let link: MasterLink
  let path: String
  let log = NodeLog()
  let compiler: SnapshotCompiler
  /// The file that the user edits, for messages.
  let sourceFile: String
  let dev: (any DevelopmentSession)?
  /// The function code that each stored revision needs.
  var revisionArchives: [RevisionDigest: [SHA256Digest]] = [:]
  let registry = MetricRegistry()
  let state: ServerState
  var control: WorkerThread!
  var workers: [WorkerThread] = []
  var upstreams: ControlBox<UpstreamRegistry>!
  var current: CompiledConfiguration! { compiler.served }
  /// What the process began with: some of it holds until a restart.
  var first: Configuration!
  var configurationCache: ConfigurationCache = ConfigurationCache()
  var revision: UInt64 = 0
  var requestLogs = RequestLogs()
  var observer: NodeObserver!
  /// Made by the first configuration that can be read: its `node` holds until a restart.
  var deployments: DeploymentService!
  var cluster: ClusterService?
  var peers: ControlBox<PeerWatch>?
  var cache: CacheService!
  var purges: PurgeService!
  /// Made by the first configuration, as `deployments` is.
  private var meters: TrafficMeters!
  var traffic: TrafficRecorder!
  var export: MetricExport!
  private let collector = Collector()
  var reports: MetricReports!
  private var exemplars: ExemplarBook!
  private var answers: NodeAnswers!
  var keys: ManagedKeys!
  /// The table of the snapshot that is served.
  var keyTable: KeyTable!
  /// What the workers serve by.
  var served: Snapshot?
  var application: GatewayApplication?
  var kubernetes: KubernetesService?
  var webSockets: WebSocketHub!
  let limiters: NodeLimiters
  private let cacheMetrics: CacheMetrics
  private let engineMetrics: EngineMetrics
  let lifecycle: LifecycleMetrics
  let mainCells = MetricCells()
  /// What access logs count in, one after the other.
  let logCells: [RequestLogKind: MetricCells] = [.access: MetricCells(), .execution: MetricCells(), .trace: MetricCells()]  // lookup only

  init(link: MasterLink, path: String, development: DevelopmentMode?) {
    compiler = SnapshotCompiler(development: development)
    self.link = link
    (self.path, sourceFile) = (path, development?.file ?? path)
    engineMetrics = EngineMetrics(registry)
    cacheMetrics = CacheMetrics(registry)
    var random = SeededRandom.fromSystem()
    limiters = NodeLimiters(registry, random: &random)
    lifecycle = LifecycleMetrics(registry)
    state = ServerState(
      masterPid: link.masterPid, log: log, certificates: compiler.automaticCertificates, catalog: compiler.functions.catalog,
      recorder: compiler.functions.recorder, portals: compiler.portalHost)
    dev = development?.makeSession(compiler.functions.log, state.authorizers) { [state] in state.wish(.reload) }
    if let dev { state.nodeInspector.use(dev.data) }
    if dev != nil { log.set(level: .error) }
  }

  // MARK: starting

  func start() -> Bool {
    guard var start: (attempt: Attempt, loaded: Loaded) = loadForStart() else { return false }
    var sockets: [[Int32]]
    do { sockets = try openForStart(&start) } catch {
      report("\(error)")
      return false
    }
    let (attempt, loaded, adminSockets) = (start.attempt, start.loaded, sockets.removeLast())
    let (compiled, configuration) = (loaded.compiled, loaded.compiled.configuration)
    first = configuration
    compiler.runningAdmin = configuration.admin
    log.set(level: configuration.log.level)
    link.data(path: configuration.node.data)
    do {
      try makeWorkers(configuration)
      if let settings = configuration.cluster {
        peers = ControlBox(PeerWatch(try ClusterPeers(try ClusterService.ring(settings), cluster: settings.name), cache))
      }
      try startPurging(configuration)
      publish(compiled)
      kubernetes = try KubernetesService(self)
      let joining = SystemTime().monotonic()
      try prepareCluster(configuration)
      state.controlPlane.startReplica(self)
      if let cluster { webSockets.join(asMember: cluster.identity.id.value) }
      let startNameServer = try prepareEdge(configuration)
      // Behind it: what operators write from the first moment on, purges above all, is for the whole cluster.
      startControl(compiled, adminSockets)
      if let refusal = joinCluster(configuration) {
        report("cannot join the cluster: \(refusal)")
        return false
      }
      keepQuotas()
      // A node that is stopped meanwhile accepts no connection, and goes straight to its drain.
      guard cluster == nil || RecordStartup.catchUp(state.controlPlane.store.replica, master: link) else { return true }
      deployAtStart(loaded, joining: joining)
      export.begin()
      publishKeys()
      renewCertificates()
      NodeSourceHost.start(in: self)
      for (index, descriptors) in sockets.enumerated() { listen(descriptors, listener: index) }
      kubernetes?.reclaimPorts()
      try link.keep(configuration: attempt.bytes)
      state.setReady()
      startEdge(startNameServer)
      try link.ready()
    } catch {
      report("\(error)")
      return false
    }
    state.controlPlane.events.run(self)
    pruneFunctionCode()
    dev?.beginServing(current, state)
    link.status("serving, revision \(revision)")
    log.info(
      "serving",
      [
        "listeners": .array(compiled.listeners.map { .string($0.address) }), "admin": .string(compiled.admin.address),
        "workers": JSONValue(workers.count), "configuration": .string(path),
      ])
    return true
  }

  /// A line for whoever started the program by hand.
  func report(_ text: String) { Terminal.error.write("tidegate: \(text)\n") }

  /// - Returns: the logs that are to be closed when nobody writes to them any more.
  func openRequestLogs(_ configuration: Configuration, before: Configuration?, workers: Int) throws -> RequestLogs {
    if before == nil { exemplars = ExemplarBook(workers: workers) }
    try compiler.firewallMonitor.openLog(configuration.firewall.log)
    let collector = collector
    let (logs, retired) = try requestLogs.changed(from: before, to: configuration) { settings, node in
      let resource = TelemetryResource(service: settings.service, node: node, version: Version.number)
      return SpanSink(name: settings.endpoint.authority, resource) { collector.post(.traces, $0, $1) }
    } begin: { sink, kind in
      try AccessLog(sink, kind: kind, workers: workers, registry: registry, log: log, cells: logCells[kind]!)
    }
    requestLogs = logs
    observer = NodeObserver(
      registry, accessLog: logs.access, executionLog: logs.execution, traces: logs.traces, exemplars: exemplars,
      collector: state.controlPlane.logs, rewrites: RewriteLog(log))
    return retired
  }

  private func makeWorkers(_ configuration: Configuration) throws {
    let count = configuration.node.workers
    var random = SeededRandom.fromSystem()
    cache = CacheService(
      CacheOptions(
        memoryBytes: configuration.cache.ramBytes, seed: (random.next(), random.next()), disk: try CacheDisk(configuration),
        isInCluster: configuration.cluster != nil),
      workers: count, metrics: cacheMetrics, report: DiskEvents.writer(to: log))
    func make(_ index: Int, _ count: Int, _ name: String) throws -> WorkerThread {
      var options = WorkerOptions(index: index, count: count, seed: random.next(), cells: MetricCells(), metrics: engineMetrics)
      options.descriptors =
        name == "control" ? .admin(limit: DescriptorBudget.processLimit) : .traffic(limit: DescriptorBudget.processLimit)
      return WorkerThread(try Worker(options), name: name)
    }
    // Not counted among the workers that share limits and logs: it serves the admin listener, checks health and resolves names.
    control = try make(count, count + 1, "control")
    workers = try (0..<count).map { try make($0, count, "worker-\($0)") }
    var cells = workers.map { $0.worker.cells }
    // The control worker serves operators: its requests are not traffic.
    cells += [mainCells, logCells[.access]!, logCells[.execution]!, logCells[.trace]!]
    webSockets = WebSocketHub(workers: workers.map(\.worker), cache: cache, registry: registry)
    let statistics = NodeStatistics(
      registry, cells: cells, engine: engineMetrics, traffic: observer.metrics, exemplars: exemplars, webSockets: webSockets.metrics)
    state.setWorkers(workers.map { $0.worker }, control: control.worker, statistics: statistics)
    CrashedRequests.watch(workers.map(\.worker))
    observeTLS()
    control.start()
    for worker in workers { cache.attach(worker.worker) }
    for worker in workers { worker.start() }
    meters = TrafficMeters(registry, isDetailed: configuration.metrics.isByRoute, log: log)
    traffic = TrafficRecorder(
      registry, meters, cells: workers.map { $0.worker.cells }, cache: cache, node: configuration.node.name, data: configuration.node.data,
      kept: TrafficRecorder.Kept(configuration.metrics), log: log)
    compiler.functions.observer.target = traffic.functions
    export = MetricExport(
      configuration.metrics, traffic, cache, workers: workers.map(\.worker), node: configuration.node.name, log: log)
    (traffic.onLook, traffic.onEnd, traffic.firewalls) = (export.turn, export.end, compiler.firewallMonitor)
    traffic.start()
    collector.start(workers.map(\.worker), log: log)
    statistics.include(traffic.functions.families, collector.rejections.families, state.automaticCertificates.families, state.dns.families)
    statistics.include(state.controlPlane.sources.families, compiler.firewallMonitor.families)
    reports = MetricReports(collector, node: configuration.node.name, log: log) { [state] in state.gatherFamilies($0) }
    let log = log
    upstreams = control.sync { worker in
      let registry = UpstreamRegistry(worker: worker)
      registry.onEvent = { UpstreamEvents.write($1, of: $0, to: log) }
      return ControlBox(registry)
    }
  }

  /// Before there are requests, and before the control worker serves.
  private func startPurging(_ configuration: Configuration) throws {
    let state = state
    deployments.cache = cache
    deployments.wake = { state.wish(.deployments) }
    purges = PurgeService(cache, node: configuration.node.name, log: log)
    purges.start()
    keys = try ManagedKeys(data: configuration.node.data, node: configuration.node.name, catalog: state.catalog, log: log)
    state.catalog.observe({ $0.access.version }, notify: { state.wish(.keys) })
    state.setCache(cache, purges, deployments, limiters, traffic, keys)
    state.setExport(export)
    state.identities = compiler.functions.identities
    state.identities?.attach(state.controlPlane.store, log: log)
    state.controlPlane.start(self)
    answers = NodeAnswers(deployments, traffic, state)
  }

  // MARK: publishing

  /// Makes `compiled` what every worker serves by.
  func publish(_ compiled: CompiledConfiguration) {
    revision += 1
    let gateway: Snapshot
    if compiled.changesRoutesOnly, let served, let application {
      gateway = Snapshot(
        application: application.replacing(apis: compiled.deployments.apis), upstreams: served.upstreams, listeners: served.listeners,
        limits: served.limits, forwarding: served.forwarding, revision: revision, pushed: served.pushed)
    } else {
      gateway = configure(compiled)
    }
    application = gateway.application as? GatewayApplication
    mainCells.add(lifecycle.compiledAPIs, UInt64(application?.compiledAPICount ?? 0))
    mainCells.add(lifecycle.linkedAPIs, UInt64(compiled.deployments.linkedCount))
    let snapshot: Snapshot = dev?.wrapping(gateway, of: compiled) ?? gateway
    let keepsUpstreams: Bool =
      compiled.changesRoutesOnly || served?.upstreams.elementsEqual(snapshot.upstreams) { $0.isSame(as: $1) } == true
    giveToWorkers(snapshot, upstreams: keepsUpstreams ? nil : compiled.upstreams)
    compiler.functions.callbacks.serve(on: workers.map(\.worker))
    if let served { control.worker.post { RetiredSnapshot(served).wait(on: $0) } }
    served = snapshot
    compiler.serve(compiled)
    state.nodeInspector.use(compiled, functions: compiler.functions)
    state.published(compiled, application, revision: revision, upstreams: upstreams)
  }

  /// Applies a compiled configuration to the node's services, and makes its snapshot.
  private func configure(_ compiled: CompiledConfiguration) -> Snapshot {
    if let settings = compiled.configuration.cluster, let ring = try? ClusterService.ring(settings) {
      limiters.use(ring, cluster: first.cluster?.name ?? settings.name)
    }
    let keys: KeyTable = publishCatalog(compiled)
    state.controlPlane.logs.use(compiled.configuration)
    state.controlPlane.logs.use(StackLogGroups(compiled.node.stacks.logGroups, accessLogs: compiled.deployments.accessLogGroups))
    state.logins.use(compiled.configuration, on: state)
    compiler.functions.activate(compiled)
    compiler.clientRequirements.replace(compiled.clientRequirements)
    compiler.clientRequirements.replace(policies: compiled.tlsPolicies)
    var services: GatewayServices = GatewayServices()
    (services.authorizers, services.recentErrors, services.recorder) = (state.authorizers, state.recentErrors, state.inspector.recorder)
    services.access = compiled.accessServices(identities: compiler.functions.identities.store)
    services.firewalls = state.controlPlane.firewall.activate(compiled.deployments.firewalls, compiler.firewallMonitor)
    services.webSockets = WebSocketServices(hub: webSockets)
    let snapshot = compiled.snapshot(
      observer: observer, cache: cache, peers: peers?.value.links, answering: answers, limiters: limiters, meters: meters,
      keys: keys, revision: revision, services: services, callbacks: compiler.functions.callbacks, kubernetes: kubernetes,
      previous: application)
    export.use(compiled.configuration.metrics.cloudWatch, upstreams: snapshot.upstreams.map(\.name))
    collector.use(compiled.configuration.openTelemetry, upstreams: snapshot.upstreams.map(\.name))
    reports.use(compiled.configuration.openTelemetry)
    return snapshot
  }

  /// Returns when every worker serves by the snapshot.
  /// - Parameter options: nil if the upstreams are those of the previous snapshot.
  private func giveToWorkers(_ snapshot: Snapshot, upstreams options: [UpstreamOptions]?) {
    let (upstreams, workers, revision) = (upstreams!, workers, revision)
    // The other nodes stand in front of what is configured.
    let (peers, offset) = (peers, peers == nil ? 0 : 1)
    // Posted by the control worker, as changes to the listings are: one that came before its snapshot would be lost.
    control.sync { [webSockets = webSockets!] _ in
      let listings = options.map { (peers.map { [$0.value.links.listing] } ?? []) + upstreams.value.update(to: $0) }
      upstreams.value.onChange = { index, listing in
        for worker in workers { worker.worker.post { $0.update(upstream: index + offset, revision: revision, to: listing) } }
      }
      peers?.value.onChange = { listing in
        for worker in workers { worker.worker.post { $0.update(upstream: 0, revision: revision, to: listing) } }
      }
      peers?.value.onLoss = { lost in
        for peer in lost { peer.report(to: workers.map(\.worker), and: webSockets) }
      }
      for worker in workers { worker.worker.post { $0.adopt(snapshot, listings: listings) } }
    }
    for worker in workers { worker.sync { _ in } }
  }

  /// Ties all that is shared to the cluster's loop, which takes in what is written before it runs.
  private func prepareCluster(_ configuration: Configuration) throws {
    guard let settings = configuration.cluster else { return }
    let client = configuration.listeners.first.flatMap { SocketAddress($0.address.description) }
    let clients = NodeRegisterClients(deployments: deployments, keys: keys, export: export, authorizers: state.authorizers)
    let service = try ClusterService(
      configuration, settings, client: client, tickets: compiler.clusterTickets, purges: purges, clients: clients, mirror: state.mirror,
      control: control, log: log)
    cluster = service
    limiters.join(service.loop)
    state.setCluster(service)
    service.serves(definitions: configuration.definitions)
    service.shareHealth(of: upstreams, on: control)
    if let peers { service.sharePeers(peers, workers: workers.map(\.worker), on: control) }
  }

  /// Starts gossip. Joining goes on while the node serves; only a clear no of everybody who could be asked stops it.
  private func joinCluster(_ configuration: Configuration) -> String? {
    guard let settings = configuration.cluster, let service = cluster else { return nil }
    let refusal = service.start(seeds: settings.seeds, on: control)
    purges.hasJoined()
    log.info(
      "gossip",
      [
        "listen": .string(service.loop.address.description), "id": .string(service.identity.id.description),
        "cluster": .string(settings.name),
      ])
    return refusal
  }

  private func startControl(_ compiled: CompiledConfiguration, _ descriptors: [Int32]) {
    let state = state
    control.worker.post { worker in
      worker.adopt(state.adminSnapshot(compiled), listings: [])
      state.startStatistics(on: worker)
      for descriptor in descriptors { worker.listen(descriptor, listener: 0) }
    }
  }

  func listen(_ descriptors: [Int32], listener: Int) {
    for (i, descriptor) in descriptors.enumerated() {
      workers[i % workers.count].worker.post { $0.listen(descriptor, listener: listener) }
    }
  }

  // MARK: commands

  func serve() -> Int32 {
    while true {
      switch link.nextCommand(orReadable: state.wishes) {
      case .reload?: reload(bySignal: true)
      case .reopen?:
        requestLogs.reopen()
        for log in [compiler.functions.log, compiler.firewallMonitor.file] { log.reopen() }
        log.info("logs reopened")
      case .drain?: return drain()
      case .handOver?: return handOver()
      case .upgradeStatus(let status)?: UpgradeView.status.withLock { $0 = status }
      case .masterGone?: return MasterExit.failedCleanup
      case nil:
        let wishes = state.takeWishes()
        kubernetes?.handle(wishes)
        if wishes.contains(.reload) { reload() }
        // Also behind a reload, which may have been refused.
        if wishes.contains(.deployments) { deploy() }
        if wishes.contains(.keys) { publishKeys() }
        if wishes.contains(.certificates) { renewCertificates() }
      }
    }
  }
}
