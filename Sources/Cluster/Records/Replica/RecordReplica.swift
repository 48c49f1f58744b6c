// This node's replica of the records: current reads, changes and leases. docs/internals/records.md describes the design.
import Dispatch
import Runtime

/// Any thread may use it. Reads and changes block, so workers may call only `respond`.
public final class RecordReplica: Sendable {
  private enum Phase { case new, running, closed }

  /// How long a call waits for this node to found or join a cluster.
  private static let joinTimeout: Duration = .seconds(8)
  private static let freeBytesMin: Int = 1 << 20

  public let records: LocalRecords
  public let uploads: UploadReplica
  public let lifecycle: ReplicaLifecycle
  private let disk: any RecordDisk
  private let link: any RecordLink
  private let driver: StoreDriver
  private let directory: ReplicaDirectory
  private let formation: ClusterFormation
  private let legacy: LegacyExchange
  private let leases: LeaseKeeper
  private let log: RecordLog
  /// The last change that a live node did not confirm. Gossip tells that node, which then stops being ready.
  private let undelivered: Locked<[UInt8]?> = Locked(nil)
  private let phase: Locked<Phase> = Locked(.new)

  /// Loads the stored records. It writes nothing and contacts no node.
  public init(disk: any RecordDisk, uploadDisk: any RecordDisk, link: any RecordLink, log: RecordLog) throws {
    (self.disk, self.link, self.log) = (disk, link, log)
    records = try LocalRecords(disk)
    let (outboxes, inventory): (PeerOutboxes, UploadInventory) = (PeerOutboxes(link), try UploadInventory(uploadDisk, records))
    driver = try StoreDriver(disk, records: records, outboxes: outboxes, log: log)
    directory = ReplicaDirectory(link, driver, records, inventory, outboxes)
    legacy = LegacyExchange(records, link: link)
    formation = ClusterFormation(disk, driver, records, directory, legacy, log: log)
    uploads = UploadReplica(inventory, records, directory, log: log)
    leases = LeaseKeeper(driver, records)
    lifecycle = ReplicaLifecycle(driver, records, directory, formation, legacy, inventory, leases, log: log)
  }

  public var isClosed: Bool { phase.withLock { $0 == .closed } }
  public var isLeaving: Bool { directory.isLeaving }
  /// Whether this node should do the work that one node does for all. Two nodes may both believe so for a moment.
  public var isLeader: Bool { isStandalone || directory.survey.own.isLeader }
  private var isStandalone: Bool { link.membership.own.id == 0 }

  /// Call it when the link knows this node's identity, and the observers are registered.
  ///
  /// A standalone node starts its store with the first change, because its previous process may still have the data folder.
  public func start() {
    // The driver logs a failure, and the start is repeated.
    if !isStandalone || formation.isRestored && records.isReplicated { try? formation.start() }
    phase.withLock { $0 = .running }
    repeatedly(every: .seconds(1)) { $0.leases.renew() }
    repeatedly(every: .milliseconds(isStandalone ? 1_000 : 200)) { replica in
      replica.uploads.fetchMissing { replica.isClosed }
      if replica.driver.summary.status != nil { try replica.uploads.inventory.removeUnlisted() }
    }
    repeatedly(every: .seconds(1)) { try LegacyImport.retire(in: $0, log: $0.log) }
    guard !isStandalone else { return }
    lifecycle.beginStarting()
    repeatedly(every: .milliseconds(100)) { try $0.formation.advance() }
    repeatedly(every: .milliseconds(100)) { replica in
      let isFull: Bool = replica.records.isReplicated && replica.disk.freeBytes < RecordReplica.freeBytesMin
      replica.directory.exchange(isLowOnSpace: isFull || replica.uploads.inventory.failure != nil)
      replica.lifecycle.update()
    }
    repeatedly(every: .seconds(1)) { if let change = $0.undelivered.withLock({ $0.take() }) { $0.link.publish(notice: change) } }
    repeatedly(every: .seconds(1)) { if !$0.records.isReplicated { $0.legacy.pull(in: $0.directory.survey) } }
  }

