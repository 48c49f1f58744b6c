// The file `SYNCED` in a database's folder, which records how far the database had reached the device.
//
// RocksDB treats a truncated manifest or a missing write-ahead log as the result of a crash. It opens an earlier state without an error,
// and deletes the table files that this state does not use. Comparing that state with the mark shows the loss before anything is deleted.
import CRocksDB
import Config
import Glibc
import Runtime

/// The mark is written after each sync and is not synced itself, so it may lag behind the database but is never ahead of it.
final class SyncMark: Sendable {
  static let fileName: String = "SYNCED"

  /// Two numbers that RocksDB stores and never lowers.
  struct Position {
    /// The sequence number of the last write.
    var sequence: UInt64 = 0
    /// The number of the oldest write-ahead log that the manifest needs. It rises when a log has become a table file.
    var oldestLog: UInt64 = 0

    func reaches(_ other: Position) -> Bool { sequence >= other.sequence && oldestLog >= other.oldestLog }

    /// Both numbers, and a hash that exposes a partial write.
    fileprivate var words: [UInt64] { [sequence, oldestLog, StableHash.hash("\(sequence) \(oldestLog)")].map(\.littleEndian) }
  }

  private let path: String
  /// The file is -1 until it could be created, which fails on a full disk.
  private let state: Locked<(file: Int32, position: Position)> = Locked((-1, Position()))

  /// Only the process that has opened the database for writing may create one.
  init(folder: String) { path = folder + "/" + SyncMark.fileName }

  deinit { state.withLock { if $0.file >= 0 { close($0.file) } } }

  /// Nil if the file is missing or incomplete. Releases up to 0.3.0 write none.
  static func read(folder: String) -> Position? {
    var words: [UInt64] = Position().words
    guard let bytes = try? DataFile.read(folder + "/" + fileName, bytesMax: 8 * words.count), bytes.count == 8 * words.count else {
      return nil
    }
    words.withUnsafeMutableBytes { $0.copyBytes(from: bytes) }
    let position = Position(sequence: UInt64(littleEndian: words[0]), oldestLog: UInt64(littleEndian: words[1]))
    return position.words == words ? position : nil
  }

  /// A failure only leaves the mark behind.
  func advance(to position: Position) {
    state.withLock { state in
      state.position.sequence = max(state.position.sequence, position.sequence)
      state.position.oldestLog = max(state.position.oldestLog, position.oldestLog)
      if state.file < 0 { state.file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600) }
      let words: [UInt64] = state.position.words
      if state.file >= 0 { _ = pwrite(state.file, words, 8 * words.count, 0) }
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
