// What a replica needs from its node: disks, the link to the other nodes, and a log.
import Runtime

/// A database that is created by its first write. Any thread may use it.
public protocol RecordDisk: RecordStorage, Sendable {
  func write(_ batch: StorageBatch) throws
  /// Opens the database again if it could only be read, or if a write has failed. Views from before that throw when they are read.
  func makeWritable() throws
  /// Returns the space of deleted values to the file system.
  func compact()
  var freeBytes: Int { get }
}

/// The kinds of requests between replicas.
public enum RecordRequest: String, Sendable {
  /// Carries messages for the `ReplicatedStore`.
  case raft
  /// Request and response carry a `ReplicaStatus`.
  case status
  /// Requests the sole right to found a cluster.
  case promise
  /// Carries an index. The response is sent when the node serves that change.
  case served
  /// Names a piece of an upload. The response is sent when the node has fetched and stored it.
  case hold
  /// See `BorrowedRecords`.
  case borrow
  /// The requests of release 0.2.0; see `LegacyExchange`.
  case commit, put, compare, list, get
}

public enum RecordResponse: Equatable, Sendable {
  case done([UInt8])
  /// The other node does not know the request or the piece.
  case unsupported
  case failed

  var body: [UInt8]? { if case .done(let bytes) = self { bytes } else { nil } }
}

/// Each completion is called at most once, on any thread.
public protocol RecordLink: Sendable {
  var membership: RecordMembership { get }
  /// A short value that gossip spreads, so that it also reaches a node whose peer link is broken.
  var notice: [UInt8]? { get }
  func publish(notice: [UInt8])
  /// Sets `RecordMembership.voterNames` on all nodes.
  func publish(voterNames: [String])
  /// Has another node run `RecordReplica.respond`.
  func send(
    _ request: RecordRequest, _ body: [UInt8], to node: UInt64, timeout: Duration, completion: @escaping @Sendable (RecordResponse) -> Void)
  /// Has another node run `UploadReplica.storedPiece`.
  func fetch(_ piece: CodePiece, from node: UInt64, timeout: Duration, completion: @escaping @Sendable (RecordResponse) -> Void)
}

public struct RecordLog: Sendable {
  public enum Level: Sendable { case info, warning, error }

  private let write: @Sendable (Level, StaticString, String?) -> Void

  public init(_ write: @escaping @Sendable (Level, _ message: StaticString, _ detail: String?) -> Void) { self.write = write }

  func callAsFunction(_ level: Level, _ message: StaticString, _ detail: String? = nil) { write(level, message, detail) }
}

/// Why a read or a change failed. Each message consists of whole sentences for the client.
public enum RecordError: Error, Equatable, Sendable, CustomStringConvertible {
  /// A later attempt may succeed.
  case unavailable(String)
  case overLimit(String)
  /// The operator's request does not fit the state of the cluster.
  case refused(String)
  case leaseLost

  public var description: String {
    switch self {
    case .unavailable(let message), .overLimit(let message), .refused(let message): message
    case .leaseLost: "Another node has taken over this work."
    }
  }
}
