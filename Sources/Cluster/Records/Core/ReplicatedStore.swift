// One node's part of the replicated record store. It has no thread, clock, socket or file: the caller passes in events with the time, and
// carries out `takeEffects()`. All calls must come from one thread at a time.
import Runtime

public final class ReplicatedStore {
  public struct Status: Equatable, Sendable {
    /// Nil until the node has founded or joined a cluster.
    public let cluster: UInt64?
    public let leader: ReplicaID?
    public let term: UInt64
    /// The latest configuration that this node knows to be committed.
    public let configuration: RaftConfiguration
    /// The last configuration in this node's log. It differs from `configuration` while a change of members is in progress.
    public let latestConfiguration: RaftConfiguration
    public let appliedIndex: UInt64
    /// The entries in memory and on disk.
    public let logLength: Int
    /// The node takes no part in the cluster, and its records fall behind.
    public let isFailing: Bool
  }

  private let storage: any RecordStorage
  private let settings: ReplicationSettings
  private var generator: SeededRandom
  private var server: RaftServer
  private var table: RecordTable = RecordTable()
  /// These three describe the disk as it will be when `queue` is empty.
  private var node: NodeState
  private var applied: AppliedState
  private var storedEntries: Range<UInt64>
  private var queue: WriteQueue = WriteQueue()
  private var effects: [StoreEffect] = []
  private var requests: PendingRequests
  private var filter: ProposalFilter = ProposalFilter()
  /// Changes that a sole voter has committed and that no other node has yet.
  private var uncopied: [(id: StoreRequestID, index: UInt64)] = []
  private var uploads: SnapshotUploads = SnapshotUploads()
  private var download: SnapshotDownload?
  private var members: [ReplicaID: ReplicaMember] = [:]
  private var outsiders: Set<ReplicaID> = []
  private var nextChoresTime: Milliseconds = 0
  private var hasStopped: Bool = false

  /// Loads the stored state. With an empty storage, the node takes a new ID and writes nothing until a leader adds it.
  /// - Parameter seed: must differ for every start of every node, because IDs are drawn from it.
  /// - Parameter owner: stored with the ID, so that a copy of the storage can be recognized.
  public init(storage: any RecordStorage, settings: ReplicationSettings, seed: UInt64, owner: UInt64 = 0, now: MonotonicTime) throws {
    (self.storage, self.settings) = (storage, settings)
    generator = SeededRandom(seed: seed)
    let view: any StorageView = storage.view()
    let records: RecordView = try RecordView(view)
    let fresh: NodeState = NodeState(id: max(1, generator.next()), owner: owner)
    node = try view.nodeState() ?? fresh
    applied = records.applied
    let log: RaftLog = try view.log(after: applied.metadata, ballot: node.ballot)
    storedEntries = log.firstIndex..<log.lastIndex + 1
    requests = PendingRequests(session: generator.next())
    server = try RaftServer(id: node.id, ballot: node.ballot, log: log, settings: settings, seed: generator.next(), now: now.milliseconds)
    for summary in try records.summaries(prefix: "") { table[summary.key] = summary }
    if node.cluster != 0 {
      // This also syncs what a killed process wrote and did not sync.
      queue.next.put(node)
      queue.next.deleteRecords(generation: !applied.generation)
    }
    handle(at: now) {}
  }

  public var id: ReplicaID { node.id }

  public var status: Status {
    Status(
      cluster: node.cluster == 0 ? nil : node.cluster, leader: isFailing ? nil : server.leader, term: server.term,
      configuration: applied.metadata.configuration, latestConfiguration: server.log.configuration,
      appliedIndex: applied.metadata.position.index, logLength: server.log.entries.count, isFailing: isFailing)
  }

  /// When to call `tick`. Every other call may change it.
  public var deadline: MonotonicTime {
    MonotonicTime(nanoseconds: max(server.now + 1, isFailing ? nextChoresTime : min(nextChoresTime, server.deadline)) * 1_000_000)
  }

  public func takeEffects() -> [StoreEffect] {
    defer { effects = [] }
    return effects
  }

  private var isFailing: Bool { hasStopped || queue.isFailing }

  // MARK: the cluster

  var lastPosition: LogPosition { server.log.position(at: server.log.lastIndex) ?? LogPosition() }

