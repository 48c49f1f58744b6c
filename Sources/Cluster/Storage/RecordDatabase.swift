// A small key-value database in the data folder, used for deployments and quota usage among others.
import CDiskHooks
import CRocksDB
import Cache
import Records

/// An open database.
///
/// SAFETY: (@unchecked Sendable) RocksDB's handles may be used by several threads; they are given back with the last reference.
public final class RecordDatabase: @unchecked Sendable {
  /// Shared by all databases. By default each has its own cache of at least 8 MiB, which slowly fills with blocks of deleted files.
  /// SAFETY: (nonisolated(unsafe)) the cache has its own locks and is never destroyed.
  nonisolated(unsafe) private static let blockCache: OpaquePointer = rocksdb_cache_create_lru(4 << 20)

  private let options: OpaquePointer
  private let reading: OpaquePointer
  private let writing: OpaquePointer
  private let writingSoon: OpaquePointer
  private let database: OpaquePointer
  private let mark: SyncMark?
  /// Set if a database that is opened for reading lacks writes that were synced. What remains of it can be read.
  public let loss: DiskFault?

  public enum Opening: Sendable {
    /// With what its log holds before any damage.
    case lenient
    /// A tail of the log that a crash cut off was never acknowledged; any other damage is a fault.
    case strict
    /// As `lenient`, and nothing is written, so that it works on a full disk.
    case readOnly
  }

  /// The contents at one moment.
  ///
  /// SAFETY: (@unchecked Sendable) the handles never change, and the snapshot keeps its database open.
  public final class Snapshot: @unchecked Sendable {
    fileprivate let reading: OpaquePointer = rocksdb_readoptions_create()
    fileprivate let handle: OpaquePointer?
    private let owner: RecordDatabase

    init(of owner: RecordDatabase) {
      (self.owner, handle) = (owner, rocksdb_create_snapshot(owner.database))
      rocksdb_readoptions_set_snapshot(reading, handle)
    }

    deinit {
      rocksdb_readoptions_destroy(reading)
      rocksdb_release_snapshot(owner.database, handle)
    }
  }

  /// Opens the database of a folder, or makes one.
  /// - Parameter hasLargeValues: puts large values into files of their own, which compactions delete but never copy.
  /// - Parameter bufferBytes: how much is written before it moves from memory and the write-ahead log into a table file.
  /// - Parameter detectsLoss: maintains a `SyncMark`, and refuses to open for writing if the database is behind it.
  public init(
    folder: String, _ opening: Opening = .lenient, hasLargeValues: Bool = false, bufferBytes: Int = 8 << 20, detectsLoss: Bool = false
  ) throws(DiskFault) {
    let isMarked: Bool = detectsLoss && opening != .readOnly
    try RecordDatabase.requireCurrentFile(in: folder)
    if isMarked { try RecordDatabase.requireSyncedWrites(in: folder) }
    // Read first, because another process may advance it.
    let synced: SyncMark.Position? = opening == .readOnly ? SyncMark(folder: folder).read() : nil
    let options = rocksdb_options_create()!
    let reading = rocksdb_readoptions_create()!
    let (writing, writingSoon) = (rocksdb_writeoptions_create()!, rocksdb_writeoptions_create()!)
    rocksdb_options_set_create_if_missing(options, 1)
    // RocksDB 9 would write version 6, which a build with RocksDB 7 reports as corrupt.
    let table: OpaquePointer = rocksdb_block_based_options_create()
    rocksdb_block_based_options_set_format_version(table, 5)
    rocksdb_block_based_options_set_block_cache(table, RecordDatabase.blockCache)
    rocksdb_options_set_block_based_table_factory(options, table)
    rocksdb_block_based_options_destroy(table)
    let recovery = opening == .strict ? rocksdb_tolerate_corrupted_tail_records_recovery : rocksdb_point_in_time_recovery
    rocksdb_options_set_wal_recovery_mode(options, Int32(recovery))
    rocksdb_options_set_compression(options, Int32(rocksdb_lz4_compression))
    rocksdb_options_set_write_buffer_size(options, bufferBytes)
    rocksdb_options_set_enable_blob_files(options, hasLargeValues ? 1 : 0)
    rocksdb_options_set_min_blob_size(options, 64 << 10)
    rocksdb_options_set_blob_file_size(options, 64 << 10)
    // Without the option, a compaction moves such values back, so that `rewriteAllFiles` replaces their files too.
    rocksdb_options_set_enable_blob_gc(options, hasLargeValues ? 0 : 1)
    rocksdb_options_set_blob_gc_age_cutoff(options, 1)
    rocksdb_options_set_max_open_files(options, 64)
    rocksdb_options_set_max_manifest_file_size(options, 1 << 20)
    rocksdb_options_set_manifest_preallocation_size(options, 64 << 10)
    rocksdb_options_set_stats_persist_period_sec(options, 0)
    rocksdb_options_set_stats_dump_period_sec(options, 0)
    tg_rocksdb_drop_log(options)
    rocksdb_writeoptions_set_sync(writing, 1)
    do throws(DiskFault) {
      let opened = try RecordDatabase.check(isOpening: true) {
        opening == .readOnly ? rocksdb_open_for_read_only(options, folder, 0, $0) : rocksdb_open(options, folder, $0)
      }
      guard let database = opened else {
        throw DiskFault(.io, "RocksDB opened \(folder) without a database")
      }
      self.database = database
    } catch {
      rocksdb_writeoptions_destroy(writing)
      rocksdb_writeoptions_destroy(writingSoon)
      rocksdb_readoptions_destroy(reading)
      rocksdb_options_destroy(options)
      throw error
    }
    (self.options, self.reading, self.writing, self.writingSoon) = (options, reading, writing, writingSoon)
    let position = SyncMark.Position(of: database)
    loss = synced.map(position.reaches) == false ? RecordDatabase.lossFault : nil
    mark = isMarked ? SyncMark(folder: folder) : nil
    mark?.advance(to: position)
  }

