// Owns what an API is deployed as, as bytes that are the same on every node: its settings and its documents. Hashing and keeping them is
// the store's; what they mean is Deployments'.
import Runtime

/// SHA-256 of a revision's bytes, by which it is named everywhere.
struct RevisionDigest: Hashable, Comparable, Sendable, CustomStringConvertible {
  static let byteCount = 32

  let bytes: [UInt8]

  /// nil for another number of bytes.
  init?(_ bytes: [UInt8]) {
    guard bytes.count == RevisionDigest.byteCount else { return nil }
    self.bytes = bytes
  }

  /// From what `description` says.
  init?(text: String) {
    let digits = Array(text.utf8)
    guard digits.count == 2 * RevisionDigest.byteCount else { return nil }
    var bytes: [UInt8] = []
    for at in stride(from: 0, to: digits.count, by: 2) {
      guard let byte = UInt8(String(decoding: digits[at...at + 1], as: UTF8.self), radix: 16) else { return nil }
      bytes.append(byte)
    }
    self.bytes = bytes
  }

  static func < (left: RevisionDigest, right: RevisionDigest) -> Bool { left.bytes.lexicographicallyPrecedes(right.bytes) }

  /// 64 hexadecimal digits.
  var description: String { RevisionDigest.hex(bytes[...]) }

  /// The first twelve digits, for people.
  var short: String { RevisionDigest.hex(bytes.prefix(6)) }

  private static func hex(_ bytes: ArraySlice<UInt8>) -> String {
    var digits: [UInt8] = []
    for byte in bytes { digits += [byte >> 4, byte & 15].map { $0 + ($0 < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10) } }
    return String(decoding: digits, as: UTF8.self)
  }

  /// The first eight bytes: enough to tell the revisions of one API apart.
  var mark: UInt64 { bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) } }
}

/// What one API is deployed as. Immutable; equal settings and documents are one revision.
struct Revision: Sendable, Equatable {
  /// Of all its documents and settings together.
  static let bytesMax = 24 << 20
  /// Version 2 adds `stack`. A revision without one is still written as version 1, so that it keeps its digest.
  private static let format: UInt8 = 1
  private static let stackFormat: UInt8 = 2

  /// What the configuration gives for the API, as JSON, with the number of a document in the place of each file's name.
  let settings: String
  let documents: [[UInt8]]
  /// For an API of a stack: the text of its `StackPart`.
  let stack: String?

  init(settings: String, documents: [[UInt8]], stack: String? = nil) {
    self.stack = stack
    self.settings = settings
    self.documents = documents
  }

  var bytes: [UInt8] {
    var writer = ByteWriter(reserving: documents.reduce(settings.utf8.count + 64) { $0 + $1.count })
    writer.write(stack == nil ? Revision.format : Revision.stackFormat)
    writer.write(string: settings)
    writer.writeVarint(UInt64(documents.count))
    for document in documents { writer.writeLengthPrefixed(document) }
    if let stack { writer.write(string: stack) }
    return writer.bytes
  }

  /// - Throws: also for a revision of a later version, whose settings may mean more than is known here.
  init(_ bytes: [UInt8]) throws(ByteReadError) {
    // SAFETY: the array outlives the call; what is read is copied out of it.
    let read = bytes.withUnsafeBytes { bytes in
      Result { () throws(ByteReadError) -> Revision in
        var reader = ByteReader(bytes)
        let format = try reader.readUInt8()
        guard format == Revision.format || format == Revision.stackFormat else { throw .notAllowed(at: 0) }
        let settings = try reader.readString(limit: Revision.bytesMax)
        let count = try reader.readVarint()
        guard count <= UInt64(reader.remaining) else { throw .overLimit(at: reader.position) }
        var documents: [[UInt8]] = []
        for _ in 0..<count { documents.append(Array(try reader.readLengthPrefixed(limit: Revision.bytesMax))) }
        let stack = format == Revision.stackFormat ? try reader.readString(limit: Revision.bytesMax) : nil
        try reader.expectEnd()
        return Revision(settings: settings, documents: documents, stack: stack)
      }
    }
    self = try read.get()
  }
}