  /// Whether the log has changes that this node does not know to be committed. Another node may have acknowledged them.
  var hasPendingChanges: Bool {
    server.log.entries.suffix(Int(server.log.lastIndex - server.commitIndex)).contains {
      if case .proposal(let proposal) = $0.payload { proposal.change != nil } else { false }
    }
  }

  /// Whether this node leads, and the voters fit the members.
  var hasSettledVoters: Bool { !isFailing && server.canReconfigure && voterPlan.isSettled }

  /// The last committed entry that a follower has confirmed to this leader.
  func confirmedIndex(of follower: ReplicaID) -> UInt64 {
    server.isLeader && server.log.configuration.contains(follower) ? min(server.commitIndex, server.matchIndex(of: follower)) : 0
  }

  /// The live nodes, this one included. The leader adds, promotes, demotes and removes nodes to match them.
  /// - Parameter outsiders: the live nodes that belong to another cluster.
  public func setMembers(_ list: [ReplicaMember], outsiders: Set<ReplicaID> = []) {
    members = Dictionary(list.map { ($0.id, $0) }) { _, last in last }
    self.outsiders = outsiders
  }

  // MARK: requests

  /// When this is done, a new `RecordView` shows every change that was done, on any node, before this call.
  public func read(now: MonotonicTime) -> StoreRequestID {
    guard settings.uses(.readBarrier) else { return finishAtOnce(.done(index: applied.metadata.position.index)) }
    return start(nil, now: now)
  }

  public func submit(_ change: Change, now: MonotonicTime) -> StoreRequestID {
    guard change.isWithinLimits else { return finishAtOnce(.refused(.tooLarge)) }
    // Defect 4: this replaces libraft's check of free space.
    let voters: [ReplicaID] = server.log.configuration.voters
    let full: Int = voters.count { members[$0]?.isLowOnSpace == true }
    if full > 0, 2 * full >= voters.count, change.writes.allSatisfy({ $0.value != nil }) { return finishAtOnce(.refused(.lowOnSpace)) }
    return start(change, now: now)
  }

  private func start(_ change: Change?, now: MonotonicTime) -> StoreRequestID {
    guard !isFailing else { return finishAtOnce(.refused(.nodeFailing)) }
    let id: StoreRequestID = requests.add(change, deadline: now.milliseconds + settings.requestTimeout)
    handle(at: now) {}
    return id
  }

  private func finishAtOnce(_ outcome: RequestOutcome) -> StoreRequestID {
    let id: StoreRequestID = requests.nextID()
    effects.append(.finished(id, outcome))
    return id
  }

  private func sendProposals() throws(RaftLibraryError) -> Bool {
    guard !isFailing, let leader = server.leader else { return false }
    let due: [Proposal] = requests.dueProposals(term: server.term, now: server.now, settings: settings)
    for proposal in due {
      if leader == id {
        try accept(proposal, term: server.term, floor: requests.floor)
      } else {
        send(.proposal(proposal, term: server.term, floor: requests.floor), to: leader)
      }
    }
    return !due.isEmpty
  }

  /// The sender repeats a proposal that is not accepted now.
  private func accept(_ proposal: Proposal, term: UInt64, floor: UInt64) throws(RaftLibraryError) {
    guard server.takesEntries, term == server.term, server.log.byteCount(after: server.commitIndex) <= settings.uncommittedBytesMax,
      filter.admits(proposal, term: term, floor: floor) || !settings.uses(.deduplication)
    else { return }
    try server.append(proposal)
  }

  // MARK: events

  /// A message that is rejected has no effect.
  public func receive(_ bytes: [UInt8], now: MonotonicTime) throws(PeerMessageError) {
    let message: PeerMessage
    do { message = try PeerMessage.decode(bytes) } catch { throw .unreadable(error) }
    guard message.receiver == id else { throw .otherReceiver(message.receiver) }
    guard node.cluster == 0 || node.cluster == message.cluster else { throw .otherCluster(sender: message.sender) }
    guard !isFailing else { return }
    if node.cluster == 0 {
      guard case .raft(let raft) = message.body, case .append = raft.body else { return }
      node.cluster = message.cluster
    }
    handle(at: now) { () throws(RaftLibraryError) in
      switch message.body {
      case .raft(let raft):
        try server.receive(raft, from: message.sender)
        if case .snapshotOffer(let position) = raft.body, raft.term == server.term, server.needsSnapshot(at: position),
          download?.request.term != raft.term
        {
          endDownload()
          download = SnapshotDownload(leader: message.sender, term: raft.term, offered: position, id: generator.next())
        }
      case .proposal(let proposal, let term, let floor): try accept(proposal, term: term, floor: floor)
      case .chunkRequest(let request): upload(request, to: message.sender)
      case .chunk(let chunk): try receive(chunk)
      }
    }
  }

