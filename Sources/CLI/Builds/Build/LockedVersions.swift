// Looks up which version of a dependency a workspace's lock file gives to one of its packages.
import Foundation
import Runtime

/// Two packages may lock different versions, so it is not enough that the file mentions the installed one.
struct LockedVersions {
  private let tool: NodeTool
  private let workspace: NodeWorkspace
  /// Null if the file cannot be read, as that of Yarn 1.
  private let document: JSONValue

  init(_ lock: NodeLock, of workspace: NodeWorkspace) {
    tool = lock.tool
    self.workspace = workspace
    switch lock.tool {
    case .npm, .bun:
      // Bun writes trailing commas.
      let text: String = (BuildFiles.text(lock.path) ?? "").replacingOccurrences(
        of: #",(?=\s*[}\]])"#, with: "", options: .regularExpression)
      document = (try? JSONValue.parse(Array(text.utf8), limits: JSONLimits(bytesMax: 64 << 20, valuesMax: 16 << 20))) ?? .null
    case .pnpm, .modernYarn: document = (try? BuildFiles.document(lock.path)) ?? .null
    case .classicYarn: document = .null
    }
  }

  /// Nil unless the entry is a release from a registry.
  /// - Parameter importer: the absolute path of a package of the workspace.
  func version(of package: JSONMember, for importer: String) -> String? {
    let folder: String = String(importer.dropFirst(workspace.root.count))
    // Tools differ in the section that they prefer.
    let listings: Int = NodePackage.sections(withDevelopment: true).count { workspace.manifests[folder]?[$0]?[package.name] != nil }
    guard listings <= 1, let entry = entry(of: package, folder: folder) else { return nil }
    // pnpm appends peers and patches in parentheses, or after `_`. An alias, and each of Bun's entries, starts with a name.
    let release: Substring = entry.prefix { $0 != "(" && ($0 != "_" || entry.first?.isNumber == false) }
    let version: Substring = release.split(separator: "@").last?.prefix { $0 != "+" } ?? ""
    return !release.contains(":") && version.first?.isNumber == true ? String(version) : nil
  }

  /// - Parameter folder: a key of the workspace's `manifests`, or empty for its root.
  private func entry(of package: JSONMember, folder: String) -> String? {
    switch tool {
    case .npm:
      let parts: [Substring] = folder.split(separator: "/")
      let keys: [String] = (0...parts.count).reversed().map { (parts.prefix($0) + ["node_modules"]).joined(separator: "/") }
      return keys.compactMap { document["packages"]?["\($0)/\(package.name)"] }.first?["version"]?.stringValue
    case .pnpm:
      let importer: JSONValue? = document["importers"]?[folder.isEmpty ? "." : String(folder.dropFirst())]
      let entry: JSONValue? = NodePackage.sections(withDevelopment: true).compactMap { importer?[$0]?[package.name] }.first
      return entry?["version"]?.stringValue ?? entry?.stringValue
    case .bun:
      let owner: String = workspace.manifests[folder]?["name"]?.stringValue ?? ""
      return ["\(owner)/\(package.name)", package.name].compactMap { document["packages"]?[$0]?[0]?.stringValue }.first
    case .modernYarn:
      // A resolution replaces a range before Yarn looks it up.
      let resolutions: [JSONMember] = (try? BuildFiles.document(workspace.root + "/package.json"))?[at: "resolutions"].members ?? []
      if resolutions.contains(where: { $0.name.contains(package.name) }) { return nil }
      let descriptor: String = "\(package.name)@npm:\(package.value.stringValue ?? "")"
      return document.members.first { $0.name.components(separatedBy: ", ").contains(descriptor) }?.value["version"]?.stringValue
    case .classicYarn: return nil
    }
  }
}
