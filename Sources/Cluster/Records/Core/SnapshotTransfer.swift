// Copies all records to a follower that is behind the leader's log. The follower requests one chunk at a time, so memory stays bounded.

/// The leader's side: one view of the records for each follower that is downloading.
struct SnapshotUploads {
  private static let idleTimeout: Milliseconds = 30_000

  private var uploads: [ReplicaID: (download: UInt64, view: RecordView, lastUse: Milliseconds)] = [:]

  var isEmpty: Bool { uploads.isEmpty }

  mutating func chunk(
    for request: ChunkRequest, from follower: ReplicaID, storage: any RecordStorage, bytesMax: Int, now: Milliseconds
  )
    throws -> SnapshotChunk
  {
    let view: RecordView = try uploads[follower].flatMap { $0.download == request.download ? $0.view : nil } ?? RecordView(storage.view())
    let records: [VersionedRecord] = try view.records(after: request.after, bytesMax: bytesMax)
    uploads[follower] = (request.download, view, now)
    return SnapshotChunk(request: request, metadata: view.applied.metadata, records: records)
  }

  /// Releases the views of followers that have stopped asking or that have installed the snapshot.
  mutating func expire(now: Milliseconds, matchIndex: (ReplicaID) -> UInt64) {
    guard !uploads.isEmpty else { return }
    uploads = uploads.filter { now < $0.value.lastUse + SnapshotUploads.idleTimeout && matchIndex($0.key) < $0.value.view.appliedIndex }
  }
}

/// The follower's side. The records go into the unused generation on disk.
struct SnapshotDownload {
  enum Progress {
    /// The chunk is not the one that was requested last.
    case ignored
    case continuing
    case complete(SnapshotMetadata)
    /// The leader has lost its view, so the chunks do not fit together.
    case broken
  }

  let leader: ReplicaID
  /// The position that the leader offered. The snapshot is usually newer.
  let offered: LogPosition
  private(set) var request: ChunkRequest
  private(set) var table: RecordTable = RecordTable()
  private var metadata: SnapshotMetadata?
  private var nextRequestTime: Milliseconds = 0
  private var attempts: UInt64 = 0

  init(leader: ReplicaID, term: UInt64, offered: LogPosition, id: UInt64) {
    (self.leader, self.offered, request) = (leader, offered, ChunkRequest(download: id, term: term))
  }

  /// The request to send now, if any. Repetitions slow down, because a large chunk may still be on its way.
  mutating func dueRequest(now: Milliseconds, settings: ReplicationSettings) -> ChunkRequest? {
    guard now >= nextRequestTime else { return nil }
    nextRequestTime = now + (settings.electionTimeout / 2) << min(attempts, 3)
    attempts += 1
    return request
  }

  mutating func receive(_ chunk: SnapshotChunk, generation: Bool, into batch: inout StorageBatch) -> Progress {
    guard chunk.request == request else { return .ignored }
    guard metadata == nil || metadata == chunk.metadata else { return .broken }
    guard let last = chunk.records.last else { return .complete(chunk.metadata) }
    for record in chunk.records {
      table[record.key] = RecordSummary(key: record.key, version: record.version, byteCount: record.value.count)
      batch.put(record, generation: generation)
    }
    (metadata, request.after, nextRequestTime, attempts) = (chunk.metadata, last.key, 0, 0)
    return .continuing
  }
}
