// Stores API keys in the data folder: a snapshot, and a journal of the changes since. The snapshot is rewritten when the journal has
// outgrown it, so the bytes written grow in proportion to the number of changes.
import Foundation
import Gossip
import Runtime

/// Calls block, and come from one thread at a time.
struct KeyStore {
  private static let fileBytesMax: Int = 1 << 30

  private let folder: String
  private let snapshotPath: String
  private let journalPath: String
  private var hasSnapshot: Bool = false
  /// The length of the intact part of the journal.
  private var journalBytes: Int = 0
  /// The length of the journal beyond which the snapshot is rewritten.
  private var compactionBytes: Int = 0
  /// Whether `load` found damaged files and set them aside.
  private(set) var wasDamaged: Bool = false

  init(data: String) { (folder, snapshotPath, journalPath) = (data, data + "/api-keys", data + "/api-keys.journal") }

  /// - Returns: the stored entries, oldest first.
  mutating func load(log: NodeLog) throws(DataFile.Fault) -> [RegisterEntry] {
    let snapshot = try DataFile.read(snapshotPath, bytesMax: KeyStore.fileBytesMax)
    let journal = try DataFile.read(journalPath, bytesMax: KeyStore.fileBytesMax)
    if let entries = KeyJournal.decode(snapshot ?? []), let changes = KeyJournal.replay(journal ?? []) {
      (hasSnapshot, compactionBytes, journalBytes) = (snapshot != nil, snapshot?.count ?? 0, changes.length)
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
    wasDamaged = true
    return []
  }

  /// - Parameter all: every entry, the changes included. It is called only when the snapshot is rewritten.
  mutating func store(_ changes: [RegisterEntry], all: () -> [RegisterEntry]) throws(DataFile.Fault) {
    guard hasSnapshot else {
      try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
      return try writeSnapshot(all())
    }
    let bytes = (journalBytes == 0 ? KeyJournal.header : []) + KeyJournal.record(changes)
    try DataFile.write(journalPath, bytes, at: journalBytes)
    journalBytes += bytes.count
    if journalBytes > compactionBytes { compact(all) }
  }

  /// Folds the journal into the snapshot. A failure loses nothing.
  mutating func compact(_ all: () -> [RegisterEntry]) {
    guard journalBytes > 0 else { return }
    do throws(DataFile.Fault) { try writeSnapshot(all()) } catch { compactionBytes = 2 * journalBytes }
  }

  private mutating func writeSnapshot(_ entries: [RegisterEntry]) throws(DataFile.Fault) {
    let bytes = KeyJournal.encode(entries)
    try DataFile.replace(snapshotPath, bytes)
    // A journal that survives is harmless, because its entries are not newer than the snapshot's.
    unlink(journalPath)
    (hasSnapshot, compactionBytes, journalBytes) = (true, bytes.count, 0)
  }
}
