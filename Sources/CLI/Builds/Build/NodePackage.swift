// A `package.json`, and where its dependencies are found.
import Foundation
import Functions
import Runtime

struct NodePackage {
  let folder: String
  let manifest: JSONValue
  private let context: BuildContext

  /// The first of these folders whose `package.json` has dependencies.
  init?(firstOf folders: [String], context: BuildContext) throws {
    for folder in folders {
      context.inputs.insert(folder + "/package.json")
      guard BuildFiles.exists(folder + "/package.json") else { continue }
      let manifest: JSONValue = try BuildFiles.document(folder + "/package.json")
      guard NodePackage.sections(withDevelopment: true).contains(where: { manifest[$0] != nil }) else { continue }
      (self.folder, self.manifest, self.context) = (folder, manifest, context)
      return
    }
    return nil
  }

  static func sections(withDevelopment: Bool) -> [String] {
    ["dependencies", "optionalDependencies"] + (withDevelopment ? ["devDependencies"] : [])
  }

  func dependencies(withDevelopment: Bool) -> [JSONMember] {
    NodePackage.sections(withDevelopment: withDevelopment).flatMap { manifest[$0]?.objectValue ?? [] }
  }

  /// The `node_modules` folders that Node.js searches for a file in `folder`.
  static func searchPath(from folder: String) -> [String] {
    sequence(first: folder) { $0 == "/" ? nil : BuildFiles.parent($0) }.map { $0 + "/node_modules" }.filter(BuildFiles.isFolder)
  }

  /// What changes in a `node_modules` folder when the user installs, as inputs of a build. The folder itself is too large to be one.
  static func installationRecords(in modules: String) -> [String] {
    ["*", ".package-lock.json", ".modules.yaml", ".yarn-state.yml", ".yarn-integrity", ".bun/*"].map { "\(modules)/\($0)" }
  }

  /// The package that an import names: `@scope/tool` for `@scope/tool/part`.
  static func name(inImport path: Substring) -> String {
    path.split(separator: "/").prefix(path.hasPrefix("@") ? 2 : 1).joined(separator: "/")
  }

  /// The packages in a `node_modules` folder.
  static func names(in modules: String) -> [String] {
    BuildFiles.names(in: modules).flatMap { name in
      name.hasPrefix("@") ? BuildFiles.names(in: "\(modules)/\(name)").map { "\(name)/\($0)" } : [name]
    }
  }

  /// By name: the TypeScript source of the siblings and `file:` dependencies whose `main` has not been compiled.
  /// The source of a `file:` dependency gets the function's versions of its packages, which only `dev` accepts.
  var uncompiledSources: [String: String] {
    var folders: [String: String] = (try? workspace()).map { found in found.folders.mapValues { found.root + $0 } } ?? [:]
    for package in dependencies(withDevelopment: true) where !context.isProduction {
      guard let version = package.value.stringValue, version.hasPrefix("file:") else { continue }
      folders[package.name] = BuildFiles.absolute(String(version.trimmingPrefix("file:")), in: folder)
    }
    return folders.filter { name, folder in
      !name.hasPrefix("/") && BuildFiles.exists(folder + "/src/index.ts")
        && NodeWorkspace.absentMain(of: try? BuildFiles.document(folder + "/package.json"), in: folder) != nil
    }.mapValues { $0 + "/src" }
  }

  /// With those of the workspace's root, which its members can import too. A member without dependencies starts no installation.
  var listedNames: [String] {
    guard !dependencies(withDevelopment: true).isEmpty else { return [] }
    let root: NodePackage? = (try? workspace()).flatMap { try? NodePackage(firstOf: [$0.root], context: context) }
    return (dependencies(withDevelopment: true) + (root?.dependencies(withDevelopment: true) ?? [])).map(\.name)
  }

  /// Identifies the installed Node.js, for which native add-ons are compiled.
  static var nodeIdentity: String { BuildFiles.fingerprint(ExternalCommand.locate("node").first ?? "") }

