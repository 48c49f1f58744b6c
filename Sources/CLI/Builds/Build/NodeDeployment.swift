// Copies what one package needs at run time out of a larger installation.
import Foundation
import Functions
import Runtime

/// The result has no links, no development packages, and nothing that only other members of the workspace need.
struct NodeDeployment {
  private static let packagesMax: Int = 20_000
  private static let prisma: String = "@prisma/client"

  let root: String
  /// The folder of the cache that stands for `root`.
  let installed: String

  /// - Returns: a `node_modules` folder.
  func modules(of package: NodePackage, context: BuildContext) throws -> String {
    try context.result(of: ["node_modules", installed, package.folder], inputs: []) { output in
      try BuildFiles.makeFolder(output + "/node_modules")
      var pending: [(origin: String, copy: String)] = [(installed + package.folder.dropFirst(root.count), output)]
      var origins: [String: String] = [:]
      var prismaUsers: [String] = []
      while let (origin, copy) = pending.popLast() {
        for (name, isLocal) in try needs(of: origin) {
          guard let found = places(of: name, from: origin, upTo: installed).first(where: BuildFiles.exists) else { continue }
          if name == NodeDeployment.prisma { prismaUsers.append(root + origin.dropFirst(installed.count)) }
          let link: String? = try? FileManager.default.destinationOfSymbolicLink(atPath: found)
          let source: String = link.map { BuildFiles.absolute($0, in: BuildFiles.parent(found)) } ?? found
          let visible: String? = places(of: name, from: copy, upTo: output).compactMap { origins[$0] }.first
          guard visible != source else { continue }
          guard origins.count < NodeDeployment.packagesMax else {
            throw FunctionError("it needs more than \(NodeDeployment.packagesMax) packages")
          }
          let target: String = "\(visible == nil ? output : copy)/node_modules/\(name)"
          origins[target] = source
          pending.append((try self.copy(source, to: target, isLocal: isLocal), target))
        }
      }
      if !prismaUsers.isEmpty { try copyPrismaClient(of: prismaUsers, to: output, context: context) }
      return []
    } + "/node_modules"
  }

  /// `prisma generate` writes the client beside the user's own `@prisma/client`, so no installation has it.
  /// - Parameter users: the folders of the packages that depend on it.
  private func copyPrismaClient(of users: [String], to output: String, context: BuildContext) throws {
    let own: [String] = users.flatMap { places(of: NodeDeployment.prisma, from: $0, upTo: root) }.filter(BuildFiles.exists)
    let candidates: [String] = own.map { BuildFiles.absolute("../../.prisma", in: URL(fileURLWithPath: $0).resolvingSymlinksInPath().path) }
    guard let generated = candidates.first(where: BuildFiles.isFolder) else {
      let step: String = "unless the schema sets `output`, run `prisma generate` and build again"
      return context.note("warning: \(BuildFiles.shown(users[0])) has no generated Prisma client; \(step)")
    }
    try BuildFiles.copy(generated, to: output + "/node_modules/.prisma")
  }

  /// - Returns: the folder from which the package's own dependencies are found.
  private func copy(_ source: String, to target: String, isLocal: Bool) throws -> String {
    let skipped: Set<String> = BuildContext.generatedNames.union(PrivateFiles.skippedNames(in: source)).union([".git"])
    guard source.hasPrefix(root + "/"), !source.hasPrefix(installed + "/") else {
      // Bun installs a local package as one link for each file.
      let original: String = BuildFiles.parent(URL(fileURLWithPath: source + "/package.json").resolvingSymlinksInPath().path)
      for name in BuildFiles.names(in: original) where isLocal ? !skipped.contains(name) : name != "node_modules" {
        try BuildFiles.copy("\(original)/\(name)", to: "\(target)/\(name)")
      }
      return source
    }
    if let main = NodeWorkspace.absentMain(of: try BuildFiles.document(source + "/package.json"), in: source) {
      throw FunctionError("\(BuildFiles.shown(source)) has no \(Shown.text(main)); run that package's build, or bundle the function")
    }
    try BuildFiles.copySource(source, to: target, skipping: skipped)
    return installed + source.dropFirst(root.count)
  }

  private func needs(of folder: String) throws -> [(name: String, isLocal: Bool)] {
    let manifest: JSONValue = try BuildFiles.document(folder + "/package.json")
    let peers: [JSONMember] = (manifest["peerDependencies"]?.objectValue ?? []).filter {
      manifest["peerDependenciesMeta"]?[$0.name]?["optional"] != true
    }
    let own: [JSONMember] = NodePackage.sections(withDevelopment: false).flatMap { manifest[$0]?.objectValue ?? [] }
    return (own + peers).filter { !$0.name.contains("..") }.map { ($0.name, $0.value.stringValue?.hasPrefix("file:") == true) }
  }

  private func places(of name: String, from folder: String, upTo top: String) -> [String] {
    BuildFiles.folders(from: folder, upTo: top).map { "\($0)/node_modules/\(name)" }
  }
}
