// The records that a node holds for its peers, and the decision that their connections are lost.

struct BackupLedger: Sendable {
  /// What the driver must do after a check.
  struct Actions {
    /// Connections that need `$disconnect`.
    var lost: [ConnectionRecord] = []
    /// Silent owners on live nodes. Report their responses to `probed`.
    var probes: [SessionOwner] = []
    /// Connections that were reported lost, and whose node is back.
    var evictions: [(owner: SessionOwner, ids: [ConnectionID])] = []
  }

  private struct Backup: Sendable {
    var records: [ConnectionID: ConnectionRecord] = [:]
    var lastHeard: UInt64
  }

  /// Owners send a heartbeat every second.
  static let silenceNanoseconds: UInt64 = 3_000_000_000
  /// A full ledger refuses batches, and their owners turn to another peer.
  static let recordsMax: Int = 4_000_000
  /// How long a node that was declared dead may stay away and still have its reported connections closed.
  private static let evictionNanoseconds: UInt64 = 3_600_000_000_000

  private var backups: [SessionOwner: Backup] = [:]
  private var reported: [SessionOwner: (ids: [ConnectionID], at: UInt64)] = [:]

  var count: Int { backups.values.reduce(0) { $0 + $1.records.count } }

  /// - Returns: the HTTP status for the owner.
  mutating func apply(_ batch: BackupBatch, now: UInt64) -> Int {
    if batch.isReset { backups[batch.owner] = Backup(lastHeard: now) }
    guard backups[batch.owner] != nil else { return 409 }
    guard batch.added.isEmpty || count + batch.added.count <= BackupLedger.recordsMax else { return 507 }
    backups[batch.owner]?.lastHeard = now
    for record in batch.added { backups[batch.owner]?.records[record.id] = record }
    for id in batch.removed { backups[batch.owner]?.records[id] = nil }
    return 200
  }

  /// - Parameter liveNodes: the nodes that gossip has not declared dead.
  mutating func check(liveNodes: Set<UInt64>, now: UInt64) -> Actions {
    var actions = Actions()
    for (owner, entry) in reported where liveNodes.contains(owner.node) || now > entry.at + BackupLedger.evictionNanoseconds {
      if liveNodes.contains(owner.node) { actions.evictions.append((owner, entry.ids)) }
      reported[owner] = nil
    }
    for (owner, backup) in backups where now > backup.lastHeard + BackupLedger.silenceNanoseconds {
      if !backup.records.isEmpty && liveNodes.contains(owner.node) {
        actions.probes.append(owner)
        continue
      }
      backups[owner] = nil
      actions.lost += backup.records.values
      if !backup.records.isEmpty { reported[owner] = ((reported[owner]?.ids ?? []) + backup.records.keys, now) }
    }
    return actions
  }

  /// - Returns: the connections that need `$disconnect`.
  mutating func probed(_ owner: SessionOwner, _ result: SocketPeerMessage.ProbeResult, now: UInt64) -> [ConnectionRecord] {
    // A batch that arrived since the probe was sent is the later news.
    guard let backup = backups[owner], now > backup.lastHeard + BackupLedger.silenceNanoseconds else { return [] }
    backups[owner] = result == .current ? Backup(records: backup.records, lastHeard: now) : nil
    return result == .restarted ? Array(backup.records.values) : []
  }
}
