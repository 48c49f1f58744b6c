// Timeouts and sizes of the replicated store, and the safeguards that tests switch off.

public typealias Milliseconds = UInt64

/// Nodes of one cluster may have different settings. None of them affects what an entry does.
public struct ReplicationSettings: Sendable {
  public var heartbeatInterval: Milliseconds = 100
  /// A follower starts an election after one to two times this much silence.
  public var electionTimeout: Milliseconds = 1_000
  /// Every read and change has its outcome after this long.
  public var requestTimeout: Milliseconds = 5_000
  /// A voter that is still a member is replaced after this much silence.
  public var replacementDelay: Milliseconds = 3_000
  /// A node that is no longer a member is forgotten after this much silence.
  public var removalDelay: Milliseconds = 60_000
  /// Compaction keeps this many applied entries, so that a node that was briefly away needs no snapshot.
  public var trailEntries: Int = 4_096
  public var trailBytes: Int = 16 << 20
  /// The size of a message with entries or with a chunk of a snapshot. One entry or record may exceed it.
  public var messageBytes: Int = 1 << 20
  /// The leader takes no proposals while more than this is uncommitted.
  public var uncommittedBytesMax: Int = 64 << 20
  package var disabledSafeguards: Set<Safeguard> = []

  public init() {}

  func uses(_ safeguard: Safeguard) -> Bool { disabledSafeguards.isEmpty || !disabledSafeguards.contains(safeguard) }
}

/// Tests switch these off one at a time, to show that each is needed and that the tests notice.
/// docs/internals/decisions/0006-raft.md describes the defects of libraft.
package enum Safeguard: String, CaseIterable, Sendable {
  /// Defect 1: a leader commits an entry of its own term before it changes the configuration.
  case commitBeforeReconfiguring
  /// Defect 2: a standby votes, because it may have missed its promotion.
  case standbyVotes
  /// Defect 3: libraft gets each configuration entry at the start of a batch.
  case splitBatches
  /// Defect 4: libraft's check of free space stays off.
  case noCapacityThreshold
  /// Defect 5: a follower accepts entries that begin before its commit index.
  case skipCommittedEntries
  /// Defect 6: a refused pre-vote reports the voter's term.
  case reportTermInPreVote
  /// Defect 7: a leader ignores a rejection of entries that the follower has since confirmed.
  case ignoreStaleRejections
  /// A read waits for an entry that was proposed after the read began.
  case readBarrier
  /// A leader appends each proposal once.
  case deduplication
  /// Nothing leaves a node before the writes that it depends on are synced.
  case syncBeforeSending
}
