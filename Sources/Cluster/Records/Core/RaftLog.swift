// The part of the log that has not been compacted, in memory. libraft itself keeps only the terms of the entries.
import Runtime

/// Describes the records as they are after an entry. The stored records always are a snapshot, so taking one copies nothing.
struct SnapshotMetadata: Equatable {
  var position: LogPosition = LogPosition()
  var configuration: RaftConfiguration = RaftConfiguration()
  var configurationIndex: UInt64 = 0
}

struct RaftLog {
  /// The snapshot that libraft knows of. Entries before it may still be here, as the trail.
  private(set) var snapshot: SnapshotMetadata
  private(set) var firstIndex: UInt64
  private(set) var entries: [LogEntry]
  private(set) var byteCount: Int
  /// The configuration of the snapshot and all later ones, oldest first.
  private var configurations: [(index: UInt64, value: RaftConfiguration)]
  /// The lowest index that was written since `takeFirstChangedIndex`.
  private var firstChangedIndex: UInt64?

  /// - Parameter firstIndex: by default the index after the snapshot.
  init(snapshot: SnapshotMetadata = SnapshotMetadata(), firstIndex: UInt64? = nil, entries: [LogEntry] = []) {
    self.snapshot = snapshot
    self.firstIndex = firstIndex ?? snapshot.position.index + 1
    self.entries = entries
    byteCount = entries.reduce(0) { $0 + $1.byteCount }
    configurations = [(snapshot.configurationIndex, snapshot.configuration)]
    for (index, entry) in zip(self.firstIndex..., entries) where index > snapshot.position.index {
      if let configuration = entry.configuration { configurations.append((index, configuration)) }
    }
  }

  var lastIndex: UInt64 { firstIndex + UInt64(entries.count) - 1 }
  /// The latest configuration is in force, committed or not.
  var configuration: RaftConfiguration { configurations[configurations.count - 1].value }
  var configurationIndex: UInt64 { configurations[configurations.count - 1].index }

  subscript(index: UInt64) -> LogEntry { entries[Int(index - firstIndex)] }

  /// Nil if the entry was compacted or does not exist yet.
  func position(at index: UInt64) -> LogPosition? {
    if index >= firstIndex && index <= lastIndex { return LogPosition(index: index, term: self[index].term) }
    return index == snapshot.position.index ? snapshot.position : nil
  }

  /// - Precondition: `index` lies between the snapshot and the last entry.
  func metadata(at index: UInt64) -> SnapshotMetadata {
    guard let position = position(at: index), let latest = configurations.last(where: { $0.index <= index }) else {
      preconditionFailure("entry \(index) is not in the log")
    }
    return SnapshotMetadata(position: position, configuration: latest.value, configurationIndex: latest.index)
  }

  func byteCount(after index: UInt64) -> Int { entries.suffix(Int(lastIndex - index)).reduce(0) { $0 + $1.byteCount } }

  /// Replaces all entries from `index` on.
  mutating func write(_ new: [LogEntry], at index: UInt64) {
    if index <= lastIndex {
      byteCount -= byteCount(after: index - 1)
      entries.removeSubrange(Int(index - firstIndex)...)
      configurations.removeAll { $0.index >= index }
    }
    for entry in new {
      entries.append(entry)
      byteCount += entry.byteCount
      if let configuration = entry.configuration { configurations.append((lastIndex, configuration)) }
    }
    firstChangedIndex = min(index, firstChangedIndex ?? index)
  }

  mutating func takeFirstChangedIndex() -> UInt64? {
    defer { firstChangedIndex = nil }
    return firstChangedIndex
  }

  /// Drops the entries before `first`.
  mutating func compact(to snapshot: SnapshotMetadata, keepingFrom first: UInt64) {
    let dropped: Int = Int(first - firstIndex)
    byteCount -= entries.prefix(dropped).reduce(0) { $0 + $1.byteCount }
    entries.removeFirst(dropped)
    firstIndex = first
    configurations.removeAll { $0.index < snapshot.configurationIndex }
    self.snapshot = snapshot
  }
}

extension SnapshotMetadata: BinaryFormat {
  func encode(into writer: inout ByteWriter) {
    position.encode(into: &writer)
    configuration.encode(into: &writer)
    writer.writeVarint(configurationIndex)
  }

  init(from reader: inout ByteReader) throws(ByteReadError) {
    position = try LogPosition(from: &reader)
    configuration = try RaftConfiguration(from: &reader)
    configurationIndex = try reader.readPositive()
    try reader.require(configurationIndex <= position.index)
  }
}
