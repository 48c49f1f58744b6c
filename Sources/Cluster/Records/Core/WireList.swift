// Items one after the other, without a count or a version.
import Runtime

enum WireList {
  /// Nil for damaged bytes.
  static func decode<Item>(_ bytes: [UInt8], _ read: (inout ByteReader) throws -> Item) -> [Item]? {
    // SAFETY: the array outlives the call, and `read` copies what it keeps.
    try? bytes.withUnsafeBytes { bytes in
      var (reader, items): (ByteReader, [Item]) = (ByteReader(bytes), [])
      while !reader.isAtEnd { items.append(try read(&reader)) }
      return items
    }
  }

  static func encode<Item>(_ items: [Item], _ write: (Item, inout ByteWriter) -> Void) -> [UInt8] {
    var writer: ByteWriter = ByteWriter()
    for item in items { write(item, &writer) }
    return writer.bytes
  }

  static func numbers(in bytes: [UInt8]) -> [UInt64]? { decode(bytes) { try $0.readUInt64() } }
  static func encode(_ numbers: [UInt64]) -> [UInt8] { encode(numbers) { $1.write($0) } }
}
