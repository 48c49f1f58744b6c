// The records in which the cluster remembers how far a mapping has read its stream.
import APIModel
import Records
import Runtime

/// `checkpoint/MAPPING/STREAM/` has the time at which the mapping first ran, and `checkpoint/MAPPING/STREAM/SHARD` a checkpoint.
struct CheckpointStore: Sendable {
  private static let root: String = "checkpoint/"
  private static let day: UInt64 = 86_400_000
  /// A mapping that returns within this time, for example after a rollback, continues where it was.
  private static let retentionDays: UInt64 = 30

  private let replica: RecordReplica
  private let prefix: String
  private let archive: (any CheckpointArchive)?

  init(_ source: RunningSource) {
    (replica, prefix) = (source.environment.replica, CheckpointStore.prefix(of: source.trigger))
    // The local server does not store the changes of tables between runs.
    archive = source.trigger.mapping?.service == .kinesis ? source.host.checkpointArchive : nil
  }

  private static func prefix(of trigger: FunctionTrigger) -> String {
    "\(root)\(trigger.id)/\(String(StableHash.hash(trigger.summary.source), radix: 16))/"
  }

  func read(_ shard: String) throws -> ShardCheckpoint {
    let stored: [UInt8]? = try replica.records.value(prefix + shard)?.content ?? archive?.read(prefix + shard)
    return try stored.map { try ShardCheckpoint(json: JSONValue.parse($0)) } ?? ShardCheckpoint()
  }

  func write(_ checkpoint: ShardCheckpoint, of shard: String, under lease: SourceLease) throws {
    try lease.write(prefix + shard, checkpoint.json)
    try archive?.write(prefix + shard, checkpoint.json.serialized())
  }

  /// When the mapping first ran, in seconds since 1970. `LATEST` means this time, so a node that takes over skips nothing.
  func startTime(proposing time: WallTime) throws -> Double {
    while true {
      try replica.requireCurrent()
      let draft: RecordDraft = try replica.draft()
      if let stored = try draft.stored(prefix), let start = try JSONValue.parse(stored)["start"]?.doubleValue { return start }
      draft.write(prefix, (["start": JSONValue(time.fractionalSeconds)] as JSONValue).serialized())
      if try replica.commit(draft) != nil { return time.fractionalSeconds }
    }
  }

  /// Deletes the checkpoints of expired shards. A recent one may be of a shard that is newer than this node's listing.
  func prune(keeping shards: [StreamShard]) throws {
    let kept: Set<String> = Set(shards.map { prefix + $0.id } + [prefix])
    let keys: [String] = replica.records.summaries(prefix: prefix).map(\.key.description)
    try CheckpointStore.delete(keys.filter { try !kept.contains($0) && CheckpointStore.age(of: $0, in: replica) > Self.day }, in: replica)
  }

  /// Marks the checkpoints of these triggers as needed, and deletes those that no node has marked for a long time.
  static func sweep(_ replica: RecordReplica, keeping triggers: [FunctionTrigger]) throws {
    let needed: Set<String> = Set(triggers.map(prefix))
    for head in replica.records.summaries(prefix: root).map(\.key.description) where head.hasSuffix("/") {
      let days: UInt64 = try age(of: head, in: replica) / day
      if needed.contains(head), days >= 1 {
        let draft: RecordDraft = try replica.draft()
        draft.write(head, try draft.stored(head))
        _ = try replica.commit(draft)
      } else if days >= retentionDays {
        try delete(replica.records.summaries(prefix: head).map(\.key.description).reversed(), in: replica)
      }
    }
  }

  /// In milliseconds.
  private static func age(of key: String, in replica: RecordReplica) throws -> UInt64 {
    let now: UInt64 = SystemTime().wall().nanoseconds / 1_000_000
    return now - min(now, try replica.records.value(key)?.stamp.milliseconds ?? now)
  }

  /// The next call deletes what does not fit into one change.
  private static func delete(_ keys: [String], in replica: RecordReplica) throws {
    guard !keys.isEmpty else { return }
    let draft: RecordDraft = try replica.draft()
    for key in keys.prefix(1_000) { draft.write(key, nil) }
    _ = try replica.commit(draft)
  }
}
