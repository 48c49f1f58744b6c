// `tidegate backup`: writes an archive of a node's shared state, while the node runs or after it has stopped.
import Config
import Foundation
import Functions
import Node
import Runtime
import Storage

public enum BackupCommand {
  /// - Parameter allowsStale: write the archive even if the node is cut off or behind.
  public static func run(configuration path: String, archive: String, allowsStale: Bool) -> Int32 {
    guard let (configuration, _) = NodeCommands.load(path) else { return 1 }
    do {
      let manifest: BackupManifest = try write(configuration, to: archive, allowsStale: allowsStale)
      print("wrote \(archive): \(manifest.summary)")
      print("The archive holds secrets. The configuration, the cluster keys and the storage keys are not in it; back them up separately.")
      return 0
    } catch { return NodeCommands.fail("no backup was written: \(message(of: error))") }
  }

  /// Without a full stop at its end.
  static func message(of error: any Error) -> String {
    guard let fileError = error as? CocoaError else { return "\(error)" }
    if fileError.code == .fileWriteOutOfSpace { return String(cString: strerror(ENOSPC)) }
    let code: Int32? = (fileError.underlying as? POSIXError)?.code.rawValue
    return code.map { String(cString: strerror($0)) } ?? fileError.localizedDescription.trimmingCharacters(in: ["."])
  }

  /// Foundation's errors name no path, so this puts `action` before them.
  static func naming<Result>(_ action: String, _ body: () throws -> Result) throws -> Result {
    do { return try body() } catch let error as CocoaError { throw BackupError("\(action): \(message(of: error))") }
  }

  private static func write(_ configuration: Configuration, to archive: String, allowsStale: Bool) throws -> BackupManifest {
    let data: String = configuration.node.data
    guard try DataFile.status(data) != nil else {
      throw BackupError("the data folder \(data) does not exist; run this command on the machine of a node that has been started")
    }
    guard access(archive, F_OK) != 0 else { throw BackupError("\(archive) already exists; choose another name") }
    let survey = StoreSurvey(of: data, only: BackupManifest.stores)
    if let refusal = survey.refusals.first { throw BackupError(refusal) }
    let encryption = StorageEncryption(survey)
    if configuration.node.storage.form != .plain, let reason = encryption.missingKeys(in: configuration.node.storage) {
      throw BackupError("\(data) is \(reason); add the missing key to node.storage_keys")
    }
    let pending: [String] = encryption.pending(configuration.node.storage)
    guard pending.isEmpty || configuration.node.storage.form == .plain else {
      throw BackupError(
        "\(pending.joined(separator: ", ")) in \(data) would not be encrypted with the first of node.storage_keys; restart the node first")
    }
    var assessment: BackupAssessment = try BackupAssessment(configuration)
    if case .stale(let reason) = assessment.state, !allowsStale {
      throw BackupError(
        "this node is cut off or behind: \(reason)\nRun the command on another node, or pass --allow-stale to back up what this one has.")
    }
    let work: String = "\(archive).partial-\(getpid())"
    guard mkdir(work, 0o700) == 0 else { throw DataFile.Fault(cannot: "create", archive) }
    defer { try? FileManager.default.removeItem(atPath: work) }
    try PrivateFiles.createFolder(work + "/data")
    var snapshot = DataSnapshot(source: data, target: work + "/data", keys: configuration.node.storage)
    let time: String = Date().ISO8601Format()
    let entries: [BackupManifest.Entry] = try naming("cannot copy \(data) to \(PrivateFiles.parent(of: archive))") { try snapshot.take() }
    if let damage = assessment.inspect(snapshot, isEmpty: entries.isEmpty), !allowsStale {
      // A clean stop writes what the node has in memory.
      let remedy: String = assessment.isNodeRunning ? "Restart the node" : "Restore an earlier backup"
      throw BackupError(
        "in \(data), \(damage)\n\(remedy), run the command on another node, or pass --allow-stale to back up what this one has.")
    }
    let manifest = BackupManifest(node: configuration.node.name, time: time, entries: entries, notes: assessment.notes)
    let packed: String = work + "/archive.zip"
    try naming("cannot write \(archive)") { try BackupArchive.write(manifest, from: work + "/data", to: packed) }
    try CodeFile.sync(packed)
    guard chmod(packed, 0o600) == 0, rename(packed, archive) == 0 else { throw DataFile.Fault(cannot: "create", archive) }
    try CodeFile.sync(PrivateFiles.parent(of: archive))
    do { if case .current = assessment.state { try BackupSite.recordSuccess(data: data) } } catch {
      NodeCommands.complain("warning: the node's metrics will not show this backup: \(error)")
    }
    return manifest
  }
}

extension BackupManifest {
  /// The stores that have at least one entry.
  var presentStores: [String] {
    BackupManifest.stores.filter { store in entries.contains { $0.path == store || $0.path.hasPrefix(store + "/") } }
  }

  /// An archive's texts must not control the terminal.
  var summary: String {
    let contents: String = "node \(node) at \(time), " + (entries.isEmpty ? "no stored state" : presentStores.joined(separator: ", "))
    let lines: [String] = [contents] + (notes ?? [])
    return lines.map { EventCommands.cell(.string($0)) }.joined(separator: "\n")
  }
}
