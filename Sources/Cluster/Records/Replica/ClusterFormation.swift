// Founds the cluster exactly once, joins another one where that loses nothing, and recovers from the loss of a majority.
//
// The first change founds the cluster, so nodes that merely start apart never found two. The founder must reach a majority of the
// expected nodes, and gets a promise from each live node. Promises expire, so the new cluster takes changes only after most of those
// nodes have stored their membership.
import Runtime

final class ClusterFormation: Sendable {
  private struct State {
    var promise: (node: UInt64, until: MonotonicTime)?
    var startTime: MonotonicTime = Waiting.now
    var foundingTime: MonotonicTime = Waiting.now
    /// When a node of release 0.2.0 was last seen.
    var outdatedTime: MonotonicTime?
  }

  private static let promiseDuration: Duration = .seconds(4)
  /// A node without seeds cannot find its cluster. The others find it within this time.
  private static let discoveryTime: Duration = .seconds(3)
  /// Longer than it takes to roll back a failed upgrade of the last node.
  private static let switchOverDelay: Duration = .seconds(30)

  private let disk: any RecordDisk
  private let driver: StoreDriver
  private let records: LocalRecords
  private let directory: ReplicaDirectory
  private let legacy: LegacyExchange
  private let log: RecordLog
  private let state: Locked<State> = Locked(State())
  /// Held during each transition.
  private let transition: Locked<Void> = Locked(())

  init(
    _ disk: any RecordDisk, _ driver: StoreDriver, _ records: LocalRecords, _ directory: ReplicaDirectory, _ legacy: LegacyExchange,
    log: RecordLog
  ) {
    (self.disk, self.driver, self.records, self.directory, self.legacy, self.log) = (disk, driver, records, directory, legacy, log)
  }

  private var owner: UInt64 { directory.link.membership.own.id }
  var isRestored: Bool { (try? disk.view().value(of: StorageLayout.restoredKey)) != nil }

  /// Starts the store unless it runs. A standalone or restored node becomes the sole voter of its own cluster.
  func start() throws {
    try transition.withLock { _ in
      guard driver.summary.status == nil else { return }
      state.withLock { $0.startTime = Waiting.now }
      // A restored node must not act under its old ID or in its old cluster.
      if isRestored { return try found(quorum: 1) }
      try driver.start(owner: owner)
      guard owner == 0, driver.summary.status?.latestConfiguration.voters != driver.summary.node.map({ [$0.id] }) else { return }
      // Another process may have had the folder until now.
      try records.legacy.load()
      try found(quorum: 1)
    }
  }

  // MARK: founding

  /// Why the absence of a cluster on the live nodes proves nothing. Nil if no cluster exists.
  func obstacle(in survey: ReplicaSurvey) -> String? {
    if let reason = survey.minorityReason {
      return "This node has not joined a cluster, because \(reason). Start those nodes, or correct `cluster.seeds`. "
        + "If they are gone for good, run `tidegate recover` on this node."
    }
    if !survey.silent.isEmpty { return "The nodes \(survey.silent.names) have not reported whether they have records. Try again." }
    let isEarly: Bool = Waiting.now - state.withLock { $0.startTime } < ClusterFormation.discoveryTime
    return survey.membership.peers.isEmpty && isEarly ? "This node is still looking for its cluster. Try again." : nil
  }

  /// Does nothing if another node is founding the cluster.
  /// - Parameter survey: a current one, in which no node has a cluster.
  func foundIfFirst(_ survey: ReplicaSurvey) throws {
    try transition.withLock { _ in
      guard collectPromises(survey) else { return }
      for peer in survey.peers where peer.status.hasLegacyRecords { guard legacy.pull(from: peer.node.id) else { return } }
      guard collectPromises(survey) else { return }
      try found(quorum: (survey.peers.count + 1) / 2 + 1, ifStillAt: survey.own)
    }
  }