  deinit {
    rocksdb_close(database)
    rocksdb_writeoptions_destroy(writing)
    rocksdb_writeoptions_destroy(writingSoon)
    rocksdb_readoptions_destroy(reading)
    rocksdb_options_destroy(options)
  }

  /// A record; nil where there is none.
  public func record(_ key: [UInt8], in snapshot: Snapshot? = nil) throws(DiskFault) -> [UInt8]? {
    var count = 0
    let value = try RecordDatabase.check { error in
      key.withUnsafeBytes { key in
        rocksdb_get(database, snapshot?.reading ?? reading, key.bindMemory(to: CChar.self).baseAddress, key.count, &count, error)
      }
    }
    guard let value else { return nil }
    defer { rocksdb_free(value) }
    // SAFETY: RocksDB says how many bytes there are, and gives them to the caller, who copies them before they are given back.
    return Array(UnsafeRawBufferPointer(start: value, count: count))
  }

  /// All keys, in their order.
  public func keys() throws(DiskFault) -> [[UInt8]] {
    let iterator = rocksdb_create_iterator(database, reading)
    defer { rocksdb_iter_destroy(iterator) }
    var keys: [[UInt8]] = []
    rocksdb_iter_seek_to_first(iterator)
    while rocksdb_iter_valid(iterator) != 0 {
      var count = 0
      // SAFETY: RocksDB keeps the key until the iterator moves.
      keys.append(Array(UnsafeRawBufferPointer(start: rocksdb_iter_key(iterator, &count), count: count)))
      rocksdb_iter_next(iterator)
    }
    try RecordDatabase.check { rocksdb_iter_get_error(iterator, $0) }
    return keys
  }

  /// The records from one key up to another one, which is not among them, in their order.
  public func records(
    from first: [UInt8], to end: [UInt8], limit: Int = .max, bytesMax: Int = .max, in snapshot: Snapshot? = nil
  ) throws(DiskFault) -> [(key: [UInt8], value: [UInt8])] {
    // Without an upper bound, RocksDB would step over all deleted records behind the range before it returns.
    // SAFETY: the options point to the bound, and the iterator to the options. They are freed in the reverse order.
    let bound: UnsafeMutableRawPointer = .allocate(byteCount: end.count + 1, alignment: 1)
    defer { bound.deallocate() }
    bound.copyMemory(from: end, byteCount: end.count)
    let bounded: OpaquePointer = rocksdb_readoptions_create()
    defer { withExtendedLifetime(snapshot) { rocksdb_readoptions_destroy(bounded) } }
    rocksdb_readoptions_set_snapshot(bounded, snapshot?.handle)
    rocksdb_readoptions_set_iterate_upper_bound(bounded, bound.assumingMemoryBound(to: CChar.self), end.count)
    let iterator = rocksdb_create_iterator(database, bounded)
    var bytes: Int = 0
    defer { rocksdb_iter_destroy(iterator) }
    var records: [(key: [UInt8], value: [UInt8])] = []
    first.withUnsafeBytes { rocksdb_iter_seek(iterator, $0.bindMemory(to: CChar.self).baseAddress, $0.count) }
    while rocksdb_iter_valid(iterator) != 0, records.count < limit, bytes < bytesMax {
      var (keyCount, valueCount) = (0, 0)
      // SAFETY: RocksDB keeps key and value until the iterator moves.
      let key = Array(UnsafeRawBufferPointer(start: rocksdb_iter_key(iterator, &keyCount), count: keyCount))
      records.append((key, Array(UnsafeRawBufferPointer(start: rocksdb_iter_value(iterator, &valueCount), count: valueCount))))
      bytes += keyCount + valueCount
      rocksdb_iter_next(iterator)
    }
    try RecordDatabase.check { rocksdb_iter_get_error(iterator, $0) }
    return records
  }

