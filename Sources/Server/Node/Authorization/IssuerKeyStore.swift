// Stores the last good key set of each issuer, so that tokens can be verified after a restart while the issuer is down.
import Config
import Foundation
import Runtime

/// The file has the line `format 1`, then a line for each set, oldest first: its name, a space, and the JWK Set as compact JSON.
struct IssuerKeyStore: Sendable {
  static let fileName: String = "issuer-keys"
  private static let setsMax: Int = 256
  private static let bytesMax: Int = 16 << 20

  private let folder: String
  private var path: String { folder + "/" + IssuerKeyStore.fileName }
  private var sets: [(name: String, keys: [UInt8])] = []

  /// An empty store, if the file cannot be used.
  init(emptyIn folder: String) { self.folder = folder }

  /// A damaged line yields no usable keys, so its issuer is asked again.
  init(folder: String) throws(DataFile.Fault) {
    self.init(emptyIn: folder)
    for line in (try DataFile.read(path, bytesMax: 2 * IssuerKeyStore.bytesMax) ?? []).split(separator: 0x0A).dropFirst() {
      guard let space = line.firstIndex(of: 0x20) else { continue }
      sets.append((String(decoding: line[..<space], as: UTF8.self), Array(line[space...].dropFirst())))
    }
  }

  func keys(named name: String) -> [UInt8]? { sets.last { $0.name == name }?.keys }

  mutating func set(_ keys: [UInt8], named name: String) {
    sets = sets.filter { $0.name != name } + [(name, keys)]
    while sets.count > IssuerKeyStore.setsMax || sets.reduce(0, { $0 + $1.keys.count }) > IssuerKeyStore.bytesMax { sets.removeFirst() }
  }

  func write() throws(DataFile.Fault) {
    // A node with only plain routes may not have needed its data folder yet. If this fails, the write reports it.
    try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    try DataFile.replace(path, sets.reduce(into: Array("format 1\n".utf8)) { $0 += Array("\($1.name) ".utf8) + $1.keys + [0x0A] })
  }
}
