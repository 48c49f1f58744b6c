// What the replicated stores of two nodes send each other. The link may lose, repeat and reorder messages, and must authenticate them.
import Runtime

struct PeerMessage: Equatable {
  enum Body: Equatable {
    case raft(RaftMessage)
    /// Only the leader of `term` may append it. The sender has given up all its proposals with numbers below `floor`.
    case proposal(Proposal, term: UInt64, floor: UInt64)
    case chunkRequest(ChunkRequest)
    case chunk(SnapshotChunk)
  }

  let cluster: UInt64
  let sender: ReplicaID
  /// A wiped node at the same address must not act on messages for its predecessor.
  let receiver: ReplicaID
  let body: Body
}

struct ChunkRequest: Equatable {
  /// Random for each download.
  let download: UInt64
  /// Only the leader of this term may respond.
  let term: UInt64
  /// The last key that the follower has.
  var after: RecordKey?
}

struct SnapshotChunk: Equatable {
  let request: ChunkRequest
  let metadata: SnapshotMetadata
  /// Sorted by key. Empty at the end of the snapshot.
  let records: [VersionedRecord]
}

extension PeerMessage: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.write(cluster)
    writer.write(sender)
    writer.write(receiver)
    switch body {
    case .raft(let message):
      writer.write(UInt8(1))
      message.encode(into: &writer)
    case .proposal(let proposal, let term, let floor):
      writer.write(UInt8(2))
      proposal.encode(into: &writer)
      writer.writeVarint(term)
      writer.writeVarint(floor)
    case .chunkRequest(let request):
      writer.write(UInt8(3))
      request.encode(into: &writer)
    case .chunk(let chunk):
      writer.write(UInt8(4))
      chunk.encode(into: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    (cluster, sender, receiver) = (try reader.readID(), try reader.readID(), try reader.readID())
    try reader.require(sender != receiver)
    switch try reader.readUInt8() {
    case 1: body = .raft(try RaftMessage(from: &reader))
    case 2: body = .proposal(try Proposal(from: &reader), term: try reader.readPositive(), floor: try reader.readNumber())
    case 3: body = .chunkRequest(try ChunkRequest(from: &reader))
    case 4: body = .chunk(try SnapshotChunk(from: &reader))
    default: throw .notAllowed(at: reader.position - 1)
    }
  }
}

extension ChunkRequest: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.write(download)
    writer.writeVarint(term)
    writer.write(optional: after)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    self.init(download: try reader.readUInt64(), term: try reader.readPositive(), after: try reader.readOptional())
  }
}

extension SnapshotChunk: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    request.encode(into: &writer)
    metadata.encode(into: &writer)
    writer.write(list: records)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    (request, metadata) = (try ChunkRequest(from: &reader), try SnapshotMetadata(from: &reader))
    records = try reader.readList()
    try reader.require(metadata.position.term <= request.term)
    var previous: RecordKey? = request.after
    for record in records {
      try reader.require(record.version <= metadata.position.index && previous.map { $0 < record.key } != false)
      previous = record.key
    }
  }
}
