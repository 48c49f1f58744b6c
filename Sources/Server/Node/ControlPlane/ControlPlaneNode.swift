// The management APIs on this node: their record store, and the services that are registered with the dispatcher.
import Config
import ControlPlane
import Dispatch
import Events
import Logs
import LogsAPI
import Observability
import Proxy
import Records
import Runtime
import Storage

final class ControlPlaneNode: Sendable {
  let store: RecordStore
  let dispatcher: ControlDispatcher
  let logs: LogCollector = LogCollector()
  let events: AsyncService
  /// Their leases and checkpoints are in `store`.
  let sources: EventSources = EventSources()
  let managed: ManagedAPIs
  let keys: AWSKeySource
  let gatewayHost: NodeGatewayHost
  let firewall: NodeFirewallHost
  let testInvoker: TestInvoker = TestInvoker()
  let stackOperations: DispatchGroup = DispatchGroup()
  let rollouts: Locked<NodeRolloutHost?> = Locked(nil)
  let deploymentRetries: Locked<DeploymentRetries?> = Locked(nil)
  private let retries: Locked<UnpackRetries?> = Locked(nil)
  let link: ControlPlaneLink
  let disks: [ReplicaDatabase]
  private let collector: BlobCollector

  init(_ configuration: Configuration, server: ServerState, log: NodeLog) throws(CompileFault) {
    link = ControlPlaneLink(node: configuration.node.name, mirror: server.mirror)
    let (data, stores): (String, [SealedDatabase.Store]) = (configuration.node.data, [.controlPlane, .uploads])
    func reading<Result>(_ store: SealedDatabase.Store, _ open: () throws -> Result) throws(CompileFault) -> Result {
      do { return try open() } catch {
        throw CompileFault(faults: [
          "cannot read \(data)/\(store.name): \(error). Restore it from a backup, "
            + "or move it away so that the node copies it from its cluster."
        ])
      }
    }
    disks = try stores.map { store throws(CompileFault) in
      try reading(store) { try ReplicaDatabase(store, data: data, keys: configuration.node.storage) }
    }
    let recordLog: RecordLog = RecordLog { level, message, detail in
      let fields: NodeLog.Fields = detail.map { ["detail": .string($0)] } ?? [:]
      switch level {
      case .info: log.info(message, fields)
      case .warning: log.warning(message, fields)
      case .error: log.error(message, fields)
      }
    }
    let replica: RecordReplica = try reading(.controlPlane) { [disks, link] in
      try RecordReplica(disk: disks[0], uploadDisk: disks[1], link: link, log: recordLog)
    }
    store = RecordStore(replica)
    // Before the observers that add triggers to the catalog.
    NodeMaintenance.followPause(replica.records, catalog: server.catalog, log: log)
    events = try AsyncService(configuration, catalog: server.catalog, records: store)
    collector = BlobCollector(store)
    logs.attach(StoredLogGroups(store), node: configuration.node, log: log)
    dispatcher = ControlDispatcher(store: store)
    managed = ManagedAPIs(store: store, log: log)
    keys = AWSKeySource(store: store, catalog: server.catalog, log: log)
    firewall = NodeFirewallHost(server: server)
    gatewayHost = NodeGatewayHost(server: server, managed: managed, invoker: testInvoker)
  }

  /// Call it on the main thread, when the workers exist and before the admin listener serves.
  func start(_ process: ServingProcess) {
    managed.follow(process.state)
    keys.follow(process.state)
    registerServices(process)
    process.state.statistics.include({ [catalog = process.state.catalog, data = process.first.node.data] in
      NodeMaintenance.families(catalog, data: data)
    })
    retries.withLock { [own = process.compiler.functions.uploaded.retries] in $0 = own }
  }

  /// Call it after `start`, when the node has its identity and before gossip starts.
  func startReplica(_ process: ServingProcess) {
    if let cluster = process.cluster { link.connect(cluster, process.cache) }
    store.replica.start()
    collector.start()
    events.start(process, link: link)
  }

  var lifecycle: ReplicaLifecycle { store.replica.lifecycle }
  var codeProblem: String? { retries.withLock { $0 }?.problem }

  /// Why this node should get no traffic. Without another node, it is better to serve the other routes.
  var unreadiness: String? { lifecycle.unreadiness ?? codeProblem.flatMap { link.membership.peers.isEmpty ? nil : $0 } }

  func close() {
    events.close()
    firewall.close()
    logs.close()
    store.replica.close()
    dispatcher.close()
    rollouts.withLock { $0 = nil }
    link.disconnect()
    for disk in disks { disk.close() }
  }

  /// Responds to `TIDEGATE-RECORDS` on the peer link.
  func respond(to kind: String, _ body: [UInt8], _ completion: @escaping @Sendable (LocalResponse) -> Void) {
    if kind == NodeRolloutHost.peerRequest, let host = rollouts.withLock({ $0 }) { return completion(host.respond(to: body)) }
    if events.respond(to: kind, body, completion) { return }
    guard let request = RecordRequest(rawValue: kind) else { return completion(LocalResponse(status: 400)) }
    store.replica.respond(to: request, body) { completion($0.map { LocalResponse(status: 200, body: $0) } ?? LocalResponse(status: 503)) }
  }
}
