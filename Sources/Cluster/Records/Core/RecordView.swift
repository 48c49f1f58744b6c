// Reading the stored records, and collecting the reads and writes of one change. Neither involves the `ReplicatedStore`, so both work on
// any thread and without a leader.

/// The records as they were after one entry. It is current if it was opened after a `ReplicatedStore.read` was done.
public struct RecordView: Sendable {
  private let storage: any StorageView
  let applied: AppliedState

  public init(_ storage: any StorageView) throws {
    self.storage = storage
    applied = try storage.value(of: StorageLayout.appliedKey).map { try storage.decode($0, as: "the applied state") } ?? AppliedState()
  }

  public var appliedIndex: UInt64 { applied.metadata.position.index }

  public func summary(_ key: RecordKey) throws -> RecordSummary? {
    try storage.value(of: StorageLayout.headerKey(key, applied.generation)).map { try summary(key, header: $0) }
  }

  /// Sorted by key.
  public func summaries(prefix: RecordKey) throws -> [RecordSummary] {
    let start: [UInt8] = StorageLayout.headerKey(prefix, applied.generation)
    return try summaries(from: start, to: StorageLayout.end(of: start), bytesMax: .max)
  }

  public func record(_ key: RecordKey) throws -> VersionedRecord? { try summary(key).map(load) }

  /// The next records in key order, of about `bytesMax` bytes together. Empty at the end.
  func records(after key: RecordKey?, bytesMax: Int) throws -> [VersionedRecord] {
    let first: [UInt8] = StorageLayout.headerKey("", applied.generation)
    let start: [UInt8] = key.map { first + $0.bytes + [0] } ?? first
    var (records, bytes): ([VersionedRecord], Int) = ([], 0)
    for summary in try summaries(from: start, to: StorageLayout.end(of: first), bytesMax: bytesMax) {
      bytes += summary.key.bytes.count + summary.byteCount
      if bytes > bytesMax && !records.isEmpty { break }
      records.append(try load(summary))
    }
    return records
  }

  private func summaries(from start: [UInt8], to end: [UInt8], bytesMax: Int) throws -> [RecordSummary] {
    let prefixLength: Int = StorageLayout.headerKey("", applied.generation).count
    return try storage.scan(from: start, to: end, bytesMax: bytesMax).map { pair in
      try summary(RecordKey(String(decoding: pair.key.dropFirst(prefixLength), as: UTF8.self)), header: pair.value)
    }
  }

  private func summary(_ key: RecordKey, header bytes: [UInt8]) throws -> RecordSummary {
    let header: StorageLayout.Header = try storage.decode(bytes, as: "the header of \(key)")
    return RecordSummary(key: key, version: header.version, byteCount: header.byteCount)
  }

  private func load(_ summary: RecordSummary) throws -> VersionedRecord {
    guard let value = try storage.value(of: StorageLayout.valueKey(summary.key, applied.generation)), value.count == summary.byteCount
    else { throw DamagedStorageError("the value of \(summary.key) is missing or has the wrong size") }
    return VersionedRecord(key: summary.key, version: summary.version, value: value)
  }
}

/// Builds a change that applies only if nothing that was read or written here has changed. It sees its own writes.
public struct ChangeBuilder {
  let view: RecordView
  private var conditions: [Change.Condition] = []
  private var known: Set<Change.Condition> = []
  /// An entry that is set directly has no condition.
  var writes: [RecordKey: [UInt8]?] = [:]

  public init(_ view: RecordView) { self.view = view }

  /// Nil if nothing was written.
  public var change: Change? { writes.isEmpty ? nil : Change(conditions: conditions, writes: writes) }

  public mutating func value(_ key: RecordKey) throws -> [UInt8]? {
    if let written = writes[key] { return written }
    return try storedValue(key)
  }

  /// The value before this change.
  mutating func storedValue(_ key: RecordKey) throws -> [UInt8]? {
    let record: VersionedRecord? = try view.record(key)
    require(.record(key, version: record?.version ?? 0))
    return record?.value
  }

  /// Sorted.
  public mutating func keys(prefix: RecordKey) throws -> [RecordKey] {
    let stored: [RecordSummary] = try view.summaries(prefix: prefix)
    require(.unchanged(stored[...], prefix))
    let written: [RecordKey] = writes.filter { $0.value != nil && $0.key.hasPrefix(prefix) }.map(\.key)
    return (stored.map(\.key).filter { writes[$0] == nil } + written).sorted()
  }

  /// Nil deletes the record.
  public mutating func write(_ key: RecordKey, _ value: [UInt8]?) throws {
    require(.record(key, version: try view.summary(key)?.version ?? 0))
    writes.updateValue(value, forKey: key)
  }

  /// For example, the `fence` of a lease.
  public mutating func require(_ condition: Change.Condition) {
    if known.insert(condition).inserted { conditions.append(condition) }
  }
}
