// The management APIs on this node: their record store, and the services that are registered with the dispatcher.
import Config
import ControlPlane
import Dispatch
import Observability
import Proxy
import Runtime

final class ControlPlaneNode: Sendable {
  let store: RecordStore
  let dispatcher: ControlDispatcher
  let logs: LogCollector = LogCollector()
  let managed: ManagedAPIs
  let keys: AWSKeySource
  let gatewayHost: NodeGatewayHost
  let testInvoker: TestInvoker = TestInvoker()
  let disk: ControlPlaneDisk
  let stackOperations: DispatchGroup = DispatchGroup()
  private let link: ControlPlaneLink

  init(_ configuration: Configuration, server: ServerState, log: NodeLog) throws(CompileFault) {
    disk = ControlPlaneDisk(data: configuration.node.data, keys: configuration.node.storage)
    link = ControlPlaneLink(node: configuration.node.name)
    do {
      store = try RecordStore(disk: disk, link: link) { conflict in
        log.error(
          "a change made during a partition lost against a later one; its content is stored; see /conflicts on the admin listener",
          ["record": .string(conflict.key), "written_by": .string(conflict.stamp.nodeName), "conflict": .string(conflict.shortID)])
      }
    } catch {
      throw CompileFault(faults: [
        "cannot read \(disk.folder): \(error). Restore it from a backup, or move it away so that the node copies it from its cluster."
      ])
    }
    logs.attach(store, node: configuration.node, log: log)
    dispatcher = ControlDispatcher(store: store)
    managed = ManagedAPIs(store: store, log: log)
    keys = AWSKeySource(store: store, catalog: server.catalog, log: log)
    gatewayHost = NodeGatewayHost(server: server, managed: managed, invoker: testInvoker)
  }

  /// Call it on the main thread, when the workers exist and before the admin listener serves.
  func start(_ process: ServingProcess) {
    link.server.withLock { [server = process.state] in $0 = server }
    managed.follow(process.state)
    keys.follow(process.state)
    registerServices(process)
    store.startSynchronizing()
  }

  func close() {
    logs.close()
    store.close()
    dispatcher.close()
    link.server.withLock { $0 = nil }
    disk.close()
  }

  /// Responds to `TIDEGATE-RECORDS` on the peer link.
  func respond(to kind: String, _ body: [UInt8], _ completion: @escaping @Sendable (LocalResponse) -> Void) {
    guard let request = RecordRequest(rawValue: kind) else { return completion(LocalResponse(status: 400)) }
    store.respond(to: request, body) { completion($0.map { LocalResponse(status: 200, body: $0) } ?? LocalResponse(status: 503)) }
  }
}
