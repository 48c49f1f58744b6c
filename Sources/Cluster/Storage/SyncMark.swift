// The file `SYNCED` in a database's folder, which records how far the database had reached the device.
//
// RocksDB treats a truncated manifest or a missing write-ahead log as the result of a crash. It opens an earlier state without an error,
// and deletes the table files that this state does not use. Comparing that state with the mark shows the loss before anything is deleted.
import CRocksDB
import Runtime

final class SyncMark: Sendable {
  static let fileName: String = "SYNCED"

  /// Two numbers that RocksDB stores and never lowers.
  struct Position {
    /// The sequence number of the last write.
    var sequence: UInt64 = 0
    /// The number of the oldest write-ahead log that the manifest needs. It rises when a log has become a table file.
    var oldestLog: UInt64 = 0

    func reaches(_ other: Position) -> Bool { sequence >= other.sequence && oldestLog >= other.oldestLog }
  }

  private let file: MarkFile
  private let highest: Locked<Position> = Locked(Position())

  init(folder: String) { file = MarkFile(folder + "/" + SyncMark.fileName) }

  func read() -> Position? { file.read().map { Position(sequence: $0, oldestLog: $1) } }

  /// Only the process that has opened the database for writing may call it.
  func advance(to position: Position) {
    highest.withLock { highest in
      highest.sequence = max(highest.sequence, position.sequence)
      highest.oldestLog = max(highest.oldestLog, position.oldestLog)
      file.write(highest.sequence, highest.oldestLog)
    }
  }
}

extension SyncMark.Position {
  /// Includes the writes that are not synced yet.
  init(of database: OpaquePointer) {
    self.init(sequence: rocksdb_get_latest_sequence_number(database))
    rocksdb_property_int(database, "rocksdb.min-log-number-to-keep", &oldestLog)
  }
}
