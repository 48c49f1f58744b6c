// Owns what other nodes tell this one of deployments, and what it tells them: which revision rules comes by the register, its bytes and
// what each node serves by the peer link.
import Dispatch
import Gateway
import Gossip
import Proxy
import Runtime

extension DeploymentService {
  /// Revisions that are given to other nodes at a time; whoever comes beyond that asks again, or another one.
  private static let givingMax = 4
  /// Nanoseconds for which a revision may be on its way.
  private static let fetchPatience: UInt64 = 10_000_000_000
  /// Nanoseconds for which another node's question waits for something to change.
  private static let holdPatience = DispatchTimeInterval.milliseconds(5_000)
  private static let waitingMax = 256
  /// After this many attempts, which take at least 20 s, a node becomes ready without the revision. It may exist on no running node.
  private static let startAttemptsMax: Int = 12
  private static let gatheringTime = DispatchTimeInterval.milliseconds(100)

  // MARK: the register

  /// From now on deployments go through the cluster's register. Before the loop runs.
  func join(_ loop: GossipLoop, as me: MemberID) {
    let entries = state.withLock { state in
      state.ledger.forgetRulings(by: MemberID(0))
      (state.loop, state.me) = (loop, me)
      return state.ledger.ids.compactMap { state.ledger[$0].ruling?.entry }
    }
    loop.restore(entries)
    for entry in loop.registered(prefix: Deployment.prefix) { hear(entry) }
    for entry in entries { if let id = Deployment.api(of: entry.name) { follow(id) } }
  }

  /// Waits until this node knows what the others have deployed, and has it. Returns sooner where nobody is there.
  func waitUntilCompared(within seconds: Double) {
    let deadline = DispatchTime.now() + seconds
    let loop = state.withLock { $0.loop }
    loop?.post { [self] loop in
      loop.whenCompared(orAlone: false) { [self] in state.withLock { $0.hasMetCluster = true } }
      loop.whenCompared { [self] in
        state.withLock { $0.isCompared = true }
        progress.signal()
      }
    }
    while !state.withLock({ $0.isCompared && $0.fetching.isEmpty }) {
      if progress.wait(timeout: deadline) == .timedOut {
        log.warning("deployments from other nodes have not all arrived yet; serving the local revisions")
        return
      }
    }
  }

  /// Why this node should get no traffic. Later deployments do not count, because all other nodes would leave DNS together.
  var unreadiness: String? { state.withLock { $0.awaitedAtStart.isEmpty } ? nil : "catching up with the cluster's deployments" }

  /// An entry of the register that another node wrote, or this one in an earlier life.
  func hear(_ entry: RegisterEntry) {
    guard let id = Deployment.api(of: entry.name) else { return }
    if entry.isDeleted {
      // Nobody deletes a deployment: a register that was replaced has forgotten it, and is told.
      let (loop, known) = state.withLock { ($0.loop, $0.ledger[id].ruling?.entry) }
      if let known { loop?.post { $0.restore([known]) } }
    } else if state.withLock({ $0.ledger.hear(entry, now: SystemTime().wall()) }) {
      follow(id)
    }
  }

  /// Whether an entry of the register is a deployment.
  static func isDeployment(_ entry: RegisterEntry) -> Bool { Deployment.api(of: entry.name) != nil }

  /// Gets the revision that rules, where it is not here, and has the main thread look.
  func follow(_ id: String) {
    let missing = state.withLock { state -> (RevisionDigest, MemberID)? in
      state.pending.insert(id)
      guard let ruling = state.ledger[id].ruling, let digest = ruling.digest else { return nil }
      if state.ledger[id].keeps(digest) { return nil }
      // A node that has served APIs alone may be the only ready one.
      let isJoining: Bool = !state.isCompared || !state.hasMetCluster && state.published.isEmpty
      if isJoining, state.published[id] == nil { state.awaitedAtStart.insert(id) }
      return state.fetching.insert(digest).inserted ? (digest, ruling.entry.version.writer) : nil
    }
    if let (digest, writer) = missing { return fetch(digest, of: id, from: writer, attempt: 0) }
    state.withLock { state in
      if let digest = state.ledger[id].ruling?.digest, state.ledger[id].keeps(digest) { state.ledger.keepRuling(id) }
      state.pending.insert(id)
    }
    news()
  }

  /// Many revisions may come at once: the main thread looks when all are here, or some have been for a while.
  private func news() {
    progress.signal()
    let (isWhole, waits) = state.withLock { state in
      defer { state.isWaking = !state.fetching.isEmpty }
      return (state.fetching.isEmpty, state.isWaking)
    }
    if isWhole { return wake() }
    if waits { return }
    queue.asyncAfter(deadline: .now() + DeploymentService.gatheringTime) { [self] in
      state.withLock { $0.isWaking = false }
      wake()
    }
  }

  // MARK: revisions

  /// Asks the node that deployed a revision for it, then the others in turn.
  private func fetch(_ digest: RevisionDigest, of id: String, from writer: MemberID, attempt: Int) {
    let isWanted = state.withLock { state in
      if state.ledger[id].ruling?.digest == digest { return true }
      state.fetching.remove(digest)
      return false
    }
    guard isWanted else { return news() }
    let nodes = cache?.peerNodes ?? []
    let first = nodes.first { $0.node == StableHash.avalanche(writer.value) }
    guard let asked = attempt == 0 ? first ?? nodes.first : nodes.isEmpty ? nil : nodes[attempt % nodes.count] else {
      return again(digest, of: id, from: writer, attempt: attempt)
    }
    cache.ask(asked, .revision, about: digest.description, bytesMax: Revision.bytesMax, within: DeploymentService.fetchPatience) { answer in
      self.queue.async { [self] in
        guard let answer, answer.status == 200, RevisionDigest(of: answer.body) == digest else {
          // One that gives to others already is asked again.
          if answer?.status != 503 { state.withLock { $0.counts.fetchesFailed += 1 } }
          return again(digest, of: id, from: writer, attempt: attempt, isBusy: answer?.status == 503)
        }
        // The code comes first: a stored revision counts as complete.
        fetchCode(of: answer.body, api: id, from: asked) { [self] isComplete in
          guard isComplete else {
            state.withLock { $0.counts.fetchesFailed += 1 }
            return again(digest, of: id, from: writer, attempt: attempt)
          }
          store.keep([(digest, answer.body)])
          state.withLock { state in
            state.counts.fetched += 1
            state.pending.insert(id)
            state.fetching.remove(digest)
            if state.ledger[id].ruling?.digest == digest { state.ledger.keepRuling(id) }
          }
          news()
        }
      }
    }
  }

