// The messages that the record stores of two nodes exchange.
import Runtime

/// The kinds of peer requests.
public enum RecordRequest: String, Sendable {
  /// Asks the owner to apply a `RecordCommit`.
  case commit
  /// Carries records. The response is sent when they are stored and served.
  case put
  /// Carries the sender's id and the header of a piece of an upload. The response is sent when the piece is fetched and stored.
  case announce
  /// Carries the digest of the sender's index. The response is empty if it matches, and otherwise has the digest of each bucket.
  case compare
  /// Carries bucket numbers. The response has the headers in them.
  case list
  /// Carries keys. The response has their records.
  case get
}

/// A change, with the state that it was computed from.
struct RecordCommit: Equatable, Sendable {
  /// Holds if the records with this key, or with this prefix, have not changed.
  struct Condition: Hashable, Sendable {
    var key: [UInt8]
    var isPrefix: Bool
    var fingerprint: UInt64
  }

  struct Write: Equatable, Sendable {
    var key: [UInt8]
    /// Nil deletes the record.
    var value: [UInt8]?
  }

  var group: String
  var conditions: [Condition]
  var writes: [Write]

  var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(string: group)
    writer.writeVarint(UInt64(conditions.count))
    for condition in conditions {
      writer.writeLengthPrefixed(condition.key)
      writer.write(UInt8(condition.isPrefix ? 1 : 0))
      writer.write(condition.fingerprint)
    }
    for write in writes {
      writer.writeLengthPrefixed(write.key)
      writer.write(UInt8(write.value == nil ? 0 : 1))
      if let value = write.value { writer.writeLengthPrefixed(value) }
    }
    return writer.bytes
  }

  static func decode(_ bytes: [UInt8]) -> RecordCommit? {
    RecordWire.decode(bytes) { reader in
      var commit = RecordCommit(group: try reader.readString(limit: RecordHeader.keyBytesMax), conditions: [], writes: [])
      for _ in 0..<(try reader.readVarint()) {
        let key: [UInt8] = Array(try reader.readLengthPrefixed(limit: .max))
        commit.conditions.append(Condition(key: key, isPrefix: try reader.readUInt8() == 1, fingerprint: try reader.readUInt64()))
      }
      while !reader.isAtEnd {
        let key: [UInt8] = Array(try reader.readLengthPrefixed(limit: 2 * RecordHeader.keyBytesMax))
        let value: [UInt8]? = try reader.readUInt8() == 1 ? Array(try reader.readLengthPrefixed(limit: StoredRecord.valueBytesMax)) : nil
        commit.writes.append(Write(key: key, value: value))
      }
      return commit
    }
  }
}

/// The owner's response to a commit.
enum CommitResult: Equatable, Sendable {
  case done
  /// A condition does not hold. Nothing was changed.
  case stale
  /// The node does not consider itself the owner, because the membership is changing. Nothing was changed.
  case notOwner
  case failed(ControlError)

  var bytes: [UInt8] {
    switch self {
    case .done: [0]
    case .stale: [1]
    case .notOwner: [2]
    case .failed(let error): [error.status == 503 ? 3 : 4] + error.message.utf8
    }
  }

  init?(_ bytes: [UInt8]) {
    let message = String(decoding: bytes.dropFirst(), as: UTF8.self)
    switch bytes.first {
    case 0: self = .done
    case 1: self = .stale
    case 2: self = .notOwner
    case 3: self = .failed(.unavailable(message))
    case 4: self = .failed(.limitExceeded(message))
    default: return nil
    }
  }
}

/// Lists of items, one after the other. Decoding returns nil for damaged bytes.
public enum RecordWire {
  /// The most that a message carries, and therefore the most that one change writes.
  public static let batchBytesMax: Int = 48 << 20

  static func decode<Value>(_ bytes: [UInt8], _ read: (inout ByteReader) throws -> Value) -> Value? {
    // SAFETY: the array outlives the call, and `read` copies what it keeps.
    bytes.withUnsafeBytes { bytes in
      var reader = ByteReader(bytes)
      return try? read(&reader)
    }
  }

  static func list<Item>(_ bytes: [UInt8], _ read: (inout ByteReader) throws -> Item) -> [Item]? {
    decode(bytes) { reader in
      var items: [Item] = []
      while !reader.isAtEnd { items.append(try read(&reader)) }
      return items
    }
  }

  static func bytes<Item>(of items: [Item], _ write: (Item, inout ByteWriter) -> Void) -> [UInt8] {
    var writer = ByteWriter()
    for item in items { write(item, &writer) }
    return writer.bytes
  }

  public static func bytes(of records: [StoredRecord]) -> [UInt8] {
    bytes(of: records) { record, writer in
      record.header.encode(into: &writer)
      writer.write(bytes: record.value)
    }
  }

  public static func records(_ bytes: [UInt8]) -> [StoredRecord]? {
    list(bytes) { reader in
      let header = try RecordHeader(from: &reader)
      return StoredRecord(header: header, value: Array(try reader.readBytes(header.byteCount ?? 0)))
    }
  }
}
