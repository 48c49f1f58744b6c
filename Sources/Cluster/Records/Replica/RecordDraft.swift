// A change in progress: a `ChangeBuilder` whose values carry the stamp of this node.
import Runtime

public final class RecordDraft {
  private let stamp: RecordStamp
  private var builder: ChangeBuilder
  private var contents: [RecordKey: [UInt8]?] = [:]
  /// Of a method that does not throw. It stops the change.
  private var failure: (any Error)?

  init(_ view: RecordView, stamp: RecordStamp) { (builder, self.stamp) = (ChangeBuilder(view), stamp) }

  /// The new values, sorted by key. Nil is a deletion.
  public var changes: [(key: String, bytes: [UInt8]?)] { contents.sorted { $0.key < $1.key }.map { ($0.key.description, $0.value) } }

  /// Nil unless this draft has written or deleted the record.
  public func written(_ key: String) -> [UInt8]?? { contents[RecordKey(key)] }

  /// The value before this change.
  public func stored(_ key: String) throws -> [UInt8]? {
    try builder.storedValue(RecordKey(key)).map { try StampedValue.decode($0).content }
  }

  /// Sorted, and with this draft's writes.
  public func keys(prefix: String) -> [String] {
    do { return try builder.keys(prefix: RecordKey(prefix)).map(\.description) } catch { failure = error }
    return []
  }

  /// Nil deletes the record.
  public func write(_ key: String, _ content: [UInt8]?) { write(key, content, stamp: stamp) }

  func write(_ key: String, _ content: [UInt8]?, stamp: RecordStamp) {
    contents.updateValue(content, forKey: RecordKey(key))
    do { try builder.write(RecordKey(key), content.map { StampedValue(stamp: stamp, content: $0).encoded }) } catch { failure = error }
  }

  /// Makes the change depend on the lease. Throws `RecordError.leaseLost` if it is known to be lost.
  public func require(_ held: HeldLease) throws {
    guard try builder.view.summary(Lease.grantKey(held.lease.name))?.version == held.lease.token else { throw RecordError.leaseLost }
    builder.require(held.lease.fence)
  }

  /// Nil if nothing was written.
  func change() throws -> Change? {
    if let failure { throw failure }
    guard !contents.isEmpty else { return nil }
    let identifier: [UInt8] = Array(String(UInt64.random(in: 0...UInt64.max)).utf8)
    builder.writes[ClusterRecord.changed] = StampedValue(stamp: stamp, content: identifier).encoded
    return builder.change
  }
}