  private func again(_ digest: RevisionDigest, of id: String, from writer: MemberID, attempt: Int, isBusy: Bool = false) {
    if !isBusy, attempt >= DeploymentService.startAttemptsMax, state.withLock({ $0.awaitedAtStart.remove(id) != nil }) {
      log.warning("cannot get an API from the other nodes; it returns 404 here until that is possible", ["api": .string(id)])
    }
    // From 10 ms on, doubled up to 5 s: at first the nodes may only not know each other yet.
    queue.asyncAfter(deadline: .now() + .milliseconds(min(10 << min(attempt, 9), 5_000))) { [self] in
      fetch(digest, of: id, from: writer, attempt: attempt + 1)
    }
  }

  // MARK: what others ask

  /// Gives the bytes of a revision, by its digest.
  func giveRevision(_ digest: String, _ completion: @escaping @Sendable (LocalResponse) -> Void) {
    let mayGive = state.withLock { state in
      if state.giving >= DeploymentService.givingMax { return false }
      state.giving += 1
      return true
    }
    guard mayGive else { return completion(LocalResponse(status: 503)) }
    queue.async { [self] in
      let bytes = RevisionDigest(hex: digest).flatMap { store.bytes(of: $0) }
      completion(bytes.map { LocalResponse(status: 200, body: $0) } ?? LocalResponse(status: 404))
      state.withLock { $0.giving -= 1 }
    }
  }

  /// Tells what this node serves, as soon as that is another answer than the one of a number.
  func tellStanding(since serial: String, _ completion: @escaping @Sendable (LocalResponse) -> Void) {
    if state.withLock({ $0.isEnding }) { return completion(LocalResponse(status: 503)) }
    whenChanged(since: UInt64(serial, radix: 16)) { completion(LocalResponse(status: 200, body: $0.bytes)) }
  }

  /// Answers all who wait, and nobody else from now on: a node that drains waits for whom it answers.
  func beginToEnd() {
    let waiting = state.withLock { state in
      defer { (state.isEnding, state.waiting) = (true, [:]) }
      return Array(state.waiting.values)
    }
    for tell in waiting { tell() }
  }

  /// What this node serves.
  var standing: DeploymentStanding {
    state.withLock { state in
      var apis: [String: DeploymentStanding.API] = [:]
      for id in Set(state.ledger.ids).union(state.published.keys).union(state.refused.keys) {
        let refusal = state.refused[id]
        apis[id] = .init(served: state.published[id], refused: refusal?.digest, reason: refusal?.reason ?? "")
      }
      return DeploymentStanding(serial: state.serial, apis: apis)
    }
  }

  /// Tells what this node serves once that is another answer than the one of a number; at once without one.
  private func whenChanged(since serial: UInt64?, _ tell: @escaping @Sendable (DeploymentStanding) -> Void) {
    let ticket = state.withLock { state -> UInt64? in
      guard state.serial == serial, state.waiting.count < DeploymentService.waitingMax else { return nil }
      return state.wait { [self] in tell(standing) }
    }
    guard let ticket else { return tell(standing) }
    queue.asyncAfter(deadline: .now() + DeploymentService.holdPatience) { [self] in
      state.withLock { $0.waiting.removeValue(forKey: ticket) }?()
    }
  }

  /// Calls `changed` once, when this node serves something else than now.
  /// - Returns: a ticket for `forget`.
  func whenChanged(_ changed: @escaping @Sendable () -> Void) -> UInt64 { state.withLock { $0.wait(changed) } }

  /// Nobody waits any more.
  func forget(_ ticket: UInt64) { state.withLock { _ = $0.waiting.removeValue(forKey: ticket) } }

  // MARK: asking the others

  /// What all nodes serve, this one first; nil for one that does not say so in time.
  func standings(within nanoseconds: UInt64, _ completion: @escaping @Sendable ([(node: String, standing: DeploymentStanding?)]) -> Void) {
    let nodes = cache.peerNodes
    let found = Locked<[String: DeploymentStanding]>([:])
    let group = DispatchGroup()
    for other in nodes {
      group.enter()
      ask(other, since: nil, within: nanoseconds) { standing in
        if let standing { found.withLock { $0[other.name] = standing } }
        group.leave()
      }
    }
    group.notify(queue: queue) { [self] in
      let all = found.withLock { $0 }
      completion([(node, standing)] + nodes.map(\.name).sorted().map { ($0, all[$0]) })
    }
  }

  func ask(
    _ other: CacheMember, since serial: UInt64?, within nanoseconds: UInt64, _ told: @escaping @Sendable (DeploymentStanding?) -> Void
  ) {
    let about = serial.map { String($0, radix: 16) } ?? ""
    cache.ask(other, .standing, about: about, bytesMax: 16 << 20, within: nanoseconds) { answer in
      told(answer.flatMap { $0.status == 200 ? try? DeploymentStanding($0.body) : nil })
    }
  }
}
