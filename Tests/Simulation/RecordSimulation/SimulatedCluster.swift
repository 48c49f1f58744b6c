// Real `ReplicatedStore`s on a virtual clock, with simulated disks, links and gossip. A seed decides everything.
import Records
import Runtime

package final class SimulatedNode {
  /// Stays the same when the node is wiped, like a network address.
  package let address: Int
  package fileprivate(set) var member: ReplicaMember
  package fileprivate(set) var disk: MemoryDisk = MemoryDisk()
  /// Nil while the process is not running.
  package fileprivate(set) var store: ReplicatedStore?
  /// The status when the process ended.
  package fileprivate(set) var lastStatus: ReplicatedStore.Status?
  package fileprivate(set) var changedKeys: [RecordKey] = []
  package var failsWrites: Bool = false
  package var writeTime: ClosedRange<Milliseconds> = 1...5
  /// What arrived while the process was paused. Nil unless it is paused.
  fileprivate var backlog: [() -> Void]?
  fileprivate var waiting: [StoreRequestID: (RequestOutcome) -> Void] = [:]
  fileprivate var clockOffset: Milliseconds = 0
  fileprivate var timer: Milliseconds = .max

  fileprivate init(address: Int, zone: String) { (self.address, member) = (address, ReplicaMember(id: 0, zone: zone)) }

  package var id: ReplicaID { member.id }
  package var isActive: Bool { store != nil && backlog == nil }
  package var records: RecordView { get throws { try RecordView(disk.view()) } }

  package func announce(isLeaving: Bool = false, isLowOnSpace: Bool = false) {
    (member.isLeaving, member.isLowOnSpace) = (isLeaving, isLowOnSpace)
  }
}

