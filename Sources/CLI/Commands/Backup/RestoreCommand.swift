// `tidegate restore`: verifies a backup and puts its stores into the data folder of a stopped node.
import Config
import Foundation
import Functions
import Node
import Runtime
import Storage

public enum RestoreCommand {
  /// - Parameters:
  ///   - replaces: move existing stores aside instead of refusing.
  ///   - onlyVerifies: check the archive and change nothing.
  ///   - pauses: keep triggers and schedules paused until `tidegate resume`.
  public static func run(configuration path: String, archive: String, replaces: Bool, onlyVerifies: Bool, pauses: Bool) -> Int32 {
    let configuration: Configuration? = onlyVerifies ? nil : NodeCommands.load(path)?.0
    guard onlyVerifies || configuration != nil else { return 1 }
    do {
      if let configuration { try restore(archive, configuration, replaces: replaces, pauses: pauses) } else { try verify(archive) }
      return 0
    } catch { return NodeCommands.fail(BackupCommand.message(of: error)) }
  }

  private static func verify(_ archive: String) throws {
    let work: String = FileManager.default.temporaryDirectory.path + "/tidegate-verify-" + UUID().uuidString
    defer { try? FileManager.default.removeItem(atPath: work) }
    print("\(archive) is intact: \(try unpack(archive, into: work).summary)")
    for key in StorageEncryption(folder: work).neededKeys { print("A restore needs the storage key \(key).") }
  }

  private static func restore(_ archive: String, _ configuration: Configuration, replaces: Bool, pauses: Bool) throws {
    let data: String = configuration.node.data
    let client = AdminClient(configuration, timeoutSeconds: 3)
    if (try? client.get("/healthz")) != nil { throw BackupError("a node is running at \(client.address); stop it before a restore") }
    let stores: [String] = try BackupManifest.stores.filter { try DataFile.status(data + "/" + $0) != nil }
    // The old identity and the mark of the API keys must go too, because the restored state is older than what they describe.
    let displaced: [String] = stores + ["identity", "api-keys.synced"].filter { access(data + "/" + $0, F_OK) == 0 }
    guard stores.isEmpty || replaces else {
      throw BackupError(
        "\(data) already holds \(stores.joined(separator: ", ")), so nothing was restored; use an empty data folder, "
          + "or pass --replace to move these aside")
    }
    let folder: stat? = try DataFile.status(data)
    let work: String = "\(data)/restore-partial-\(getpid())"
    defer {
      try? FileManager.default.removeItem(atPath: work)
      if folder == nil { rmdir(data) }
    }
    let manifest: BackupManifest = try unpack(archive, into: work)
    let encryption = StorageEncryption(folder: work)
    if let reason = encryption.missingKeys(in: configuration.node.storage) {
      throw BackupError("cannot restore from \(archive): it is \(reason). Nothing was changed. Add the missing key to node.storage_keys.")
    }
    try encryption.convert(to: configuration.node.storage)
    try ReplicaDatabase.markRestored(data: work, keys: configuration.node.storage, pausesTriggers: pauses)
    // The pause may have created a store that the archive lacks.
    let restored: [String] = try BackupManifest.stores.filter { try DataFile.status(work + "/" + $0) != nil }
    let aside: String = "\(data)/before-restore-\(Int(Date().timeIntervalSince1970))"
    for store in displaced { try move(store, from: data, to: aside) }
    for store in restored { try move(store, from: work, to: data) }
    if let folder, geteuid() == 0 { try giveToOwner(of: folder, restored, in: data) }
    try CodeFile.sync(data)
    print("restored into \(data): \(manifest.summary)")
    if !displaced.isEmpty { print("The previous stores are in \(aside).") }
    print(
      pauses
        ? "Triggers and schedules are paused on all nodes until you run `tidegate resume`."
        : "Triggers and schedules run as soon as the node starts. To prevent that, restore with --pause-triggers.")
    print("Start this node first. Then start the others with empty data folders; they copy the state from this one.")
  }

  private static func unpack(_ archive: String, into work: String) throws -> BackupManifest {
    do {
      var manifest: BackupManifest = try BackupCommand.naming("cannot write to \(PrivateFiles.parent(of: work))") {
        try PrivateFiles.createFolder(work)
        return try BackupArchive.unpack(archive, into: work)
      }
      for entry in manifest.entries where entry.isDatabase { try DatabaseDump.load(work + "/" + entry.path) }
      guard StoreSurvey(of: work).refusals.isEmpty else {
        throw BackupError("its stores are newer than this build; use Tidegate \(manifest.version) or newer")
      }
      // Releases up to 0.3.0 backed up damaged files without a note.
      let notes: [String] = manifest.notes ?? []
      let damage: [String] = DataInspection(folder: work, keys: StorageKeys()).damagedFiles.filter { !notes.joined().contains($0) }
      manifest.notes = notes + damage.map { "Warning: in the backup, \($0)." }
      return manifest
    } catch {
      throw BackupError("cannot restore from \(archive): \(BackupCommand.message(of: error)). Nothing was changed.")
    }
  }

  private static func move(_ store: String, from source: String, to target: String) throws {
    try PrivateFiles.createFolder(PrivateFiles.parent(of: target + "/" + store))
    guard rename(source + "/" + store, target + "/" + store) == 0 else { throw DataFile.Fault(cannot: "move", source + "/" + store) }
  }

  /// Root may restore for a service that runs as another user.
  private static func giveToOwner(of folder: stat, _ stores: [String], in data: String) throws {
    for top in Set(stores.compactMap { $0.split(separator: "/").first }).map({ data + "/" + $0 }) {
      let below: [String] = (try? FileManager.default.subpathsOfDirectory(atPath: top)) ?? []
      for path in [top] + below.map({ top + "/" + $0 }) where lchown(path, folder.st_uid, folder.st_gid) != 0 {
        throw DataFile.Fault(cannot: "change the owner of", path)
      }
    }
  }
}
