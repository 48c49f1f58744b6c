// `tidegate keys storage`: shows how the data folder is encrypted, and which storage keys it still needs.
import Config
import Runtime
import Storage

public enum StorageKeysCommand {
  /// - Returns: 0 if the data folder is as the configuration specifies.
  public static func run(configuration path: String) -> Int32 {
    guard let (configuration, _) = NodeCommands.load(path) else { return 1 }
    let (folder, keys): (String, StorageKeys) = (configuration.node.data, configuration.node.storage)
    let survey = StoreSurvey(of: folder)
    // A store that cannot be read must not make its key look unused.
    let unreadable: [String] = StartCheck.storeRefusals(survey)
    for refusal in unreadable { NodeCommands.complain(refusal) }
    if !unreadable.isEmpty { return 1 }
    let encryption = StorageEncryption(survey)
    if encryption.stores.isEmpty { print("\(folder) has no stores with secrets") }
    for (name, forms) in encryption.stores {
      let states: [String] = forms.map { $0 == .plain ? "not encrypted" : "encrypted with key \($0)" }
      print("\(name): " + (forms.count == 1 ? states[0] : states.map { "partly " + $0 }.joined(separator: ", ")))
    }
    for (index, key) in keys.keys.enumerated() {
      let form: StorageKeys.Form = .sealed(key.id)
      let use: String = form == keys.form ? "encrypts" : encryption.neededKeys.contains(form) ? "still needed" : "no longer needed"
      print("node.storage_keys[\(index)]: key \(form), \(use)")
    }
    for path in encryption.leftovers where keys.form != .plain { print("\(path): an old copy, which is never converted") }
    if let refusal = encryption.refusal(keys) {
      NodeCommands.complain(refusal)
      return 1
    }
    if encryption.pending(keys).isEmpty { return 0 }
    NodeCommands.complain("the data folder does not match node.storage_keys yet; restart the node to convert it")
    return 1
  }
}
