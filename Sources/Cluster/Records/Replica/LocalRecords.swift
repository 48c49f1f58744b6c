// The records as this node has stored them. Reading them needs no leader, and may miss the latest changes.
import Runtime

/// Any thread may read. Until the node has the records of a cluster, it shows those that release 0.2.0 stored.
public final class LocalRecords: Sendable {
  private struct State {
    var view: RecordView
    /// The keys of `view`, so that a listing reads nothing from disk and cannot fail.
    var table: RecordTable = RecordTable()
    /// The part of the node's status that the records decide.
    var status: ReplicaStatus = ReplicaStatus()
    /// By prefix, the keys that have changed since `takeChanges`.
    var changes: [RecordKey: Set<RecordKey>] = [:]

    /// Changes that nobody takes are dropped once reading all records would cost less.
    mutating func noteChange(of key: RecordKey) {
      for prefix in changes.keys.filter({ key.hasPrefix($0) }) {
        changes[prefix]?.insert(key)
        if changes[prefix, default: []].count > table[prefix: prefix].count + 1 { changes[prefix] = nil }
      }
    }

    var isReplicated: Bool { status.appliedIndex > 0 || status.lastChange > 0 }
  }

  public let observers: RecordObservers = RecordObservers()
  let legacy: LegacyRecords
  private let disk: any RecordDisk
  private let state: Locked<State>

  init(_ disk: any RecordDisk) throws {
    self.disk = disk
    legacy = try LegacyRecords(disk)
    state = Locked(State(view: try RecordView(disk.view())))
    try publish(nil)
    observers.flush()
  }

  /// False while the records are those of release 0.2.0, and before the first change.
  public var isReplicated: Bool { state.withLock { $0.isReplicated } }

  var status: ReplicaStatus { state.withLock { $0.status } }
  var view: RecordView { state.withLock { $0.view } }

  public func summary(_ key: String) -> RecordSummary? { withTable { $0[RecordKey(key)] } }

  /// Sorted by key.
  public func summaries(prefix: String) -> [RecordSummary] { withTable { $0[prefix: RecordKey(prefix)].map(\.self) } }

  public func count(prefix: String) -> Int { withTable { $0[prefix: RecordKey(prefix)].count } }

  /// The first key under `prefix` that is not below `start`.
  public func firstKey(prefix: String, from start: [UInt8]) -> String? {
    let key: RecordKey? = withTable { $0.firstKey(from: max(RecordKey(prefix), RecordKey(bytes: start))) }
    return key?.hasPrefix(RecordKey(prefix)) == true ? key?.description : nil
  }

  /// The keys under `prefix` that have changed since the last call, or nil if any may have. A prefix can have only one such reader.
  public func takeChanges(prefix: String) -> [String]? {
    let keys: Set<RecordKey>? = state.withLock { $0.isReplicated ? $0.changes.updateValue([], forKey: RecordKey(prefix)) : nil }
    return keys?.map { $0.description }
  }

  public func value(_ key: String) throws -> StampedValue? {
    guard isReplicated else { return try legacy.stampedValue(key) }
    // The disk may just have been opened again.
    do { return try view.stampedValue(RecordKey(key)) } catch { return try RecordView(disk.view()).stampedValue(RecordKey(key)) }
  }

  private func withTable<Result: Sendable>(_ read: (RecordTable) -> Result) -> Result {
    isReplicated ? state.withLock { read($0.table) } : legacy.withTable(read)
  }

  /// Shows what the disk has now, and notifies the observers. Calls must not overlap.
  /// - Parameter keys: those that have changed; nil if any may have.
  func publish(_ keys: [RecordKey]?) throws {
    let view: RecordView = try RecordView(disk.view())
    var status: ReplicaStatus = keys?.isEmpty == true ? self.status : try LocalRecords.status(of: view)
    status.appliedIndex = view.appliedIndex
    guard let keys else { return try replaceAll(view, status) }
    let summaries: [RecordSummary?] = try keys.map(view.summary)
    state.withLock { [status] state in
      (state.view, state.status) = (view, status)
      for (key, summary) in zip(keys, summaries) { state.table[key] = summary }
      for key in keys { state.noteChange(of: key) }
    }
    observers.notify(keys.map(\.description), upTo: view.appliedIndex)
  }

  private func replaceAll(_ view: RecordView, _ status: ReplicaStatus) throws {
    let before: [RecordSummary] = summaries(prefix: "")
    var new: State = State(view: view, status: status)
    for summary in try view.summaries(prefix: "") { new.table[summary.key] = summary }
    let old: ReplicaStatus = state.withLock { [new] in exchange(&$0, with: new).status }
    let after: [RecordSummary] = summaries(prefix: "")
    // Versions of different clusters cannot be compared, so either all records count as changed or none.
    let isSame: Bool = old.fingerprint == status.fingerprint && before == after
    observers.notify(isSame ? [] : (before + after).map(\.key.description), upTo: view.appliedIndex)
  }

  private static func status(of view: RecordView) throws -> ReplicaStatus {
    var status: ReplicaStatus = ReplicaStatus()
    if let record = try view.record(ClusterRecord.changed) {
      status.lastChange = record.version
      status.fingerprint = StableHash.hash(String(decoding: try StampedValue.decode(record.value).content, as: UTF8.self))
    }
    status.isFounding = try view.summary(ClusterRecord.founding) != nil
    status.isImported = try view.summary(ClusterRecord.imported) != nil
    status.origins = WireList.decode(try view.record(ClusterRecord.origin)?.value ?? []) { try ClusterOrigin(from: &$0) } ?? []
    return status
  }
}
