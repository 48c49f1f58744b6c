// Which storage keys the stores of a data folder need, and the conversion of those stores to the configured key.
import Cache
import Config
import Foundation
import Observability
import Runtime

public struct StorageEncryption {
  private static let databases: [SealedDatabase.Store] = [.definitions, .controlPlane, .uploads, .events]
  /// Copies of stores that no node opens or converts.
  private static let leftoverPrefixes: [String] = ["before-restore-", "restore-partial-", "definitions-broken-"]

  private let folder: String
  /// The existing stores that hold secrets, each with the forms that its values have.
  public let stores: [(name: String, forms: [StorageKeys.Form])]

  /// Writes nothing.
  public init(folder: String) { self.init(StoreSurvey(of: folder, only: StorageEncryption.databases.map(\.name))) }

  /// A store that cannot be read is left out; it reports its damage when it is opened.
  public init(_ survey: StoreSurvey) {
    let folder: String = survey.folder
    var stores: [(name: String, forms: [StorageKeys.Form])] = []
    for store in StorageEncryption.databases {
      guard let record = survey.markers[store.name], let marker = try? SealedDatabase.Marker(record: record) else { continue }
      stores.append((store.name, marker.forms))
    }
    if let file = try? StandaloneKeyFile(in: folder) { stores.append((StandaloneKeyFile.name, [file.form])) }
    (self.folder, self.stores) = (folder, stores)
  }

  /// The storage keys without which the folder cannot be read.
  public var neededKeys: [StorageKeys.Form] {
    Set(stores.flatMap(\.forms)).subtracting([.plain]).sorted { $0.description < $1.description }
  }

  /// The stores that `convert` would change.
  public func pending(_ keys: StorageKeys) -> [String] { stores.filter { $0.forms != [keys.form] }.map(\.name) }

  /// Why `keys` cannot read the stores, as the end of a sentence. Nil if they can.
  public func missingKeys(in keys: StorageKeys) -> String? {
    let missing: [String] = neededKeys.filter { !keys.canRead($0) }.map(\.description)
    if missing.isEmpty { return nil }
    let configured: String = keys.keys.isEmpty ? "is not set" : "has only " + keys.keys.map(\.id.description).joined(separator: ", ")
    return "encrypted with the storage key \(missing.joined(separator: " and ")), but node.storage_keys \(configured)"
  }

  /// The message that stops a start. Nil if `keys` can read the stores.
  public func refusal(_ keys: StorageKeys) -> String? {
    missingKeys(in: keys).map { "\(folder) is \($0). The data folder was not changed. Add the missing key to node.storage_keys." }
  }

  /// Nil if `secret-key` is intact, missing or encrypted with another storage key.
  public static func keyFileDamage(in folder: String, _ keys: StorageKeys) -> String? {
    guard let file = try? StandaloneKeyFile(in: folder), keys.canRead(file.form), (try? file.keyText(keys)) == nil else { return nil }
    return "\(StandaloneKeyFile.name) is damaged"
  }

  /// Brings all stores into the form in which `keys` writes. No store may be open, and `refusal` must be nil.
  public func convert(to keys: StorageKeys) throws(DataFile.Fault) {
    let pending: [String] = pending(keys)
    for store in StorageEncryption.databases where pending.contains(store.name) {
      let path: String = folder + "/" + store.name
      do throws(DiskFault) { try DatabaseConversion(store: store, folder: path, keys: keys).run() } catch {
        throw DataFile.Fault("cannot apply node.storage_keys to \(path): \(error.message)")
      }
    }
    guard pending.contains(StandaloneKeyFile.name), let file = try StandaloneKeyFile(in: folder) else { return }
    try StandaloneKeyFile.write(try file.keyText(keys), in: folder, keys: keys)
  }

  /// The folders that may still hold secrets without encryption, or under an earlier key.
  public var leftovers: [String] {
    let names: [String] = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    return names.filter { name in StorageEncryption.leftoverPrefixes.contains { name.hasPrefix($0) } }.sorted().map { folder + "/" + $0 }
  }
}

// MARK: starting and reloading

extension StorageEncryption {
  /// Converts the data folder of a starting node. Call it after `StartCheck`.
  /// - Returns: why the node cannot start; nil if it can.
  public static func prepare(_ node: Configuration.LocalNode, _ survey: StoreSurvey, log: NodeLog) -> String? {
    let encryption = StorageEncryption(survey)
    if let refusal = encryption.refusal(node.storage) { return refusal }
    let pending: [String] = encryption.pending(node.storage)
    if pending.isEmpty { return nil }
    let (stores, key): (JSONValue, JSONValue) = (.array(pending.map { .string($0) }), .string(node.storage.form.description))
    log.info("converting the data folder to the configured storage key", ["stores": stores, "to": key])
    do throws(DataFile.Fault) { try encryption.convert(to: node.storage) } catch {
      return "\(error). The node was not started. Keep all storage keys and check the disk; the next start continues the conversion."
    }
    log.info("the data folder is converted and needs no other storage key", ["stores": stores, "to": key])
    for path in encryption.leftovers where node.storage.form != .plain {
      log.warning("an old copy of stored data was not converted; delete it if it is no longer needed", ["folder": .string(path)])
    }
    return nil
  }

  /// A reload converts nothing, but a crash restarts the node with the reloaded keys. So they must read all that it writes until then.
  /// - Parameter running: the settings with which the node has started.
  public static func reloadRefusal(_ keys: StorageKeys, running: Configuration.LocalNode) -> String? {
    let needed: [StorageKeys.Form] = [running.storage.form] + StorageEncryption(folder: running.data).neededKeys
    return needed.first { !keys.canRead($0) }.map {
      "node.storage_keys: the storage key \($0) is still in use; keep it in the list until the node has been restarted with the new setting"
    }
  }
}
