// The record that keeps a restored cluster's triggers and schedules paused. Nodes that join get it together with the triggers.
import Runtime

public enum RestorePause {
  private static let key: RecordKey = "cluster/paused"

  /// Sets or clears the record in a restored storage, which no node uses yet.
  public static func batch(isPaused: Bool, for storage: any StorageView) throws -> StorageBatch {
    let view: RecordView = try RecordView(storage)
    var batch: StorageBatch = StorageBatch(needsSync: true)
    if isPaused {
      let stamp: RecordStamp = RecordStamp(milliseconds: SystemTime().wall().nanoseconds / 1_000_000, nodeName: "")
      let value: [UInt8] = StampedValue(stamp: stamp, content: Array("{}".utf8)).encoded
      batch.put(VersionedRecord(key: key, version: max(1, view.appliedIndex), value: value), generation: view.applied.generation)
    } else {
      batch.delete(key, generation: view.applied.generation)
    }
    return batch
  }

  /// Calls `observer` now and after each change. A record that cannot be read changes nothing.
  public static func observe(_ records: LocalRecords, _ observer: @escaping @Sendable (_ isPaused: Bool) -> Void) {
    let notify: @Sendable () -> Void = { if let isPaused = try? isSet(in: records) { observer(isPaused) } }
    records.observers.add(prefixes: [key.description]) { _, done in
      notify()
      done()
    }
    notify()
  }

  /// Deletes the record, and waits for the live nodes.
  /// - Returns: false if there was none.
  public static func end(in replica: RecordReplica) throws -> Bool {
    try replica.requireCurrent()
    guard try isSet(in: replica.records) else { return false }
    let draft: RecordDraft = try replica.draft()
    draft.write(key.description, nil)
    // A conflict means that another node has deleted it.
    if let index = try replica.commit(draft) { replica.waitUntilServed(index) }
    return true
  }

  /// The view has the record even before a cluster is founded.
  private static func isSet(in records: LocalRecords) throws -> Bool { try records.view.summary(key) != nil }
}
