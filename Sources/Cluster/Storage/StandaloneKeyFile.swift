// The file `secret-key`, whose key takes the place of `cluster.keys` on a standalone node. The storage key encrypts it.
import Config
import Gossip
import Runtime

struct StandaloneKeyFile {
  static let name: String = "secret-key"

  let form: StorageKeys.Form
  private let path: String
  /// The key in Base64, or for a sealed form the sealed key in Base64.
  private let text: String

  /// Nil if the folder has no such file.
  init?(in folder: String) throws(DataFile.Fault) {
    let path: String = folder + "/" + StandaloneKeyFile.name
    guard let bytes = try DataFile.read(path, bytesMax: 4_096) else { return nil }
    let values: [Substring: Substring] = DataFile.values(in: bytes)
    self.path = path
    form = values["storage-key"].flatMap { StorageKeys.Form(String($0)) } ?? .plain
    text = String(values["sealed"] ?? values["key"] ?? "")
  }

  /// The key in Base64.
  func keyText(_ keys: StorageKeys) throws(DataFile.Fault) -> String {
    guard keys.canRead(form) else { throw DataFile.Fault("\(path) is encrypted with the storage key \(form), which is not configured") }
    var key: String = text
    if form != .plain {
      key = String(decoding: keys.box(for: StandaloneKeyFile.name)?.open(Base64Text.decode(text) ?? [], context: "") ?? [], as: UTF8.self)
    }
    guard (try? ClusterKey(text: key)) != nil else {
      throw DataFile.Fault("\(path) is damaged; restore it, or delete it and lose the secrets that it encrypts")
    }
    return key
  }

  static func write(_ keyText: String, in folder: String, keys: StorageKeys) throws(DataFile.Fault) {
    var contents: String = "format 1\nkey \(keyText)\n"
    if keys.form != .plain, let sealed = keys.box(for: name)?.seal(Array(keyText.utf8), context: "") {
      contents = "format 2\nstorage-key \(keys.form)\nsealed \(Base64Text.string(sealed))\n"
    }
    try DataFile.replace(folder + "/" + name, Array(contents.utf8))
  }
}