  /// In the order of the nodes' identities, so that of two founders one gets all promises.
  private func collectPromises(_ survey: ReplicaSurvey) -> Bool {
    let request: [UInt8] = WireList.encode([survey.own.member, survey.own.cluster])
    return (survey.peers.map(\.node.id) + [survey.own.member]).sorted().allSatisfy { node in
      (node == survey.own.member ? promise(request) : directory.link.ask(node, .promise, request, timeout: .seconds(2))) == [1]
    }
  }

  /// Handles a founder's request, which has its identity and the cluster that it recovers, or 0.
  func promise(_ request: [UInt8]) -> [UInt8]? {
    guard let numbers = WireList.numbers(in: request), numbers.count == 2 else { return nil }
    let survey: ReplicaSurvey = directory.survey
    guard numbers[1] == 0 ? !survey.hasCluster && survey.outdated.isEmpty : survey.own.leader == 0 else { return [0] }
    return state.withLock { state in
      if let promise = state.promise, promise.node != numbers[0], Waiting.now < promise.until { return [0] }
      state.promise = (numbers[0], Waiting.now + ClusterFormation.promiseDuration)
      return [1]
    }
  }

  /// - Parameters:
  ///   - quorum: how many nodes must belong to the cluster before it takes changes.
  ///   - seen: the status on which the decision rests. With it, the nodes of its cluster join the new one.
  private func found(quorum: Int, ifStillAt seen: ReplicaStatus? = nil) throws {
    var writes: [RecordKey: [UInt8]?] = records.isReplicated ? [:] : try LegacyImport.writes(records.legacy)
    let isImport: Bool = !writes.isEmpty
    var origins: [ClusterOrigin] = []
    if let seen, seen.appliedIndex > 0 {
      origins = seen.origins.suffix(15) + [ClusterOrigin(cluster: seen.cluster, appliedIndex: seen.appliedIndex, last: seen.last)]
    }
    writes.updateValue(origins.isEmpty ? nil : WireList.encode(origins) { $0.encode(into: &$1) }, forKey: ClusterRecord.origin)
    writes.updateValue(quorum > 1 ? WireList.encode([UInt64(quorum)]) : nil, forKey: ClusterRecord.founding)
    try apply(.found(writes: writes), ifStillAt: seen)
    state.withLock { $0.foundingTime = Waiting.now }
    if isImport { log(.info, "converted the records of release 0.2.0, which can no longer open this data folder") }
    if owner != 0 { log(.info, "founded the cluster's record store") }
  }

  private func apply(_ transition: ClusterTransition, ifStillAt seen: ReplicaStatus?) throws {
    try driver.start(owner: owner) { now in
      guard seen == nil || seen?.cluster == now.node?.cluster && seen?.last == now.last else {
        throw RecordError.unavailable("The cluster has just changed. Try again.")
      }
      return transition
    }
  }

  /// Lets the new cluster take changes, if possible only when all nodes have joined and the voters are chosen.
  private func completeFounding() throws {
    let survey: ReplicaSurvey = directory.currentSurvey()
    guard let quorum = try records.view.record(ClusterRecord.founding).flatMap({ WireList.numbers(in: $0.value)?.first }),
      survey.followers.count + 1 >= quorum
    else { return }
    let isLate: Bool = Waiting.now - state.withLock { $0.foundingTime } > .seconds(3)
    guard isLate || survey.successors.allSatisfy({ $0.status.canVote }), hasSettledVoters,
      isLate || survey.successors.count < 2 || survey.voters.count >= 3
    else { return }
    _ = driver.perform(Change(conditions: [], writes: [ClusterRecord.founding: nil]))
  }

  var hasSettledVoters: Bool {
    Waiting.result(within: .seconds(1)) { completion in driver.post { completion($0?.hasSettledVoters == true) } } ?? false
  }

  // MARK: without a request

