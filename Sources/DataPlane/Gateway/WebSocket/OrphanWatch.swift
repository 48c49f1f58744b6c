// Checks the backups that this node holds, and sends `$disconnect` for the connections of peers that have died or restarted.
import Proxy

/// Runs on one worker of a clustered node.
struct OrphanWatch {
  let table: SessionTable

  private static let intervalNanoseconds: UInt64 = 1_000_000_000

  func run() {
    let (hub, worker): (WebSocketHub, Worker) = (table.hub, table.worker)
    let (peers, now): ([CacheMember], UInt64) = (hub.livePeers, worker.now)
    worker.after(OrphanWatch.intervalNanoseconds, run)
    let ready: Set<UInt64> = Set(hub.readyPeers.map(\.node))
    let isCutOff: Bool = hub.silentPeers.withLock { silent in
      silent.update(readyPeers: ready, now: now)
      return silent.isCutOff(now: now)
    }
    if isCutOff { return }
    let actions: BackupLedger.Actions = hub.ledger.withLock { $0.check(liveNodes: Set(peers.map(\.node)), now: now) }
    report(actions.lost)
    for peer in peers {
      for owner in actions.probes where owner.node == peer.node {
        hub.send(.probe(owner, holder: hub.node), to: peer, on: worker, within: OrphanWatch.intervalNanoseconds) { response in
          guard let result = response.flatMap({ SocketPeerMessage.ProbeResult(rawValue: $0.status) }) else { return }
          let now: UInt64 = worker.now
          report(hub.ledger.withLock { $0.probed(owner, result, now: now) })
        }
      }
      for eviction in actions.evictions where eviction.owner.node == peer.node { evict(eviction, on: peer, attemptsLeft: 10) }
    }
  }

  /// The link to a node that has just come back may not work at once.
  private func evict(_ eviction: (owner: SessionOwner, ids: [ConnectionID]), on peer: CacheMember, attemptsLeft: Int) {
    table.hub.send(.evict(eviction.owner, eviction.ids), to: peer, on: table.worker, within: OrphanWatch.intervalNanoseconds) { response in
      guard response == nil, attemptsLeft > 0 else { return }
      table.worker.after(OrphanWatch.intervalNanoseconds) { evict(eviction, on: peer, attemptsLeft: attemptsLeft - 1) }
    }
  }

  private func report(_ lost: [ConnectionRecord]) {
    table.worker.cells.add(table.hub.metrics.lostOnPeers, UInt64(lost.count))
    for record in lost { table.disconnects.add(Disconnect(record: record, code: WebSocketSession.abnormalCode, reason: "Node failed")) }
  }
}
