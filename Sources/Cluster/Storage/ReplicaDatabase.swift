// A database in the data folder that is written in batches: the records with their log, the uploads, or the asynchronous calls.
import COpenSSL  // tidy: allow arrow: its header declares malloc_trim, which Glibc does not export
import Cache
import Config
import Foundation
import Records
import Runtime

/// Nothing is created before the first write.
///
/// SAFETY: (@unchecked Sendable) the mutable properties change only in barrier blocks of `access`, and are read in its other blocks.
public final class ReplicaDatabase: RecordDisk, @unchecked Sendable {
  /// A view holds no handle itself, because RocksDB cannot be opened again until all handles are closed.
  private final class View: StorageView {
    let disk: ReplicaDatabase
    let snapshot: Result<Int?, DiskFault>

    init(_ disk: ReplicaDatabase, _ snapshot: Result<Int?, DiskFault>) { (self.disk, self.snapshot) = (disk, snapshot) }

    deinit { if let id = try? snapshot.get() { disk.snapshots.withLock { $0.open[id] = nil } } }

    func value(of key: [UInt8]) throws -> [UInt8]? { try disk.read(snapshot.get()) { try $0.record(key, in: $1) } ?? nil }

    func scan(from start: [UInt8], to end: [UInt8], bytesMax: Int) throws -> [(key: [UInt8], value: [UInt8])] {
      try disk.read(snapshot.get()) { try $0.records(from: start, to: end, bytesMax: bytesMax, in: $1) } ?? []
    }
  }

  /// The format of `control-plane/` once it has a replicated log. Version 2 is version 1, encrypted.
  private static let logFormat: UInt8 = 3
  /// Opening replays RocksDB's log, which is too dear to repeat for each write to a full disk.
  private static let reopenDelay: Duration = .milliseconds(400)

  public let folder: String
  private let store: SealedDatabase.Store
  private let data: String
  private let keys: StorageKeys
  private let access: DispatchQueue = DispatchQueue(label: "replica-database", attributes: .concurrent)
  private let snapshots: Locked<(last: Int, open: [Int: RecordDatabase.Snapshot])> = Locked((0, [:]))
  /// Nil after a failed write, and while the database can only be read. Otherwise its format, or 0 if none is stored.
  private let writableFormat: Locked<UInt8?> = Locked(nil)
  private var database: SealedDatabase?
  /// Why the database could not be opened for writing, and when.
  private var refusal: (fault: DiskFault, time: MonotonicTime)?
  private var isClosed: Bool = false

  /// Opens an existing database, on a full disk only for reading.
  public init(_ store: SealedDatabase.Store, data: String, keys: StorageKeys) throws {
    (self.store, self.data, self.keys, folder) = (store, data, keys, data + "/" + store.name)
    do { try makeWritable() } catch { if database == nil { throw error } }
  }

  /// Opens the database of a stopped node, if there is one, and refuses writes.
  public init(reading store: SealedDatabase.Store, data: String, keys: StorageKeys) throws(DiskFault) {
    self.store = store
    self.data = data
    self.keys = keys
    folder = data + "/" + store.name
    refusal = (DiskFault(.io, "it is open for reading only"), .zero)
    isClosed = true
    if RecordDatabase.exists(in: folder) { database = try SealedDatabase(store, folder: folder, keys: keys, readOnly: true) }
  }

  /// Whether the files of the open database have been deleted.
  public var hasVanished: Bool { access.sync { database != nil } && !DiskFolder.hasDatabase(folder) }

  /// Makes the node found a cluster with the restored records in `data` when it starts.
  public static func markRestored(data: String, keys: StorageKeys, pausesTriggers: Bool) throws {
    let disk: ReplicaDatabase = try ReplicaDatabase(.controlPlane, data: data, keys: keys)
    defer { disk.close() }
    guard disk.database != nil || pausesTriggers else { return }
    try disk.write(.restoreMark)
    try disk.write(RestorePause.batch(isPaused: pausesTriggers, for: disk.view()))
  }

