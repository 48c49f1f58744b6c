// A node's WebSocket connections across workers and reloads. It takes each command to the worker or node that has the connection.
import Proxy
import Runtime
import Synchronization

/// SAFETY: (@unchecked Sendable) `init` writes `tables`, and `join` writes the node's identity before any listener accepts a client.
/// Everything else is immutable or locked.
public final class WebSocketHub: @unchecked Sendable {
  typealias PeerResponse = (status: Int, body: [UInt8])

  private static let commandNanoseconds: UInt64 = 5_000_000_000
  private static let responseBytesMax: Int = 64 << 20
  /// How long after its start a node may still not have heard of all its peers.
  private static let joinNanoseconds: UInt64 = 10_000_000_000
  private static let pollNanoseconds: UInt64 = 100_000_000
  private static let postponedBytesMax: Int = 32 << 20

  public let metrics: WebSocketMetrics
  private let cache: CacheService
  private let epoch: UInt64
  let ledger: Locked<BackupLedger> = Locked(BackupLedger())
  let silentPeers: Locked<SilentPeers> = Locked(SilentPeers())
  private let postponedBytes: Atomic<Int> = Atomic(0)
  private let closing: Atomic<Bool> = Atomic(false)
  private let joining: Atomic<Bool> = Atomic(false)
  private(set) var tables: [SessionTable] = []
  /// This node, as `CacheMember.node` names it. A single node uses a random number.
  private(set) var node: UInt64
  private(set) var isClustered: Bool = false

  public init(workers: [Worker], cache: CacheService, registry: MetricRegistry) {
    epoch = UInt64.random(in: 1...UInt64.max)
    (self.cache, metrics, node) = (cache, WebSocketMetrics(registry), epoch)
    tables = workers.map { SessionTable($0, hub: self) }
  }

  /// Makes the node part of a cluster. Call it once, before gossip starts and before clients are accepted.
  public func join(asMember member: UInt64) {
    (node, isClustered) = (StableHash.avalanche(member), true)
    guard let first = tables.first else { return }
    joining.store(true, ordering: .relaxed)
    first.worker.post { [self] _ in
      first.worker.after(WebSocketHub.joinNanoseconds) { [self] in joining.store(false, ordering: .relaxed) }
      OrphanWatch(table: first).run()
    }
  }

  /// Whether new handshakes are refused.
  var isClosing: Bool { closing.load(ordering: .relaxed) }

  /// Closes all connections with 1001, spread over up to half of the given time. Posts and peers are served meanwhile.
  ///
  /// - Parameter done: called once for each worker, when its connections have had their `$disconnect`.
  /// - Returns: the number of workers.
  public func closeAll(withinNanoseconds: UInt64, done: @escaping @Sendable () -> Void) -> Int {
    closing.store(true, ordering: .relaxed)
    for table in tables { table.worker.post { _ in table.closeAll(withinNanoseconds: withinNanoseconds, done: done) } }
    return tables.count
  }

  func newConnectionID(on worker: Worker) -> ConnectionID {
    ConnectionID(node: node, worker: worker.index, random: (UInt64.random(in: 0...UInt64.max), UInt64.random(in: 0...UInt64.max)))
  }

  func owner(_ worker: Worker) -> SessionOwner { SessionOwner(node: node, epoch: epoch, worker: worker.index) }

  /// Peers that gossip has not declared dead.
  var livePeers: [CacheMember] { cache.peerNodes }
  /// Those of them that are neither suspected nor draining.
  var readyPeers: [CacheMember] { cache.placement?.members.filter { $0.endpoint != nil } ?? [] }

  /// Call it when a node is suspected, and again when it is declared dead.
  public func noteSilence(of peer: UInt64) {
    let now: UInt64 = SystemTime().monotonic().nanoseconds
    silentPeers.withLock { $0.note(peer, now: now) }
  }

  // MARK: Commands

  /// Runs a command wherever it applies in the cluster. The completion runs on `worker`, possibly before this returns.
  func execute(_ command: ConnectionCommand, on worker: Worker, _ completion: @escaping (CommandResult) -> Void) {
    guard command.action.isClusterWide else {
      if command.connection?.node == node { return executeHere(command, on: worker, completion) }
      guard let peer = livePeers.first(where: { $0.node == command.connection?.node }) else {
        let silent: SilentPeers = silentPeers.withLock { $0 }
        if let owner = command.connection?.node, silent.isExpectedBack(owner, now: worker.now) {
          return postpone(command, on: worker, completion)
        }
        let mayBeOpen: Bool = silent.isCutOff(now: worker.now) || mayBeAlive(command.connection?.node)
        return completion(CommandResult(status: mayBeOpen ? .unreachable : .gone))
      }
      return forward(command, to: peer, on: worker, completion)
    }
    let peers: [CacheMember] = livePeers
    let merge: (CommandResult) -> Void = WebSocketHub.merging(peers.count + 1, limit: command.limit, completion)
    for peer in peers { forward(command, to: peer, on: worker, merge) }
    executeHere(command, on: worker, merge)
  }

