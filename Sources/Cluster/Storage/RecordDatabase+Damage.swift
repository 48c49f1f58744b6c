// Finds the damage that RocksDB does not report, and would make worse by opening the database for writing.
import Cache
import Foundation

extension RecordDatabase {
  static let lossFault: DiskFault = DiskFault(
    .corrupt, "it lacks changes that it had stored, because a file was truncated, deleted or replaced")

  /// Whether the folder has a database, or the remains of one.
  public static func exists(in folder: String) -> Bool { DiskFolder.hasDatabase(folder) || hasDataFiles(folder) }

  /// Without `CURRENT`, RocksDB would create an empty database among the old files.
  static func requireCurrentFile(in folder: String) throws(DiskFault) {
    if DiskFolder.hasDatabase(folder) { return }
    // Another process may have created the database between the two checks.
    if hasDataFiles(folder) && !DiskFolder.hasDatabase(folder) { throw DiskFault(.corrupt, "its file CURRENT is missing") }
  }

  /// Writes nothing. Other errors are left to the opening that follows.
  static func requireSyncedWrites(in folder: String) throws(DiskFault) {
    let before: Set<String> = fileNames(in: folder)
    guard before.contains(SyncMark.fileName), let loss = (try? RecordDatabase(folder: folder, .readOnly))?.loss else { return }
    // While another process has the database open, a reader can miss a log that is just becoming a table file.
    if fileNames(in: folder) == before { throw loss }
  }

  private static func hasDataFiles(_ folder: String) -> Bool {
    fileNames(in: folder).contains { name in name == SyncMark.fileName || [".sst", ".log", ".blob"].contains(where: name.hasSuffix) }
  }

  private static func fileNames(in folder: String) -> Set<String> {
    Set((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [])
  }
}
