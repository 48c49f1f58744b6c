// Copies the records of a worker's connections to one peer, which sends `$disconnect` for them if this process dies.
import Proxy
import Runtime

/// Confined to its worker's thread. One batch is in flight at a time, so the peer sees changes in order.
final class SessionBackup {
  private static let batchSize: Int = 1_000
  private static let timeoutNanoseconds: UInt64 = 2_000_000_000
  /// How long a peer is passed over after it failed to respond.
  private static let pauseNanoseconds: UInt64 = 1_000_000_000
  /// The same after a refusal, which is what a release without WebSocket APIs responds.
  private static let refusalPauseNanoseconds: UInt64 = 30_000_000_000

  private unowned let table: SessionTable
  /// Connections that are open, or whose `$disconnect` is still due.
  private var records: [ConnectionID: ConnectionRecord] = [:]
  private var changed: ArraySlice<ConnectionID> = []
  private var waiters: [() -> Void] = []
  private(set) var holder: UInt64?
  private var needsReset: Bool = true
  private var isSending: Bool = false
  private var pausedUntil: [UInt64: UInt64] = [:]

  init(table: SessionTable) { self.table = table }

  var isEmpty: Bool { records.isEmpty && changed.isEmpty }

  /// - Parameter completion: called once a peer holds the record, or no peer is left to try.
  func add(_ record: ConnectionRecord, _ completion: @escaping () -> Void) {
    guard table.hub.isClustered else { return completion() }
    records[record.id] = record
    changed.append(record.id)
    waiters.append(completion)
    send()
  }

  func remove(_ id: ConnectionID) {
    guard records.removeValue(forKey: id) != nil else { return }
    changed.append(id)
    send()
  }

  func heartbeat() {
    pausedUntil = pausedUntil.filter { $0.value > table.worker.now }
    if !isEmpty { send() }
  }

  /// The current holder while it is usable. Otherwise the workers spread over the peers.
  private func choosePeer() -> CacheMember? {
    let usable: [CacheMember] = table.hub.readyPeers.filter { pausedUntil[$0.node, default: 0] <= table.worker.now }
    func score(_ peer: CacheMember) -> UInt64 { StableHash.avalanche(peer.node ^ table.hub.node &+ UInt64(table.worker.index)) }
    return usable.first { $0.node == holder } ?? usable.max { score($0) < score($1) }
  }

  private func send() {
    guard !isSending else { return }
    guard let peer = choosePeer() else {
      // The last holder stays on record, so that it keeps what it has until another peer takes over.
      (changed, needsReset) = ([], true)
      return release(takeWaiters())
    }
    var batch = BackupBatch(owner: table.hub.owner(table.worker), isReset: needsReset || peer.node != holder)
    if batch.isReset { changed = ArraySlice(records.keys) }
    for id in changed.prefix(SessionBackup.batchSize) {
      if let record = records[id] { batch.added.append(record) } else { batch.removed.append(id) }
    }
    changed = changed.count > SessionBackup.batchSize ? changed.dropFirst(SessionBackup.batchSize) : []
    let covered: [() -> Void] = changed.isEmpty ? takeWaiters() : []
    (holder, needsReset, isSending) = (peer.node, false, true)
    table.hub.send(.backup(batch), to: peer, on: table.worker, within: SessionBackup.timeoutNanoseconds) { [self] response in
      isSending = false
      guard response?.status == 200 else {
        let pause: UInt64 = response == nil ? SessionBackup.pauseNanoseconds : SessionBackup.refusalPauseNanoseconds
        if response?.status != 409 { failed(peer.node, for: pause) }
        (needsReset, waiters) = (true, covered + waiters)
        return send()
      }
      release(covered)
      if !changed.isEmpty { send() }
    }
  }

  /// Pauses outlast the attempt at the next peer, so that a handshake tries each peer once.
  private func failed(_ node: UInt64, for pause: UInt64) {
    pausedUntil[node] = 0
    pausedUntil = pausedUntil.mapValues { max($0, table.worker.now + SessionBackup.pauseNanoseconds) }
    pausedUntil[node] = table.worker.now + pause
  }

  private func takeWaiters() -> [() -> Void] {
    defer { waiters = [] }
    return waiters
  }

  private func release(_ waiters: [() -> Void]) { for waiter in waiters { waiter() } }
}
