// Copies what one package needs at run time out of a larger installation.
import Foundation
import Functions
import Runtime

/// The result has no links, no development packages, and nothing that only other members of the workspace need.
struct NodeDeployment {
  private static let packagesMax: Int = 20_000

  let root: String
  /// The folder of the cache that stands for `root`.
  let installed: String

  /// - Returns: a `node_modules` folder.
  func modules(of package: NodePackage, context: BuildContext) throws -> String {
    try context.result(of: ["node_modules", installed, package.folder], inputs: []) { output in
      try BuildFiles.makeFolder(output + "/node_modules")
      var pending: [(origin: String, copy: String)] = [(installed + package.folder.dropFirst(root.count), output)]
      var origins: [String: String] = [:]
      while let (origin, copy) = pending.popLast() {
        for name in try needs(of: origin) {
          guard let found = places(of: name, from: origin, upTo: installed).first(where: BuildFiles.exists) else { continue }
          let link: String? = try? FileManager.default.destinationOfSymbolicLink(atPath: found)
          let source: String = link.map { BuildFiles.absolute($0, in: BuildFiles.parent(found)) } ?? found
          let visible: String? = places(of: name, from: copy, upTo: output).compactMap { origins[$0] }.first
          guard visible != source else { continue }
          guard origins.count < NodeDeployment.packagesMax else {
            throw FunctionError("it needs more than \(NodeDeployment.packagesMax) packages")
          }
          let target: String = "\(visible == nil ? output : copy)/node_modules/\(name)"
          origins[target] = source
          pending.append((try self.copy(source, to: target), target))
        }
      }
      return []
    } + "/node_modules"
  }

  /// - Returns: the folder from which the package's own dependencies are found.
  private func copy(_ source: String, to target: String) throws -> String {
    guard source.hasPrefix(root + "/"), !source.hasPrefix(installed + "/") else {
      for name in BuildFiles.names(in: source) where name != "node_modules" {
        try BuildFiles.copy("\(source)/\(name)", to: "\(target)/\(name)")
      }
      return source
    }
    if let main = NodeWorkspace.absentMain(of: try BuildFiles.document(source + "/package.json"), in: source) {
      throw FunctionError("\(BuildFiles.shown(source)) has no \(Shown.text(main)); run that package's build, or bundle the function")
    }
    let hidden: [String] = BuildFiles.names(in: source).filter { $0.hasPrefix(".env") || $0 == ".npmrc" }
    try BuildFiles.copySource(source, to: target, skipping: BuildContext.generatedNames.union(hidden))
    return installed + source.dropFirst(root.count)
  }

  private func needs(of folder: String) throws -> [String] {
    let manifest: JSONValue = try BuildFiles.document(folder + "/package.json")
    let peers: [JSONMember] = (manifest["peerDependencies"]?.objectValue ?? []).filter {
      manifest["peerDependenciesMeta"]?[$0.name]?["optional"] != true
    }
    let own: [JSONMember] = NodePackage.sections(withDevelopment: false).flatMap { manifest[$0]?.objectValue ?? [] }
    return (own + peers).map(\.name).filter { !$0.contains("..") }
  }

  private func places(of name: String, from folder: String, upTo top: String) -> [String] {
    BuildFiles.folders(from: folder, upTo: top).map { "\($0)/node_modules/\(name)" }
  }
}
