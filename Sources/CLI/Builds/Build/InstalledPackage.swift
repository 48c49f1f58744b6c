// A Node.js package as the user has installed it.
import Foundation
import Runtime

struct InstalledPackage {
  /// The name by which it is imported.
  let name: String
  /// Differs from `name` if an alias or an override has put another package in its place.
  let ownName: String
  /// As registries list it: without a leading `v` and without build metadata.
  let version: String

  init?(_ name: String, in folder: String) {
    guard let manifest = try? BuildFiles.document(folder + "/package.json"), let written = manifest["version"]?.stringValue
    else { return nil }
    self.name = name
    ownName = manifest["name"]?.stringValue ?? name
    version = String(written.drop { "v= ".contains($0) }.prefix { $0 != "+" })
  }

  /// - Parameter folder: a path of Plug'n'Play, such as `cache/left-npm-1.0.0-0123456789-10c0.zip/node_modules/left`.
  init?(_ name: String, inYarnArchive folder: String) {
    guard let match = folder.firstMatch(of: #/-npm-(\d+\.\d[^/]*?)-[0-9a-f]{10}(?:-[0-9a-z]+)?\.zip/node_modules/#) else { return nil }
    self.name = name
    ownName = name
    version = String(match.1)
  }
}
