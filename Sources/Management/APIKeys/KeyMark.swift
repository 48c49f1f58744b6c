// The file `api-keys.synced`, which shows that the files of the API keys were truncated, deleted or altered. Their own format cannot.
import Gossip
import Runtime
import Storage

struct KeyMark {
  private let file: MarkFile
  /// The highest version among the stored entries.
  private var newest: UInt64 = 0
  private let snapshotHash: UInt64

  /// Describes the files as they are. Nothing is written yet.
  init(data: String, snapshot: [UInt8], entries: [RegisterEntry]) {
    file = MarkFile(data + "/api-keys.synced")
    // SAFETY: the array outlives the call, which reads within its bounds.
    snapshotHash = snapshot.withUnsafeBytes { StableHash.hash($0) }
    add(entries)
  }

  /// Whether the files lack something that the stored mark describes. Newer entries mean that the mark is out of date, for example
  /// because an earlier release has used the folder.
  var showsLoss: Bool {
    guard let (storedNewest, storedHash) = file.read() else { return false }
    return newest < storedNewest || newest == storedNewest && snapshotHash != storedHash
  }

  mutating func add(_ entries: [RegisterEntry]) { newest = entries.reduce(newest) { max($0, $1.version.stamp.value) } }

  func write() { file.write(newest, snapshotHash) }

  /// Call it before the snapshot is replaced, so that a crash leaves no mark of the old one.
  func remove() { file.remove() }
}
