// Content that may be too large for memory, and is therefore read in pieces.
import Proxy
import Runtime

public protocol ByteSource: Sendable {
  var count: Int { get }
  /// The SHA-256 of the content, if that takes no disk access.
  var knownDigest: SHA256Digest? { get }
  /// Returns from 1 to `limit` bytes. It may block.
  /// - Parameter offset: less than `count`.
  func read(at offset: Int, upTo limit: Int) throws -> [UInt8]
}

extension ByteSource {
  /// Passes the content to `take` in pieces of a blob's record size. Only the last one is shorter.
  public func forEachPiece(_ take: ([UInt8]) throws -> Void) throws {
    for start in stride(from: 0, to: count, by: BlobStore.pieceBytes) {
      try take(read(start..<min(start + BlobStore.pieceBytes, count)))
    }
  }

  public func readAll() throws -> [UInt8] { try read(0..<count) }

  func read(_ range: Range<Int>) throws -> [UInt8] {
    var bytes: [UInt8] = range.isEmpty ? [] : try read(at: range.lowerBound, upTo: range.count)
    if bytes.count < range.count { bytes.reserveCapacity(range.count) }
    while bytes.count < range.count { bytes += try read(at: range.lowerBound + bytes.count, upTo: range.count - bytes.count) }
    return bytes
  }

  func digest() throws -> SHA256Digest {
    if let knownDigest { return knownDigest }
    let hasher = SHA256Hasher()
    hasher.begin()
    try forEachPiece(hasher.update)
    return hasher.finish()
  }
}

public struct MemoryBytes: ByteSource {
  public let bytes: [UInt8]

  public init(_ bytes: [UInt8]) { self.bytes = bytes }

  public var count: Int { bytes.count }
  public var knownDigest: SHA256Digest? { SHA256Hasher().digest(bytes) }

  public func read(at offset: Int, upTo limit: Int) -> [UInt8] {
    offset == 0 && limit >= bytes.count ? bytes : Array(bytes[offset...].prefix(limit))
  }
}

/// Several sources, one after the other.
struct JoinedBytes: ByteSource {
  private let parts: [any ByteSource]
  let count: Int

  init(_ parts: [any ByteSource]) { (self.parts, count) = (parts, parts.reduce(0) { $0 + $1.count }) }

  var knownDigest: SHA256Digest? { nil }

  func read(at offset: Int, upTo limit: Int) throws -> [UInt8] {
    var rest: Int = offset
    for part in parts {
      if rest < part.count { return try part.read(at: rest, upTo: limit) }
      rest -= part.count
    }
    preconditionFailure("a read at \(offset) of \(count) bytes")
  }
}
