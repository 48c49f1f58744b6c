// Compares the packages that esbuild has put into a bundle with the project's lock files.
import Foundation
import Functions
import Runtime

/// esbuild prefers the project's own installation to the one in the cache, also for indirect dependencies.
struct BundledPackages {
  private static let separator: String = "/node_modules/"

  /// The absolute path of the function's source.
  let source: String
  let context: BuildContext

  /// - Parameter files: the absolute paths of the bundle's inputs.
  func check(_ files: [String]) throws {
    let folders: Set<String> = Set(files.compactMap(BundledPackages.folder(ofPackageWith:)))
    let plugAndPlayRoot: String? = BuildFiles.ancestors(of: source).first { BuildFiles.exists($0 + "/.pnp.cjs") }
    for folder in folders.sorted() {
      let found: String? = context.once(["bundled", folder, plugAndPlayRoot ?? ""]) { problem(with: folder, plugAndPlayRoot) }
      if let found { return try context.departFromLock(found) }
    }
  }

  private func problem(with folder: String, _ plugAndPlayRoot: String?) -> String? {
    guard !BuildFiles.isGenerated(folder), !isShippedByAnother(folder) else { return nil }
    let parts: [String] = folder.components(separatedBy: BundledPackages.separator)
    let name: String = parts[parts.count - 1]
    let archived: InstalledPackage? = InstalledPackage(name, inYarnArchive: folder)
    guard let package = archived ?? InstalledPackage(name, in: folder), let owner = archived == nil ? parts[0] : plugAndPlayRoot
    else { return nil }
    let locks: [NodeLock] = BuildFiles.ancestors(of: owner).flatMap { self.locks(in: $0, covering: owner) }
    guard let nearest = locks.first, !locks.contains(where: { $0.allows(package) }) else { return nil }
    if let lock = locks.first(where: { $0.lists(name) }) { return lock.problem(with: package) }
    // This is not an error, because a generator may have written the package.
    context.note(
      "warning: a bundle includes \(Shown.text(name)) from node_modules, but \(BuildFiles.shown(nearest.path)) does not list it, "
        + "so a fresh clone may fail to build; add it to package.json, or remove its import")
    return nil
  }

  /// Nil for the project's own files, and for generated code such as `.prisma`.
  private static func folder(ofPackageWith file: String) -> String? {
    guard let start = file.range(of: separator, options: .backwards)?.upperBound, !file[start...].hasPrefix(".") else { return nil }
    return file[..<start] + NodePackage.name(inImport: file[start...])
  }

  /// Lock files need not list the packages that came in another package's archive.
  private func isShippedByAnother(_ folder: String) -> Bool {
    let modules: String = folder.components(separatedBy: BundledPackages.separator).dropLast().joined(separator: BundledPackages.separator)
    guard let outer = BundledPackages.folder(ofPackageWith: modules) else { return false }
    guard outer == modules, let manifest = try? BuildFiles.document(outer + "/package.json") else { return true }
    let bundled: JSONValue? = manifest["bundleDependencies"] ?? manifest["bundledDependencies"]
    return bundled == true || bundled?.arrayValue?.isEmpty == false || isShippedByAnother(outer)
  }

  /// The folder's lock file, if it applies to the `node_modules` of `owner`.
  private func locks(in folder: String, covering owner: String) -> [NodeLock] {
    guard NodeLock.files.contains(where: { BuildFiles.exists("\(folder)/\($0.name)") }) else { return [] }
    let workspace: NodeWorkspace? = try? context.once(["workspace", folder]) { try NodeWorkspace(root: folder) }
    guard folder == owner || workspace?.contains(owner) == true && workspace?.isLinkedByLerna == false else { return [] }
    return context.once(["locks", folder]) {
      let field: String = (try? BuildFiles.document(folder + "/package.json"))?["packageManager"]?.stringValue ?? ""
      return NodeLock(in: folder, declared: NodeTool(field: field), members: workspace?.memberFolders ?? []).map { [$0] } ?? []
    }
  }
}
