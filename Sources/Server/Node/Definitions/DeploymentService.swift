// Owns the deployments of this node: what is to be served of each API, and what becomes of it when a file has changed or another node has
// deployed. Compiling and publishing are the main thread's, which asks here first and says afterwards what it serves. What other nodes say
// comes by DeploymentService+Cluster.
import Admin
import ClusterServices
import Config
import Dispatch
import Functions
import Gateway
import Gossip
import Observability
import Runtime

/// SAFETY: (@unchecked Sendable) what changes is behind `state`'s lock; `kept` and `filed` are the main thread's, which sets
/// `cache` and `wake` before there is another one.
final class DeploymentService: @unchecked Sendable {
  struct Refusal: Sendable, Equatable {
    /// nil: the API was to be withdrawn.
    var digest: RevisionDigest?
    var reason: String
  }

  struct Counts: Sendable, Equatable {
    /// Revisions that this node began to serve, or withdrew.
    var applied: UInt64 = 0
    var refused: UInt64 = 0
    var fetched: UInt64 = 0
    var fetchesFailed: UInt64 = 0
  }

  struct State {
    var ledger: DeploymentLedger
    /// What rules and cannot be served here, by API.
    var refused: [String: Refusal] = [:]
    /// The stages that are served, by API.
    var stages: [String: [String]] = [:]
    /// The revisions that the workers serve, by API or, for managed stages, by `API/STAGE`. The ledger changes before the workers do.
    var published: [String: RevisionDigest] = [:]
    /// The APIs whose entries in the ledger have changed since the main thread last took them.
    var pending: Set<String> = []
    var counts = Counts()
    var loop: GossipLoop?
    var me = MemberID(0)
    /// Revisions under way from other nodes.
    var fetching: Set<RevisionDigest> = []
    /// Revisions that are being given to other nodes.
    var giving = 0
    var isCompared = false
    /// Unlike `isCompared`, it stays false while the node is alone.
    var hasMetCluster: Bool = false
    /// The APIs that the cluster had when this node joined it, and of which the node serves no revision yet.
    var awaitedAtStart: Set<String> = []
    /// The main thread will look soon.
    var isWaking = false
    var isEnding = false
    /// Of what this node says of itself; see `DeploymentStanding`.
    var serial: UInt64
    /// Who waits for it to change, by a number of their own. For look-ups only.
    var waiting: [UInt64: @Sendable () -> Void] = [:]
    private var tickets: UInt64 = 0

    init(ledger: DeploymentLedger, serial: UInt64) {
      self.ledger = ledger
      self.serial = serial
    }

    mutating func wait(_ changed: @escaping @Sendable () -> Void) -> UInt64 {
      tickets += 1
      waiting[tickets] = changed
      return tickets
    }
  }

  let store: RevisionStore
  let code: CodeStore
  let node: String
  let log: NodeLog
  let state: Locked<State>
  /// Reads and writes of revisions that others ask for, or gave.
  let queue = DispatchQueue(label: "deployments")
  /// Signalled when something has come that a start may wait for.
  let progress = DispatchSemaphore(value: 0)
  /// Set before the workers run.
  var cache: CacheService!
  /// Has the main thread look at what was deployed elsewhere.
  var wake: @Sendable () -> Void = {}
  /// The ledger as it is stored.
  private var kept: DeploymentLedger
  /// By id: what the served configuration's files held, without the parsed documents.
  private var filed: [String: FiledAPI] = [:]

  init(_ configuration: Configuration, log: NodeLog) {
    self.log = log
    node = configuration.node.name
    store = RevisionStore(data: configuration.node.data, keys: configuration.node.storage, log: log)
    code = CodeStore(folder: configuration.node.data + "/functions")
    kept = store.read()
    var random = SeededRandom.fromSystem()
    state = Locked(State(ledger: kept, serial: random.next() >> 1))
  }

  /// The APIs that other nodes have deployed since the last call, and those that could not be served so far.
  func takePending() -> Set<String> {
    state.withLock { exchange(&$0.pending, with: []).union($0.refused.keys.filter { !$0.contains("/") }) }
  }

