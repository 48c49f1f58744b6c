// The file `api-keys.synced`, which shows that the files of the API keys were truncated, deleted or altered. Their own format cannot.
import Gossip
import Runtime
import Storage

/// Releases up to 0.3.0 change the keys without updating the mark, after a rollback or during an upgrade. That must not count as a loss.
struct KeyMark {
  private let file: MarkFile
  /// The highest version among the stored entries.
  private var newest: UInt64
  /// Of the keys in the snapshot, in any order. Its lowest bit is 0; in the file, that bit holds `hasJournal`.
  private let checksum: UInt64
  private var hasJournal: Bool = false

  /// Describes the files as they are. Nothing is written yet.
  init(data: String, snapshot: [RegisterEntry], journal: [RegisterEntry] = []) {
    file = MarkFile(data + "/api-keys.synced")
    newest = snapshot.lazy.map(\.version.stamp.value).max() ?? 0
    // Deletions expire, so they are left out.
    checksum = snapshot.reduce(0) { $1.isDeleted ? $0 : $0 &+ KeyMark.hash($1) } & ~1
    add(journal)
  }

  /// Whether the files lack something that the stored mark describes. Newer entries mean that the mark is out of date.
  var showsLoss: Bool {
    guard let (storedNewest, stored) = file.read() else { return false }
    guard newest == storedNewest else { return newest < storedNewest }
    let wasJournalFolded: Bool = stored & 1 == 1 && !hasJournal
    return !wasJournalFolded && checksum != stored & ~1
  }

  /// Call it with the entries that were appended to the journal.
  mutating func add(_ entries: [RegisterEntry]) {
    newest = entries.reduce(newest) { max($0, $1.version.stamp.value) }
    hasJournal = hasJournal || !entries.isEmpty
  }

  func write() { file.write(newest, checksum | (hasJournal ? 1 : 0)) }

  /// Call it before the snapshot is replaced, so that a crash leaves no mark of the old one.
  func remove() { file.remove() }

  private static func hash(_ entry: RegisterEntry) -> UInt64 {
    // SAFETY: the arrays outlive the calls, which read within their bounds.
    let seed: UInt64 = entry.name.withUnsafeBytes { StableHash.hash($0, seed: entry.version.stamp.value) }
    return entry.value.withUnsafeBytes { StableHash.hash($0, seed: seed) }
  }
}
