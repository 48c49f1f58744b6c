// `tidegate backup`: writes an archive of a node's shared state, while the node runs or after it has stopped.
import Config
import Foundation
import Functions
import Storage

public enum BackupCommand {
  public static func run(configuration path: String, archive: String) -> Int32 {
    guard let (configuration, _) = NodeCommands.load(path) else { return 1 }
    do {
      let manifest: BackupManifest = try write(configuration, to: archive)
      print("wrote \(archive): \(manifest.summary)")
      print("The archive holds secrets. The configuration, the cluster keys and the storage keys are not in it; back them up separately.")
      return 0
    } catch { return NodeCommands.fail("no backup was written: \(message(of: error))") }
  }

  static func message(of error: any Error) -> String { error is CocoaError ? error.localizedDescription : "\(error)" }

  private static func write(_ configuration: Configuration, to archive: String) throws -> BackupManifest {
    let data: String = configuration.node.data
    guard try DataFile.status(data) != nil else {
      throw BackupError("the data folder \(data) does not exist; run this command on the machine of a node that has been started")
    }
    guard access(archive, F_OK) != 0 else { throw BackupError("\(archive) already exists; choose another name") }
    if let refusal = StoredFormat.refusals(in: data).first { throw BackupError(refusal) }
    let pending: [String] = StorageEncryption(folder: data).pending(configuration.node.storage)
    guard pending.isEmpty || configuration.node.storage.form == .plain else {
      throw BackupError(
        "\(pending.joined(separator: ", ")) in \(data) would not be encrypted with the first of node.storage_keys; restart the node first")
    }
    // A node that is starting or excluded from its cluster may lack recent changes.
    if let readiness = try? AdminClient(configuration).get("/readyz"), readiness.status != 200 {
      NodeCommands.complain("warning: the node is not ready, so it may lack the cluster's latest changes")
    }
    let work: String = "\(archive).partial-\(getpid())"
    guard mkdir(work, 0o700) == 0 else { throw DataFile.Fault(cannot: "create", archive) }
    defer { try? FileManager.default.removeItem(atPath: work) }
    try PrivateFiles.createFolder(work + "/data")
    let manifest = BackupManifest(
      node: configuration.node.name, time: Date().ISO8601Format(), entries: try DataSnapshot(source: data, target: work + "/data").take())
    let packed: String = work + "/archive.zip"
    try BackupArchive.write(manifest, from: work + "/data", to: packed)
    try CodeFile.sync(packed)
    guard chmod(packed, 0o600) == 0, rename(packed, archive) == 0 else { throw DataFile.Fault(cannot: "create", archive) }
    try CodeFile.sync(PrivateFiles.parent(of: archive))
    return manifest
  }
}

extension BackupManifest {
  /// The stores that have at least one entry.
  var presentStores: [String] {
    BackupManifest.stores.filter { store in entries.contains { $0.path == store || $0.path.hasPrefix(store + "/") } }
  }

  var summary: String { "node \(node) at \(time), " + (entries.isEmpty ? "no stored state" : presentStores.joined(separator: ", ")) }
}
