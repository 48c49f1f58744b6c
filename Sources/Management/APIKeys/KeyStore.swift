// Stores API keys in the data folder: a snapshot, and a journal of the changes since. The snapshot is rewritten when the journal has
// outgrown it, so the bytes written grow in proportion to the number of changes. Several processes may use one folder: they take turns,
// and each takes in what the others have stored before it writes.
import Config
import Foundation
import Gossip
import Observability
import Runtime

/// Calls block, and come from one thread at a time.
struct KeyStore {
  private static let fileBytesMax: Int = 1 << 30
  /// A snapshot below this size is cheap enough to rewrite for a single change.
  private static let smallBytesMax: Int = 64 << 10
  private static let lockAttemptsMax: Int = 200
  private static let lockPauseMicroseconds: UInt32 = 10_000

  private let folder: String
  private let snapshotPath: String
  private let journalPath: String
  /// Whether the files are as this process has read or written them, and include a snapshot.
  private(set) var canAppend: Bool = false
  /// The result of `fingerprint` after this process last used the files.
  private var lastFingerprint: [Int] = []
  private var snapshotBytes: Int = 0
  /// The length of the intact part of the journal.
  private var journalBytes: Int = 0
  /// The length of the journal beyond which the snapshot is rewritten.
  private var compactionBytes: Int = 0
  /// Describes the files while `canAppend` is true.
  private var mark: KeyMark?
  /// Whether `load` found that entries are lost.
  private(set) var wasDamaged: Bool = false

  init(data: String) { (folder, snapshotPath, journalPath) = (data, data + "/api-keys", data + "/api-keys.journal") }

  var hasJournal: Bool { journalBytes > 0 }
  var isSmall: Bool { snapshotBytes < KeyStore.smallBytesMax }

  /// - Returns: the stored entries, oldest first.
  mutating func load(log: NodeLog) throws(DataFile.Fault) -> [RegisterEntry] {
    // A process that hangs with the lock must not prevent the start of its replacement.
    let lock = try? takeLock(creating: false)
    defer { if let lock { close(lock) } }
    lastFingerprint = fingerprint()
    let (snapshot, journal) = try readFiles()
    if let entries = KeyJournal.decode(snapshot ?? []), let changes = KeyJournal.replay(journal ?? []) {
      (canAppend, snapshotBytes, journalBytes) = (snapshot != nil, snapshot?.count ?? 0, changes.length)
      compactionBytes = snapshotBytes
      if changes.length < journal?.count ?? 0 {
        log.warning("the last change to API keys was not written completely and is ignored", ["file": .string(journalPath)])
      }
      let found = KeyMark(data: folder, snapshot: entries, journal: changes.entries)
      wasDamaged = found.showsLoss
      if wasDamaged {
        log.error(
          "the stored API keys have lost changes, so deleted keys may work again; check the keys unless other nodes have them",
          ["file": .string(snapshotPath)])
      }
      if snapshot != nil || wasDamaged { found.write() }
      mark = found
      return entries + changes.entries
    }
    // The intact part is not used: the damaged part may have revoked one of its keys.
    let suffix = ".unread-\(Int(Date().timeIntervalSince1970))"
    for path in [snapshot.map { _ in snapshotPath }, journal.map { _ in journalPath }].compactMap(\.self) {
      guard rename(path, path + suffix) == 0 else { throw DataFile.Fault(cannot: "set aside the damaged file", path) }
      log.error(
        "the stored API keys are damaged and were set aside; restore a backup unless other nodes have the keys",
        ["file": .string(path + suffix)])
    }
    KeyMark(data: folder, snapshot: []).remove()
    wasDamaged = true
    return []
  }

  /// Which of the files is unusable. Unlike `load`, it leaves them in place.
  func damage() -> String? {
    guard let (snapshot, journal) = try? readFiles() else { return nil }
    guard let entries = KeyJournal.decode(snapshot ?? []) else { return "api-keys is damaged" }
    guard let changes = KeyJournal.replay(journal ?? []) else { return "api-keys.journal is damaged" }
    let hasLoss: Bool = KeyMark(data: folder, snapshot: entries, journal: changes.entries).showsLoss
    return hasLoss || snapshot == nil && journal != nil ? "api-keys or its journal has lost changes" : nil
  }

