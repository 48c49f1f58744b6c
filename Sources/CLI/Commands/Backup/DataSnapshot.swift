// Copies the stores of a data folder while its node may be running.
//
// A node changes a store only by appending to a file, or by creating, renaming and deleting files. A prefix of an appended file is a
// valid earlier state. So a copy is consistent if no file was created, replaced or deleted while it was taken; otherwise it is repeated.
import Cache
import Config
import Foundation
import Functions
import Storage

struct DataSnapshot {
  private static let attemptsMax: Int = 50
  private static let pauseSeconds: Double = 0.1
  /// Replaced whole and often, and merged by version when a node starts, so any of its states fits the other stores.
  private static let independentStore: String = "cluster-state"

  let source: String
  let target: String
  let keys: StorageKeys
  /// The databases that lack changes, and the function code that does not match its name.
  private(set) var damage: [String] = []

  init(source: String, target: String, keys: StorageKeys) {
    self.source = source
    self.target = target
    self.keys = keys
  }

  mutating func take() throws -> [BackupManifest.Entry] {
    let stores: [String] = BackupManifest.stores.filter { $0 != BackupManifest.codeFolder }
    var failure: any Error = BackupError("the stores in \(source) changed during each of \(DataSnapshot.attemptsMax) attempts; try again")
    for _ in 0..<DataSnapshot.attemptsMax {
      // Function code is immutable and may be large, so it is copied outside the interval that must be free of changes.
      try copyCode()
      damage = []
      let before: [String: UInt] = inodes(of: stores)
      let copied = Result { try stores.flatMap { try copy($0) } }
      if inodes(of: stores) == before {
        // A deployment's code is stored before the deployment is.
        try copyCode()
        let code: [BackupManifest.Entry] = try files(BackupManifest.codeFolder, in: target).map { try entry($0, isDatabase: false) }
        damage += code.filter(DataSnapshot.hasOtherDigest).map { "\($0.path) is damaged" }
        return try copied.get().map { try entry($0, isDatabase: $1) } + code
      }
      if case .failure(let error) = copied { failure = error }
      for store in stores { try? FileManager.default.removeItem(atPath: target + "/" + store) }
      Thread.sleep(forTimeInterval: DataSnapshot.pauseSeconds)
    }
    throw failure
  }

  private static func hasOtherDigest(_ code: BackupManifest.Entry) -> Bool {
    let name: String = URL(fileURLWithPath: code.path).deletingPathExtension().lastPathComponent
    return name.count == code.sha256.count && name != code.sha256
  }

  /// - Returns: the copied paths, each with whether it is a database.
  private mutating func copy(_ path: String) throws -> [(String, Bool)] {
    guard let status = try DataFile.status(source + "/" + path) else { return [] }
    if status.st_mode & S_IFMT != S_IFDIR {
      try copyFile(path)
      return [(path, false)]
    }
    if RecordDatabase.exists(in: source + "/" + path) {
      do {
        if let loss = try DatabaseDump.write(source + "/" + path, to: target + "/" + path, keys: keys) {
          damage.append("\(path) is damaged: \(loss.message)")
        }
      } catch let fault as DiskFault { throw BackupError("cannot read \(source)/\(path): \(fault.message)") }
      return [(path, true)]
    }
    return try FileManager.default.contentsOfDirectory(atPath: source + "/" + path).sorted().filter { $0 != "lost+found" }
      .flatMap { try copy(path + "/" + $0) }
  }

  private func copyCode() throws {
    let folder: String = source + "/" + BackupManifest.codeFolder
    guard try DataFile.status(folder) != nil else { return }
    for name in try FileManager.default.contentsOfDirectory(atPath: folder) {
      let path: String = BackupManifest.codeFolder + "/" + name
      if access(target + "/" + path, F_OK) == 0 { continue }
      // The node deletes code that no deployment needs any more.
      do { try copyFile(path) } catch { if access(source + "/" + path, F_OK) == 0 { throw error } }
    }
  }

  private func copyFile(_ path: String) throws {
    let input = try FileHandle(forReadingFrom: URL(fileURLWithPath: source + "/" + path))
    let output: FileHandle = try PrivateFiles.create(target + "/" + path)
    while let piece = try input.read(upToCount: 1 << 20), !piece.isEmpty { try output.write(contentsOf: piece) }
  }

  private func inodes(of stores: [String]) -> [String: UInt] {
    var inodes: [String: UInt] = [:]
    for path in stores.filter({ $0 != DataSnapshot.independentStore }).flatMap({ files($0, in: source) }) {
      inodes[path] = (try? DataFile.status(source + "/" + path)).map { UInt($0.st_ino) }
    }
    return inodes
  }

  /// `path` if it is a file, or the files below it.
  private func files(_ path: String, in root: String) -> [String] {
    guard let status = try? DataFile.status(root + "/" + path) else { return [] }
    guard status.st_mode & S_IFMT == S_IFDIR else { return [path] }
    let names: [String] = (try? FileManager.default.contentsOfDirectory(atPath: root + "/" + path)) ?? []
    return names.sorted().flatMap { files(path + "/" + $0, in: root) }
  }

  private func entry(_ path: String, isDatabase: Bool) throws -> BackupManifest.Entry {
    let file: String = target + "/" + path
    return BackupManifest.Entry(
      path: path, isDatabase: isDatabase, bytes: UInt64(try DataFile.status(file)?.st_size ?? 0),
      sha256: try CodeFile.digest(of: file).description)
  }
}