  public func close() {
    phase.withLock { $0 = .closed }
    driver.close()
    records.observers.close()
  }

  /// Commits an entry, which replaces the view of the records.
  func refreshView() { _ = driver.perform(nil) }

  /// Work that throws is tried again after a second. `ReplicaLifecycle.problems` reports the causes that last.
  private func repeatedly(
    every interval: Duration, after delay: Duration = .zero, on queue: DispatchQueue = DispatchQueue(label: "records-chores"),
    _ work: @escaping @Sendable (RecordReplica) throws -> Void
  ) {
    queue.asyncAfter(deadline: Waiting.deadline(after: delay)) { [weak self] in
      guard let self, !isClosed else { return }
      let hasFailed: Bool = (try? work(self)) == nil
      repeatedly(every: interval, after: hasFailed ? .seconds(1) : interval, on: queue, work)
    }
  }

  // MARK: reads and changes

  /// When this returns, `records` shows every change that any node acknowledged before the call.
  public func requireCurrent() throws {
    guard !isStandalone, try join(founding: false) else { return }
    let outcome: RequestOutcome = driver.perform(nil)
    _ = try index(of: outcome == .unknown ? .refused(.noLeader) : outcome)
  }

  /// Begins a change. The first one founds the cluster.
  public func draft() throws -> RecordDraft {
    try prepareChange()
    let stamp: RecordStamp = RecordStamp(milliseconds: SystemTime().wall().nanoseconds / 1_000_000, nodeName: link.membership.own.name)
    return RecordDraft(records.view, stamp: stamp)
  }

  /// Returns when a majority has synced the change.
  /// - Returns: its index; 0 if the draft wrote nothing; nil if what the draft read has changed, so that it must be computed again.
  public func commit(_ draft: RecordDraft) throws -> UInt64? {
    guard let change = try draft.change() else { return 0 }
    return try index(of: driver.perform(change))
  }

  /// Gives the live nodes a few seconds to serve a committed change.
  public func waitUntilServed(_ index: UInt64) {
    let survey: ReplicaSurvey = directory.survey
    let nodes: [UInt64] = (survey.relatives.map(\.node) + survey.silent).map(\.id)
    _ = Waiting.result(within: RecordObservers.timeout) { (completion: @escaping @Sendable (Bool) -> Void) in
      records.observers.whenServed(index) { completion(true) }
      let change: [UInt8] = WireList.encode([survey.own.cluster, index])
      let responses: [UInt64: RecordResponse] = link.ask(nodes, .served, change, timeout: RecordObservers.timeout)
      if nodes.contains(where: { responses[$0]?.body == nil }) { undelivered.withLock { $0 = change } }
    }
  }

  /// Nil while another holder renews the lease. Call it regularly: a lease that is no longer renewed is granted after ten seconds.
  public func acquireLease(_ name: String) throws -> HeldLease? {
    try prepareChange()
    guard let claim = try leases.claim(name, for: link.membership.own.name) else { return nil }
    return try index(of: driver.perform(claim)).map { leases.hold(Lease(name: name, token: $0)) }
  }

  private func prepareChange() throws {
    guard phase.withLock({ $0 == .running }) else { throw RecordError.unavailable("This node is starting or stopping. Try again.") }
    if isStandalone { try formation.start() } else { _ = try join(founding: true) }
    if driver.summary.failure != nil { _ = try index(of: .refused(.nodeFailing)) }
  }

