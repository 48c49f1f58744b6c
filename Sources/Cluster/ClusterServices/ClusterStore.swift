// The files in which a node stores its shared facts and its peers over a restart. A write that fails is retried.
import Config
import Dispatch
import Gossip
import Observability
import Runtime

/// Writes on a queue of its own: nothing that gossips waits for a disk.
public final class ClusterStore: Sendable {
  private struct State {
    /// What is not on disk yet. Of several versions that wait, only the last is written.
    var facts: FactState?
    var peers: KnownPeers?
    var fault: String?
    var isRetryDue: Bool = false
  }

  private static let bytesMax = 64 << 20

  let path: String
  private let peersPath: String
  private let log: NodeLog
  private let queue = DispatchQueue(label: "cluster state")
  private let state: Locked<State> = Locked(State())

  /// - Parameter folder: the node's data folder, which exists before the first write.
  init(folder: String, log: NodeLog) {
    path = folder + "/cluster-state"
    peersPath = folder + "/" + KnownPeers.fileName
    self.log = log
  }

  /// Why the last write failed; nil if it succeeded.
  public var fault: String? { state.withLock { $0.fault } }

  /// What was stored; nil for nothing. A damaged file is logged and ignored, because the other nodes have the same facts.
  func read() throws(DataFile.Fault) -> FactState? {
    guard let bytes = try DataFile.read(path, bytesMax: ClusterStore.bytesMax) else { return nil }
    if let state = try? FactState(bytes) { return state }
    log.warning("the cluster state is damaged; starting without it", ["file": .string(path)])
    return nil
  }

  func readPeers() throws(DataFile.Fault) -> KnownPeers { KnownPeers(try DataFile.read(peersPath, bytesMax: ClusterStore.bytesMax) ?? []) }

  /// Keeps a state, soon.
  func keep(_ facts: FactState) {
    state.withLock { $0.facts = facts }
    queue.async { [self] in write() }
  }

  func keep(_ peers: KnownPeers) {
    state.withLock { $0.peers = peers }
    queue.async { [self] in write() }
  }

  /// Calls `work` once everything so far is kept, or has failed to be.
  func after(_ work: @escaping @Sendable () -> Void) { queue.async(execute: work) }

  /// Waits until everything is kept, or has failed to be.
  func flush() { queue.sync { write() } }

  private func write() {
    let (facts, peers) = state.withLock { ($0.facts.take(), $0.peers.take()) }
    if facts == nil && peers == nil { return }
    do throws(DataFile.Fault) {
      if let facts { try DataFile.replace(path, facts.bytes) }
      if let peers { try DataFile.replace(peersPath, peers.bytes) }
      if state.withLock({ $0.fault.take() }) != nil { log.info("the cluster state is stored on disk again") }
    } catch {
      let (isNews, wasRetryDue) = state.withLock { state in
        (state.facts, state.peers) = (state.facts ?? facts, state.peers ?? peers)
        defer { (state.fault, state.isRetryDue) = (error.description, true) }
        return (state.fault == nil, state.isRetryDue)
      }
      if isNews { log.error("the cluster state cannot be written", ["file": .string(path), "reason": .string(error.description)]) }
      if wasRetryDue { return }
      queue.asyncAfter(deadline: .now() + .seconds(1)) { [weak self] in
        self?.state.withLock { $0.isRetryDue = false }
        self?.write()
      }
    }
  }
}
