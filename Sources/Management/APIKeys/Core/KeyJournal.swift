// The bytes of the two files that hold API keys. The snapshot is a sequence of register entries. The journal is a header and a sequence
// of records, one for each write: the length, its complement, the entries, and their hash.
import Gossip
import Runtime

enum KeyJournal {
  static let header: [UInt8] = Array("TGKEYJ1\n".utf8)
  private static let sectorBytes: Int = 512

  static func encode(_ entries: some Sequence<RegisterEntry>) -> [UInt8] {
    var writer = ByteWriter()
    for entry in entries { entry.encode(into: &writer) }
    return writer.bytes
  }

  /// - Returns: nil if the bytes are damaged.
  static func decode(_ bytes: [UInt8]) -> [RegisterEntry]? {
    // SAFETY: the array outlives the call; entries copy what they hold.
    bytes.withUnsafeBytes { try? entries(in: $0) }
  }

  static func record(_ entries: some Sequence<RegisterEntry>) -> [UInt8] {
    let content = encode(entries)
    var writer = ByteWriter(reserving: content.count + 16)
    writer.write(UInt32(content.count))
    writer.write(~UInt32(content.count))
    writer.write(bytes: content)
    // SAFETY: the array outlives the call, which reads within its bounds.
    writer.write(content.withUnsafeBytes { StableHash.hash($0) })
    return writer.bytes
  }

  /// Reads a journal. An incomplete last record is what a crash or a full disk leaves; it was never acknowledged and is ignored.
  /// - Returns: the entries in order and the length of the intact part, or nil if a record is damaged.
  static func replay(_ bytes: [UInt8]) -> (entries: [RegisterEntry], length: Int)? {
    guard bytes.starts(with: header) else { return header.starts(with: bytes) || bytes.allSatisfy { $0 == 0 } ? ([], 0) : nil }
    // SAFETY: the array outlives the call; entries copy what they hold.
    return bytes.withUnsafeBytes { all in
      var reader = ByteReader(all)
      var found: [RegisterEntry] = []
      guard (try? reader.skip(header.count)) != nil else { return nil }
      while true {
        let start = reader.position
        guard let length = try? reader.readUInt32(), let complement = try? reader.readUInt32() else { return (found, start) }
        guard length == ~complement else { return all[start...].allSatisfy { $0 == 0 } ? (found, start) : nil }
        guard let content = try? reader.readBytes(Int(length)), let hash = try? reader.readUInt64() else { return (found, start) }
        guard hash == StableHash.hash(content), let more = try? entries(in: content) else {
          return reader.isAtEnd && (hash == 0 || hasUnwrittenSector(all, from: start)) ? (found, start) : nil
        }
        found += more
      }
    }
  }

  /// After a power loss a file may have its full length, with zeros in the sectors that were not written.
  private static func hasUnwrittenSector(_ file: UnsafeRawBufferPointer, from start: Int) -> Bool {
    let first = (start + sectorBytes - 1) / sectorBytes * sectorBytes
    return stride(from: first, to: file.count, by: sectorBytes).contains { file[$0...].prefix(sectorBytes).allSatisfy { $0 == 0 } }
  }

  private static func entries(in bytes: UnsafeRawBufferPointer) throws(ByteReadError) -> [RegisterEntry] {
    var reader = ByteReader(bytes)
    var entries: [RegisterEntry] = []
    while !reader.isAtEnd { entries.append(try RegisterEntry(from: &reader)) }
    return entries
  }
}