  public func tick(now: MonotonicTime) {
    server.now = now.milliseconds
    let hasChores: Bool = server.now >= nextChoresTime
    if hasChores { nextChoresTime = server.now + settings.heartbeatInterval }
    let reason: RefusalReason = isFailing ? .nodeFailing : node.cluster == 0 ? .noCluster : .noLeader
    effects += requests.expire(now: server.now, reason: reason).map(StoreEffect.finished)
    handle(at: now) { () throws(RaftLibraryError) in
      guard !isFailing else { return }
      try server.tick()
      guard hasChores else { return }
      uploads.expire(now: server.now, matchIndex: server.matchIndex)
      if server.canReconfigure { try adjustVoters() }
    }
  }

  /// Reports the end of a `StoreEffect.write`. A failed batch is repeated until it succeeds, and the node is silent until then.
  public func didWrite(succeeded: Bool, now: MonotonicTime) {
    release(queue.didWrite(succeeded: succeeded, now: now.milliseconds))
    handle(at: now) {}
  }

  private var voterPlan: VoterPlan {
    VoterPlan(leader: id, configuration: server.log.configuration, members: members, outsiders: outsiders, settings: settings) { [self] in
      VoterPlan.Contact(silence: server.silence(of: $0), isResponsive: server.isResponsive($0), isCaughtUp: isCaughtUp($0))
    }
  }

  private func adjustVoters() throws(RaftLibraryError) {
    switch voterPlan.nextStep {
    case .reconfigure(let next): _ = try server.reconfigure(to: next)
    case .handOver(let voter): try server.handOver(to: voter)
    case nil: break
    }
  }

  /// Within a few appends of the commit index.
  private func isCaughtUp(_ follower: ReplicaID) -> Bool {
    let match: UInt64 = server.matchIndex(of: follower)
    return match > 0 && match + 128 >= server.commitIndex
  }

  // MARK: snapshots

  private func upload(_ request: ChunkRequest, to follower: ReplicaID) {
    guard server.isLeader, request.term == server.term else { return }
    do {
      let bytesMax: Int = settings.messageBytes
      send(.chunk(try uploads.chunk(for: request, from: follower, storage: storage, bytesMax: bytesMax, now: server.now)), to: follower)
    } catch {
      effects.append(.warning("cannot send the records to node \(follower): \(error)"))
    }
  }

  private func receive(_ chunk: SnapshotChunk) throws(RaftLibraryError) {
    switch download?.receive(chunk, generation: !applied.generation, into: &queue.next) {
    case .ignored, .continuing, nil: return
    case .broken: break
    case .complete(let metadata):
      guard let download, try server.install(metadata, from: download.leader) else { break }
      (table, applied) = (download.table, AppliedState(metadata: metadata, generation: !applied.generation))
      queue.next.put(applied)
      queue.next.deleteEntries(storedEntries)
      queue.next.needsSync = true
      storedEntries = server.log.firstIndex..<server.log.firstIndex
      queue.hold(.replaced)
      for id in requests.skippedEntries(upToTerm: metadata.position.term) { queue.hold(.finished(id, .unknown)) }
    }
    endDownload()
  }

  private func endDownload() {
    if download.take() != nil { queue.next.deleteRecords(generation: !applied.generation) }
  }

  private func continueDownload() {
    guard let (leader, term, offered) = download.map({ ($0.leader, $0.request.term, $0.offered) }) else { return }
    guard term == server.term, server.needsSnapshot(at: offered) else { return endDownload() }
    if let request = download?.dueRequest(now: server.now, settings: settings) { send(.chunkRequest(request), to: leader) }
  }

  // MARK: after each event

