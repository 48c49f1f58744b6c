// Reads and writes the records of one S3 key. The current version has a record of its own, so most calls read no others.
import Runtime

struct StoredObject {
  private static let keysMax: Int = 10_000
  private static let versionsMax: Int = 1_000
  static let missing: ControlError = ControlError(404, "NoSuchKey", "The specified key does not exist.")

  let bucket: String
  let key: String

  var recordKey: String { "\(S3Service.objectPrefix)\(bucket)/\(key)" }
  private var historyKey: String { "\(S3Service.versionPrefix)\(bucket)/\(key)" }

  func history(in reader: any RecordReader) throws -> ObjectHistory {
    let current: [JSONValue] = try reader.read(recordKey).map { [$0] } ?? []
    let older: [JSONValue] = try reader.read(historyKey)?[at: "versions"].elements ?? []
    return ObjectHistory(entries: (current + older).map(ObjectVersion.init(json:)))
  }

  /// Nil if there is no such version, or if it is a delete marker.
  func read(version: String?, in reader: any RecordReader) throws -> ObjectVersion? {
    guard let version else { return try reader.read(recordKey, as: ObjectVersion.self) }
    return try history(in: reader).entries.first { $0.id == version && !$0.isMarker }
  }

  func edit<Result>(in transaction: RecordTransaction, _ change: (inout ObjectHistory) throws -> Result) throws -> Result {
    let old: ObjectHistory = try history(in: transaction)
    var new: ObjectHistory = old
    let result: Result = try change(&new)
    guard new.entries.count <= StoredObject.versionsMax else {
      throw ControlError(400, "QuotaExceeded", "A key has at most \(StoredObject.versionsMax) versions. Delete old ones by their ids.")
    }
    if new.current != old.current {
      if let current = new.current { transaction.write(recordKey, current.json) } else { transaction.delete(recordKey) }
    }
    if new.noncurrent != old.noncurrent {
      if new.noncurrent.isEmpty {
        transaction.delete(historyKey)
      } else {
        transaction.write(historyKey, ["versions": new.noncurrent.json])
      }
    }
    return result
  }

  /// Stores a new current version, and returns it.
  /// - Parameter attributes: from `ObjectAttributes`.
  func put(_ bytes: any ByteSource, entityTag: String, attributes: JSONValue, _ call: ControlCall) throws -> ObjectVersion {
    try requireRoom(call.store)
    let content: JSONValue = [
      "Size": JSONValue(bytes.count), "ETag": .string(entityTag), "blob": .string(try BlobStore(call.store).put(bytes)),
    ]
    return try call.change(recordKey) { transaction in
      let entry: ObjectVersion = ObjectVersion(json: try newEntry(transaction, call).json.merging(content).merging(attributes))
      try edit(in: transaction) { history in
        guard try StoredObject.meetsConditions(history.current, call) else { throw StoredObject.conditionFailed }
        history.add(entry)
      }
      return entry
    }
  }

  /// - Parameter versions: nil stands for the object itself.
  /// - Returns: for each, the entry that was removed or the delete marker that was added. Nil if there was nothing to delete.
  func delete(versions: [String?], in transaction: RecordTransaction, _ call: ControlCall) throws -> [ObjectVersion?] {
    let marker: ObjectVersion = try newEntry(transaction, call)
    return try edit(in: transaction) { (history: inout ObjectHistory) throws -> [ObjectVersion?] in
      guard try StoredObject.meetsConditions(history.current, call) else { throw StoredObject.conditionFailed }
      return versions.map { history.delete($0, marker: marker) }
    }
  }

  private static let conditionFailed: ControlError = ControlError(
    412, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold")

  /// Throws if `If-Match` fails, and returns false if `If-None-Match` does (RFC 9110 §13.2.2).
  static func meetsConditions(_ entry: ObjectVersion?, _ call: ControlCall) throws -> Bool {
    func matches(_ header: String) -> Bool {
      guard let tag = entry?.entityTag else { return false }
      return header.split { ", \"".contains($0) }.contains { $0 == "*" || "\"\($0)\"" == tag }
    }
    guard call.header("if-match").map(matches) != false else { throw conditionFailed }
    return call.header("if-none-match").map(matches) != true
  }

  private func newEntry(_ transaction: RecordTransaction, _ call: ControlCall) throws -> ObjectVersion {
    var entry: ObjectVersion = ObjectVersion(json: ["Key": .string(key), "LastModified": .string(call.time.rfc3339)])
    entry.modified = call.time.imfFixdate
    entry.versionID = try S3Service.bucket(bucket, in: transaction).versioning.map {
      $0 == .enabled ? ControlCall.randomID(32) : ObjectHistory.nullID
    }
    return entry
  }

  private func requireRoom(_ store: RecordStore) throws {
    let count: Int = max(store.count(prefix: S3Service.objectPrefix), store.count(prefix: S3Service.versionPrefix))
    guard count < StoredObject.keysMax || store.header(recordKey) != nil else {
      throw ControlError(400, "QuotaExceeded", "There are at most \(StoredObject.keysMax) objects. Delete old artifacts and versions.")
    }
  }
}
