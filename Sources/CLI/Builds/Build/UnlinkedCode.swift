// Copies an unbundled function of a workspace for production, without the packages that pnpm or Bun has linked into it.
import Foundation
import Functions

/// On a node, those links would take precedence over the build, and would bring in the siblings' private files.
struct UnlinkedCode {
  private let source: String
  private let modules: String

  /// Nil unless the package's `node_modules` is part of the source and has a link that leaves it.
  init?(source: String, package: NodePackage) throws {
    let modules: String = package.folder + "/node_modules"
    let real: String = URL(fileURLWithPath: source).resolvingSymlinksInPath().path
    guard modules.hasPrefix(source + "/"), !package.dependencies(withDevelopment: false).isEmpty, try package.workspace() != nil
    else { return nil }
    let targets: [String] = NodePackage.names(in: modules).map { URL(fileURLWithPath: "\(modules)/\($0)").resolvingSymlinksInPath().path }
    guard targets.contains(where: { !$0.hasPrefix(real + "/") }) else { return nil }
    self.source = source
    self.modules = modules
  }

  func copy(in context: BuildContext) throws -> String {
    context.note("\(BuildFiles.shown(source)) is copied without the links in its node_modules; build again after you edit it")
    return try context.result(of: ["without links", source, modules], inputs: [source]) { output in
      var own: stat = stat()
      stat(modules, &own)
      var unlimited: CodeSize?
      let listing: CodeFolder = try CodeFolder(source, size: &unlimited, packagesLinks: true) { [own] name, status in
        BuildCommand.isPart(name) || status.st_ino == own.st_ino && status.st_dev == own.st_dev
      }
      try BuildFiles.copy(listing, to: output, packagesLinks: true)
      // Generated code, such as Prisma's client, stays.
      for name in NodePackage.names(in: modules) where name != ".bin" {
        guard (try? FileManager.default.destinationOfSymbolicLink(atPath: "\(modules)/\(name)")) == nil else { continue }
        try BuildFiles.copy("\(modules)/\(name)", to: "\(output)\(modules.dropFirst(source.count))/\(name)")
      }
      return []
    }
  }
}