  /// Call it if a change could not be applied, so that the next one includes it.
  func restorePending(_ ids: Set<String>) {
    state.withLock { state in
      state.pending.formUnion(ids)
      state.awaitedAtStart.subtract(ids)
    }
  }

  /// Reads the files of some APIs of the served configuration or, with nil, those of all APIs of any configuration.
  func files(in node: CompiledNode, of ids: Set<String>? = nil, rereads: Bool = false) -> FiledAPI.Files {
    if ids?.isEmpty == true { return ([], []) }
    let known: [RevisionDigest: (id: String, name: String)] = state.withLock { state in
      var known: [RevisionDigest: (id: String, name: String)] = [:]
      for id in ids.map(Array.init) ?? Array(state.ledger.apis.keys) {
        guard let active = state.ledger[id].ruling?.deployment, let digest = active.digest else { continue }
        if id <= known[digest]?.id ?? id { known[digest] = (id, active.api) }
      }
      return known
    }
    return FiledAPI.all(
      in: node, at: ids?.compactMap { filed[$0]?.index }, known: known, earlier: ids == nil ? Array(filed.values) : [], rereads: rereads)
  }

  /// Lets the cluster and the disk go. On the main thread, after the gossip loop has ended.
  func stop() {
    // The loop's callbacks hold on to this service, and so do those whom it wakes.
    wake = {}
    state.withLock { ($0.loop, $0.waiting) = (nil, [:]) }
    queue.sync {}
    store.close()
  }

  // MARK: what is to be served

  /// Weighs the files of a configuration against what was deployed.
  ///
  /// - Parameter ids: the APIs to look at; nil for all.
  /// - Throws: what is wrong with files, where nothing that was deployed can stand in for them.
  func plan(
    _ files: FiledAPI.Files, _ occasion: DeploymentOccasion, only ids: Set<String>? = nil
  ) throws(CompileFault) -> Plan {
    let (ledger, me, isAlone) = state.withLock { ($0.ledger, $0.me, $0.loop == nil) }
    var plan = Plan(isPartial: ids != nil, files: files)
    var faults: [String] = []
    for refusal in files.refusals where occasion != .heard {
      let ids = (refusal.id.map { [$0] } ?? ledger.ids(ofPath: refusal.path)).filter { id in
        (ledger[id].ruling != nil || ledger[id].served != nil) && !plan.unreadable.contains { $0.id == id }
          && (refusal.id != nil || !files.apis.contains { $0.id == id })
      }
      if occasion == .start, refusal.isUnreadable, !ids.isEmpty {
        plan.unreadable += ids.map { ($0, refusal.fault) }
      } else {
        faults += refusal.fault.split(separator: "\n").map(String.init)
      }
    }
    if !faults.isEmpty { throw CompileFault(faults: faults) }
    let filed: [String: FiledAPI] = Dictionary(files.apis.lazy.filter { ids?.contains($0.id) ?? true }.map { ($0.id, $0) }) { first, _ in
      first
    }
    let named: [String] = ids == nil ? files.apis.map(\.id) + plan.unreadable.map(\.id) : []
    let isNamed: Set<String> = Set(named)
    for id in named + (ids.map(Array.init) ?? ledger.apis.keys.filter { !isNamed.contains($0) }).sorted() {
      let file: FiledAPI? = filed[id]
      let isUnreadable = file == nil && (isNamed.contains(id) || occasion == .heard)
      let known: DeploymentLedger.API = ledger[id]
      let ruling = known.ruling
      let isMine = isAlone || ruling?.entry.version.writer == me
      let (step, last) = DeploymentRule.step(
        occasion, file: file.map { .holds($0.source.digest) } ?? (isUnreadable ? .unreadable : .absent), last: known.last,
        ruling: ruling?.deployment, isMine: isMine)
      plan.weighed.append((id, last, file?.path ?? (isUnreadable ? ledger[id].path : nil)))
      let name = file?.name ?? ruling?.deployment.api ?? id
      // What others deploy concerns nobody here who has never named it.
      if step != .follow(.absent) || ledger[id].last != nil {
        plan.report.append(
          DeploymentReport.API(id, name: name, step, file: file?.source.digest, ruling: ruling?.deployment, node: node))
      }
      plan.add(id, step, file, known, occasion, from: source)
      if step == .deploy || step == .withdraw {
        let source = step == .deploy ? file?.source : nil
        let isFounding = occasion == .start && ruling == nil && !isAlone
        plan.changes.append(.init(id: id, name: name, source: source, ruling: ruling, wish: plan.wishes.count - 1, isFounding: isFounding))
      }
    }
    return plan
  }