  public func close() {
    access.sync(flags: .barrier) {
      if writableFormat.withLock({ $0.take() }) != nil { database?.emptyLog() }
      snapshots.withLock { $0.open = [:] }
      (database, isClosed, refusal) = (nil, true, (DiskFault(.io, "the node is stopping"), .zero))
    }
  }

  public func view() -> any StorageView {
    access.sync {
      guard let snapshot = database?.snapshot() else {
        return View(self, refusal.flatMap { RecordDatabase.exists(in: folder) ? .failure($0.fault) : nil } ?? .success(nil))
      }
      let id: Int = snapshots.withLock { snapshots in
        snapshots.last += 1
        snapshots.open[snapshots.last] = snapshot
        return snapshots.last
      }
      return View(self, .success(id))
    }
  }

  /// Nil if there was no database when the view was made.
  private func read<Result>(_ id: Int?, _ body: (SealedDatabase, RecordDatabase.Snapshot) throws -> Result) throws -> Result? {
    guard let id else { return nil }
    return try access.sync {
      guard let database, let snapshot = snapshots.withLock({ $0.open[id] }) else {
        throw RecordError.unavailable("This node has closed its records. Try again.")
      }
      return try body(database, snapshot)
    }
  }

  public func write(_ batch: StorageBatch) throws {
    try open()
    try access.sync {
      try writableFormat.withLock { format in
        guard let database, let stored = format.take() else { throw DiskFault(.io, "another write has just failed") }
        let needed: UInt8 = stored == ReplicaDatabase.logFormat || batch.storesLog ? ReplicaDatabase.logFormat : 1
        let marker: [StorageBatch.Operation] = needed == stored ? [] : [.put(key: store.markerKey, value: [needed])]
        try database.write(marker + batch.operations, isSynced: batch.needsSync)
        format = needed
      }
    }
  }

  public func makeWritable() throws { if RecordDatabase.exists(in: folder) { try open() } }

  /// Also returns the memory that transfers have freed, which malloc would keep.
  public func compact() {
    access.sync { database?.compact() }
    malloc_trim(0)
  }

  public var freeBytes: Int {
    var status: statvfs = statvfs()
    return statvfs(data, &status) == 0 && status.f_blocks > 0 ? Int(clamping: status.f_bavail &* status.f_frsize) : .max
  }

  private func open() throws {
    guard writableFormat.withLock({ $0 == nil }) else { return }
    try access.sync(flags: .barrier) {
      guard writableFormat.withLock({ $0 == nil }) else { return }
      if let refusal, isClosed || SystemTime().monotonic() - refusal.time < ReplicaDatabase.reopenDelay { throw refusal.fault }
      // A handle that only reads holds no lock, and stays in use if this fails.
      if refusal == nil { replaceDatabase(by: nil) }
      do {
        try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
        // Records hold API keys and the environment of functions.
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let opened: SealedDatabase = try SealedDatabase(store, folder: folder, keys: keys)
        let format: UInt8 = try opened.record(store.markerKey)?.first ?? 0
        guard format <= ReplicaDatabase.logFormat else { throw DiskFault(.corrupt, "it has format \(format), which a newer build wrote") }
        replaceDatabase(by: opened)
        refusal = nil
        writableFormat.withLock { $0 = format }
      } catch {
        var fault: DiskFault = error as? DiskFault ?? DiskFault(.io, error.localizedDescription)
        if fault == RecordDatabase.lossFault { fault.message += " (to accept the loss, delete its file \(SyncMark.fileName))" }
        refusal = (fault, SystemTime().monotonic())
        if database == nil && fault.kind != .corrupt { database = try? SealedDatabase(store, folder: folder, keys: keys, readOnly: true) }
        throw fault
      }
    }
  }

  private func replaceDatabase(by new: SealedDatabase?) {
    snapshots.withLock { $0.open = [:] }
    database = new
  }
}
