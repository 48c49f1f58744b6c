// Accepts asynchronous calls: it responds when an event is on this node's disk and on another node's.
import AWSWire
import Catalog
import Records

/// Call `flush` after any number of other calls. They then share one sync and one message to each node.
final class AsyncQueue {
  /// Gets nil if the event was accepted.
  typealias Completion = (FunctionRejection?) -> Void

  let store: EventStore
  let replication: EventReplication
  let runner: EventRunner
  /// Why the last write failed. It is repeated at each tick, and nothing is accepted meanwhile.
  private(set) var diskFailure: String?
  private unowned let host: any AsyncHost
  private var accepting: [EventID: (deadline: Int, completion: Completion)] = [:]
  private var responders: [(EventMessage) -> Void] = []
  private var ticks: Int = 0
  private var failedAtTick: Int = -1
  private var ticksUntilRun: Int

  init(_ store: EventStore, node: RecordNode, host: any AsyncHost) {
    (self.store, self.host, replication) = (store, host, EventReplication(store, node: node))
    runner = EventRunner(store, replication, host: host)
    ticksUntilRun = node.id != 0 && store.live.count > 0 ? AsyncLimits.startTicks : 0
  }

  func isAccepting(_ id: EventID) -> Bool { accepting[id] != nil }

  func submit(_ event: AsyncEvent, payload: [UInt8], completion: @escaping Completion) {
    guard payload.count <= AsyncLimits.payloadBytes else { return completion(.payloadTooLarge) }
    if let diskFailure { return completion(.unavailable(reason: diskFailure)) }
    let backlog: FunctionBacklog? = store.backlogs[event.function]
    let limit: Int = host.policy(of: event.function, qualifier: event.qualifier).settings.queueMax ?? AsyncLimits.functionEvents
    guard backlog?.live.count ?? 0 < limit, (backlog?.liveBytes ?? 0) + payload.count <= AsyncLimits.functionBytes,
      store.live.count < AsyncLimits.nodeEvents, store.live.bytes + payload.count <= AsyncLimits.nodeBytes
    else {
      host.observe(.refused, function: event.function.name)
      return completion(.throttled)
    }
    var event: AsyncEvent = event
    (event.accepted, event.due, event.phase) = (host.now, host.now, event.firing == nil ? .waiting : .unclaimed)
    store.setHeld(event.id, true)
    replication.put(event, payload: payload)
    store.needsSync = true
    let counted: Completion = { [unowned host, event] rejection in
      if rejection == nil && event.firing == nil { host.observe(.received, function: event.function.name) }
      completion(rejection)
    }
    accepting[event.id] = (ticks + AsyncLimits.acceptTicks, counted)
  }

  func receive(_ request: EventMessage, respond: @escaping (EventMessage) -> Void) {
    guard diskFailure == nil else { return respond(EventMessage(sender: replication.id, status: .refusing)) }
    replication.apply(request, now: host.now)
    responders.append(respond)
  }

  /// Call it `AsyncLimits.ticksPerSecond` times a second, and before the first event.
  func tick(liveNodes: [RecordNode]) {
    ticks += 1
    store.tick()
    if !runner.isPaused && ticksUntilRun > 0 { ticksUntilRun -= 1 }
    refuse(accepting.filter { $0.value.deadline < ticks }.keys, reason: "no other node could store a copy of the event")
    var policies: [FunctionID: AsyncPolicy] = [:]
    let now: Int = host.now
    let taken: Int = replication.tick(liveNodes: liveNodes, now: now) { event in
      let policy: AsyncPolicy = policies[event.function] ?? host.policy(of: event.function, qualifier: nil)
      policies[event.function] = policy
      // Without the function, the event waits for its own node for as long as it may.
      return diskFailure == nil && (policy.concurrency != nil || event.phase == .failed || now >= policy.deadline(of: event))
    }
    if taken > 0 { host.observe(.tookOver(count: taken), function: "") }
    store.removeEmptyBacklogs()
  }

  /// - Parameter mayWait: allows new events to stay unwritten until their partner can take them, so that they share one sync. The flush
  ///   after a tick must not wait.
  func flush(mayWait: Bool = false) {
    if ticksUntilRun == 0 { runner.startDueWork() }
    replication.place(now: host.now)
    let isAwaited: Bool = !responders.isEmpty || !replication.secured.isEmpty
    if mayWait && !isAwaited && replication.isWaitingForPartners { return }
    write()
    let status: EventMessage.Status = diskFailure != nil ? .refusing : replication.isLeaving ? .leaving : .ready
    for respond in exchange(&responders, with: []) { respond(EventMessage(sender: replication.id, status: status)) }
    let secured: [EventID] = exchange(&replication.secured, with: []).filter { accepting[$0] != nil }
    if let diskFailure { return refuse(accepting.keys, reason: diskFailure) }
    for id in secured {
      store.setHeld(id, false)
      accepting.removeValue(forKey: id)?.completion(nil)
    }
    for (node, message) in replication.requests() { host.start(.send(message, to: node)) }
    if !secured.isEmpty { flush() }
  }

  /// Refuses the events that still wait for their copy, and writes the last changes.
  func close() {
    runner.isPaused = true
    flush()
    refuse(accepting.keys, reason: "the node is stopping")
    store.tick()
    write()
  }

  private func write() {
    guard failedAtTick < ticks, let batch = store.batch else { return }
    do {
      try host.write(batch)
      store.didWrite()
      diskFailure = nil
    } catch {
      if diskFailure == nil { host.observe(.cannotStore(reason: "\(error)"), function: "") }
      (diskFailure, failedAtTick) = ("this node cannot store events; see its log", ticks)
    }
  }

  private func refuse(_ ids: some Sequence<EventID>, reason: String) {
    for id in ids {
      if let event = store.owned(id) { replication.remove(event, now: host.now) }
      store.setHeld(id, false)
      accepting.removeValue(forKey: id)?.completion(.unavailable(reason: reason))
    }
  }
}
