// The packages of an npm, Yarn, pnpm, Bun or Lerna workspace, which are installed together from its root.
import Foundation
import Functions
import Runtime

/// Only the manifests are copied into the cache. The links between the packages are then pointed at the source, so that edits apply.
struct NodeWorkspace {
  let root: String
  /// By folder below `root`, with a leading slash.
  private(set) var manifests: [String: JSONValue] = [:]
  /// The keys of `manifests`, by package name.
  private(set) var folders: [String: String] = [:]
  /// The package manager knows nothing of such a workspace.
  let isLinkedByLerna: Bool

  /// Nil if the folder declares no workspace.
  init?(root: String) throws {
    let declared: [[JSONValue]?] = try ["pnpm-workspace.yaml", "package.json", "lerna.json"].map { name in
      // A malformed file is an error, because the registry would be asked for the members.
      guard BuildFiles.text("\(root)/\(name)")?.contains(name == "package.json" ? "workspaces" : "packages") == true else { return nil }
      let document: JSONValue? = try BuildFiles.document("\(root)/\(name)")
      let section: JSONValue? = name == "package.json" ? document?["workspaces"] : document
      return section?.arrayValue ?? section?["packages"]?.arrayValue
    }
    guard let list = declared.compactMap({ $0 }).first else { return nil }
    isLinkedByLerna = declared[0] == nil && declared[1] == nil
    self.root = root
    let patterns: PackagePatterns = try PackagePatterns(list.compactMap(\.stringValue), in: root)
    for entry in try BuildFiles.list(root, skipping: BuildContext.generatedNames).entries where entry.path.hasSuffix("/package.json") {
      let folder: String = BuildFiles.parent(entry.path)
      let path: [String] = entry.path.split(separator: "/").map(String.init)
      let match = patterns.rules.last { PackagePatterns.matches($0.parts + ["package.json"], path) }
      if match?.includes == true { manifests[folder] = try BuildFiles.document("\(root)/\(entry.path)") }
    }
    folders = Dictionary(manifests.map { ($1["name"]?.stringValue ?? $0, $0) }, uniquingKeysWith: min)
  }

  static func absentMain(of manifest: JSONValue?, in folder: String) -> String? {
    guard let main = manifest?["main"]?.stringValue, main != "index.js" else { return nil }
    return ["", ".js", ".json", ".node", ".ts"].contains { BuildFiles.exists("\(folder)/\(main)\($0)") } ? nil : main
  }

  var memberFolders: [String] { manifests.keys.sorted().map { root + $0 } }

  func contains(_ folder: String) -> Bool { folder == root || manifests[String(folder.dropFirst(root.count))] != .none }

  func linkSources(in target: String) throws {
    for modules in ([""] + manifests.keys).map({ target + $0 + "/node_modules/" }) {
      let scopes: [String] = BuildFiles.names(in: modules).filter { $0.hasPrefix("@") }.map { modules + $0 + "/" }
      for link in ([modules] + scopes).flatMap({ folder in BuildFiles.names(in: folder).map { folder + $0 } }) {
        guard let text = try? FileManager.default.destinationOfSymbolicLink(atPath: link) else { continue }
        let folder: String = String(BuildFiles.absolute(text, in: BuildFiles.parent(link)).trimmingPrefix(target))
        if manifests[folder] != .none { try BuildFiles.link(link, to: root + folder) }
      }
    }
  }

  /// The keys of `manifests` for the other packages that a package needs, directly or not.
  func siblings(of package: NodePackage) -> [String] {
    var unvisited: [String: String] = self.folders
    var (names, used): ([String], [String]) = (package.dependencies(withDevelopment: true).map(\.name), [])
    while let name = names.popLast() {
      guard let folder = unvisited.removeValue(forKey: name) else { continue }
      used.append(folder)
      names += (manifests[folder]?["dependencies"]?.objectValue ?? []).map(\.name)
    }
    return used
  }

  /// The search path of a package. It ends with the source of the other packages that it needs, whose edits restart a function.
  func modules(of package: NodePackage, in target: String, isBundled: Bool, context: BuildContext) throws -> [String] {
    let used: [String] = siblings(of: package)
    let folders: [String] = ([String(package.folder.dropFirst(root.count)), ""] + used).map { target + $0 + "/node_modules" }
    // With Plug'n'Play, esbuild finds the right versions by itself.
    for folder in used where !BuildFiles.exists(root + "/.pnp.cjs") || !isBundled {
      for name in (manifests[folder]?["dependencies"]?.objectValue ?? []).map(\.name) {
        func found(in folders: [String]) -> String? { folders.lazy.compactMap { BuildFiles.text("\($0)/\(name)/package.json") }.first }
        guard found(in: folders) != found(in: [target + folder + "/node_modules", folders[1]]) else { continue }
        try context.tolerating {
          throw FunctionError(
            "\(BuildFiles.shown(root + folder)) would get another package's version of \(Shown.text(name)); install the workspace yourself")
        }
      }
    }
    return folders.filter(BuildFiles.isFolder) + used.map { root + $0 }
  }
}