  /// - Returns: true if this node has the records of a cluster, and false if no cluster exists yet.
  private func join(founding: Bool) throws -> Bool {
    let start: MonotonicTime = Waiting.now
    while true {
      var survey: ReplicaSurvey = directory.survey
      if let reason = ReplicaLifecycle.refusal(survey) { throw RecordError.unavailable(reason) }
      if survey.own.isEstablished && survey.betterCluster == nil { return true }
      if survey.own.isFailing { _ = try index(of: .refused(.nodeFailing)) }
      if !survey.hasCluster { survey = directory.currentSurvey() }
      let obstacle: String? = survey.hasCluster ? lifecycle.noLeaderMessage : formation.obstacle(in: survey)
      if obstacle == nil {
        if !founding && legacy.pull(in: survey) { return false }
        guard !founding || survey.outdated.isEmpty else {
          throw RecordError.unavailable("Changes resume when \(survey.outdated.names) are upgraded too. Nothing was changed.")
        }
        if founding { try formation.foundIfFirst(survey) }
      }
      let isHopeless: Bool = !survey.hasCluster && survey.minorityReason != nil
      guard Waiting.now - start < (isHopeless ? .seconds(1) : RecordReplica.joinTimeout), !isClosed else {
        throw RecordError.unavailable(obstacle ?? "The nodes are still setting up their record store. Nothing was changed. Try again.")
      }
      Waiting.pause(.milliseconds(25))
    }
  }

  /// Nil for a conflict.
  private func index(of outcome: RequestOutcome) throws(RecordError) -> UInt64? {
    let failure: String? = driver.summary.failure.map { "This node cannot store records: \($0)." }
    switch outcome {
    case .done(let index): return index
    case .conflict: return nil
    case .unknown:
      throw .unavailable((failure ?? "No majority of the nodes responded in time.") + " The change may or may not have been made.")
    case .refused(.noCluster), .refused(.noLeader): throw .unavailable(lifecycle.noLeaderMessage)
    case .refused(.nodeFailing): throw .unavailable((failure ?? "This node's record store is not running.") + " Nothing was changed.")
    case .refused(.lowOnSpace): throw .unavailable("The disks of too many voters are full. Nothing was changed. Deletions still work.")
    case .refused(.tooLarge): throw .overLimit("A change has at most \(Change.bytesMax >> 20) MiB, and a name at most 2,048 bytes.")
    case .refused(.quotaExceeded):
      throw .overLimit(
        "The cluster stores at most \(Change.Quota().records) records and \(Change.Quota().bytes >> 30) GiB. "
          + "Delete old deployments, function versions or artifacts.")
    }
  }

  // MARK: requests of other nodes

  /// Does not block.
  /// - Parameter completion: called once, on any thread; with nil if the request failed.
  public func respond(to request: RecordRequest, _ body: [UInt8], completion: @escaping @Sendable ([UInt8]?) -> Void) {
    guard phase.withLock({ $0 == .running }) else { return completion(nil) }
    switch request {
    case .raft:
      driver.post { store in
        // The exchange of statuses reports a node of another cluster, so its messages are only dropped.
        for message in PeerOutboxes.messages(in: body) ?? [] { try? store?.receive(message, now: Waiting.now) }
        completion([])
      }
    case .status: directory.respond(to: body, completion)
    case .served:
      guard let numbers = WireList.numbers(in: body), numbers.count == 2 else { return completion(nil) }
      lifecycle.whenServed(numbers[1], of: numbers[0]) { completion([]) }
    // The number of these requests is bounded by the calls that the other nodes admit.
    case .promise: DispatchQueue(label: "records-peer").async { [self] in completion(formation.promise(body)) }
    case .hold: DispatchQueue(label: "records-peer").async { [self] in completion(uploads.hold(body) ? [1] : [0]) }
    case .borrow:
      DispatchQueue(label: "records-peer").async { [self] in completion(try? BorrowedRecords.response(to: body, from: records)) }
    case .commit, .put, .compare, .list, .get:
      DispatchQueue(label: "records-peer").async { [self] in completion(try? legacy.response(to: request, body)) }
    }
  }
}
