// The ways in which a node changes its cluster or its ID. Each is one batch, written while no `ReplicatedStore` uses the storage.
import Runtime

public enum ClusterTransition: Sendable {
  /// Makes the node the sole voter of a new cluster that has the node's records and these writes.
  ///
  /// If the node belongs to a cluster, the new one has everything in its log. That is for when a majority is lost for good: changes that
  /// never reached this node are lost, and the nodes of the old cluster are ignored from now on.
  case found(writes: [RecordKey: [UInt8]?])
  /// Forgets the cluster and the log. The records stay until the snapshot of the next cluster replaces them.
  case leave
  /// Keeps the cluster and the log under a new ID, which has no vote. For a storage that is a copy, or that has lost entries.
  case renewID
  /// Gives a node without a cluster or records something to serve, as if it had left a cluster that had these.
  case borrow([VersionedRecord])

  /// - Parameter owner: as in `ReplicatedStore.init`.
  public func batch(for storage: any StorageView, owner: UInt64, seed: UInt64) throws -> StorageBatch {
    var generator: SeededRandom = SeededRandom(seed: seed)
    let records: RecordView = try RecordView(storage)
    let old: NodeState? = try storage.nodeState()
    let log: RaftLog = try storage.log(after: records.applied.metadata, ballot: old?.ballot ?? Ballot())
    var node: NodeState = NodeState(id: max(1, generator.next()), ballot: Ballot(term: old?.ballot.term ?? 0, votedFor: 0), owner: owner)
    var batch: StorageBatch = StorageBatch(needsSync: true)
    switch self {
    case .found(let writes):
      (node.cluster, node.ballot) = (max(1, generator.next()), Ballot(term: node.ballot.term + 1, votedFor: node.id))
      if log.lastIndex == 0 {
        try ClusterTransition.writeFirstSnapshot(of: node, records, writes, into: &batch)
      } else {
        let proposal: Proposal = Proposal(session: 0, number: 0, change: Change(conditions: [], writes: writes))
        batch.put(LogEntry(term: node.ballot.term, payload: .configuration(RaftConfiguration(voters: [node.id]))), at: log.lastIndex + 1)
        batch.put(LogEntry(term: node.ballot.term, payload: .proposal(proposal)), at: log.lastIndex + 2)
      }
      batch.put(node)
      batch.operations.append(.delete(key: StorageLayout.restoredKey))
    case .leave:
      batch.operations.append(.delete(key: StorageLayout.nodeKey))
      batch.deleteEntries(0..<log.lastIndex + 1)
      batch.deleteRecords(generation: !records.applied.generation)
      batch.put(AppliedState(generation: records.applied.generation))
    case .borrow(let borrowed): for record in borrowed { batch.put(record, generation: records.applied.generation) }
    case .renewID:
      guard let old else { break }
      (node.cluster, node.formerID) = (old.cluster, log.configuration.contains(old.id) ? old.id : old.formerID)
      batch.put(node)
    }
    return batch
  }

  /// A cluster's log never has the first entry. So every node that joins gets a snapshot, which replaces whatever records it had.
  private static func writeFirstSnapshot(
    of node: NodeState, _ records: RecordView, _ writes: [RecordKey: [UInt8]?], into batch: inout StorageBatch
  ) throws {
    let index: UInt64 = try records.summaries(prefix: "").reduce(1) { max($0, $1.version) } + 1
    let generation: Bool = records.applied.generation
    for (key, value) in writes {
      if let value {
        batch.put(VersionedRecord(key: key, version: index, value: value), generation: generation)
      } else {
        batch.delete(key, generation: generation)
      }
    }
    let metadata: SnapshotMetadata = SnapshotMetadata(
      position: LogPosition(index: index, term: node.ballot.term), configuration: RaftConfiguration(voters: [node.id]),
      configurationIndex: index)
    batch.put(AppliedState(metadata: metadata, generation: generation))
  }
}
