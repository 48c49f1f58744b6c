// Converts the records of release 0.2.0. The founder starts the cluster with them, and then each node removes its old copy.
import Runtime

enum LegacyImport {
  /// For `ClusterTransition.found`. Empty if there are no such records.
  static func writes(_ legacy: LegacyRecords) throws -> [RecordKey: [UInt8]?] {
    let headers: [LegacyHeader] = legacy.headers
    guard let newest = headers.map(\.stamp).max() else { return [:] }
    var writes: [RecordKey: [UInt8]?] = [:]
    for header in headers where LegacyRecords.piece(key: header.key.description) == nil {
      if let value = try legacy.stampedValue(header.key.description) { writes[header.key] = value.encoded }
    }
    let newestFirst: [LegacyHeader] = headers.sorted { $0.stamp > $1.stamp }
    writes[ClusterRecord.imported] = WireList.encode(
      newestFirst.prefix(Change.valueBytesMax / 16).flatMap { [$0.keyHash, $0.stamp.milliseconds] })
    writes[ClusterRecord.changed] = StampedValue(stamp: newest.converted, content: Array(String(legacy.digest).utf8)).encoded
    return writes
  }

  /// Moves the pieces of uploads and removes the rest. Writes that the founder did not know are stored as conflicts first.
  static func retire(in replica: RecordReplica, log: RecordLog) throws {
    let (records, legacy): (LocalRecords, LegacyRecords) = (replica.records, replica.records.legacy)
    guard records.status.isEstablished, !legacy.isEmpty else { return }
    let list: [UInt8] = try records.view.record(ClusterRecord.imported)?.value ?? []
    let imported: [UInt64: UInt64] = Dictionary(
      WireList.decode(list) { (try $0.readUInt64(), try $0.readUInt64()) } ?? [], uniquingKeysWith: max)
    for header in legacy.headers {
      let key: String = header.key.description
      if let piece = LegacyRecords.piece(key: key), header.byteCount != nil, try records.manifest(piece.digest) != nil {
        _ = try replica.uploads.inventory.store(piece) { try legacy.content(of: piece) }
      }
      guard !key.hasPrefix(UploadManifest.prefix), imported[header.keyHash] ?? 0 < header.stamp.milliseconds,
        records.summary(header.conflictKey) == nil,
        case let content = try legacy.stampedValue(key)?.content, try content != records.value(key)?.content
      else { continue }
      let draft: RecordDraft = try replica.draft()
      draft.write(header.conflictKey, content ?? [], stamp: header.stamp.converted)
      guard try replica.commit(draft) != nil else { return }
      log(.error, "the cluster was upgraded without this node's version of a record; it is stored under /conflicts", key)
    }
    try legacy.removeAll()
    // The view of the records holds on to the deleted values until the next write replaces it.
    replica.refreshView()
    legacy.compact()
  }
}