  /// A revision that lies in the store.
  private func source(_ id: String, _ digest: RevisionDigest) -> APISource {
    APISource(id: id, digest: digest) { [store] in store.revision(digest) }
  }

  // MARK: what was decided

  /// Writes down what will be served, and has all nodes follow where files have changed. On the main thread, before it is published.
  ///
  /// - Returns: what is to be told to who asked for it.
  func commit(_ plan: Plan, _ trial: DeploymentTrial.Result<APISource, CompiledConfiguration>) -> [DeploymentReport.API] {
    let refused = Set(trial.refused.map(\.wish))
    let changes = plan.changes.filter { !refused.contains($0.wish) }
    let sources = changes.compactMap(\.source) + plan.known
    store.keep(sources.compactMap { source in source.revision().map { (source.digest, $0.bytes) } })
    var report = plan.report
    var overtaken: [String] = []
    var stamp: HybridStamp = changes.isEmpty ? .zero : state.withLock { $0.ledger.lastStamp }
    for change in changes {
      let value = Deployment(change.source?.digest, api: change.name, node: node, over: change.ruling?.deployment)
      do throws(WriteRefusal) {
        let name = Deployment.name(of: change.id)
        let entry = change.isFounding ? found(name, value.value) : try write(name, value.value, over: change.ruling?.entry, after: stamp)
        stamp = max(stamp, entry.version.stamp)
        state.withLock { _ = $0.ledger.hear(entry) }
      } catch {
        lose(change, error, &report)
        overtaken.append(change.id)
      }
    }
    let refusedChanges: Set<String> = Set(plan.changes.filter { refused.contains($0.wish) }.map(\.id))
    let ledger: DeploymentLedger = state.withLock { state in
      for (id, last, path) in plan.weighed where !refusedChanges.contains(id) {
        state.ledger.weigh(id, last: last, path: path)
      }
      for (wish, chosen) in zip(plan.wishes, trial.chosen).prefix(plan.weighed.count) {
        state.ledger.serve(wish.id, chosen?.digest)
        let digest = state.ledger[wish.id].ruling?.digest
        if digest == nil || digest == chosen?.digest { state.ledger.keepRuling(wish.id) }
      }
      return state.ledger
    }
    if !plan.weighed.isEmpty {
      store.keep(ledger, over: kept)
      kept = ledger
    }
    for id in overtaken { follow(id) }
    for (id, fault) in plan.unreadable {
      log.error("cannot read an API definition; serving its last deployed revision", ["api": .string(id), "fault": .string(fault)])
    }
    return report
  }

  /// Another node's deployment came first, be it of the same revision.
  private func lose(_ change: Plan.Change, _ refusal: WriteRefusal, _ report: inout [DeploymentReport.API]) {
    guard let at = report.firstIndex(where: { $0.id == change.id }) else { return }
    guard case .conflict(let entry?) = refusal, let winner = RegisteredDeployment(entry) else {
      log.error(
        "a deployment cannot be shared with the other nodes", ["api": .string(change.name), "reason": .string("\(refusal)")])
      report[at].outcome = .kept
      report[at].reason = "the cluster's register refused it: \(refusal)"
      return
    }
    state.withLock { _ = $0.ledger.hear(entry) }
    if winner.digest == change.source?.digest {
      (report[at].outcome, report[at].node) = (.unchanged, winner.deployment.node)
    } else {
      report[at].lose(to: winner.deployment)
    }
  }

