// Stores zip files and other uploads in the replicated records, by content. Objects, functions and layers share them.
import Proxy
import Runtime

public struct BlobStore: Sendable {
  /// Lambda's limit for unpacked code, which no useful zip file exceeds.
  static let blobBytesMax: Int = 256 << 20
  static let totalBytesMax: Int = 8 << 30
  static let pieceBytes: Int = CodePiece.bytesMax
  fileprivate static let prefix: String = "blob/"
  /// The records that can refer to a blob, each with a member called `blob`.
  private static let ownerPrefixes: [String] = [FunctionRecord.prefix, LayerCalls.prefix, S3Service.objectPrefix, S3Service.uploadPrefix]
  /// A blob is stored before the record that refers to it, so a new one is left alone.
  private static let graceSeconds: Int64 = 600

  private let store: RecordStore

  /// Uploads are shared among deployers. The guard applies to the records that refer to them.
  public init(_ store: RecordStore) { self.store = store.unguarded }

  /// Returns the digest by which the bytes are known.
  func put(_ bytes: any ByteSource) throws -> String {
    let digest: String = try bytes.digest().description
    let key: String = BlobStore.prefix + digest
    // One transaction, so that the blob cannot be collected between the check and the renewal.
    let isStored: Bool = try store.change(key) { transaction in
      guard try transaction.read(key)?.isTrue("complete") == true else { return false }
      transaction.write(key, BlobStore.manifest(size: bytes.count, isComplete: true))
      return true
    }
    if isStored { return digest }
    try collectGarbage()
    let used: Int = store.headers(prefix: BlobStore.prefix).reduce(0) { $0 + Int($1.byteCount ?? 0) }
    guard bytes.count <= BlobStore.blobBytesMax, used + bytes.count <= BlobStore.totalBytesMax else {
      throw ControlError.limitExceeded(
        "An upload has at most 256 MiB, and all uploads together at most 8 GiB. Delete old function versions or objects.")
    }
    try store.change(key) { $0.write(key, BlobStore.manifest(size: bytes.count, isComplete: false)) }
    var index: Int = 0
    try bytes.forEachPiece { piece in
      try store.write(piece: piece, key: "\(key)/\(index)")
      index += 1
    }
    try store.change(key) { $0.write(key, BlobStore.manifest(size: bytes.count, isComplete: true)) }
    return digest
  }

  /// Treats the blob as new, so that it outlasts a short time without references.
  func postponeCollection(of digest: String) throws {
    let key: String = BlobStore.prefix + digest
    try store.change(key) { transaction in
      guard let size = try transaction.read(key)?["size"]?.intValue else { return }
      transaction.write(key, BlobStore.manifest(size: Int(size), isComplete: true))
    }
  }

  /// Reads none of the content, but checks that all of it is on this node.
  public func open(_ digest: String) throws -> any ByteSource {
    let key: String = BlobStore.prefix + digest
    guard let size = try store.read(key)?["size"]?.intValue.map({ Int($0) }),
      stride(from: 0, to: size, by: BlobStore.pieceBytes).allSatisfy({ store.header("\(key)/\($0 / BlobStore.pieceBytes)") != nil })
    else { throw StoredBlob.missing(digest) }
    return StoredBlob(store: store, name: digest, count: size)
  }

  /// For another node. Nil if the piece is not stored here.
  public func read(_ piece: CodePiece) throws -> [UInt8]? {
    let (index, rest): (Int, Int) = piece.offset.quotientAndRemainder(dividingBy: BlobStore.pieceBytes)
    return rest == 0 ? try store.bytes("\(BlobStore.prefix)\(piece.digest)/\(index)") : nil
  }

  /// The piece that a record with this key holds.
  static func piece(key: String) -> CodePiece? {
    guard key.hasPrefix(prefix), let numbered = CodePiece(String(key.dropFirst(prefix.count))) else { return nil }
    return CodePiece(numbered.digest, offset: numbered.offset * pieceBytes)
  }

  /// The whole content. Check its size first.
  func read(_ digest: String) throws -> [UInt8] { try open(digest).readAll() }

  /// Deletes the blobs that nothing refers to any more.
  func collectGarbage() throws {
    let old: [String] = try store.keys(prefix: BlobStore.prefix).filter { try $0.count { $0 == "/" } == 1 && isOld(store.read($0)) }
    if old.isEmpty { return }
    var needed: Set<String> = []
    func collect(_ value: JSONValue) {
      if let digest = value[text: "blob"] { needed.insert(BlobStore.prefix + digest) }
      for child in value.elements + value.members.map(\.value) { collect(child) }
    }
    for prefix in BlobStore.ownerPrefixes { try store.readAll(prefix: prefix).forEach(collect) }
    for key in old where !needed.contains(key) {
      try store.change(key) { transaction in
        guard isOld(try transaction.read(key)) else { return }
        for piece in transaction.keys(prefix: key) { transaction.delete(piece) }
      }
    }
  }

  private func isOld(_ manifest: JSONValue?) -> Bool {
    manifest?["stored"]?.intValue.map { $0 + BlobStore.graceSeconds < Int64(SystemTime().wall().secondsSinceEpoch) } ?? false
  }

  private static func manifest(size: Int, isComplete: Bool) -> JSONValue {
    ["size": JSONValue(size), "complete": .bool(isComplete), "stored": JSONValue(SystemTime().wall().secondsSinceEpoch)]
  }
}

/// A blob's content, read one record at a time.
private struct StoredBlob: ByteSource {
  let store: RecordStore
  let name: String
  let count: Int

  var knownDigest: SHA256Digest? { SHA256Digest(hex: name) }

  static func missing(_ digest: String) -> ControlError { .unavailable("The upload \(digest) is not on this node yet. Try again.") }

  func read(at offset: Int, upTo limit: Int) throws -> [UInt8] {
    let (index, start): (Int, Int) = offset.quotientAndRemainder(dividingBy: BlobStore.pieceBytes)
    guard let piece = try store.bytes("\(BlobStore.prefix)\(name)/\(index)"), start < piece.count else { throw StoredBlob.missing(name) }
    return start == 0 && piece.count <= limit ? piece : Array(piece[start...].prefix(limit))
  }
}