  /// The limit is needed because a command stays here although its caller has hung up.
  private func postpone(_ command: ConnectionCommand, on worker: Worker, _ completion: @escaping (CommandResult) -> Void) {
    let isFull: Bool = postponedBytes.load(ordering: .relaxed) >= WebSocketHub.postponedBytesMax
    if isFull { return completion(CommandResult(status: .unreachable)) }
    let bytes: Int = max(command.message.payload.count, 1 << 10)
    postponedBytes.add(bytes, ordering: .relaxed)
    worker.after(WebSocketHub.pollNanoseconds) { [self] in
      postponedBytes.subtract(bytes, ordering: .relaxed)
      execute(command, on: worker, completion)
    }
  }

  /// Whether a node that is not among the live peers may only be unknown so far. Backends forget a connection that is reported gone.
  private func mayBeAlive(_ other: UInt64?) -> Bool {
    guard joining.load(ordering: .relaxed) else { return false }
    let departed: [CacheAbsence] = cache.placement?.away ?? []
    return !departed.contains(where: { $0.node == other })
  }

  private func executeHere(_ command: ConnectionCommand, on worker: Worker, _ completion: @escaping (CommandResult) -> Void) {
    guard command.action.isClusterWide else {
      guard let index = command.connection?.worker, index < tables.count else { return completion(CommandResult(status: .gone)) }
      return tables[index].run(from: worker, { $0.execute(command) }, then: completion)
    }
    let merge: (CommandResult) -> Void = WebSocketHub.merging(tables.count, limit: command.limit, completion)
    // The other workers start before this one is busy with its own part.
    for table in tables where table.worker !== worker { table.run(from: worker, { $0.execute(command) }, then: merge) }
    merge(tables[worker.index].execute(command))
  }

  private static func merging(_ parts: Int, limit: Int, _ completion: @escaping (CommandResult) -> Void) -> (CommandResult) -> Void {
    var (total, missing): (CommandResult, Int) = (CommandResult(), parts)
    return { part in
      total.merge(part, limit: limit)
      missing -= 1
      if missing == 0 { completion(total) }
    }
  }

  private func forward(
    _ command: ConnectionCommand, to peer: CacheMember, on worker: Worker, _ completion: @escaping (CommandResult) -> Void
  ) {
    send(.command(command), to: peer, on: worker, within: WebSocketHub.commandNanoseconds) { response in
      // A release without WebSocket APIs calls the request misdirected. It has no connections.
      if response?.status == 421 && command.action.isClusterWide { return completion(CommandResult()) }
      completion(response.flatMap { $0.status == 200 ? CommandResult($0.body) : nil } ?? CommandResult(status: .unreachable))
    }
  }

  // MARK: The peer link

  /// The completion runs on `worker`, with nil if no whole response came in time.
  func send(
    _ message: SocketPeerMessage, to peer: CacheMember, on worker: Worker, within nanoseconds: UInt64,
    _ completion: @escaping (PeerResponse?) -> Void
  ) {
    // SAFETY: the response arrives on the thread of the worker that sent the request.
    nonisolated(unsafe) let completion = completion
    let isBackup: Bool = if case .backup = message { true } else { false }
    cache.ask(
      peer, .webSocket, about: "", body: message.bytes, bytesMax: WebSocketHub.responseBytesMax, within: nanoseconds, on: worker,
      hasSubstitute: isBackup
    ) { completion($0) }
  }

  /// Handles a peer's request. The completion runs on `worker`.
  func receive(_ bytes: [UInt8], on worker: Worker, _ completion: @escaping (LocalResponse) -> Void) {
    switch SocketPeerMessage(bytes) {
    case nil: completion(LocalResponse(status: 400))
    case .command(let command): executeHere(command, on: worker) { completion(LocalResponse(status: 200, body: $0.bytes)) }
    case .backup(let batch):
      let now: UInt64 = worker.now
      completion(LocalResponse(status: ledger.withLock { $0.apply(batch, now: now) }))
    case .probe(let owner, let holder):
      guard let table = table(of: owner) else { return completion(LocalResponse(status: SocketPeerMessage.ProbeResult.restarted.rawValue)) }
      table.run(from: worker) { table -> SocketPeerMessage.ProbeResult in
        table.backup.holder == holder && !table.backup.isEmpty ? .current : .moved
      } then: {
        completion(LocalResponse(status: $0.rawValue))
      }
    case .evict(let owner, let ids):
      if let table = table(of: owner) { table.worker.post { _ in table.evict(ids) } }
      completion(LocalResponse(status: 200))
    }
  }

  private func table(of owner: SessionOwner) -> SessionTable? {
    owner.epoch == epoch && owner.worker < tables.count ? tables[owner.worker] : nil
  }
}

extension SessionTable {
  /// Runs `work` on this table's thread, and then `completion` on the caller's.
  fileprivate func run<Value: Sendable>(
    from caller: Worker, _ work: @escaping @Sendable (SessionTable) -> Value, then completion: @escaping (Value) -> Void
  ) {
    if caller === worker { return completion(work(self)) }
    // SAFETY: the completion is only carried by the other thread, and is called on the thread that made it.
    nonisolated(unsafe) let completion = completion
    worker.post { [self] _ in
      let value: Value = work(self)
      caller.post { _ in completion(value) }
    }
  }
}
