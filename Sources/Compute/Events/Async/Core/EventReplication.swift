// Keeps a copy of each event on a second node, and takes over the events of nodes that are gone. See docs/internals/async.md.
//
// A version of an event is deleted only when the event has ended, or when a version with a greater epoch is on a disk. So a wrong guess
// about another node can run an event twice, but cannot lose it.
import Records
import Runtime

enum PeerResult: Sendable {
  case response(EventMessage)
  /// The node runs a release without an event store.
  case unsupported
  case failed
}

/// It counts time in ticks, so that neither a pause of this process nor a change of the clock makes other nodes look silent.
final class EventReplication {
  private final class Peer {
    enum State { case unknown, ready, leaving, unusable }

    var state: State = .unknown
    var store: StoreID = 0
    var unsent: Set<EventID> = []
    var inFlight: EventMessage?
    var lastRequest: Int = -AsyncLimits.ticksPerSecond
    /// The tick of the last request that had only notices.
    var lastNotices: Int = -1
  }

  private static let itemsPerMessage: Int = 1_000
  private static let bytesPerMessage: Int = 2 << 20
  /// Bounds the time for which a large backlog delays new events when it moves.
  private static let movesPerTick: Int = 2_000

  let id: StoreID
  /// Makes the other nodes take over at once.
  var isLeaving: Bool = false
  /// Events that now have their copy, that can have none because no other node is alive, or that another node has taken.
  var secured: [EventID] = []
  private let store: EventStore
  private let zone: String
  private var peers: [RecordNode: Peer] = [:]
  private var live: Set<RecordNode> = []
  private var ticks: Int = 0
  private var lastHeard: [StoreID: Int] = [:]
  /// Events that need a partner now, and those that get one in the background.
  private var unplaced: Set<EventID> = []
  private var deferred: Set<EventID>

  init(_ store: EventStore, node: RecordNode) {
    // The node's id tells apart stores that were cloned from one disk.
    (self.store, zone, id) = (store, node.zone, store.identity.high ^ node.id)
    deferred = Set(store.events.values.lazy.filter { !$0.isCopy && !$0.isCopied }.map(\.id))
  }

  /// Whether no other node is known to take copies.
  var isAlone: Bool { !peers.values.contains { $0.state == .ready } }
  var uncopiedCount: Int { unplaced.count + deferred.count }

  /// Whether there are copies to send, and all of them wait for the response to an earlier request.
  var isWaitingForPartners: Bool {
    peers.values.contains { !$0.unsent.isEmpty } && peers.values.allSatisfy { $0.unsent.isEmpty || $0.inFlight != nil }
  }

  /// Whether the other nodes have taken all that they can take.
  var isHandedOver: Bool {
    let ready: [Peer] = peers.values.filter { $0.state == .ready }
    guard ready.allSatisfy({ store.notices[$0.store] == nil }) else { return false }
    return ready.isEmpty || store.events.count == (ready.count == 1 ? store.copyCount : 0)
  }

  // MARK: this node's events

  /// Stores a new or changed event, and has it copied.
  func put(_ event: AsyncEvent, payload: [UInt8]? = nil, response: [UInt8]? = nil) {
    var event: AsyncEvent = event
    event.isCopied = false
    store.put(event, payload: payload, response: response)
    deferred.remove(event.id)
    unplaced.insert(event.id)
  }

  /// Deletes an event here, and has the other nodes delete their versions up to `epoch`.
  func remove(_ event: AsyncEvent, upTo epoch: UInt64 = .max, now: Int) {
    store.remove(event.id)
    guard !event.isCopy else { return }
    notify(event.superseded + [event.partner], of: event.id, upTo: epoch, now: now)
    unplaced.remove(event.id)
    deferred.remove(event.id)
  }

