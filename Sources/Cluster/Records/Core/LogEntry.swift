// The entries of the replicated log, and their encoding.
import Runtime

/// Random and never 0. A node keeps its ID on its disk, so a wiped node returns as another node.
public typealias ReplicaID = UInt64

struct LogPosition: Equatable {
  var index: UInt64 = 0
  var term: UInt64 = 0
}

/// The nodes that get the log. Those that do not vote are standbys.
public struct RaftConfiguration: Equatable, Sendable {
  static let serversMax: Int = 1_024

  struct Server: Equatable {
    let id: ReplicaID
    let isVoter: Bool
  }

  /// Sorted by ID. libraft relies on a stable order when only a role changes.
  private(set) var servers: [Server] = []

  init(voters: [ReplicaID] = [], standbys: [ReplicaID] = []) {
    servers = (voters.map { Server(id: $0, isVoter: true) } + standbys.map { Server(id: $0, isVoter: false) }).sorted { $0.id < $1.id }
  }

  public var voters: [ReplicaID] { servers.filter(\.isVoter).map(\.id) }
  public var standbys: [ReplicaID] { servers.filter { !$0.isVoter }.map(\.id) }

  func contains(_ id: ReplicaID) -> Bool { servers.contains { $0.id == id } }

  func removing(_ id: ReplicaID) -> RaftConfiguration {
    RaftConfiguration(voters: voters.filter { $0 != id }, standbys: standbys.filter { $0 != id })
  }

  func setting(_ id: ReplicaID, isVoter: Bool) -> RaftConfiguration {
    let others: RaftConfiguration = removing(id)
    return RaftConfiguration(voters: others.voters + (isVoter ? [id] : []), standbys: others.standbys + (isVoter ? [] : [id]))
  }
}

/// A request for an entry. The node that made it recognizes the entry by `session` and `number` when it applies the log.
struct Proposal: Equatable {
  /// Random for each start of a node.
  let session: UInt64
  let number: UInt64
  /// Nil for the barrier of a read.
  let change: Change?
}

struct LogEntry: Equatable {
  enum Payload: Equatable {
    /// Lets a new leader commit in its own term.
    case empty
    case configuration(RaftConfiguration)
    case proposal(Proposal)
  }

  let term: UInt64
  let payload: Payload
  /// About the encoded size.
  let byteCount: Int

  init(term: UInt64, payload: Payload) {
    self.term = term
    self.payload = payload
    switch payload {
    case .empty: byteCount = 16
    case .configuration(let configuration): byteCount = 16 + 9 * configuration.servers.count
    case .proposal(let proposal): byteCount = 48 + (proposal.change?.byteCount ?? 0)
    }
  }

  var configuration: RaftConfiguration? {
    if case .configuration(let configuration) = payload { configuration } else { nil }
  }
}

extension LogPosition: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.writeVarint(index)
    writer.writeVarint(term)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    (index, term) = (try reader.readNumber(), try reader.readNumber())
    try reader.require((index == 0) == (term == 0))
  }
}

extension RaftConfiguration.Server: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.write(id)
    writer.write(flag: isVoter)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) { (id, isVoter) = (try reader.readID(), try reader.readFlag()) }
}

extension RaftConfiguration: BinaryFormat {
  func encode(into writer: inout ByteWriter) { writer.write(list: servers) }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    servers = try reader.readList()
    try reader.require(servers.count <= RaftConfiguration.serversMax && servers.contains(where: \.isVoter))
    try reader.require(zip(servers, servers.dropFirst()).allSatisfy { $0.id < $1.id })
  }
}

extension Proposal: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.write(session)
    writer.writeVarint(number)
    writer.write(optional: change)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    (session, number) = (try reader.readUInt64(), try reader.readNumber())
    change = try reader.readOptional()
  }
}

extension LogEntry: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.writeVarint(term)
    switch payload {
    case .empty: writer.write(UInt8(0))
    case .configuration(let configuration):
      writer.write(UInt8(1))
      configuration.encode(into: &writer)
    case .proposal(let proposal):
      writer.write(UInt8(2))
      proposal.encode(into: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    let term: UInt64 = try reader.readPositive()
    switch try reader.readUInt8() {
    case 0: self.init(term: term, payload: .empty)
    case 1: self.init(term: term, payload: .configuration(try RaftConfiguration(from: &reader)))
    case 2: self.init(term: term, payload: .proposal(try Proposal(from: &reader)))
    default: throw .notAllowed(at: reader.position - 1)
    }
  }
}
