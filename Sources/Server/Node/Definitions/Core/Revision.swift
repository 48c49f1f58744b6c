// Owns what an API is deployed as, as bytes that are the same on every node: its settings and its documents. Hashing and keeping them is
// the store's; what they mean is Deployments'.
import Runtime

/// SHA-256 of a revision's bytes, by which it is named everywhere.
typealias RevisionDigest = SHA256Digest

extension RevisionDigest {
  /// Nil for another number of bytes than 32.
  init?(bytes: [UInt8]) {
    guard bytes.count == RevisionDigest.byteCount else { return nil }
    self.init(bytes)
  }

  /// The first twelve digits, for people.
  var short: String { String(description.prefix(12)) }

  /// The first eight bytes: enough to tell the revisions of one API apart.
  var mark: UInt64 { head }
}

extension ByteReader {
  /// Decodes a value that holds no view of the bytes.
  static func decode<Value>(_ bytes: [UInt8], _ read: (inout ByteReader) throws(ByteReadError) -> Value) throws(ByteReadError) -> Value {
    // SAFETY: the array outlives the call; what is read is copied out of it.
    try bytes.withUnsafeBytes { bytes in
      var reader: ByteReader = ByteReader(bytes)
      return Result { () throws(ByteReadError) -> Value in try read(&reader) }
    }.get()
  }

  /// Nil if the field is empty.
  mutating func readDigest() throws(ByteReadError) -> RevisionDigest? {
    let bytes: [UInt8] = Array(try readLengthPrefixed(limit: RevisionDigest.byteCount))
    guard bytes.isEmpty || bytes.count == RevisionDigest.byteCount else { throw .notAllowed(at: position) }
    return RevisionDigest(bytes: bytes)
  }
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
    self = try ByteReader.decode(bytes) { reader throws(ByteReadError) -> Revision in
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
}
