// Exchanges this node's status with the other nodes, and passes the resulting members to the store.
import Runtime

final class ReplicaDirectory: Sendable {
  private struct Entry {
    /// Of the process that has responded. Nil before its first response.
    var generation: UInt64?
    /// Nil for a node of release 0.2.0.
    var status: ReplicaStatus?
    var isAsked: Bool = false
    var nextTime: MonotonicTime = .zero
  }

  private struct State {
    var entries: [UInt64: Entry] = [:]
    /// What the other nodes must learn of at once, as it was sent last.
    var announced: [UInt64] = []
    var isLeaving: Bool = false
    var isLowOnSpace: Bool = false
    /// The ID under which this node has confirmed entries that it no longer has.
    var rolledBackID: ReplicaID?
  }

  private static let interval: Duration = .seconds(1)
  private static let timeout: Duration = .seconds(2)

  let link: any RecordLink
  private let driver: StoreDriver
  private let records: LocalRecords
  private let uploads: UploadInventory
  private let outboxes: PeerOutboxes
  private let state: Locked<State> = Locked(State())

  init(_ link: any RecordLink, _ driver: StoreDriver, _ records: LocalRecords, _ uploads: UploadInventory, _ outboxes: PeerOutboxes) {
    (self.link, self.driver, self.records, self.uploads, self.outboxes) = (link, driver, records, uploads, outboxes)
  }

  var isLeaving: Bool { state.withLock { $0.isLeaving } }
  var rolledBackID: ReplicaID? { state.withLock { $0.rolledBackID } }

  func setLeaving() { state.withLock { $0.isLeaving = true } }

  /// From the latest reports, which may be a second old.
  var survey: ReplicaSurvey {
    let sequence: UInt64 = Waiting.now.nanoseconds
    var membership: RecordMembership = link.membership
    // In an upgrade by replacement, the seeds that have handed over their records do not come back.
    if !records.legacy.isEmpty { membership.silentSeeds.removeAll(where: membership.departedSeeds.contains) }
    let (summary, current): (StoreDriver.Summary, State) = (driver.summary, state.withLock { $0 })
    var own: ReplicaStatus = records.status
    (own.member, own.generation, own.sequence) = (membership.own.id, membership.own.generation, sequence)
    // The stored ID of a copy belongs to another node, so an ID counts only once the store has started.
    if let status = summary.status, let node = summary.node {
      (own.id, own.formerID, own.leader) = (node.id, node.formerID, status.leader ?? 0)
      own.serverCount = UInt64(status.latestConfiguration.servers.count)
    }
    (own.cluster, own.last, own.hasPendingChanges) = (summary.node?.cluster ?? 0, summary.last, summary.hasPendingChanges)
    own.checkedIndex = min(own.appliedIndex, records.observers.notifiedIndex)
    (own.missingUploads, own.canVote) = (UInt64(uploads.missingCount), own.checkedIndex > 0 && uploads.isComplete)
    (own.isLeaving, own.isLowOnSpace, own.legacyDigest) = (current.isLeaving, current.isLowOnSpace, records.legacy.digest)
    own.seesMajority = membership.minorityReason == nil
    own.isFailing = summary.failure != nil || summary.status?.isFailing == true
    var survey: ReplicaSurvey = ReplicaSurvey(membership: membership, own: own, voters: summary.status?.latestConfiguration.voters ?? [])
    for node in membership.peers {
      guard let entry = current.entries[node.id], let generation = entry.generation, generation >= node.generation else {
        survey.silent.append(node)
        continue
      }
      if let status = entry.status { survey.peers.append(.init(node: node, status: status)) } else { survey.outdated.append(node) }
    }
    return survey
  }

  /// Requests the status of all live nodes now, and blocks. Those that do not respond count as silent.
  func currentSurvey() -> ReplicaSurvey {
    let before: ReplicaSurvey = survey
    let nodes: [RecordNode] = before.membership.peers
    let responses: [UInt64: RecordResponse] = link.ask(nodes.map(\.id), .status, before.own.encoded, timeout: ReplicaDirectory.timeout)
    for node in nodes { receive(responses[node.id] ?? .failed, from: node, askedAs: before.own.id) }
    var result: ReplicaSurvey = updateMembers()
    result.silent += result.peers.map(\.node).filter { responses[$0.id]?.body == nil }
    result.peers.removeAll { responses[$0.node.id]?.body == nil }
    return result
  }

