// When a node may serve and when it may stop, as far as the records decide that.
import Runtime

public final class ReplicaLifecycle: Sendable {
  private struct State {
    /// The oldest acknowledged change that this node is known to lack, and since when.
    var lag: (index: UInt64, since: MonotonicTime)?
    /// The last change that another node has reported or announced.
    var newestChange: (cluster: UInt64, index: UInt64) = (0, 0)
    /// The last change that was acknowledged without this node because it could not store it. 0 once the node has it.
    var unstoredIndex: UInt64 = 0
    /// Acknowledgements do not wait for the node meanwhile.
    var isCatchingUp: Bool = false
    var isStarting: Bool = false
    var isSuperseded: Bool = false
    var rivals: String = ""
    var leader: ReplicaID = 0
    var leaderTime: MonotonicTime = Waiting.now
    /// What this node has published since it became the leader.
    var voterNames: [String] = []
  }

  /// How long a start waits for a leader. With the wait for the seeds before it, that is under ten seconds.
  private static let leaderTimeout: Duration = .seconds(6)
  private static let lagMax: Duration = RecordObservers.timeout

  let driver: StoreDriver
  let records: LocalRecords
  let directory: ReplicaDirectory
  let formation: ClusterFormation
  let uploads: UploadInventory
  private let legacy: LegacyExchange
  private let leases: LeaseKeeper
  private let log: RecordLog
  private let state: Locked<State> = Locked(State())

  init(
    _ driver: StoreDriver, _ records: LocalRecords, _ directory: ReplicaDirectory, _ formation: ClusterFormation, _ legacy: LegacyExchange,
    _ uploads: UploadInventory, _ leases: LeaseKeeper, log: RecordLog
  ) {
    (self.driver, self.records, self.directory, self.formation) = (driver, records, directory, formation)
    (self.legacy, self.uploads, self.leases, self.log) = (legacy, uploads, leases, log)
  }

  // MARK: starting

  /// The node reports that it is catching up until `catchUp` returns.
  func beginStarting() { state.withLock { $0.isStarting = true } }

  /// Blocks until this node has the cluster's records and uploads, and has replaced a dead voter if there is one. Without a leader it
  /// gives up, and the node serves what it has stored.
  /// - Parameter isCancelled: checked several times a second.
  public func catchUp(isCancelled: () -> Bool) {
    defer {
      records.observers.flush()
      update()
      state.withLock { $0.isStarting = false }
    }
    var survey: ReplicaSurvey = directory.survey
    // One response is enough to learn that there are records.
    Waiting.until(within: .seconds(2)) {
      survey = directory.survey
      return survey.silent.isEmpty || survey.hasCluster
    }
    // Records of release 0.2.0 are fetched again for as long as an attempt brings some.
    var digest: UInt64?
    while exchange(&digest, with: records.legacy.digest) != records.legacy.digest {
      Waiting.until(within: ReplicaLifecycle.leaderTimeout, every: .milliseconds(100)) {
        survey = directory.survey
        return survey.hasCluster || legacy.pull(in: survey) || isCancelled()
      }
    }
    guard survey.hasCluster else { return }
    guard waitForRecords(isCancelled) else {
      let reason: String? = directory.survey.leader == nil ? ReplicaLifecycle.leaderlessness(directory.survey) : nil
      if !isCancelled() {
        log(.warning, "cannot get the cluster's current records; serving the stored ones until that is possible", reason)
      }
      // A node without records is about to borrow some, which must be compiled before it listens.
      Waiting.until(within: .seconds(30)) { directory.survey.lender == nil || driver.summary.failure != nil || isCancelled() }
      return
    }
    uploads.resumeAll()
    if !uploads.isComplete { log(.info, "fetching uploads from the other nodes before serving", "\(uploads.missingCount) missing") }
    while !uploads.isComplete && uploads.failure == nil && !isCancelled() { Waiting.pause(.milliseconds(20)) }
    Waiting.until(within: .seconds(5), every: .milliseconds(50)) {
      survey = directory.survey
      let isVoter: Bool = survey.voters.contains(survey.own.id) && survey.voters.count % 2 == 1
      return isCancelled() || isVoter || directory.currentSurvey().leader?.hasSettledVoters == true
    }
    update()
    // Acknowledgements did not wait for this node until now.
    _ = Waiting.result(within: .seconds(1)) { driver.request(nil, $0) }
  }

  /// A large snapshot may take long, so only the time without anything new from a leader counts.
  private func waitForRecords(_ isCancelled: () -> Bool) -> Bool {
    let outcome: Locked<RequestOutcome?> = Locked(.unknown)
    var end: MonotonicTime = Waiting.now + ReplicaLifecycle.leaderTimeout
    while Waiting.now < end, !isCancelled() {
      let survey: ReplicaSurvey = directory.survey
      if survey.own.isFailing { return false }
      if survey.own.leader != 0 { end = max(end, driver.summary.lastWriteTime + ReplicaLifecycle.leaderTimeout) }
      if let result = outcome.withLock({ $0.take() }) {
        if case .done = result, survey.betterCluster == nil {
          records.observers.flush()
          return true
        }
        driver.request(nil) { result in outcome.withLock { $0 = result } }
      }
      Waiting.pause(.milliseconds(10))
    }
    return false
  }

  // MARK: serving

  /// Why this node should get no traffic. It does not block.
  public var unreadiness: String? {
    let current: State = state.withLock { $0 }
    if current.isSuperseded { return "the cluster was recovered without this node; start it with an empty data folder" }
    if let failure = uploads.failure { return "this node cannot store the cluster's uploads: \(failure)" }
    guard current.isCatchingUp || current.isStarting else { return nil }
    return driver.summary.failure.map { "this node lacks changes that it cannot store: \($0)" } ?? "catching up with the cluster's records"
  }