  /// Takes the next step, if there is one. It may block.
  func advance() throws {
    try start()
    let survey: ReplicaSurvey = directory.survey
    if !survey.outdated.isEmpty { state.withLock { $0.outdatedTime = Waiting.now } }
    guard !survey.own.isFailing, !survey.own.isLeaving, survey.membership.exclusion == nil else { return }
    if directory.rolledBackID == survey.own.id {
      try transition.withLock { _ in try apply(.renewID, ifStillAt: nil) }
      log(.warning, "the data folder lacks records that this node had stored; the node takes a new id and copies them again")
    } else if let other = survey.betterCluster {
      try transition.withLock { _ in try apply(.leave, ifStillAt: survey.own) }
      log(.info, "joining the record store of another node, which has every change that this node has", other.node.name)
    } else if let lender = survey.lender, Waiting.now - state.withLock({ $0.startTime }) > ClusterFormation.discoveryTime {
      guard let borrowed = BorrowedRecords.download(from: lender, over: directory.link) else { return }
      try transition.withLock { _ in try apply(.borrow(borrowed), ifStillAt: survey.own) }
      log(.warning, "the cluster has no leader; serving a copy of another node's records", lender.node.name)
    } else if survey.own.isFounding && survey.own.isLeader {
      try completeFounding()
    } else if survey.recoversAfterMove, obstacle(in: survey) == nil, case let current = directory.currentSurvey(), current.recoversAfterMove
    {
      try transition.withLock { _ in if collectPromises(current) { try found(quorum: 1, ifStillAt: current.own) } }
    } else if isDueToSwitchOver(survey), case let current = directory.currentSurvey(), isDueToSwitchOver(current) {
      try foundIfFirst(current)
    }
  }

  private func isDueToSwitchOver(_ survey: ReplicaSurvey) -> Bool {
    survey.own.hasLegacyRecords && !survey.hasCluster && survey.outdated.isEmpty && obstacle(in: survey) == nil
      && Waiting.now - state.withLock { $0.outdatedTime ?? $0.startTime } > ClusterFormation.switchOverDelay
  }

  // MARK: recovering

  /// Makes this node the sole voter of a cluster with what it has. The other survivors join it.
  /// - Returns: the survey from before.
  func recover() throws -> ReplicaSurvey {
    guard owner != 0 else { throw RecordError.refused("This node has no `cluster` section, so there is nothing to recover.") }
    try start()
    if directory.survey.hasCluster, case .done = driver.perform(nil), !records.status.isFounding {
      throw RecordError.refused("The cluster has a leader and takes changes, so there is nothing to recover.")
    }
    let survey: ReplicaSurvey = directory.currentSurvey()
    if let reason = ClusterFormation.refusalToRecover(survey) { throw RecordError.refused(reason) }
    try transition.withLock { _ in
      guard survey.own.isLeader || survey.own.cluster == 0 || collectPromises(survey) else {
        throw RecordError.refused("Another node has a leader or is recovering the cluster. Check `tidegate status`.")
      }
      if !records.isReplicated { for peer in survey.peers where peer.status.hasLegacyRecords { _ = legacy.pull(from: peer.node.id) } }
      try found(quorum: 1, ifStillAt: survey.own)
    }
    log(.warning, "recovered the record store from this node; changes that had not reached it are lost")
    return survey
  }

  private static func refusalToRecover(_ survey: ReplicaSurvey) -> String? {
    if let reason = survey.membership.exclusion { return "This node cannot recover the cluster: \(reason)." }
    if !survey.outdated.isEmpty { return "Upgrade or stop \(survey.outdated.names) first." }
    if !survey.silent.isEmpty { return "The nodes \(survey.silent.names) run, but have not reported their records. Try again." }
    if let other = survey.peers.first(where: { $0.status.isLeader }) {
      return "\(other.node.name) leads a cluster that takes changes. To join it, start this node with an empty data folder."
    }
    if let better = survey.betterSurvivor { return "\(better.node.name) has newer records than this node. Run the command there." }
    return survey.hasCluster || survey.minorityReason != nil ? nil : "The cluster takes changes, so there is nothing to recover."
  }
}

extension [RecordNode] {
  var names: String { map(\.name).sorted().joined(separator: ", ") }
}