  /// Starts the exchanges that are due. Nodes without records exchange their status only once.
  func exchange(isLowOnSpace: Bool) {
    state.withLock { $0.isLowOnSpace = isLowOnSpace }
    let (survey, now): (ReplicaSurvey, MonotonicTime) = (updateMembers(), Waiting.now)
    let own: ReplicaStatus = survey.own
    let flags: [Bool] = [own.isLeaving, own.isFailing, own.canVote, own.isEstablished, own.hasLegacyRecords]
    let news: [UInt64] = [own.id, own.cluster, own.leader] + flags.map { $0 ? 1 : 0 }
    let repeats: Bool = survey.hasCluster || own.hasLegacyRecords
    let due: [RecordNode] = state.withLock { state in
      let live: Set<UInt64> = Set(survey.membership.peers.map(\.id))
      state.entries = state.entries.filter { live.contains($0.key) || now < $0.value.nextTime }
      if Swift.exchange(&state.announced, with: news) != news { for id in live { state.entries[id]?.nextTime = .zero } }
      return survey.membership.peers.filter { node in
        let entry: Entry = state.entries[node.id] ?? Entry()
        guard !entry.isAsked, survey.silent.contains(node) || repeats && now >= entry.nextTime else { return false }
        state.entries[node.id] = Entry(
          generation: entry.generation, status: entry.status, isAsked: true, nextTime: now + ReplicaDirectory.interval)
        return true
      }
    }
    for node in due {
      link.send(.status, own.encoded, to: node.id, timeout: ReplicaDirectory.timeout) { [self] response in
        state.withLock { $0.entries[node.id]?.isAsked = false }
        receive(response, from: node, askedAs: own.id)
      }
    }
  }

  /// Handles another node's request. A leader's response takes the request into account.
  func respond(to body: [UInt8], _ completion: @escaping @Sendable ([UInt8]?) -> Void) {
    guard let other = try? ReplicaStatus.decode(body) else { return completion(nil) }
    store(other)
    driver.post { [self] store in
      let survey: ReplicaSurvey = survey
      route(survey)
      if survey.own.isLeader { store?.setMembers(survey.members, outsiders: survey.outsiders) }
      var own: ReplicaStatus = survey.own
      (own.hasSettledVoters, own.confirmedIndex) = (store?.hasSettledVoters ?? false, store?.confirmedIndex(of: other.id) ?? 0)
      completion(own.encoded)
    }
  }

  private func receive(_ response: RecordResponse, from node: RecordNode, askedAs id: ReplicaID) {
    if response == .unsupported {
      state.withLock { $0.entries[node.id] = Entry(generation: node.generation, nextTime: Waiting.now + ReplicaDirectory.interval) }
    }
    guard let body = response.body, let status = try? ReplicaStatus.decode(body) else { return }
    store(status)
    if status.confirmedIndex > driver.summary.last.index { state.withLock { $0.rolledBackID = id } }
  }

  private func store(_ status: ReplicaStatus) {
    state.withLock { state in
      var entry: Entry = state.entries[status.member] ?? Entry(nextTime: Waiting.now + ReplicaDirectory.interval)
      guard (entry.generation ?? 0, entry.status?.sequence ?? 0) < (status.generation, status.sequence) else { return }
      (entry.generation, entry.status) = (status.generation, status)
      state.entries[status.member] = entry
    }
  }

  private func updateMembers() -> ReplicaSurvey {
    let survey: ReplicaSurvey = survey
    guard survey.hasCluster else { return survey }
    route(survey)
    driver.post { [members = survey.members, outsiders = survey.outsiders] in $0?.setMembers(members, outsiders: outsiders) }
    return survey
  }

  private func route(_ survey: ReplicaSurvey) {
    outboxes.route(Dictionary(survey.peers.map { ($0.status.id, $0.node.id) }) { first, _ in first })
  }
}
