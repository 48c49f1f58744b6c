// What the replicated store needs from a disk: ordered keys and values, atomic batches and consistent views, as RocksDB has them.

/// The reading side. Writes leave the store as `StoreEffect.write`.
public protocol RecordStorage {
  /// Shows all batches that have been written, and none that failed or is in progress.
  func view() -> any StorageView
}

/// Unaffected by later writes, like a RocksDB snapshot. Keys are ordered byte by byte.
public protocol StorageView: Sendable {
  func value(of key: [UInt8]) throws -> [UInt8]?
  /// The first pairs from `start` up to but excluding `end`, stopping once they have `bytesMax` bytes. Empty only if the range is empty.
  func scan(from start: [UInt8], to end: [UInt8], bytesMax: Int) throws -> [(key: [UInt8], value: [UInt8])]
}

/// Written completely or not at all. A crash may lose the last batches, but none up to the last synced one.
public struct StorageBatch: Equatable, Sendable {
  public enum Operation: Equatable, Sendable {
    case put(key: [UInt8], value: [UInt8])
    case delete(key: [UInt8])
    /// Excludes `end`.
    case deleteRange(start: [UInt8], end: [UInt8])
  }

  /// In order. Writing a batch twice in a row has the same result as writing it once.
  public internal(set) var operations: [Operation] = []
  /// This batch and all before it must be on the device before the write is reported.
  public internal(set) var needsSync: Bool = false

  /// Whether the storage holds a log or replicated records after this batch. Release 0.2.0 must not open it then.
  public var storesLog: Bool {
    operations.contains {
      if case .put(let key, _) = $0 { key == StorageLayout.nodeKey || key.first == StorageLayout.generationKey(false)[0] } else { false }
    }
  }
}

extension StorageBatch {
  public init(_ operations: [Operation], isSynced: Bool) { self.init(operations: operations, needsSync: isSynced) }
}

/// Stored data that this release cannot use.
public struct DamagedStorageError: Error, Equatable, CustomStringConvertible {
  public let description: String

  init(_ what: String) { description = "the stored records cannot be read: \(what)" }
}