  /// Chooses partners. Call it before the store's batch is written.
  func place(now: Int) {
    guard !unplaced.isEmpty else { return }
    let ready: [(key: RecordNode, value: Peer)] = peers.filter { $0.value.state == .ready }.sorted { $0.key.id < $1.key.id }
    if ready.isEmpty && peers.values.contains(where: { $0.state == .unknown }) { return }
    let elsewhere: [Peer] = ready.filter { $0.key.zone != zone }.map(\.value)
    let candidates: [Peer] = elsewhere.isEmpty ? ready.map(\.value) : elsewhere
    for var event in exchange(&unplaced, with: []).compactMap(store.owned) {
      guard !candidates.isEmpty else {
        deferred.insert(event.id)
        secure(event, isCopied: false, now: now)
        continue
      }
      // The events of one tick have one partner, so that they share its requests and syncs.
      let peer: Peer = ready.first { $0.value.store == event.partner }?.value ?? candidates[ticks % candidates.count]
      if peer.store != event.partner { move(&event, to: peer.store) }
      peer.unsent.insert(event.id)
    }
  }

  private func move(_ event: inout AsyncEvent, to partner: StoreID) {
    if event.partner != 0 && !event.superseded.contains(event.partner) { event.superseded.append(event.partner) }
    // The low half makes the epochs of different owners differ.
    event.epoch = (event.epoch >> 32 + 1) << 32 | id >> 32
    (event.partner, event.isCopy, event.isCopied, store.needsSync) = (partner, false, false, true)
    store.put(event)
  }

  private func secure(_ event: AsyncEvent, isCopied: Bool, now: Int) {
    secured.append(event.id)
    if event.superseded.isEmpty { return isCopied ? store.markCopied(event) : () }
    var event: AsyncEvent = event
    notify(event.superseded, of: event.id, upTo: event.epoch &- 1, now: now)
    (event.superseded, event.isCopied) = ([], isCopied)
    store.put(event)
  }

  private func notify(_ stores: [StoreID], of event: EventID, upTo epoch: UInt64, now: Int) {
    for other in stores where other != 0 && other != id { store.add(DeletionNotice(store: other, id: event, epoch: epoch, time: now)) }
  }

  // MARK: messages

  /// Call it only when the store's changes are written. Each request needs one call of `receive(_:from:now:)`.
  func requests() -> [(node: RecordNode, message: EventMessage)] {
    // An idle cluster sends nothing.
    if store.events.isEmpty && store.notices.isEmpty { return [] }
    return peers.compactMap { node, peer in
      guard peer.inFlight == nil else { return nil }
      var (message, bytes): (EventMessage, Int) = (EventMessage(sender: id, receiver: peer.store), 0)
      for eventID in Array(peer.unsent.prefix(EventReplication.itemsPerMessage)) where bytes < EventReplication.bytesPerMessage {
        peer.unsent.remove(eventID)
        guard let event = store.owned(eventID), event.partner == peer.store else { continue }
        do {
          try message.copies.append(
            .init(event: event, payload: store.read(.payload, of: event), response: store.read(.response, of: event)))
        } catch { deferred.insert(eventID) }
        bytes += event.bytes
      }
      // Notices travel with copies. Alone they cost the peer a sync, so they get one request a tick unless they fill it.
      let isSending: Bool = !message.copies.isEmpty || peer.lastNotices < ticks || isLeaving
      if peer.state != .unknown, let notices = store.notices[peer.store], isSending || notices.count >= EventReplication.itemsPerMessage {
        message.notices = Array(notices.values.prefix(EventReplication.itemsPerMessage))
        if message.copies.isEmpty { peer.lastNotices = ticks }
      }
      let interval: Int = peer.state == .unknown ? 1 : AsyncLimits.ticksPerSecond
      guard !message.copies.isEmpty || !message.notices.isEmpty || ticks - peer.lastRequest >= interval else { return nil }
      (peer.inFlight, peer.lastRequest) = (message, ticks)
      return (node, message)
    }
  }

  func receive(_ result: PeerResult, from node: RecordNode, now: Int) {
    guard let peer = peers[node], let request = peer.inFlight.take() else { return }
    if !live.contains(node) { peers[node] = nil }
    var isApplied: Bool = false
    switch result {
    case .unsupported: (peer.state, peer.store) = (.unusable, 0)
    case .failed: peer.state = .unknown
    case .response(let response):
      (peer.store, lastHeard[response.sender]) = (response.sender, ticks)
      peer.state = response.status == .ready ? .ready : response.status == .leaving ? .leaving : .unknown
      isApplied = response.sender == request.receiver && response.status != .refusing
    }
    if isApplied { request.notices.forEach(store.remove) }
    guard isApplied && peer.state == .ready else {
      return unplaced.formUnion(exchange(&peer.unsent, with: []) + request.copies.map(\.event.id))
    }
    // An event that has changed meanwhile is sent again.
    for copy in request.copies where store.events[copy.event.id] == copy.event { secure(copy.event, isCopied: true, now: now) }
  }

