// The defaults that depend on the machine: the node's name and the size of the cache in memory.
import Foundation

enum MachineDefaults {
  /// Exists in a data folder whose node is named after its host. A folder in use without it belongs to a node that has always been
  /// called `tidegate`, under which name its metrics are stored.
  static let markerName: String = "node-name"

  /// Replaces the table's defaults in a checked document.
  static func apply(to root: inout ConfigurationSection, limits: MachineLimits = .current) {
    if let data = root.section("node")?.text("data"), usesHostName(data), let name = hostName {
      replaceDefault("node", "name", in: &root, with: .text(name))
    }
    if let limit = limits.memoryBytes, let usual = root.section("cache")?["ram"]?.size {
      replaceDefault("cache", "ram", in: &root, with: .size(min(usual, max((limit / 4) >> 20, 1) << 20)))
    }
  }

  /// Records in a new data folder that its node is named after the host. Call it before any store is created.
  static func mark(_ node: Configuration.LocalNode) {
    let path = node.data + "/" + markerName
    guard node.name == hostName, usesHostName(node.data), access(path, F_OK) != 0 else { return }
    try? FileManager.default.createDirectory(atPath: node.data, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    try? DataFile.replace(path, Array("format 1\ndefault host\n".utf8))
  }

  /// The host's name, with characters that a node's name cannot have replaced by `-`.
  static var hostName: String? {
    var buffer = [CChar](repeating: 0, count: 256)
    guard gethostname(&buffer, buffer.count - 1) == 0 else { return nil }
    let name = buffer.prefix { $0 != 0 }.prefix(64).map { Character(UnicodeScalar(UInt8(truncatingIfNeeded: $0))) }
    return name.isEmpty ? nil : String(name.map { $0.isASCII && ($0.isLetter || $0.isNumber || "._".contains($0)) ? $0 : "-" })
  }

  private static func usesHostName(_ data: String) -> Bool {
    func exists(_ name: String) -> Bool { access(data + "/" + name, F_OK) == 0 }
    return exists(markerName) || !StoredFormat.all.contains { exists($0.name) }
  }

  private static func replaceDefault(_ name: String, _ key: String, in root: inout ConfigurationSection, with content: CheckedValue.Content)
  {
    guard let outer = root[name], var section = outer.section, let value = section[key], !value.given else { return }
    section.values[key] = CheckedValue(content: content, mark: value.mark, path: value.path, given: false)
    root.values[name] = CheckedValue(content: .section(section), mark: outer.mark, path: outer.path, given: outer.given)
  }
}
