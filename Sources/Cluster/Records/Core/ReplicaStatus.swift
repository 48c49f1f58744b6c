// What a node reports to the others about its copy of the records, and the records that describe the cluster itself.
import Runtime

enum ClusterRecord {
  /// Written by every change, so its version is the index of the last change. Its content identifies that change.
  static let changed: RecordKey = "cluster/changed"
  /// Exists until enough nodes have joined a new cluster, and holds their number. The cluster takes no changes until then.
  static let founding: RecordKey = "cluster/founding"
  /// For each record of release 0.2.0 that the cluster was founded with, the hash of its key and the time of its last write.
  static let imported: RecordKey = "cluster/imported"
  /// A `ClusterOrigin` for each of the last recoveries.
  static let origin: RecordKey = "cluster/origin"
}

/// A cluster from which this one was recovered, and how much of it the survivor had.
struct ClusterOrigin: Equatable, Sendable {
  let cluster: UInt64
  let appliedIndex: UInt64
  let last: LogPosition
}

struct ReplicaStatus: Equatable, Sendable {
  /// The gossip identity and generation of the node, and its monotonic time. They order the reports.
  var member: UInt64 = 0
  var generation: UInt64 = 0
  var sequence: UInt64 = 0
  var id: ReplicaID = 0
  var formerID: ReplicaID = 0
  /// 0 for none, as with `leader`.
  var cluster: UInt64 = 0
  var leader: ReplicaID = 0
  /// The nodes in the latest configuration.
  var serverCount: UInt64 = 0
  var last: LogPosition = LogPosition()
  var appliedIndex: UInt64 = 0
  /// The version and a hash of `ClusterRecord.changed`.
  var lastChange: UInt64 = 0
  var fingerprint: UInt64 = 0
  /// The uploads that the node lacks of those up to `checkedIndex`.
  var missingUploads: UInt64 = 0
  var checkedIndex: UInt64 = 0
  /// In a leader's response: `ReplicatedStore.confirmedIndex` of the node that sent the request.
  var confirmedIndex: UInt64 = 0
  /// Of the records of release 0.2.0; 0 without any.
  var legacyDigest: UInt64 = 0
  var origins: [ClusterOrigin] = []
  /// Whether the live nodes are a majority by this node's seeds and members.
  var seesMajority: Bool = false
  var hasPendingChanges: Bool = false
  var hasSettledVoters: Bool = false
  var canVote: Bool = false
  var isFounding: Bool = false
  var isImported: Bool = false
  var isLeaving: Bool = false
  var isFailing: Bool = false
  var isLowOnSpace: Bool = false

  var isLeader: Bool { leader != 0 && leader == id }
  /// Whether the node has the records of a cluster that may take changes.
  var isEstablished: Bool { appliedIndex > 0 && !isFounding }
  /// Also true between leaving one cluster and joining the next.
  var hasCluster: Bool { cluster != 0 || lastChange > 0 }
  var hasLegacyRecords: Bool { legacyDigest != 0 }
  var hasRecords: Bool { lastChange > 0 || appliedIndex > 0 || hasLegacyRecords }

  /// Nil unless this node's cluster was recovered from that one.
  func origin(in cluster: UInt64) -> ClusterOrigin? { origins.first { $0.cluster == cluster } }
}

extension LogPosition: Comparable {
  /// Raft's order of logs by their last entries: the greater one has every committed entry of the other.
  static func < (left: LogPosition, right: LogPosition) -> Bool { (left.term, left.index) < (right.term, right.index) }
}

extension ClusterOrigin: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.write(cluster)
    writer.writeVarint(appliedIndex)
    last.encode(into: &writer)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    self.init(cluster: try reader.readID(), appliedIndex: try reader.readNumber(), last: try LogPosition(from: &reader))
  }
}

extension ReplicaStatus: BinaryFormat {
  private static var numbers: [WritableKeyPath<ReplicaStatus, UInt64>] {
    [
      \.member, \.generation, \.sequence, \.id, \.formerID, \.cluster, \.leader, \.serverCount, \.appliedIndex, \.lastChange, \.fingerprint,
      \.missingUploads, \.checkedIndex, \.confirmedIndex, \.legacyDigest,
    ]
  }

  private static var flags: [WritableKeyPath<ReplicaStatus, Bool>] {
    [
      \.hasPendingChanges, \.hasSettledVoters, \.canVote, \.isFounding, \.isImported, \.isLeaving, \.isFailing,
      \.isLowOnSpace, \.seesMajority,
    ]
  }

  func encode(into writer: inout ByteWriter) {
    for number in ReplicaStatus.numbers { writer.writeVarint(self[keyPath: number]) }
    for flag in ReplicaStatus.flags { writer.write(flag: self[keyPath: flag]) }
    last.encode(into: &writer)
    writer.write(list: origins)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    self.init()
    for number in ReplicaStatus.numbers { self[keyPath: number] = try reader.readVarint() }
    for flag in ReplicaStatus.flags { self[keyPath: flag] = try reader.readFlag() }
    (last, origins) = (try LogPosition(from: &reader), try reader.readList())
    // Later releases may append fields.
    try reader.skip(reader.remaining)
  }
}
