// Real queues, planners and Raft stores on a virtual clock. Only disks, links, gossip and the function are simulated.
import APIModel
import AWSWire
import Catalog
import Records
import Runtime

@testable import Events
@testable import RecordSimulation

final class SimulatedEvents {
  static let function = FunctionID("job", from: .file)
  /// Half a minute before a full hour, in Unix seconds.
  static let origin = 1_800_000_000 - 30

  let cluster: SimulatedCluster
  var disks: [MemoryDisk]
  var processes: [SimulatedProcess?]
  var policy = AsyncPolicy(concurrency: 4)
  var schedules: [String: Timetable] = [:]
  var result: Result<FunctionResult, FunctionRejection> = .success(FunctionResult(payload: [], requestID: ""))
  var deliveryFailure: DeliveryFailure?
  var accepted: Set<EventID> = []
  var syncs = 0
  var requests = 0
  var refusals: [FunctionRejection] = []
  /// Calls that ran to their end, and the second of it.
  var runs: [(event: AsyncEvent, second: Int)] = []
  var reports: [(target: String, record: InvocationRecord)] = []

  init(nodes: Int, seed: UInt64 = 1) {
    cluster = SimulatedCluster(zones: Array(repeating: "", count: nodes), seed: seed)
    (disks, processes) = ((0..<nodes).map { _ in MemoryDisk() }, Array(repeating: nil, count: nodes))
    for address in 0..<nodes { start(address) }
  }

  deinit { cluster.shutDown() }

  var stored: [AsyncEvent] { processes.flatMap { $0.map { Array($0.queue.store.events.values) } ?? [] } }

  func run(seconds: UInt64) { cluster.run(for: seconds * 1_000) }

  func start(_ address: Int, wiped: Bool = false) {
    if wiped { disks[address] = MemoryDisk() }
    cluster.start(cluster.nodes[address], wiped: wiped)
    processes[address] = SimulatedProcess(self, cluster.nodes[address])
  }

  func cutPower(_ address: Int) {
    cluster.kill(cluster.nodes[address], losingPower: true)
    _ = disks[address].crash(losingPower: true, random: &cluster.random)
    processes[address] = nil
  }

  func submit(on address: Int) {
    let id = EventID(using: &cluster.random)
    processes[address]?.after(0) { [unowned self] process in
      process.queue.submit(AsyncEvent(id: id, function: Self.function), payload: Array("\(id)".utf8)) { [unowned self] rejection in
        if let rejection { refusals.append(rejection) } else { accepted.insert(id) }
      }
    }
  }
}

final class SimulatedProcess: AsyncHost {
  private(set) var queue: AsyncQueue!
  private unowned let world: SimulatedEvents
  private let node: SimulatedNode
  private let skew: Int
  private var planner = FiringPlanner()
  private var ticks = 0

  init(_ world: SimulatedEvents, _ node: SimulatedNode) {
    (self.world, self.node, skew) = (world, node, 370 * node.address)
    let store = try! EventStore(world.disks[node.address], newIdentity: EventID(using: &world.cluster.random))
    queue = AsyncQueue(store, node: RecordNode(id: UInt64(node.address + 1), name: ""), host: self)
    after(0) { $0.tick() }
  }

  private var cluster: SimulatedCluster { world.cluster }
  var now: Int { SimulatedEvents.origin * 1_000 + Int(cluster.now) + skew }

  /// It waits while the process is paused, and is dropped when the process is killed.
  func after(_ delay: UInt64, _ work: @escaping (SimulatedProcess) -> Void) {
    cluster.after(delay) { [weak self] in
      guard let self else { return }
      guard node.isActive else { return after(500, work) }
      work(self)
      queue.flush(mayWait: true)
    }
  }

  func policy(of function: FunctionID, qualifier: String?) -> AsyncPolicy { world.policy }
  func observe(_ observation: AsyncObservation, function: String) {}