  /// The stored entries if another process has changed the files; otherwise none. The next write then replaces both files.
  mutating func readForeignChanges() throws(DataFile.Fault) -> [RegisterEntry] {
    let current = fingerprint()
    if current == lastFingerprint { return [] }
    let (snapshot, journal) = try readFiles()
    (canAppend, lastFingerprint) = (false, current)
    return (KeyJournal.decode(snapshot ?? []) ?? []) + (KeyJournal.replay(journal ?? [])?.entries ?? [])
  }

  /// - Parameters:
  ///   - adopt: takes in what another process has stored.
  ///   - all: every entry, the changes and the adopted ones included. It is called only when the snapshot is rewritten.
  mutating func store(_ changes: [RegisterEntry], adopt: ([RegisterEntry]) -> Void, all: () -> [RegisterEntry]) throws(DataFile.Fault) {
    if !canAppend {
      try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    }
    let lock = try takeLock(creating: true)
    defer { close(lock) }
    adopt(try readForeignChanges())
    defer { lastFingerprint = fingerprint() }
    guard canAppend else { return try writeSnapshot(all()) }
    let bytes = (journalBytes == 0 ? KeyJournal.header : []) + KeyJournal.record(changes)
    try DataFile.write(journalPath, bytes, at: journalBytes)
    journalBytes += bytes.count
    mark?.add(changes)
    mark?.write()
    guard journalBytes > compactionBytes else { return }
    do throws(DataFile.Fault) { try writeSnapshot(all()) } catch { compactionBytes = 2 * journalBytes }
  }

  /// Folds the journal into the snapshot. A failure loses nothing and leaves `hasJournal` true. The parameters are those of `store`.
  mutating func compact(adopt: ([RegisterEntry]) -> Void, all: () -> [RegisterEntry]) {
    guard hasJournal, let lock = try? takeLock(creating: true) else { return }
    defer { close(lock) }
    guard let foreign = try? readForeignChanges() else { return }
    adopt(foreign)
    try? writeSnapshot(all())
    lastFingerprint = fingerprint()
  }

  private mutating func writeSnapshot(_ entries: [RegisterEntry]) throws(DataFile.Fault) {
    let bytes = KeyJournal.encode(entries)
    let new = KeyMark(data: folder, snapshot: entries)
    new.remove()
    try DataFile.replace(snapshotPath, bytes)
    new.write()
    mark = new
    // A journal that survives is harmless, because its entries are not newer than the snapshot's.
    unlink(journalPath)
    (canAppend, snapshotBytes, compactionBytes, journalBytes) = (true, bytes.count, bytes.count, 0)
  }

  private func readFiles() throws(DataFile.Fault) -> (snapshot: [UInt8]?, journal: [UInt8]?) {
    (try DataFile.read(snapshotPath, bytesMax: KeyStore.fileBytesMax), try DataFile.read(journalPath, bytesMax: KeyStore.fileBytesMax))
  }

  /// Numbers that change whenever one of the two files is written, replaced or removed.
  private func fingerprint() -> [Int] {
    [snapshotPath, journalPath].flatMap { path -> [Int] in
      guard let status = try? DataFile.status(path) else { return [-1] }
      return [Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_mtim.tv_sec, status.st_mtim.tv_nsec]
    }
  }

  /// Waits up to two seconds for other processes.
  /// - Returns: a descriptor that holds the lock until it is closed.
  private func takeLock(creating: Bool) throws(DataFile.Fault) -> Int32 {
    let path = folder + "/api-keys.lock"
    let file = open(path, O_RDWR | O_CLOEXEC | (creating ? O_CREAT : 0), 0o600)
    guard file >= 0 else { throw DataFile.Fault(cannot: "write", path) }
    for _ in 0..<KeyStore.lockAttemptsMax {
      // Any other error means that the file system has no locks.
      if flock(file, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK { return file }
      usleep(KeyStore.lockPauseMicroseconds)
    }
    close(file)
    throw DataFile.Fault("another process holds \(path)")
  }
}