package final class SimulatedCluster {
  /// The links between all nodes. Messages whose delays differ overtake each other.
  package struct Network {
    package var delay: ClosedRange<Milliseconds> = 1...3
    package var lossRate: Double = 0
    package var duplicationRate: Double = 0
    /// The share of messages that are delayed by up to three seconds.
    package var stragglerRate: Double = 0
    /// Decides by the addresses of sender and receiver.
    package var isCut: (Int, Int) -> Bool = { _, _ in false }

    package init() {}
  }

  package let settings: ReplicationSettings
  package var random: SeededRandom
  package var network: Network = Network()
  package private(set) var now: Milliseconds = 0
  package private(set) var nodes: [SimulatedNode] = []
  /// What a correct store never does here: warnings, unreadable messages, failed starts, and two leaders in one term.
  package private(set) var errors: [String] = []
  /// How often things happened, by name.
  package var counts: [String: Int] = [:]
  package private(set) var sentBytes: Int = 0
  package private(set) var largestMessage: Int = 0
  private var addresses: [ReplicaID: Int] = [:]
  private var leaders: [[UInt64]: ReplicaID] = [:]
  /// Sorted, with the next event last.
  private var events: [(time: Milliseconds, action: () -> Void)] = []

  /// The first node founds the cluster.
  package init(zones: [String], seed: UInt64 = 1, settings: ReplicationSettings = ReplicationSettings()) {
    (self.settings, random) = (settings, SeededRandom(seed: seed))
    for zone in zones { addNode(zone: zone) }
    if let first = nodes.first { restart(first, after: .found(writes: [:])) }
    gossip()
  }

  /// The running node that leads in the highest term.
  package var leader: SimulatedNode? {
    nodes.filter { $0.isActive && $0.store?.status.leader == $0.id }.max { $0.store?.status.term ?? 0 < $1.store?.status.term ?? 0 }
  }

  // MARK: time

  package func pick(_ range: ClosedRange<UInt64>) -> UInt64 { range.lowerBound + random.below(range.upperBound - range.lowerBound + 1) }

  package func chance(_ rate: Double) -> Bool { rate > 0 && random.unitInterval() < rate }

  package func after(_ delay: Milliseconds, _ action: @escaping () -> Void) {
    var offset: Int = events.count
    while offset > 0 && events[offset - 1].time <= now + delay { offset -= 1 }
    events.insert((now + delay, action), at: offset)
  }

  /// - Returns: whether the condition came true in time.
  @discardableResult
  package func run(for duration: Milliseconds, until isDone: () -> Bool = { false }) -> Bool {
    let end: Milliseconds = now + duration
    while !isDone() {
      guard let event = events.last, event.time <= end else {
        now = end
        return false
      }
      events.removeLast()
      now = event.time
      event.action()
    }
    return true
  }

  package func clock(of node: SimulatedNode) -> MonotonicTime { MonotonicTime(nanoseconds: (now + node.clockOffset) * 1_000_000) }

  /// Drops the planned events, which may refer to this cluster and its owner.
  package func shutDown() {
    events = []
    for node in nodes { (node.store, node.backlog, node.waiting) = (nil, nil, [:]) }
  }

  // MARK: processes

  @discardableResult
  package func addNode(zone: String = "") -> SimulatedNode {
    let node: SimulatedNode = SimulatedNode(address: nodes.count, zone: zone)
    nodes.append(node)
    start(node)
    return node
  }

  package func start(_ node: SimulatedNode, wiped: Bool = false) {
    guard node.store == nil else { return }
    if wiped { node.disk = MemoryDisk() }
    (node.clockOffset, node.timer) = (pick(0...1_000_000), .max)
    do {
      let store: ReplicatedStore = try ReplicatedStore(storage: node.disk, settings: settings, seed: random.next(), now: clock(of: node))
      (node.store, node.member.id, node.member.isLeaving, addresses[store.id]) = (store, store.id, false, node.address)
      call(node) { _, _ in }
    } catch {
      errors.append("node \(node.address) does not start: \(error)")
    }
  }

  /// Requests that were started on the node get no outcome.
  package func kill(_ node: SimulatedNode, losingPower: Bool = false) {
    guard let store = node.store else { return }
    (node.store, node.lastStatus, node.backlog, node.waiting) = (nil, store.status, nil, [:])
    if node.disk.crash(losingPower: losingPower, random: &random) { counts["torn or lost writes", default: 0] += 1 }
  }

  package func restart(_ node: SimulatedNode, after transition: ClusterTransition) {
    kill(node)
    do { node.disk.write(try transition.batch(for: node.disk.view(), owner: 0, seed: random.next())) } catch { errors.append("\(error)") }
    start(node)
  }

  package func pause(_ node: SimulatedNode) {
    if node.isActive { node.backlog = [] }
  }

  package func resume(_ node: SimulatedNode) {
    for action in node.backlog.take() ?? [] { action() }
  }

  // MARK: requests

  /// - Parameter change: nil for a read.
  package func request(_ change: Change?, on node: SimulatedNode, then completion: @escaping (RequestOutcome) -> Void) {
    call(node) { store, now in node.waiting[change.map { store.submit($0, now: now) } ?? store.read(now: now)] = completion }
  }

  /// Runs the cluster until the request has its outcome. Nil if it has none in time.
  package func perform(_ change: Change?, on node: SimulatedNode) -> RequestOutcome? {
    var outcome: RequestOutcome?
    request(change, on: node) { outcome = $0 }
    run(for: settings.requestTimeout + 2 * settings.heartbeatInterval) { outcome != nil }
    return outcome
  }

  // MARK: driving a store

  /// Passes an event to a node's store and carries out the effects. A paused node gets the event later.
  package func call(_ node: SimulatedNode, _ event: @escaping (ReplicatedStore, MonotonicTime) -> Void) {
    guard let store = node.store else { return }
    guard node.backlog == nil else {
      node.backlog?.append { [unowned self] in call(node, event) }
      return
    }
    event(store, clock(of: node))
    for effect in store.takeEffects() { carryOut(effect, of: store, on: node) }
    let deadline: Milliseconds = max(now + node.clockOffset, store.deadline.nanoseconds / 1_000_000) - node.clockOffset
    guard deadline < node.timer else { return }
    node.timer = deadline
    after(deadline - now) { [unowned self] in
      guard node.store === store, node.timer == deadline else { return }
      node.timer = .max
      call(node) { $0.tick(now: $1) }
    }
  }

  private func carryOut(_ effect: StoreEffect, of store: ReplicatedStore, on node: SimulatedNode) {
    switch effect {
    case .write(let batch):
      node.disk.inProgress = batch
      after(batch.needsSync ? pick(node.writeTime) : 0) { [unowned self] in
        guard node.store === store else { return }
        let succeeded: Bool = !node.failsWrites
        if succeeded { node.disk.write(batch) } else { counts["failed writes", default: 0] += 1 }
        call(node) { $0.didWrite(succeeded: succeeded, now: $1) }
      }
    case .send(let bytes, let receiver):
      (sentBytes, largestMessage) = (sentBytes + bytes.count, max(largestMessage, bytes.count))
      if let address = addresses[receiver] { transmit(bytes, from: node, to: nodes[address]) }
    case .finished(let id, let outcome):
      guard let completion = node.waiting.removeValue(forKey: id) else { return errors.append("a request has two outcomes") }
      completion(outcome)
    case .changed(let keys): node.changedKeys += keys
    case .replaced: counts["installed snapshots", default: 0] += 1
    case .warning(let text): errors.append("node \(node.address): \(text)")
    }
  }

  private func transmit(_ bytes: [UInt8], from sender: SimulatedNode, to receiver: SimulatedNode) {
    guard !network.isCut(sender.address, receiver.address), !chance(network.lossRate) else { return }
    if chance(network.duplicationRate) { transmit(bytes, from: sender, to: receiver) }
    after(pick(chance(network.stragglerRate) ? 0...3_000 : network.delay)) { [unowned self] in
      call(receiver) { [unowned self] store, now in
        do throws(PeerMessageError) {
          try store.receive(bytes, now: now)
        } catch {
          switch error {
          case .unreadable(let cause): errors.append("node \(sender.address) sent an unreadable message: \(cause)")
          case .otherReceiver: counts["messages for a wiped node", default: 0] += 1
          case .otherCluster: counts["messages from another cluster", default: 0] += 1
          }
        }
      }
    }
  }

  /// Each node learns which nodes it can reach. Under message loss it misses some.
  private func gossip() {
    for node in nodes where node.isActive {
      let visible: [SimulatedNode] = nodes.filter {
        $0 === node || $0.isActive && !network.isCut($0.address, node.address) && !chance(network.lossRate)
      }
      node.store?.setMembers(visible.map(\.member))
      guard let status = node.store?.status, status.leader == node.id, let cluster = status.cluster else { continue }
      // A sole voter's term counts only once it is on disk.
      guard node.disk.inProgress == nil, let other = leaders.updateValue(node.id, forKey: [cluster, status.term]) else { continue }
      if other != node.id { errors.append("term \(status.term) has two leaders") }
    }
    after(250) { [unowned self] in gossip() }
  }
}