  private func handle(at now: MonotonicTime, _ event: () throws(RaftLibraryError) -> Void) {
    guard !hasStopped else { return }
    server.now = now.milliseconds
    do throws(RaftLibraryError) {
      try event()
      // A sole voter commits its own proposals at once.
      repeat {
        storeLog()
        applyCommitted()
      } while try sendProposals()
      // A follower that is downloading will need the entries after its snapshot.
      // Otherwise small steps keep the memory and the size of backups level.
      if uploads.isEmpty { try server.compact(beyond: 2, excessMax: 512) } else { try server.compact(beyond: 16) }
      storeLog()
    } catch {
      hasStopped = true
      effects.append(.warning("replication has stopped: \(error.message); this node's records fall behind until it is restarted"))
      return
    }
    if !isFailing { continueDownload() }
    reportCopiedChanges()
    for (receiver, message) in server.outbox { send(.raft(message), to: receiver) }
    server.outbox = []
    if !settings.uses(.syncBeforeSending) { queue.next.needsSync = false }
    release(queue.advance(now: server.now))
  }

  private func storeLog() {
    if node.ballot != server.ballot {
      // The cluster changes only together with the term.
      node.ballot = server.ballot
      queue.next.put(node)
    }
    let (first, end): (UInt64, UInt64) = (server.log.firstIndex, server.log.lastIndex + 1)
    if let changed = server.log.takeFirstChangedIndex() {
      for index in changed..<end { queue.next.put(server.log[index], at: index) }
    }
    if storedEntries.lowerBound < first { queue.next.deleteEntries(storedEntries.lowerBound..<first) }
    if storedEntries.upperBound > end { queue.next.deleteEntries(end..<storedEntries.upperBound) }
    storedEntries = first..<end
  }

  private func applyCommitted() {
    guard applied.metadata.position.index < server.commitIndex else { return }
    for index in applied.metadata.position.index + 1...server.commitIndex {
      let entry: LogEntry = server.log[index]
      var (outcome, isChange): (RequestOutcome, Bool) = (.done(index: index), false)
      if case .proposal(let proposal) = entry.payload, let change = proposal.change {
        outcome = table.apply(change, index: index)
        isChange = outcome == .done(index: index)
        if isChange { store(change, version: index) }
      }
      for id in requests.applied(entry) {
        if isChange { uncopied.append((id, index)) } else { queue.hold(.finished(id, outcome)) }
      }
    }
    applied.metadata = server.log.metadata(at: server.commitIndex)
    queue.next.put(applied)
  }

  private func store(_ change: Change, version: UInt64) {
    for write in change.writes {
      if let value = write.value {
        queue.next.put(VersionedRecord(key: write.key, version: version, value: value), generation: applied.generation)
      } else {
        queue.next.delete(write.key, generation: applied.generation)
      }
    }
    queue.hold(.changed(change.writes.map(\.key)))
  }

  /// Of two nodes only one votes. It reports a change only when the other node has it too, as long as that node responds.
  private func reportCopiedChanges() {
    guard !uncopied.isEmpty else { return }
    var copiedIndex: UInt64 = .max
    if server.isLeader && server.log.configuration.voters.count == 1 {
      copiedIndex =
        server.log.configuration.standbys.filter { server.isResponsive($0) && isCaughtUp($0) }.map(server.matchIndex).max() ?? .max
    }
    while let (id, index) = uncopied.first, index <= copiedIndex {
      uncopied.removeFirst()
      queue.hold(.finished(id, .done(index: index)))
    }
  }

  private func send(_ body: PeerMessage.Body, to receiver: ReplicaID) {
    queue.hold(.send(PeerMessage(cluster: node.cluster, sender: id, receiver: receiver, body: body).encoded, to: receiver))
  }

  private func release(_ due: [StoreEffect]) {
    for effect in due {
      if case .finished(let id, _) = effect, !requests.close(id) { continue }
      effects.append(effect)
    }
  }
}

/// Why a message from another node was rejected.
public enum PeerMessageError: Error, Equatable, Sendable {
  case unreadable(RecordFormatError)
  /// Probably for the node that had this address before.
  case otherReceiver(ReplicaID)
  /// Two clusters that each have data have met. They are never merged.
  case otherCluster(sender: ReplicaID)
}

extension MonotonicTime {
  fileprivate var milliseconds: Milliseconds { nanoseconds / 1_000_000 }
}