  /// Respond only when the store's changes are written.
  func apply(_ request: EventMessage, now: Int) {
    lastHeard[request.sender] = ticks
    guard request.receiver == id else { return }
    for notice in request.notices { _ = giveUp(notice.id, upTo: notice.epoch, now: now) }
    for var copy in request.copies where !isLeaving && giveUp(copy.event.id, upTo: copy.event.epoch, now: now) {
      (copy.event.isCopy, copy.event.partner, store.needsSync) = (true, request.sender, true)
      store.put(copy.event, payload: copy.payload, response: copy.response)
    }
  }

  /// - Returns: false if this node has a later version, which stays.
  private func giveUp(_ eventID: EventID, upTo epoch: UInt64, now: Int) -> Bool {
    guard let known = store.events[eventID] else { return true }
    guard known.epoch <= epoch else { return false }
    remove(known, upTo: known.epoch, now: now)
    secured.append(eventID)
    store.needsSync = true
    return true
  }

  // MARK: other nodes

  func use(liveNodes: [RecordNode]) {
    live = Set(liveNodes)
    // A peer stays until its request has ended, so that no response is taken for that of a later request.
    for (node, peer) in peers where !live.contains(node) {
      unplaced.formUnion(exchange(&peer.unsent, with: []) + (peer.inFlight?.copies ?? []).map(\.event.id))
      if peer.inFlight == nil { peers[node] = nil } else { peer.state = .unusable }
    }
    for node in live where peers[node] == nil { peers[node] = Peer() }
  }

  /// - Returns: how many events this node has taken over.
  func tick(liveNodes: [RecordNode], now: Int, canRun: (AsyncEvent) -> Bool) -> Int {
    ticks += 1
    use(liveNodes: liveNodes)
    lastHeard = Dictionary(uniqueKeysWithValues: store.byPartner.keys.map { ($0, lastHeard[$0] ?? ticks) })
    if ticks % (3_600 * AsyncLimits.ticksPerSecond) == 1 { removeLeftovers(now: now) }
    let taken: Int = isLeaving ? 0 : replaceLostPartners(canRun)
    if !isAlone, !peers.values.contains(where: isBehind) {
      var bytes: Int = 0
      for eventID in Array(deferred.prefix(EventReplication.movesPerTick)) where bytes < 4 * EventReplication.bytesPerMessage {
        bytes += store.events[eventID]?.bytes ?? 0
        deferred.remove(eventID)
        unplaced.insert(eventID)
      }
    }
    return taken
  }

  private func isBehind(_ peer: Peer) -> Bool {
    peer.unsent.count >= EventReplication.itemsPerMessage
      || peer.unsent.reduce(0) { $0 + (store.events[$1]?.bytes ?? 0) } >= EventReplication.bytesPerMessage
  }

  private func replaceLostPartners(_ canRun: (AsyncEvent) -> Bool) -> Int {
    let leaving: [StoreID] = peers.values.filter { $0.state == .leaving }.map(\.store)
    var taken: Int = 0
    for (partner, heard) in lastHeard where ticks - heard > AsyncLimits.takeOverTicks || leaving.contains(partner) {
      var moved: [AsyncEvent] = []
      for eventID in store.byPartner[partner] ?? [] {
        if let event = store.events[eventID], !event.isCopy || canRun(event) { moved.append(event) }
        if moved.count == EventReplication.movesPerTick { break }
      }
      for var event in moved {
        if event.isCopy { taken += 1 }
        move(&event, to: 0)
        if isAlone { unplaced.insert(event.id) } else { deferred.insert(event.id) }
      }
    }
    return taken
  }

  /// Notices for stores that never came back, and copies whose notice overtook them.
  private func removeLeftovers(now: Int) {
    let limit: Int = now - AsyncLimits.retentionMilliseconds
    for notice in store.notices.values.flatMap(\.values) where notice.time < limit { store.remove(notice) }
    for event in store.events.values.filter({ $0.isCopy && $0.due < limit }) { store.remove(event.id) }
  }
}
