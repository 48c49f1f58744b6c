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
    for folder in folders.sorted() where !BuildFiles.isGenerated(folder) && !isShippedByAnother(folder) {
      let parts: [String] = folder.components(separatedBy: BundledPackages.separator)
      let name: String = parts[parts.count - 1]
      guard let package = InstalledPackage(name, in: folder) ?? InstalledPackage(name, inYarnArchive: folder) else { continue }
      // A local package may have a lock file of its own.
      let locks: [NodeLock] = [parts[0], source].flatMap(BuildFiles.ancestors).flatMap(locks(in:))
      guard let nearest = locks.first, !locks.contains(where: { $0.allows(package) }) else { continue }
      return try context.departFromLock(nearest.problem(with: package))
    }
  }

  /// Nil for the project's own files, and for generated code such as `.prisma`.
  private static func folder(ofPackageWith file: String) -> String? {
    guard let start = file.range(of: separator, options: .backwards)?.upperBound, !file[start...].hasPrefix(".") else { return nil }
    let parts: [Substring] = file[start...].split(separator: "/")
    return file[..<start] + parts.prefix(file[start...].hasPrefix("@") ? 2 : 1).joined(separator: "/")
  }

  /// Lock files need not list the packages that came in another package's archive.
  private func isShippedByAnother(_ folder: String) -> Bool {
    let modules: String = folder.components(separatedBy: BundledPackages.separator).dropLast().joined(separator: BundledPackages.separator)
    guard let outer = BundledPackages.folder(ofPackageWith: modules) else { return false }
    guard outer == modules, let manifest = try? BuildFiles.document(outer + "/package.json") else { return true }
    let bundled: JSONValue? = manifest["bundleDependencies"] ?? manifest["bundledDependencies"]
    return bundled == true || bundled?.arrayValue?.isEmpty == false || isShippedByAnother(outer)
  }

  private func locks(in folder: String) -> [NodeLock] {
    context.once(["locks", folder]) {
      let manifest: JSONValue? = try? BuildFiles.document(folder + "/package.json")
      return NodeLock(in: folder, declared: NodeTool(field: manifest?["packageManager"]?.stringValue ?? ""), members: members(of: folder))
        .map { [$0] } ?? []
    }
  }

  private func members(of folder: String) -> [String] {
    guard BuildFiles.exists(folder + "/pnpm-workspace.yaml") else { return [] }
    return (try? context.once(["workspace", folder]) { try NodeWorkspace(root: folder) })?.memberFolders ?? []
  }
}