  func write(_ batch: StorageBatch) throws {
    if node.failsWrites { throw RecordError.unavailable("the disk is full") }
    if batch.needsSync { world.syncs += 1 }
    world.disks[node.address].write(batch)
  }

  func start(_ work: AsyncWork) {
    switch work {
    case .invoke(let event, let payload):
      precondition(payload == Array("\(event.id)".utf8))
      after(100) {
        $0.world.runs.append((event, Int($0.cluster.now / 1_000)))
        $0.queue.runner.didInvoke(event, $0.world.result)
      }
    case .report(let record, _, let target):
      world.reports.append((target, record))
      after(5) { $0.queue.runner.didReport(record.event, $0.world.deliveryFailure) }
    case .claim(let event, let firing):
      var isWon = false
      change(firing.key, { isWon = $0?.claim(firing.time, for: event.id) ?? false }) {
        $0.queue.runner.didClaim(event, isWon: $1 ? isWon : nil)
      }
    case .send(let message, let peer):
      world.requests += 1
      var isOpen = true
      let (own, other) = (node.address, Int(peer.id) - 1)
      func finish(_ process: SimulatedProcess, _ result: PeerResult) {
        if exchange(&isOpen, with: false) { process.queue.replication.receive(result, from: peer, now: process.now) }
      }
      after(3_000) { finish($0, .failed) }
      guard gets(from: own, to: other) else { return }
      world.processes[other]?.after(cluster.pick(cluster.network.delay)) { [weak self] receiver in
        receiver.queue.receive(try! EventMessage.decode(message.encoded)) { [weak self] response in
          if let self, gets(from: other, to: own) { after(cluster.pick(cluster.network.delay)) { finish($0, .response(response)) } }
        }
      }
    }
  }

  private func gets(from: Int, to: Int) -> Bool { !cluster.network.isCut(from, to) && !cluster.chance(cluster.network.lossRate) }

  private func tick() {
    after(250) { $0.tick() }
    let live = cluster.nodes.filter { $0 !== node && $0.store != nil && !cluster.network.isCut($0.address, node.address) }
    queue.tick(liveNodes: live.map { RecordNode(id: UInt64($0.address + 1), name: "") })
    queue.flush()
    ticks += 1
    guard ticks % 4 == 0, !world.schedules.isEmpty else { return }
    var logs: [String: FiringLog] = [:]
    for key in world.schedules.keys { logs[key] = FiringLog(bytes: try! node.records.record(RecordKey(key))?.value) }
    let second = now / 1_000
    let plan = planner.step(world.schedules, logs: logs, now: second, isLeader: node.store?.status.leader == node.id)
    for (key, edit) in plan.edits { change(key, { FiringLog.apply(edit, to: &$0, now: second) }) { _, _ in } }
    // Unlike a real node, it also proposes without a majority, which gives the claims more to refuse.
    for firing in plan.firings {
      var event = AsyncEvent(id: EventID(using: &cluster.random), function: SimulatedEvents.function)
      event.firing = firing
      queue.submit(event, payload: Array("\(event.id)".utf8)) { _ in }
    }
  }

  private func request(_ change: Change?, then completion: @escaping (SimulatedProcess, _ isDone: Bool) -> Void) {
    cluster.request(change, on: node) { [weak self] outcome in
      self?.after(0) { if case .done = outcome { completion($0, true) } else { completion($0, false) } }
    }
  }

  /// As `FiringRecords` does it.
  private func change(_ key: String, _ body: @escaping (inout FiringLog?) -> Void, completion: @escaping (SimulatedProcess, Bool) -> Void) {
    request(nil) { process, isCurrent in
      var builder = ChangeBuilder(try! process.node.records)
      let stored = FiringLog(bytes: try! builder.value(RecordKey(key)))
      var log = stored
      body(&log)
      guard isCurrent, log != stored else { return completion(process, isCurrent) }
      try! builder.write(RecordKey(key), log?.bytes)
      process.request(builder.change, then: completion)
    }
  }
}
