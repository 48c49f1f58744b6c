// Decides when stored metrics are copied to other nodes: after the membership has changed, and when this node stops or leaves.
import Dispatch
import Observability
import Runtime

final class HistoryReplication: Sendable {
  private struct State: Sendable {
    var members: Set<UInt64> = []
    /// When the next pass in the background is due.
    var due: MonotonicTime?
    /// Changes to cancel the pass in the background.
    var generation: Int = 0
    var isRetiring: Bool = false
  }

  /// How long the membership must be unchanged before a pass, so that a restarting node is not replaced at once.
  private static let settling: Duration = .seconds(30)
  private static let retryDelay: Duration = .seconds(300)

  private let peers: TrafficPeers
  private let log: NodeLog
  private let time: any TimeSource
  private let queue: DispatchQueue = DispatchQueue(label: "traffic-history", qos: .utility)
  private let state: Locked<State> = Locked(State())

  init(_ peers: TrafficPeers, log: NodeLog, time: any TimeSource) { (self.peers, self.log, self.time) = (peers, log, time) }

  /// A retiring node neither counts as a copy nor accepts history. So of several nodes that stop together, none relies on another.
  var isRetiring: Bool { state.withLock { $0.isRetiring } }

  /// Call it regularly. It starts a pass in the background when one is due.
  func poll(_ recorder: TrafficRecorder) {
    let (members, now): (Set<UInt64>, MonotonicTime) = (Set(peers.staying.map(\.node)), time.monotonic())
    let generation: Int? = state.withLock { state in
      if members != state.members {
        (state.members, state.due) = (members, members.isEmpty ? nil : now + HistoryReplication.settling)
        state.generation += 1
      }
      guard !state.isRetiring, let due = state.due, due <= now else { return nil }
      state.due = nil
      return state.generation
    }
    guard let generation else { return }
    queue.async { [self] in
      if run(recorder, isCancelled: { self.state.withLock { $0.generation } != generation }) { return }
      state.withLock { $0.due = $0.due ?? time.monotonic() + HistoryReplication.retryDelay }
    }
  }

  /// Blocks until the nodes that stay have this node's history, or the time is up. The workers must still run.
  func retire(_ recorder: TrafficRecorder, within limit: Duration) {
    state.withLock { ($0.isRetiring, $0.generation) = (true, $0.generation + 1) }
    if peers.staying.isEmpty { return }
    let deadline: MonotonicTime = time.monotonic() + limit
    if run(recorder, isCancelled: { self.time.monotonic() >= deadline }) { return }
    let cause: String = time.monotonic() >= deadline ? "the time ran out; see node.drain" : "no other node accepted it"
    log.warning(
      "the metrics history was not completely handed over; what only this node has is missing until it rejoins",
      ["reason": .string(cause)])
  }

  private func run(_ recorder: TrafficRecorder, isCancelled: @escaping () -> Bool) -> Bool {
    var copy = HistoryCopy(recorder, peers, isCancelled: isCancelled)
    let isComplete: Bool = copy.run(now: UInt32(truncatingIfNeeded: time.wall().secondsSinceEpoch / 60))
    if isComplete, copy.recordsSent > 0 { log.info("metrics history copied to other nodes", ["records": JSONValue(copy.recordsSent)]) }
    return isComplete
  }
}