  /// Whether this node has heard from no leader for longer than an election takes.
  var hasLostLeader: Bool { Waiting.now - state.withLock { $0.leaderTime } > Self.lagMax }

  /// Calls `completion` when this node serves a committed change, or has stopped being ready.
  func whenServed(_ index: UInt64, of cluster: UInt64, _ completion: @escaping @Sendable () -> Void) {
    let isFailing: Bool = driver.summary.failure != nil
    let isExcused: Bool = state.withLock { state in
      state.newestChange = (cluster, state.newestChange.cluster == cluster ? max(index, state.newestChange.index) : index)
      if isFailing {
        state.isCatchingUp = true
        state.unstoredIndex = state.newestChange.index
      }
      return state.isCatchingUp
    }
    if isExcused { completion() } else { records.observers.whenServed(index, completion) }
  }

  /// Call it regularly.
  func update() {
    let (survey, now): (ReplicaSurvey, MonotonicTime) = (directory.survey, Waiting.now)
    let (own, rivals): (ReplicaStatus, String) = (survey.own, survey.rivals.map(\.node).names)
    let reported: UInt64 = survey.relatives.filter { $0.status.isEstablished }.map(\.status.lastChange).max() ?? 0
    let notice: [UInt64] = directory.link.notice.flatMap(WireList.numbers) ?? []
    let gossiped: UInt64 = notice.count == 2 && notice[0] == own.cluster ? notice[1] : 0
    let lacksUploads: Bool = own.appliedIndex > 0 ? !own.canVote : own.lastChange > 0 && !uploads.isComplete
    let before: State = state.withLock { state in
      let before: State = state
      let newest: UInt64 = max(reported, gossiped, state.newestChange.cluster == own.cluster ? state.newestChange.index : 0)
      if min(newest, state.lag?.index ?? 0) <= own.appliedIndex { state.lag = newest > own.appliedIndex ? (newest, now) : nil }
      // Without a leader a node cannot catch up, and serves what it has.
      let isBehind: Bool =
        state.lag.map { own.isFailing || !own.hasRecords || survey.leader != nil && now - $0.since > Self.lagMax } ?? false
      if min(newest, state.unstoredIndex) <= own.appliedIndex { state.unstoredIndex = 0 }
      let isRecovering: Bool = state.unstoredIndex > 0 && survey.leader != nil
      state.isCatchingUp = isBehind || isRecovering || state.isCatchingUp && lacksUploads
      if own.leader != 0 || !survey.hasCluster { state.leaderTime = now }
      (state.isSuperseded, state.rivals, state.leader) = (survey.isSuperseded, rivals, own.leader)
      return before
    }
    if before.rivals != rivals && !rivals.isEmpty { log(.error, "two clusters have met", ReplicaLifecycle.separation(survey)) }
    if before.leader != own.leader && own.isLeader { log(.info, "this node leads the record store") }
    publishVoterNames(survey)
  }

  /// The log has only the voters' IDs. Their names let a node that starts without a majority report which nodes it needs.
  private func publishVoterNames(_ survey: ReplicaSurvey) {
    guard survey.own.isLeader else { return state.withLock { $0.voterNames = [] } }
    let running: [String] = survey.voters.compactMap(survey.name)
    let earlier: [String] = running.count < survey.voters.count ? survey.membership.voterNames.filter { !running.contains($0) } : []
    let names: [String] = (running + earlier).prefix(2 * VoterPlan.votersMax).sorted()
    if state.withLock({ exchange(&$0.voterNames, with: names) }) != names { directory.link.publish(voterNames: names) }
  }

  // MARK: stopping

  /// Starts to pass on the leadership and the vote. It does not block.
  public func beginLeaving() { directory.setLeaving() }

  /// Blocks until the other nodes can do without this one, and logs what it could not hand over.
  /// - Parameter isRestart: the node returns at once, so it need not be the only one with some data.
  public func handOver(within timeout: Duration, isRestart: Bool, pause: () -> Void) {
    beginLeaving()
    leases.releaseAll()
    var survey: ReplicaSurvey = directory.survey
    let (own, start): (ReplicaStatus, MonotonicTime) = (survey.own, Waiting.now)
    guard own.member != 0, own.appliedIndex > 0, survey.membership.exclusion == nil else { return }
    var leaderTime: MonotonicTime = start
    func isNeeded() -> Bool {
      let voters: [ReplicaID] = survey.voters + (driver.summary.status?.configuration.voters ?? [])
      return survey.own.isLeader || voters.contains(own.id) && !(survey.hasMajorityWithoutThisNode && survey.voters.contains(own.id))
    }
    while true {
      survey = directory.currentSurvey()
      if survey.leader != nil { leaderTime = Waiting.now }
      let hasCopy: Bool = isRestart || survey.hasCopy(of: own, among: survey.successors)
      if hasCopy && (own.isFailing || !isNeeded() && survey.leader != nil) { return }
      if survey.successors.isEmpty || Waiting.now - start > timeout || Waiting.now - leaderTime > .seconds(2) { break }
      pause()
    }
    if !isRestart && !survey.hasCopy(of: own, among: survey.relatives) {
      log(.warning, "no running node has all records and uploads of this one; keep its data folder, and start it again")
    } else if !isRestart && isNeeded() && !survey.successors.isEmpty {
      log(.warning, "could not hand over this node's vote; the cluster may take no changes until the node is back")
    }
  }
}
