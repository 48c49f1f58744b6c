// One seeded run: a cluster takes requests under random faults. Then the faults end, and it has to recover and to have kept its promises.
import Records
import Runtime

package final class RandomRun {
  package enum Failure: Equatable {
    case notLinearizable(String)
    case wrongOutcome(String)
    case diverged(String)
    /// The cluster did not recover after the faults had ended.
    case stuck(String)
    case error(String)
  }

  package struct Report: Equatable {
    package let failure: Failure?
    package let counts: [String: Int]
  }

  private let cluster: SimulatedCluster
  private let workload: Workload
  private var isHealed: Bool = false
  /// Nodes whose disks are gone for good.
  private var lost: [ReplicaID] = []
  private var retired: Set<Int> = []

  package static func run(seed: UInt64, seconds: UInt64, without safeguard: Safeguard? = nil) -> Report {
    let run: RandomRun = RandomRun(seed: seed, without: safeguard)
    defer { run.cluster.shutDown() }
    run.cluster.run(for: 1_000)
    run.sendRequests()
    run.injectFaults()
    run.cluster.run(for: seconds * 1_000)
    var failure: Failure?
    do { failure = try run.healAndCheck() } catch { failure = .error("\(error)") }
    run.cluster.counts["bytes sent"] = run.cluster.sentBytes
    return Report(failure: failure ?? (run.cluster.errors + run.workload.errors).first.map(Failure.error), counts: run.cluster.counts)
  }

  /// Small limits make compaction, snapshots in several chunks and split appends common.
  private init(seed: UInt64, without safeguard: Safeguard?) {
    var random: SeededRandom = SeededRandom(seed: seed)
    var settings: ReplicationSettings = ReplicationSettings()
    settings.trailEntries = [0, 4, 16, 4_096][Int(random.below(4))]
    settings.messageBytes = [300, 2_000, 1 << 20][Int(random.below(3))]
    settings.removalDelay = 4_000 + random.below(10_000)
    settings.disabledSafeguards = safeguard.map { [$0] } ?? []
    let zones: [String] = (0...random.below(6)).map { _ in "zone \(random.below(3))" }
    cluster = SimulatedCluster(zones: zones, seed: random.next(), settings: settings)
    workload = Workload(cluster)
  }

  private func sendRequests() {
    guard !isHealed else { return }
    workload.startRequest()
    cluster.after(cluster.pick(cluster.chance(0.5) ? 0...10 : 10...250)) { [unowned self] in sendRequests() }
  }

  // MARK: faults

  private var present: [SimulatedNode] { cluster.nodes.filter { !retired.contains($0.address) } }

  private func injectFaults() {
    guard !isHealed else { return }
    let leader: SimulatedNode? = cluster.chance(0.5) ? cluster.leader : nil
    if let victim = leader ?? present.filter(\.isActive).randomElement(using: &cluster.random) {
      cluster.counts[injectFault(into: victim, for: cluster.pick(cluster.chance(0.5) ? 0...500 : 500...4_000)), default: 0] += 1
    }
    cluster.after(cluster.pick(cluster.chance(0.3) ? 0...200 : 200...3_000)) { [unowned self] in injectFaults() }
  }

  /// - Returns: the name of the fault.
  private func injectFault(into victim: SimulatedNode, for duration: Milliseconds) -> String {
    switch cluster.pick(0...13) {
    case 0, 1:
      crash([victim], for: duration)
      return "kills"
    case 2:
      crash(present.filter { _ in cluster.chance(0.8) }, for: duration)
      return "kills of many nodes"
    case 3, 4:
      cluster.pause(victim)
      later(duration) { $0.cluster.resume(victim) }
      return "pauses"
    case 5, 6:
      let side: Set<Int> = Set(present.filter { $0 === victim || cluster.chance(0.25) }.map(\.address))
      let (cutsOutgoing, cutsIncoming): (Bool, Bool) = (cluster.chance(0.8), cluster.chance(0.8))
      cluster.network.isCut = { side.contains($0) != side.contains($1) && (side.contains($0) ? cutsOutgoing : cutsIncoming) }
      later(duration) { $0.cluster.network.isCut = { _, _ in false } }
      return "partitions"
    case 7, 8:
      cluster.network.delay = 1...cluster.pick(3...120)
      cluster.network.lossRate = 0.3 * cluster.random.unitInterval()
      cluster.network.duplicationRate = 0.3 * cluster.random.unitInterval()
      cluster.network.stragglerRate = 0.2 * cluster.random.unitInterval()
      later(2 * duration) { $0.repairLinks() }
      return "bad links"
    case 9:
      if cluster.chance(0.6) { victim.failsWrites = true } else { victim.writeTime = 1...cluster.pick(50...1_500) }
      later(duration) { _ in (victim.failsWrites, victim.writeTime) = (false, 1...5) }
      return "bad disks"
    case 10, 11:
      if present.count < 7 { cluster.addNode(zone: "zone \(cluster.pick(0...2))") }
      return "joins"
    case 12:
      victim.announce(isLeaving: true)
      later(duration) { $0.replace(victim, returnsWiped: false) }
      return "leaves"
    default:
      replace(victim, returnsWiped: true)
      return "wipes"
    }
  }

  private func later(_ delay: Milliseconds, _ action: @escaping (RandomRun) -> Void) {
    cluster.after(delay) { [unowned self] in if !isHealed { action(self) } }
  }

  /// Waits a moment for a write to be in progress, so that it can be torn.
  private func crash(_ victims: [SimulatedNode], for duration: Milliseconds, attemptsLeft: Int = 40) {
    guard attemptsLeft == 0 || victims.contains(where: { $0.disk.inProgress != nil }) else {
      return later(3) { $0.crash(victims, for: duration, attemptsLeft: attemptsLeft - 1) }
    }
    let losesPower: Bool = cluster.chance(0.6)
    for victim in victims where victim.store != nil {
      cluster.kill(victim, losingPower: losesPower)
      later(cluster.pick(duration / 2...duration)) { $0.cluster.start(victim) }
    }
  }

  /// Destroys the node's disk, unless that would take away a majority for good. Then the node only restarts.
  private func replace(_ victim: SimulatedNode, returnsWiped: Bool) {
    guard victim.store != nil else { return }
    cluster.kill(victim)
    // By then no leader counts on the victim for a new configuration, unless a late message misleads it.
    later(4_000) { run in
      let gone: [ReplicaID] = run.lost + [victim.id]
      let statuses: [ReplicatedStore.Status] = run.present.compactMap { $0.store?.status ?? $0.lastStatus }.filter { $0.appliedIndex > 0 }
      let isSafe: Bool = statuses.flatMap { [$0.configuration.voters, $0.latestConfiguration.voters] }.allSatisfy {
        2 * $0.count(where: gone.contains) < $0.count
      }
      guard isSafe, run.cluster.leader != nil else { return run.cluster.start(victim) }
      run.lost = gone
      run.cluster.counts["lost disks", default: 0] += 1
      if returnsWiped { run.cluster.start(victim, wiped: true) } else { run.retired.insert(victim.address) }
    }
  }

  private func repairLinks() {
    let isCut: (Int, Int) -> Bool = cluster.network.isCut
    cluster.network = SimulatedCluster.Network()
    cluster.network.isCut = isCut
  }

  // MARK: checks

  private func healAndCheck() throws -> Failure? {
    isHealed = true
    cluster.network = SimulatedCluster.Network()
    for node in present {
      (node.failsWrites, node.writeTime) = (false, 1...5)
      node.announce()
      cluster.resume(node)
      cluster.start(node)
    }
    let hasRecovered: Bool = (0..<60).contains { _ in
      cluster.run(for: 500)
      return hasSettled && everyNodeReads()
    }
    let views: [RecordView] = try present.map { try $0.records }
    guard let newest = views.max(by: { $0.appliedIndex < $1.appliedIndex }) else { return .error("no node is left") }
    guard hasRecovered else { return .stuck(present.map { "\($0.id): \(String(describing: $0.store?.status))" }.joined(separator: "\n")) }
    if let failure = try workload.check(against: newest) { return failure }
    let contents: [[VersionedRecord?]] = try views.filter { $0.appliedIndex == newest.appliedIndex }.map { view in
      try view.summaries(prefix: "").map { try view.record($0.key) }
    }
    return contents.allSatisfy { $0 == contents[0] } ? nil : .diverged("nodes have different records at entry \(newest.appliedIndex)")
  }

  /// Whether every node follows, and one, three or five of them vote. A lost voter may keep its place until it is forgotten.
  private var hasSettled: Bool {
    guard let configuration = cluster.leader?.store?.status.configuration else { return false }
    let ids: Set<ReplicaID> = Set(present.map(\.id))
    return ids.isSubset(of: configuration.voters + configuration.standbys) && configuration.voters.count % 2 == 1
      && configuration.voters.count(where: ids.contains) >= min(5, ids.count - 1 + ids.count % 2)
  }

  private func everyNodeReads() -> Bool {
    var results: [Bool] = []
    let nodes: [SimulatedNode] = present
    for node in nodes { workload.read(on: node) { results.append($0) } }
    guard cluster.run(for: 2 * cluster.settings.requestTimeout, until: { results.count == nodes.count }) else { return false }
    cluster.run(for: 200)
    return !results.contains(false)
  }
}
