// Connects asynchronous calls and schedules to the node's disk, cluster, functions, log and metrics.
import AWSWire
import Admin
import Catalog
import Config
import ControlPlane
import Events
import Functions
import Metrics
import Proxy
import Records
import Runtime
import Storage

final class AsyncService: Sendable {
  private struct Environment: AsyncEnvironment {
    let functionARNPrefix: String
    let link: ControlPlaneLink
    let registry: FunctionRegistry
    let aws: FunctionAWS
    let monitor: AsyncMonitor

    var membership: RecordMembership { link.membership }

    func send(_ request: EventRequest, _ body: [UInt8], to node: UInt64, completion: @escaping @Sendable (RecordResponse) -> Void) {
      link.send(
        kind: request.rawValue, body, to: node, timeout: .seconds(request == .copies ? 3 : 5), hasSubstitute: true, completion: completion)
    }

    func invoke(_ function: FunctionID, _ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void) {
      let handle: FunctionHandle = registry.handle(function)
      if request.mode == .event {
        handle.runUnqueued(request, completion: completion)
      } else {
        handle.invoke(request, completion: completion)
      }
    }

    func caller(for function: FunctionID, service: String, region: String?) throws -> ServiceCaller {
      try aws.caller(for: function, service: service, region: region)
    }

    func observe(_ observation: AsyncObservation, function: String) { monitor.observe(observation, function: function) }
  }

  let calls: AsyncCalls
  let scheduler: Scheduler
  private let disk: ReplicaDatabase
  private let records: RecordStore

  init(_ configuration: Configuration, catalog: SharedCatalog, records: RecordStore) throws(CompileFault) {
    do {
      let opened: ReplicaDatabase = try ReplicaDatabase(.events, data: configuration.node.data, keys: configuration.node.storage)
      (disk, calls) = (opened, try AsyncCalls(disk: opened, catalog: catalog, records: records.replica))
    } catch {
      let advice: String = "Move it away to start without its events. In a cluster, the other nodes then run their copies."
      throw CompileFault(faults: ["cannot read \(configuration.node.data)/events: \(error). \(advice)"])
    }
    (self.records, scheduler) = (records, Scheduler(calls))
  }

  var problems: [NodeProblem] {
    [
      calls.status.diskFailure.map { NodeProblem(kind: .writeFailed, message: "asynchronous calls are refused: \($0)") },
      scheduler.failure.map { NodeProblem(kind: .notServed, message: "a schedule cannot fire: \($0)") },
    ].compactMap(\.self)
  }

  /// Begins to accept events. Call it on the main thread, when the link knows this node's identity.
  func start(_ process: ServingProcess, link: ControlPlaneLink) {
    let functions: FunctionService = process.compiler.functions
    guard let registry = functions.registry else { return }
    process.traffic.functions.exists.set { [catalog = functions.catalog] name in catalog.read { $0.functions[name] != nil } }
    let monitor: AsyncMonitor = AsyncMonitor(
      process.traffic.functions, log: process.log, console: functions.isDevelopment ? functions.log : nil)
    let prefix: String = "arn:aws:lambda:\(process.first.executeAPI.region):\(process.first.executeAPI.account):function:"
    calls.start(Environment(functionARNPrefix: prefix, link: link, registry: registry, aws: functions.aws, monitor: monitor))
    registry.eventSink.set { [calls] in calls.submit($1, to: $0, completion: $2) }
    process.state.statistics.include({ [calls] in monitor.families(calls.status) })
  }

  /// Begins to run events and schedules. Call it on the main thread, when the node has the cluster's functions.
  func run(_ process: ServingProcess) {
    calls.setPaused(false)
    guard process.compiler.functions.firesSchedules else { return }
    scheduler.start { [log = process.log, records] observation in
      switch observation {
      case .cannotFire(let reason): log.warning("a schedule cannot fire; trying again", ["reason": .string(reason)])
      // A failed deletion is repeated with the next report.
      case .completed(let entry): if records.replica.isLeader { try? SchedulerService.complete(entry.value, in: records) }
      }
    }
  }

  /// Lets running events finish, and starts no others. A node that is not restarting then gives its events to the other nodes.
  /// - Parameter wait: serves on until the condition holds, or for the duration.
  func finish(within duration: Duration, isRestart: Bool, wait: (Duration, () -> Bool) -> Void) {
    scheduler.stop()
    calls.setPaused(true)
    wait(duration) { calls.isIdle }
    if !isRestart { wait(max(duration, .seconds(3)), calls.handOver) }
  }

  func close() {
    scheduler.stop()
    calls.close()
    disk.close()
  }

  /// - Returns: false if the peer's request is not about events.
  func respond(to kind: String, _ body: [UInt8], _ completion: @escaping @Sendable (LocalResponse) -> Void) -> Bool {
    guard let request = EventRequest(rawValue: kind) else { return false }
    calls.respond(to: request, body) { completion($0.map { LocalResponse(status: 200, body: $0) } ?? LocalResponse(status: 503)) }
    return true
  }
}

extension ServerState {
  var asyncCalls: AsyncCalls? { controlPlane.events.calls }
  var scheduler: Scheduler? { controlPlane.events.scheduler }
}
