// Reading records, and collecting the reads and writes of one change.
import Records
import Runtime

public protocol RecordReader {
  func bytes(_ key: String) throws -> [UInt8]?
  /// Sorted.
  func keys(prefix: String) -> [String]
}

extension RecordReader {
  /// A record that holds JSON.
  public func read(_ key: String) throws -> JSONValue? {
    guard let bytes = try bytes(key) else { return Optional<JSONValue>.none }
    return try JSONValue.parse(bytes, limits: JSONLimits(depthMax: 256, bytesMax: .max, valuesMax: .max))
  }

  /// All JSON records under a prefix, sorted by key.
  public func readAll(prefix: String) throws -> [JSONValue] { try keys(prefix: prefix).compactMap(read) }
}

/// Sees its own writes. They are applied only if nothing that was read has changed.
public final class RecordTransaction: RecordReader {
  private static let keyBytesMax: Int = 2_048

  private let draft: RecordDraft
  private var recordGuard: RecordGuard?

  init(_ draft: RecordDraft) { self.draft = draft }

  /// Runs a change. With a guard, it checks what the deployer reads and writes.
  func run<Result>(under recordGuard: RecordGuard?, _ body: (RecordTransaction) throws -> Result) throws -> Result {
    self.recordGuard = recordGuard
    defer { self.recordGuard = nil }
    let result: Result = try body(self)
    if let recordGuard { try RecordWriteCheck(recordGuard: recordGuard, transaction: self).run() }
    return result
  }

  /// The new values, sorted by key. Nil is a deletion.
  var changes: [(key: String, bytes: [UInt8]?)] { draft.changes }

  public func bytes(_ key: String) throws -> [UInt8]? {
    if let written = draft.written(key) { return written }
    guard let recordGuard else { return try storedBytes(key) }
    return try recordGuard.shown(key, storedBytes(key))
  }

  /// The value before this transaction.
  func storedBytes(_ key: String) throws -> [UInt8]? { try draft.stored(key) }

  public func keys(prefix: String) -> [String] {
    draft.keys(prefix: prefix).filter { draft.written($0) != nil || recordGuard?.admits($0) != false }
  }

  public func write(_ key: String, _ value: JSONValue) { write(key, bytes: value.serialized()) }

  public func write(_ key: String, bytes: [UInt8]) { draft.write(key, bytes) }

  public func delete(_ key: String) { draft.write(key, nil) }

  func checkLimits() throws {
    for case (let key, let bytes?) in changes where key.utf8.count > Self.keyBytesMax || bytes.count > StampedValue.contentBytesMax {
      throw ControlError.limitExceeded(
        "The change is too large. A name has at most \(Self.keyBytesMax) bytes, and a stored resource at most "
          + "\(StampedValue.contentBytesMax >> 20) MiB.")
    }
  }
}
