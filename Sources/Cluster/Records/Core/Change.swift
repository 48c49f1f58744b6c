// A change to the records: conditions and writes, which one log entry carries and every node evaluates in the same way.
import Glibc
import Runtime

/// UTF-8, compared byte by byte. `String` would treat different encodings of one character as equal.
public struct RecordKey: Hashable, Comparable, Sendable, ExpressibleByStringLiteral, CustomStringConvertible {
  public static let bytesMax: Int = 4_096

  let bytes: [UInt8]

  public init(_ name: String) { bytes = Array(name.utf8) }
  /// Only for the bounds of ranges, which need not be UTF-8.
  init(bytes: [UInt8]) { self.bytes = bytes }
  public init(stringLiteral name: String) { self.init(name) }

  public var description: String { String(decoding: bytes, as: UTF8.self) }

  public static func < (left: RecordKey, right: RecordKey) -> Bool {
    let order: Int32 = memcmp(left.bytes, right.bytes, min(left.bytes.count, right.bytes.count))
    return order == 0 ? left.bytes.count < right.bytes.count : order < 0
  }

  func hasPrefix(_ prefix: RecordKey) -> Bool { bytes.count >= prefix.bytes.count && memcmp(bytes, prefix.bytes, prefix.bytes.count) == 0 }
}

public struct Change: Equatable, Sendable {
  /// 16 MiB, and space for a `RecordStamp`.
  public static let valueBytesMax: Int = (16 << 20) + 4_096
  public static let bytesMax: Int = 48 << 20

  /// A record's version is the index of the entry that last wrote it.
  public enum Condition: Hashable, Sendable {
    /// Version 0 requires that the record does not exist.
    case record(RecordKey, version: UInt64)
    /// Any write under the prefix raises the newest version, and deletions alone lower the count.
    case prefix(RecordKey, count: UInt64, newestVersion: UInt64)
  }

  public struct Write: Equatable, Sendable {
    public let key: RecordKey
    /// Nil deletes the record.
    public let value: [UInt8]?
  }

  /// What the store may grow to. It is part of the change, so that nodes of different releases decide alike.
  public struct Quota: Equatable, Sendable {
    public var records: UInt64 = 200_000
    public var bytes: UInt64 = 8 << 30

    public init() {}
  }

  public let conditions: [Condition]
  /// Sorted by key.
  public let writes: [Write]
  public let quota: Quota

  public init(conditions: [Condition], writes: [RecordKey: [UInt8]?], quota: Quota = Quota()) {
    self.conditions = conditions
    self.writes = writes.map { Write(key: $0.key, value: $0.value) }.sorted { $0.key < $1.key }
    self.quota = quota
  }

  /// At least the encoded size of the conditions and writes.
  var byteCount: Int {
    conditions.reduce(0) { $0 + 24 + $1.key.bytes.count } + writes.reduce(0) { $0 + 8 + $1.key.bytes.count + ($1.value?.count ?? 0) }
  }

  var isWithinLimits: Bool {
    byteCount <= Change.bytesMax && conditions.allSatisfy { $0.key.bytes.count <= RecordKey.bytesMax }
      && writes.allSatisfy { $0.key.bytes.count <= RecordKey.bytesMax && $0.value?.count ?? 0 <= Change.valueBytesMax }
  }
}

extension RecordKey: BinaryFormat {
  func encode(into writer: inout ByteWriter) { writer.writeLengthPrefixed(bytes) }

  init(from reader: inout ByteReader) throws(ByteReadError) { self.init(try reader.readString(limit: RecordKey.bytesMax)) }
}

extension Change.Condition: BinaryFormat {
  var key: RecordKey {
    switch self {
    case .record(let key, _), .prefix(let key, _, _): key
    }
  }

  func encode(into writer: inout ByteWriter) {
    key.encode(into: &writer)
    switch self {
    case .record(_, let version):
      writer.write(flag: false)
      writer.writeVarint(version)
    case .prefix(_, let count, let newestVersion):
      writer.write(flag: true)
      writer.writeVarint(count)
      writer.writeVarint(newestVersion)
    }
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    let key: RecordKey = try RecordKey(from: &reader)
    if try reader.readFlag() {
      self = .prefix(key, count: try reader.readVarint(), newestVersion: try reader.readVarint())
    } else {
      self = .record(key, version: try reader.readVarint())
    }
  }
}

extension Change.Write: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    key.encode(into: &writer)
    writer.write(flag: value != nil)
    if let value { writer.writeLengthPrefixed(value) }
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    key = try RecordKey(from: &reader)
    value = try reader.readFlag() ? Array(try reader.readLengthPrefixed(limit: Change.valueBytesMax)) : nil
  }
}

extension Change: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    writer.write(list: conditions)
    writer.write(list: writes)
    writer.writeVarint(quota.records)
    writer.writeVarint(quota.bytes)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    conditions = try reader.readList()
    writes = try reader.readList()
    var quota: Quota = Quota()
    quota.records = try reader.readVarint()
    quota.bytes = try reader.readVarint()
    self.quota = quota
    try reader.require(byteCount <= Change.bytesMax && zip(writes, writes.dropFirst()).allSatisfy { $0.key < $1.key })
  }
}
