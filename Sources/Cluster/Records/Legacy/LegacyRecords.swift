// The records that release 0.2.0 stored. A node serves them, and keeps their format, until its whole cluster is upgraded.
//
//   h KEY  a `LegacyHeader`
//   v KEY  the value; `blob/DIGEST/NUMBER` holds a piece of an upload
import Runtime

final class LegacyRecords: Sendable {
  typealias Record = (header: LegacyHeader, value: [UInt8])

  private struct State {
    /// With deleted records.
    var headers: [RecordKey: LegacyHeader] = [:]
    var table: RecordTable = RecordTable()
    /// The XOR of the fingerprints in each bucket.
    var digests: [UInt64] = Array(repeating: 0, count: LegacyHeader.bucketCount)

    mutating func insert(_ header: LegacyHeader) {
      digests[header.bucket] ^= header.fingerprint ^ (headers.updateValue(header, forKey: header.key)?.fingerprint ?? 0)
      table[header.key] = header.byteCount.map { RecordSummary(key: header.key, version: header.fingerprint, byteCount: $0) }
    }
  }

  private static let headerTag: [UInt8] = [UInt8(ascii: "h")]
  private static let valueTag: [UInt8] = [UInt8(ascii: "v")]

  private let disk: any RecordDisk
  private let state: Locked<State> = Locked(State())
  /// Held while values are read or written, so that they fit their headers.
  private let access: Locked<Void> = Locked(())

  init(_ disk: any RecordDisk) throws {
    self.disk = disk
    try load()
  }

  func load() throws {
    var loaded: State = State()
    for pair in try disk.view().scan(from: LegacyRecords.headerTag, to: StorageLayout.end(of: LegacyRecords.headerTag), bytesMax: .max) {
      guard let header = WireList.decode(pair.value, LegacyHeader.read)?.first else { throw DamagedStorageError("a header is damaged") }
      loaded.insert(header)
    }
    state.withLock { [loaded] in $0 = loaded }
  }

  var isEmpty: Bool { state.withLock { $0.headers.isEmpty } }
  var headers: [LegacyHeader] { state.withLock { Array($0.headers.values) } }
  var digest: UInt64 { isEmpty ? 0 : digests.reduce(0, ^) }
  var digests: [UInt64] { state.withLock { $0.digests } }

  func withTable<Result: Sendable>(_ read: (RecordTable) -> Result) -> Result { state.withLock { read($0.table) } }

  func isNewer(_ header: LegacyHeader) -> Bool { state.withLock { $0.headers[header.key] }.map { $0.stamp < header.stamp } ?? true }

  /// Also returns a deleted record.
  func record(_ key: RecordKey) throws -> Record? { try access.withLock { _ in try read(key) } }

  func stampedValue(_ key: String) throws -> StampedValue? {
    guard let (header, value) = try record(RecordKey(key)), header.byteCount != nil else { return nil }
    return StampedValue(stamp: header.stamp.converted, content: value)
  }

  private func read(_ key: RecordKey) throws -> Record? {
    guard let header = state.withLock({ $0.headers[key] }) else { return nil }
    guard header.byteCount != nil else { return (header, []) }
    guard let value = try disk.view().value(of: LegacyRecords.valueTag + key.bytes), value.count == header.byteCount else {
      throw DamagedStorageError("the value of \(key) is missing or has the wrong size")
    }
    return (header, value)
  }

  // MARK: uploads

  static func piece(key: String) -> CodePiece? {
    guard key.hasPrefix(UploadManifest.prefix), let numbered = CodePiece(String(key.dropFirst(UploadManifest.prefix.count))) else {
      return nil
    }
    return CodePiece(numbered.digest, offset: numbered.offset * CodePiece.bytesMax)
  }

  private static func key(of piece: CodePiece) -> String { "\(UploadManifest.key(piece.digest))/\(piece.offset / CodePiece.bytesMax)" }

  func contains(_ piece: CodePiece) -> Bool { withTable { $0[RecordKey(LegacyRecords.key(of: piece))] != nil } }
  func content(of piece: CodePiece) throws -> [UInt8]? { try stampedValue(LegacyRecords.key(of: piece))?.content }

  // MARK: writing

  /// Takes over another node's newer versions, by the rule of release 0.2.0: of two concurrent versions, the loser becomes a conflict.
  func merge(_ incoming: [Record]) throws {
    try access.withLock { _ in
      var written: [Record] = incoming.filter { isNewer($0.header) }
      for record in incoming where !record.header.key.hasPrefix(RecordKey(RecordConflict.prefix)) {
        guard let own = try read(record.header.key), own.value != record.value, !own.header.isKnown(to: record.header.stamps),
          !record.header.isKnown(to: own.header.stamps)
        else { continue }
        let (loser, value): Record = isNewer(record.header) ? own : record
        let conflict: LegacyHeader = LegacyHeader(key: RecordKey(loser.conflictKey), stamps: [loser.stamp], byteCount: value.count)
        if isNewer(conflict) { written.append((conflict, value)) }
      }
      var batch: StorageBatch = StorageBatch(needsSync: true)
      for (header, value) in written {
        let valueKey: [UInt8] = LegacyRecords.valueTag + header.key.bytes
        batch.operations.append(
          .put(key: LegacyRecords.headerTag + header.key.bytes, value: WireList.encode([header]) { $0.encode(into: &$1) }))
        batch.operations.append(header.byteCount == nil ? .delete(key: valueKey) : .put(key: valueKey, value: value))
      }
      if !written.isEmpty { try disk.write(batch) }
      state.withLock { [written] in for record in written { $0.insert(record.header) } }
    }
  }

  func removeAll() throws {
    try access.withLock { _ in
      let tags: [[UInt8]] = [LegacyRecords.headerTag, LegacyRecords.valueTag]
      try disk.write(StorageBatch(operations: tags.map { .deleteRange(start: $0, end: StorageLayout.end(of: $0)) }, needsSync: true))
      state.withLock { $0 = State() }
    }
  }

  func compact() { disk.compact() }
}
