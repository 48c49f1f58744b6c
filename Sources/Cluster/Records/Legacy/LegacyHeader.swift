// The version of a record of release 0.2.0, as that release stores and sends it.
import Runtime

/// Of two versions of a record, the one with the later stamp won.
struct LegacyStamp: Hashable, Comparable, Sendable {
  var milliseconds: UInt64
  /// `NAME/ID`.
  var writer: String

  var converted: RecordStamp {
    RecordStamp(milliseconds: milliseconds, nodeName: String(writer[..<(writer.lastIndex(of: "/") ?? writer.endIndex)]))
  }

  static func < (left: LegacyStamp, right: LegacyStamp) -> Bool { (left.milliseconds, left.writer) < (right.milliseconds, right.writer) }

  func encode(into bytes: inout ByteWriter) {
    bytes.writeVarint(milliseconds)
    bytes.write(string: writer)
  }

  static func read(_ reader: inout ByteReader) throws(ByteReadError) -> LegacyStamp {
    LegacyStamp(milliseconds: min(try reader.readVarint(), 1 << 62), writer: try reader.readString(limit: 1_024))
  }
}

struct LegacyHeader: Equatable, Sendable {
  static let bucketCount: Int = 256

  let key: RecordKey
  /// This write, and then the last write of each other node that it builds on.
  let stamps: [LegacyStamp]
  /// Nil for a deleted record.
  let byteCount: Int?

  var stamp: LegacyStamp { stamps[0] }
  var fingerprint: UInt64 { StableHash.hash("\(key)\n\(stamp.writer)", seed: stamp.milliseconds) }
  var keyHash: UInt64 { StableHash.hash(key.description) }
  var bucket: Int { Int(keyHash % UInt64(LegacyHeader.bucketCount)) }
  /// Where the value is stored for the operator if it loses.
  var conflictKey: String { "\(RecordConflict.prefix)\(String(fingerprint, radix: 36))/\(key)" }

  /// Whether this write is among those that `history` includes.
  func isKnown(to history: [LegacyStamp]) -> Bool {
    history.contains { $0.writer == stamp.writer && $0.milliseconds >= stamp.milliseconds }
  }

  func encode(into writer: inout ByteWriter) {
    key.encode(into: &writer)
    writer.writeVarint(byteCount.map { UInt64($0) + 1 } ?? 0)
    writer.writeVarint(UInt64(stamps.count - 1))
    for stamp in stamps { stamp.encode(into: &writer) }
  }

  static func read(_ reader: inout ByteReader) throws(ByteReadError) -> LegacyHeader {
    let key: RecordKey = try RecordKey(from: &reader)
    let size: UInt64 = try reader.readNumber(in: 0...UInt64(StampedValue.contentBytesMax + 1))
    var stamps: [LegacyStamp] = []
    for _ in 0...(try reader.readNumber(in: 0...64)) { stamps.append(try LegacyStamp.read(&reader)) }
    return LegacyHeader(key: key, stamps: stamps, byteCount: size == 0 ? nil : Int(size - 1))
  }
}

/// A version of a record that release 0.2.0 acknowledged or stored, and that lost against another one.
public struct RecordConflict: Sendable, Equatable {
  /// The losing value is stored under this prefix until an operator deletes it. A lost deletion has an empty value.
  public static let prefix: String = "conflict/"

  /// The key under which the losing value is stored.
  public let id: String

  public init(id: String) { self.id = id }

  /// Names the conflict for operators.
  public var shortID: String { String(id.dropFirst(RecordConflict.prefix.count).prefix { $0 != "/" }) }
  public var key: String { String(id.split(separator: "/", maxSplits: 2).last ?? "") }
}