  /// The `node_modules` folders with the dependencies. Under `dev` they are the project's own, if those are complete.
  func modules(withDevelopment: Bool) throws -> [String] {
    let wanted: [JSONMember] = dependencies(withDevelopment: withDevelopment)
    guard !wanted.isEmpty else { return [] }
    let own: [String] = NodePackage.searchPath(from: folder)
    let isComplete: Bool = wanted.allSatisfy { package in
      own.contains { BuildFiles.exists("\($0)/\(package.name)") } || !own.isEmpty && manifest["optionalDependencies"]?[package.name] != nil
    }
    let workspace: NodeWorkspace? = try workspace()
    let root: String = workspace?.root ?? folder
    let installer: NodeInstaller = try context.once(["installer", root]) {
      try NodeInstaller(root: root, workspace: workspace, context: context)
    }
    if let lock = installer.lock { try checkOwnPackages(wanted, in: workspace, against: lock, isCertain: withDevelopment) }
    defer { installer.locals.forEach(warnIfUnbuilt) }
    if isComplete, !context.isProduction || withDevelopment && workspace != nil { return own }
    let installed: String = try installer.install(withDevelopment: withDevelopment)
    let hasSurplus: Bool = workspace != nil || installer.tool == .modernYarn || !installer.locals.isEmpty
    if context.isProduction, !withDevelopment, hasSurplus {
      return [try NodeDeployment(root: root, installed: installed).modules(of: self, context: context)]
    }
    return try workspace?.modules(of: self, in: installed, isBundled: withDevelopment, context: context) ?? [installed + "/node_modules"]
  }

  /// Node.js and esbuild prefer the project's own packages to those in the cache.
  /// - Parameter isCertain: false for unbundled code, which may be copied to a node without them.
  private func checkOwnPackages(_ wanted: [JSONMember], in workspace: NodeWorkspace?, against lock: NodeLock, isCertain: Bool) throws {
    var importers: [(folder: String, packages: [JSONMember])] = [(folder, wanted)]
    if let workspace {
      importers += workspace.siblings(of: self).map { (workspace.root + $0, workspace.manifests[$0]?[at: "dependencies"].members ?? []) }
    }
    let deviations: [InstalledPackage] = importers.compactMap { importer in
      lock.deviation(among: importer.packages, in: NodePackage.searchPath(from: importer.folder)) { package in
        // Parsing a large lock file would delay each edit under `dev`.
        guard context.isProduction, let workspace else { return nil }
        return context.once(["locked versions", lock.path]) { LockedVersions(lock, of: workspace) }.version(
          of: package, for: importer.folder)
      }
    }
    guard let other = deviations.first else { return }
    let problem: String = lock.problem(with: other)
    guard context.isProduction, !isCertain else { return try context.departFromLock(problem) }
    context.note("warning: \(problem), or copy it to the node without node_modules")
  }

  private func warnIfUnbuilt(_ local: String) {
    guard let main = NodeWorkspace.absentMain(of: try? BuildFiles.document(local + "/package.json"), in: local) else { return }
    let until: String = context.isProduction ? "" : ". Until then, bundles use its src/index.ts, if any, with their own package versions"
    context.noteAtOnce("warning: \(Shown.text(BuildFiles.shown(local))) has no \(Shown.text(main)); run that package's build\(until)")
  }

  /// The workspace that this package is installed with. Its root may be above the project's folder.
  func workspace() throws -> NodeWorkspace? {
    for parent in BuildFiles.ancestors(of: folder) {
      guard let found = try context.once(["workspace", parent], { try NodeWorkspace(root: parent) }), found.contains(folder) else {
        continue
      }
      let hasOwnLock: Bool = parent != folder && NodeLock.files.contains { BuildFiles.exists("\(folder)/\($0.name)") }
      let needsSibling: Bool = dependencies(withDevelopment: true).contains { found.folders[$0.name] != nil }
      let hasRootLock: Bool = NodeLock.files.contains { BuildFiles.exists("\(parent)/\($0.name)") }
      return !needsSibling && (found.isLinkedByLerna || hasOwnLock && !hasRootLock) ? nil : found
    }
    return nil
  }
}
