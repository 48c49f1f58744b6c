// The state machine: the version and size of every record, in memory. Values are only on disk.

public struct RecordSummary: Equatable, Sendable {
  public let key: RecordKey
  /// The index of the entry that last wrote the record.
  public let version: UInt64
  public let byteCount: Int
}

struct RecordTable {
  /// Sorted by key.
  private var records: [RecordSummary] = []
  private var byteCount: Int = 0

  /// Every node gets the same outcome, because it depends only on the entries.
  mutating func apply(_ change: Change, index: UInt64) -> RequestOutcome {
    if let failed = change.conditions.first(where: { !holds($0) }) { return .conflict(failed) }
    var (addedRecords, addedBytes): (Int, Int) = (0, 0)
    for write in change.writes {
      let old: RecordSummary? = self[write.key]
      addedRecords += (write.value == nil ? 0 : 1) - (old == nil ? 0 : 1)
      addedBytes += (write.value?.count ?? 0) - (old?.byteCount ?? 0)
    }
    if addedRecords > 0 && records.count + addedRecords > change.quota.records { return .refused(.quotaExceeded) }
    if addedBytes > 0 && byteCount + addedBytes > change.quota.bytes { return .refused(.quotaExceeded) }
    for write in change.writes { self[write.key] = write.value.map { RecordSummary(key: write.key, version: index, byteCount: $0.count) } }
    return .done(index: index)
  }

  subscript(key: RecordKey) -> RecordSummary? {
    get {
      let offset: Int = offset(of: key)
      return offset < records.count && records[offset].key == key ? records[offset] : nil
    }
    set {
      let offset: Int = offset(of: key)
      let exists: Bool = offset < records.count && records[offset].key == key
      byteCount += (newValue?.byteCount ?? 0) - (exists ? records[offset].byteCount : 0)
      records.replaceSubrange(offset..<offset + (exists ? 1 : 0), with: newValue.map { [$0] } ?? [])
    }
  }

  subscript(prefix prefix: RecordKey) -> ArraySlice<RecordSummary> {
    records[offset(of: prefix)..<offset(of: RecordKey(bytes: StorageLayout.end(of: prefix.bytes)))]
  }

  /// The first key that is not below `key`.
  func firstKey(from key: RecordKey) -> RecordKey? { records[offset(of: key)...].first?.key }

  private func holds(_ condition: Change.Condition) -> Bool {
    switch condition {
    case .record(let key, let version): self[key]?.version ?? 0 == version
    case .prefix(let prefix, _, _): condition == .unchanged(self[prefix: prefix], prefix)
    }
  }

  /// Of the first record whose key is not below `key`.
  private func offset(of key: RecordKey) -> Int {
    var (low, high): (Int, Int) = (0, records.count)
    while low < high {
      let middle: Int = (low + high) / 2
      if records[middle].key < key { low = middle + 1 } else { high = middle }
    }
    return low
  }
}

extension Change.Condition {
  /// Holds while exactly these records are under the prefix.
  static func unchanged(_ records: ArraySlice<RecordSummary>, _ prefix: RecordKey) -> Change.Condition {
    .prefix(prefix, count: UInt64(records.count), newestVersion: records.reduce(0) { max($0, $1.version) })
  }
}
