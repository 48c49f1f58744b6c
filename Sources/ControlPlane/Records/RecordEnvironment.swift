// What the record store needs from its node: a disk and the link to the other nodes.
import Runtime

public protocol RecordDisk: Sendable {
  /// Sorted by key.
  func headers() throws -> [RecordHeader]
  func value(of key: [UInt8]) throws -> [UInt8]?
  /// Writes all or nothing, and returns when it is on the device.
  /// - Parameter forgotten: keys to remove without a tombstone.
  func write(_ records: [StoredRecord], forgetting forgotten: [[UInt8]]) throws
}

/// A part of an upload or of an archive of function code. Only the last one is shorter than `bytesMax`.
public struct CodePiece: Equatable, Sendable, CustomStringConvertible {
  public static let bytesMax: Int = 4 << 20

  public let digest: SHA256Digest
  public let offset: Int

  public init(_ digest: SHA256Digest, offset: Int) { (self.digest, self.offset) = (digest, offset) }

  /// Parses `description`.
  public init?(_ text: String) {
    let parts: [Substring] = text.split(separator: "/")
    guard parts.count == 2, let digest = SHA256Digest(hex: String(parts[0])), let offset = UInt32(parts[1]) else { return nil }
    self.init(digest, offset: Int(offset))
  }

  public var description: String { "\(digest)/\(offset)" }
}

public enum PieceRequest: Sendable {
  /// Has the other node run `RecordStore.respond` to an `announce`.
  case announce([UInt8])
  case fetch(CodePiece)
}

public enum PieceResponse: Equatable, Sendable {
  case done([UInt8])
  /// The other node does not know the request or the piece. Release 0.2.0 responds so to both requests.
  case unsupported
  case failed
}

public protocol RecordLink: Sendable {
  var membership: RecordMembership { get }
  /// Has another node run `RecordStore.respond`.
  /// - Parameter completion: called once, on any thread; with nil if no response came in time or the node failed.
  func send(
    _ request: RecordRequest, _ body: [UInt8], to node: RecordNode, timeout: Duration, completion: @escaping @Sendable ([UInt8]?) -> Void)
  /// - Parameter completion: called once, on any thread.
  func transfer(_ request: PieceRequest, with node: RecordNode, timeout: Duration, completion: @escaping @Sendable (PieceResponse) -> Void)
}