  /// Writes and removes records, all of it or nothing.
  /// - Parameter removingRanges: as in `records(from:to:)`.
  /// - Parameter isSynced: whether they are on the device when this returns. If not, they outlive this process, and after `sync` the
  ///   machine.
  public func write(
    _ records: [(key: [UInt8], value: [UInt8])], removing: [[UInt8]], removingRanges: [(from: [UInt8], to: [UInt8])] = [],
    isSynced: Bool = true
  ) throws(DiskFault) {
    var operations: [StorageBatch.Operation] = records.map { .put(key: $0.key, value: $0.value) }
    operations += removing.map { .delete(key: $0) }
    try write(operations + removingRanges.map { .deleteRange(start: $0.from, end: $0.to) }, isSynced: isSynced)
  }

  /// Applies the operations in order, all of them or none.
  func write(_ operations: [StorageBatch.Operation], isSynced: Bool) throws(DiskFault) {
    let batch = rocksdb_writebatch_create()
    defer { rocksdb_writebatch_destroy(batch) }
    for operation in operations {
      switch operation {
      case .put(let key, let value): rocksdb_writebatch_put(batch, key, key.count, value, value.count)
      case .delete(let key): rocksdb_writebatch_delete(batch, key, key.count)
      // RocksDB gives an empty range a sequence number but stores nothing, which would put the mark ahead of the database.
      case .deleteRange(let start, let end) where start == end: continue
      case .deleteRange(let start, let end): rocksdb_writebatch_delete_range(batch, start, start.count, end, end.count)
      }
    }
    guard isSynced else { return try RecordDatabase.check { rocksdb_write(database, writingSoon, batch, $0) } }
    try syncing(writes: Int(rocksdb_writebatch_count(batch))) { rocksdb_write(database, writing, batch, $0) }
  }

  /// Writes all files anew without what was removed.
  public func compact() { rocksdb_compact_range(database, nil, 0, nil, 0) }

  /// Like `compact`, and also rewrites the files of the last level, so that none keeps a replaced value.
  func rewriteAllFiles() {
    let options = rocksdb_compactoptions_create()
    defer { rocksdb_compactoptions_destroy(options) }
    // BottommostLevelCompaction::kForce
    rocksdb_compactoptions_set_bottommost_level_compaction(options, 2)
    rocksdb_compact_range_opt(database, options, nil, 0, nil, 0)
  }

  /// Moves the write-ahead log into a table file, so that the next opening need not replay it. If that fails, the log stays.
  public func emptyLog() {
    let options = rocksdb_flushoptions_create()
    defer { rocksdb_flushoptions_destroy(options) }
    try? syncing { rocksdb_flush(database, options, $0) }
  }

  /// Brings all that was written to the device; others may write meanwhile.
  public func sync() throws(DiskFault) { try syncing { rocksdb_flush_wal(database, 1, $0) } }

  /// Runs a call that brings all earlier writes and `writes` new ones to the device, and advances the mark.
  private func syncing(writes: Int = 0, _ call: (UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Void) throws(DiskFault) {
    // Other threads may add writes meanwhile that the call does not cover.
    let sequence: UInt64 = rocksdb_get_latest_sequence_number(database) + UInt64(writes)
    try RecordDatabase.check(call)
    mark?.advance(to: SyncMark.Position(sequence: sequence, oldestLog: SyncMark.Position(of: database).oldestLog))
  }

  /// Calls RocksDB and makes the message it leaves, if any, a fault.
  @discardableResult
  private static func check<Result>(
    isOpening: Bool = false, _ call: (UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Result
  ) throws(DiskFault) -> Result {
    var message: UnsafeMutablePointer<CChar>?
    let result = call(&message)
    guard let message else { return result }
    defer { rocksdb_free(message) }
    throw DiskFault(status: String(cString: message), isOpening: isOpening)
  }
}
