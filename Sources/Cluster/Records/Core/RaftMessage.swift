// The messages of the Raft protocol, and their encoding. Decoding rejects what libraft would only assert on.
import Runtime

struct RaftMessage: Equatable {
  enum Body: Equatable {
    case append(previous: LogPosition, commitIndex: UInt64, entries: [LogEntry])
    /// `rejectedIndex` is 0 on success.
    case appendResult(rejectedIndex: UInt64, lastIndex: UInt64)
    /// `isForced` makes a node vote although it knows a leader.
    case voteRequest(last: LogPosition, isPreVote: Bool, isForced: Bool)
    case voteResult(isGranted: Bool, isPreVote: Bool)
    /// The leader no longer has the entries that the follower needs. The follower then requests the records in chunks.
    case snapshotOffer(LogPosition)
    /// The leader hands over: the receiver starts an election at once.
    case timeoutNow(last: LogPosition)
  }

  var term: UInt64
  var body: Body
}

extension RaftMessage: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.writeVarint(term)
    switch body {
    case .append(let previous, let commitIndex, let entries):
      writer.write(UInt8(1))
      previous.encode(into: &writer)
      writer.writeVarint(commitIndex)
      writer.write(list: entries)
    case .appendResult(let rejectedIndex, let lastIndex):
      writer.write(UInt8(2))
      writer.writeVarint(rejectedIndex)
      writer.writeVarint(lastIndex)
    case .voteRequest(let last, let isPreVote, let isForced):
      writer.write(UInt8(3))
      last.encode(into: &writer)
      writer.write(flag: isPreVote)
      writer.write(flag: isForced)
    case .voteResult(let isGranted, let isPreVote):
      writer.write(UInt8(4))
      writer.write(flag: isGranted)
      writer.write(flag: isPreVote)
    case .snapshotOffer(let position):
      writer.write(UInt8(5))
      position.encode(into: &writer)
    case .timeoutNow(let last):
      writer.write(UInt8(6))
      last.encode(into: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    term = try reader.readPositive()
    switch try reader.readUInt8() {
    case 1:
      let (previous, commitIndex): (LogPosition, UInt64) = (try LogPosition(from: &reader), try reader.readNumber())
      let entries: [LogEntry] = try reader.readList()
      var latestTerm: UInt64 = previous.term
      for entry in entries {
        try reader.require(entry.term >= latestTerm)
        latestTerm = entry.term
      }
      try reader.require(latestTerm <= term)
      // A log begins with a configuration.
      try reader.require(previous.index > 0 || entries.isEmpty || entries[0].configuration != nil)
      body = .append(previous: previous, commitIndex: commitIndex, entries: entries)
    case 2: body = .appendResult(rejectedIndex: try reader.readNumber(), lastIndex: try reader.readNumber())
    case 3: body = .voteRequest(last: try LogPosition(from: &reader), isPreVote: try reader.readFlag(), isForced: try reader.readFlag())
    case 4: body = .voteResult(isGranted: try reader.readFlag(), isPreVote: try reader.readFlag())
    case 5:
      let position: LogPosition = try LogPosition(from: &reader)
      try reader.require(position.index > 0 && position.term <= term)
      body = .snapshotOffer(position)
    case 6: body = .timeoutNow(last: try LogPosition(from: &reader))
    default: throw .notAllowed(at: reader.position - 1)
    }
  }
}
