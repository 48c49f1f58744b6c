// A database whose values are encrypted under the node's storage key, if it has one. The keys of records stay readable.
import Cache
import Config
import Gossip
import Records
import Runtime

public final class SealedDatabase: Sendable {
  public typealias Record = (key: [UInt8], value: [UInt8])

  /// A database that holds secrets.
  public struct Store: Sendable {
    /// Relative to `node.data`.
    public let name: String
    /// The record whose first byte is the format version. It is never encrypted.
    public let markerKey: [UInt8]
    let opening: RecordDatabase.Opening
    var hasLargeValues: Bool = false
    /// Small, because each backup replays the write-ahead log.
    var bufferBytes: Int = 2 << 20

    public static let definitions: Store = Store(name: "definitions", markerKey: Array("ledger".utf8), opening: .lenient)
    public static let controlPlane: Store = Store(name: "control-plane", markerKey: StoredFormat.formatKey, opening: .strict)
    public static let events: Store = Store(name: "events", markerKey: StoredFormat.formatKey, opening: .strict, bufferBytes: 8 << 20)
    public static let uploads: Store = Store(name: "uploads", markerKey: StoredFormat.formatKey, opening: .strict, hasLargeValues: true)
  }

  /// The record under `Store.markerKey`. In format 2, a line that lists the forms precedes what the record holds in format 1.
  struct Marker {
    private static let sealedVersion: UInt8 = 2
    private static let lineEnd: UInt8 = 0x0A

    /// The forms that values may have. There are several only while the database is converted.
    var forms: [StorageKeys.Form] = [.plain]
    var content: [UInt8] = []

    init(forms: [StorageKeys.Form], content: [UInt8]) { (self.forms, self.content) = (forms, content) }

    init(_ store: Store, in database: RecordDatabase) throws(DiskFault) { try self.init(record: database.record(store.markerKey) ?? []) }

    init(record: [UInt8]) throws(DiskFault) {
      content = record
      guard content.first == Marker.sealedVersion else { return }
      let line: ArraySlice<UInt8> = content.dropFirst().prefix { $0 != Marker.lineEnd }
      let words: [Substring] = String(decoding: line, as: UTF8.self).split(separator: " ")
      forms = words.compactMap { StorageKeys.Form(String($0)) }
      guard !forms.isEmpty, forms.count == words.count else { throw DiskFault(.corrupt, "the list of its storage keys is damaged") }
      content = Array(content.dropFirst(line.count + 2))
    }

    var bytes: [UInt8] {
      if forms == [.plain] { return content }
      let line: [UInt8] = Array(forms.map(\.description).joined(separator: " ").utf8)
      return [Marker.sealedVersion] + line + [Marker.lineEnd] + content
    }

    func write(to database: RecordDatabase, of store: Store) throws(DiskFault) {
      let value: [UInt8] = bytes
      try database.write(value.isEmpty ? [] : [(store.markerKey, value)], removing: value.isEmpty ? [store.markerKey] : [])
    }
  }

  private let database: RecordDatabase
  private let store: Store
  private let form: StorageKeys.Form
  /// Nil if values are stored as they are.
  private let box: SecretBox?

  /// Opens the database or creates it. `DatabaseConversion` must have brought an existing one into the form of `keys`.
  public init(_ store: Store, folder: String, keys: StorageKeys, readOnly: Bool = false) throws(DiskFault) {
    let database = try RecordDatabase(
      folder: folder, readOnly ? .readOnly : store.opening, hasLargeValues: store.hasLargeValues, bufferBytes: store.bufferBytes,
      detectsLoss: true)
    if try Marker(store, in: database).forms != [keys.form] {
      guard try database.keys().isEmpty else { throw DiskFault(.io, "it does not match node.storage_keys; restart the node") }
      if !readOnly { try Marker(forms: [keys.form], content: []).write(to: database, of: store) }
    }
    (self.database, self.store, form) = (database, store, keys.form)
    box = keys.form == .plain ? nil : keys.box(for: store.name)
  }

  /// The trail of `control-plane/`. Nil if the database is not in the form of `keys`.
  public static func logTrail(in database: RecordDatabase, keys: StorageKeys) -> LogTrail? {
    guard (try? Marker(.controlPlane, in: database).forms) == [keys.form] else { return nil }
    let box: SecretBox? = keys.form == .plain ? nil : keys.box(for: Store.controlPlane.name)
    return LogTrail { key in
      guard let value = try? database.record(key) else { return nil }
      guard let box else { return value }
      return box.open(value, context: context(key))
    }
  }

  /// Binds a sealed value to its record.
  static func context(_ key: [UInt8]) -> String { Base64Text.string(key) }

  public func keys() throws(DiskFault) -> [[UInt8]] { try database.keys() }

  public func record(_ key: [UInt8], in snapshot: RecordDatabase.Snapshot? = nil) throws(DiskFault) -> [UInt8]? {
    if key == store.markerKey {
      let content: [UInt8] = try Marker(store, in: database).content
      return content.isEmpty ? nil : content
    }
    guard let value = try database.record(key, in: snapshot) else { return nil }
    return try opened(value, of: key)
  }

  /// The range must not include the marker.
  func records(from first: [UInt8], to end: [UInt8], bytesMax: Int, in snapshot: RecordDatabase.Snapshot) throws(DiskFault) -> [Record] {
    var records: [Record] = try database.records(from: first, to: end, bytesMax: bytesMax, in: snapshot)
    for index in records.indices { records[index].value = try opened(records[index].value, of: records[index].key) }
    return records
  }

  /// Writes and removes records, all or nothing, and returns when they are on the device.
  public func write(_ records: [Record], removing: [[UInt8]]) throws(DiskFault) {
    try write(records.map { .put(key: $0.key, value: $0.value) } + removing.map { .delete(key: $0) }, isSynced: true)
  }

  func write(_ operations: [StorageBatch.Operation], isSynced: Bool) throws(DiskFault) {
    let stored: [StorageBatch.Operation] = operations.map { operation in
      guard case .put(let key, let value) = operation else { return operation }
      if key == store.markerKey { return .put(key: key, value: Marker(forms: [form], content: value).bytes) }
      return .put(key: key, value: box?.seal(value, context: SealedDatabase.context(key)) ?? value)
    }
    try database.write(stored, isSynced: isSynced)
  }

  func snapshot() -> RecordDatabase.Snapshot { RecordDatabase.Snapshot(of: database) }

  func compact() { database.rewriteAllFiles() }

  /// Call it when the node stops. A start opens the database twice, and replays its log each time.
  public func emptyLog() { database.emptyLog() }

  private func opened(_ value: [UInt8], of key: [UInt8]) throws(DiskFault) -> [UInt8] {
    guard let box else { return value }
    guard let plain = box.open(value, context: SealedDatabase.context(key)) else {
      throw DiskFault(.corrupt, "a record cannot be decrypted, because it was damaged or altered")
    }
    return plain
  }
}
