// The building blocks of the formats for messages and stored values. Each whole message or value begins with a version byte.
import Runtime

/// Why a message or a stored value was rejected.
public enum RecordFormatError: Error, Equatable, Sendable {
  /// Written by a release with another format.
  case unsupportedVersion(UInt8)
  case malformed(ByteReadError)
}

protocol BinaryFormat {
  func encode(into writer: inout ByteWriter)
  init(from reader: inout ByteReader) throws(ByteReadError)
}

extension BinaryFormat {
  static var formatVersion: UInt8 { 1 }

  var encoded: [UInt8] {
    var writer: ByteWriter = ByteWriter(reserving: 64)
    writer.write(Self.formatVersion)
    encode(into: &writer)
    return writer.bytes
  }

  static func decode(_ bytes: [UInt8]) throws(RecordFormatError) -> Self {
    if let version = bytes.first, version != formatVersion { throw .unsupportedVersion(version) }
    // SAFETY: the reader checks every access, and decoded values copy what they keep.
    return try bytes.withUnsafeBytes { memory -> Result<Self, RecordFormatError> in
      var reader: ByteReader = ByteReader(memory)
      do throws(ByteReadError) {
        try reader.skip(1)
        let value: Self = try Self(from: &reader)
        try reader.expectEnd()
        return .success(value)
      } catch {
        return .failure(.malformed(error))
      }
    }.get()
  }
}

extension ByteWriter {
  mutating func write(flag: Bool) { write(UInt8(flag ? 1 : 0)) }

  mutating func write<Item: BinaryFormat>(list: [Item]) {
    writeVarint(UInt64(list.count))
    for item in list { item.encode(into: &self) }
  }

  mutating func write<Item: BinaryFormat>(optional: Item?) {
    write(flag: optional != nil)
    optional?.encode(into: &self)
  }
}

extension ByteReader {
  func require(_ condition: Bool) throws(ByteReadError) {
    if !condition { throw .notAllowed(at: position) }
  }

  mutating func readFlag() throws(ByteReadError) -> Bool {
    let byte: UInt8 = try readUInt8()
    try require(byte <= 1)
    return byte == 1
  }

  /// An index, a term or a count. The bound keeps sums of two such numbers from overflowing.
  mutating func readNumber(in range: ClosedRange<UInt64> = 0...1 << 60) throws(ByteReadError) -> UInt64 {
    let number: UInt64 = try readVarint()
    try require(number >= range.lowerBound && number <= range.upperBound)
    return number
  }

  mutating func readPositive() throws(ByteReadError) -> UInt64 { try readNumber(in: 1...1 << 60) }

  mutating func readID() throws(ByteReadError) -> UInt64 {
    let id: UInt64 = try readUInt64()
    try require(id != 0)
    return id
  }

  mutating func readList<Item: BinaryFormat>() throws(ByteReadError) -> [Item] {
    let count: UInt64 = try readNumber(in: 0...UInt64(remaining))
    var items: [Item] = []
    while items.count < count { items.append(try Item(from: &self)) }
    return items
  }

  mutating func readOptional<Item: BinaryFormat>() throws(ByteReadError) -> Item? { try readFlag() ? try Item(from: &self) : nil }
}