  /// Writes what holds only where nothing else was written before.
  private func found(_ name: [UInt8], _ value: [UInt8]) -> RegisterEntry {
    let (loop, me) = state.withLock { ($0.loop, $0.me) }
    let stamp = RegisteredDeployment.foundingStamp(at: SystemTime().wall())
    let entry = RegisterEntry(name: name, value: value, version: WriteVersion(stamp, by: me))
    loop?.post { $0.restore([entry]) }
    return entry
  }

  private func write(
    _ name: [UInt8], _ value: [UInt8], over current: RegisterEntry?, after stamp: HybridStamp
  ) throws(WriteRefusal) -> RegisterEntry {
    try RegisterWrite.write(name, value, over: current, by: state.withLock { $0.loop }, after: stamp)
  }

  /// The ids whose revisions differ from those that are served, each with its new revision.
  func changes(_ plan: Plan, _ chosen: [APISource?]) -> [(id: String, source: APISource?)] {
    let served: [String: RevisionDigest] = state.withLock { $0.published }
    let dropped: Set<String> = plan.isPartial ? [] : Set(served.keys).subtracting(plan.wishes.lazy.map(\.id))
    let changed: [(id: String, source: APISource?)] = zip(plan.wishes, chosen).filter { served[$0.id] != $1?.digest }.map { ($0.id, $1) }
    return (changed + dropped.map { ($0, nil) }).sorted { $0.id < $1.id }
  }

  /// What is served from now on. On the main thread, when it has been published.
  func serves(_ plan: Plan, _ trial: DeploymentTrial.Result<APISource, CompiledConfiguration>) {
    let changed: [(id: String, source: APISource?)] = changes(plan, trial.chosen)
    if !plan.isPartial {
      filed = Dictionary(minimumCapacity: plan.files.apis.count)
      for var api in plan.files.apis where api.index != nil {
        api.source = api.source.withoutDocuments
        filed[api.id] = api
      }
    }
    let stages: [[String]?] = changed.map { trial.compiled.deployments[$0.id]?.api.stages.map(\.plan.identity.stage) }
    var refused: [String: Refusal] = [:]
    for (wish, reason) in trial.refused {
      refused[plan.wishes[wish].id] = Refusal(digest: plan.wishes[wish].first?.digest, reason: reason.joined(separator: "; "))
    }
    let (isRefused, all) = (refused, refused.keys.sorted())
    let (waiting, fresh, ledger) = state.withLock { state in
      let fresh = all.filter { state.refused[$0] != isRefused[$0] }
      state.counts.applied += UInt64(changed.count)
      state.counts.refused += UInt64(fresh.count)
      state.refused = isRefused
      for (change, names) in zip(changed, stages) { (state.published[change.id], state.stages[change.id]) = (change.source?.digest, names) }
      state.awaitedAtStart = state.awaitedAtStart.filter {
        state.published[$0] == nil && isRefused[$0] == nil && state.ledger[$0].ruling?.digest != nil
      }
      state.serial += 1
      defer { state.waiting = [:] }
      return (Array(state.waiting.values), fresh, state.ledger)
    }
    for (id, source) in changed {
      let node = ledger[id].ruling?.deployment.node ?? source?.managed?.stamp.nodeName ?? node
      log.info(
        source == nil ? "API withdrawn" : "deployment applied",
        ["api": .string(id), "revision": source.map { .string($0.digest.short) } ?? .null, "deployed_by": .string(node)])
    }
    for id in fresh {
      log.error(
        "cannot apply a deployment on this node; still serving the previous revision",
        [
          "api": .string(id), "revision": isRefused[id]?.digest.map { .string($0.short) } ?? "withdrawn",
          "faults": .string(isRefused[id]?.reason ?? ""),
        ])
    }
    for tell in waiting { tell() }
  }
}
