// Installs the dependencies of a `package.json` into the cache, with the tool that wrote its lock file.
import Foundation
import Functions
import Runtime

struct NodePackage {
  private static let lockFiles: [(name: String, tool: String)] = [
    ("pnpm-lock.yaml", "pnpm"), ("package-lock.json", "npm"), ("npm-shrinkwrap.json", "npm"), ("yarn.lock", "yarn"),
  ]
  static let npmOptions: [String] = ["--no-audit", "--no-fund", "--no-update-notifier", "--fetch-retries=0", "--loglevel=error"]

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

  private init(at folder: String, context: BuildContext) throws {
    (self.folder, manifest, self.context) = (folder, try BuildFiles.document(folder + "/package.json"), context)
  }

  private static func sections(withDevelopment: Bool) -> [String] {
    ["dependencies", "optionalDependencies"] + (withDevelopment ? ["devDependencies"] : [])
  }

  func dependencies(withDevelopment: Bool) -> [JSONMember] {
    NodePackage.sections(withDevelopment: withDevelopment).flatMap { manifest[$0]?.objectValue ?? [] }
  }

  /// The `node_modules` folders that Node.js searches for a file in `folder`.
  static func searchPath(from folder: String) -> [String] {
    sequence(first: folder) { $0 == "/" ? nil : BuildFiles.parent($0) }.map { $0 + "/node_modules" }.filter(BuildFiles.isFolder)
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
    if isComplete, !context.isProduction { return own }
    for parent in BuildFiles.folders(from: folder, upTo: context.root) {
      guard let workspace = try context.once(["workspace", parent], { try NodeWorkspace(root: parent) }), workspace.contains(folder) else {
        continue
      }
      if isComplete, withDevelopment { return own }
      guard withDevelopment || !context.isProduction else {
        throw FunctionError("the links of the workspace \(BuildFiles.shown(parent)) cannot be deployed; bundle the function with esbuild")
      }
      let installed: String = try NodePackage(at: parent, context: context).install(withDevelopment: withDevelopment, workspace: workspace)
      return try workspace.modules(of: self, in: installed, context: context)
    }
    return [try install(withDevelopment: withDevelopment, workspace: nil) + "/node_modules"]
  }

  /// - Returns: the folder of the cache that stands for `folder`.
  private func install(withDevelopment: Bool, workspace: NodeWorkspace?) throws -> String {
    let parents: [String] = BuildFiles.folders(from: folder, upTo: context.root)
    let settings: [String] = [".npmrc", ".yarnrc", ".yarnrc.yml"].compactMap { name in
      parents.map { "\($0)/\(name)" }.first(where: BuildFiles.exists)
    }
    let files: [String] =
      (NodePackage.lockFiles.map(\.name) + ["pnpm-workspace.yaml"]).map { "\(folder)/\($0)" }.filter(BuildFiles.exists) + settings
    let locals: [String] = dependencies(withDevelopment: withDevelopment).compactMap { localPath($0.value) }
    context.inputs.formUnion(files + locals + (workspace?.files ?? []))
    let command: [String] = try command(withDevelopment: withDevelopment)
    let key: [String] =
      [NodePackage.nodeIdentity, portableManifest.text()] + command + files.map { BuildFiles.text($0) ?? "" }
      + locals.map { BuildFiles.fingerprint($0, skipping: BuildContext.generatedNames) }
    let installed: String = try context.install(BuildFiles.shown(folder + "/package.json"), kind: "node", key: key + (workspace?.key ?? []))
    { target in
      // The settings may hold the token of a registry.
      chmod(target, 0o700)
      defer { for file in settings { BuildFiles.remove("\(target)/\(BuildFiles.name(file))") } }
      try BuildFiles.write(portableManifest.text(), to: target + "/package.json")
      for file in files { try BuildFiles.write(BuildFiles.text(file) ?? "", to: "\(target)/\(BuildFiles.name(file))") }
      if BuildFiles.isFolder(folder + "/.yarn") { try BuildFiles.copySource(folder + "/.yarn", to: target + "/.yarn", skipping: ["cache"]) }
      try workspace?.writeManifests(to: target)
      try context.run(ExternalCommand(command, in: target, adding: ["NODE_ENV": "", "YARN_NODE_LINKER": "node-modules", "NO_COLOR": "1"]))
      try BuildFiles.makeFolder(target + "/node_modules")
      try workspace?.linkSources(in: target)
    }
    if manifest["scripts"]?["postinstall"] != nil {
      context.note("warning: the postinstall script of \(BuildFiles.shown(folder + "/package.json")) is not run")
    }
    return installed
  }

  private func localPath(_ version: JSONValue) -> String? {
    guard let text = version.stringValue, ["file:", "link:", "./", "../"].contains(where: text.hasPrefix) else { return nil }
    return BuildFiles.absolute(text.hasPrefix(".") ? text : String(text.dropFirst("file:".count)), in: folder)
  }

  /// The manifest for use in another folder. The project's scripts are left out, because they expect its files.
  private var portableManifest: JSONValue {
    .object(
      (manifest.objectValue ?? []).filter { $0.name != "scripts" }.map { section in
        guard NodePackage.sections(withDevelopment: true).contains(section.name), let all = section.value.objectValue else {
          return section
        }
        return JSONMember(
          section.name, .object(all.map { JSONMember($0.name, localPath($0.value).map { .string("file:" + $0) } ?? $0.value) }))
      })
  }

  private func command(withDevelopment: Bool) throws -> [String] {
    let lock: (name: String, tool: String)? = NodePackage.lockFiles.first { BuildFiles.exists("\(folder)/\($0.name)") }
    let hasLocals: Bool = dependencies(withDevelopment: true).contains { localPath($0.value) != nil }
    let isFrozen: Bool = context.isProduction && lock != nil && !hasLocals
    if let lock, lock.tool != "npm" {
      // Debian installs Yarn as yarnpkg.
      let program: String? = [lock.tool, lock.tool + "pkg"].first { !ExternalCommand.locate($0).isEmpty }
      if program == "pnpm" {
        return ["pnpm", "install", "--config.node-linker=hoisted", isFrozen ? "--frozen-lockfile" : "--no-frozen-lockfile"]
          + (withDevelopment ? [] : ["--prod"])
      } else if let program, BuildFiles.text(folder + "/yarn.lock")?.contains("__metadata:") == true {
        return [program, "install"] + (isFrozen ? ["--immutable"] : [])
      } else if let program {
        return [program, "install", "--non-interactive", "--ignore-engines", "--production=\(!withDevelopment)"]
          + (isFrozen ? ["--frozen-lockfile"] : [])
      }
      let problem: String = "\(BuildFiles.shown("\(folder)/\(lock.name)")) needs `\(lock.tool)`, which is not on PATH"
      if context.isProduction { throw FunctionError(problem + "; install it") }
      context.note("warning: \(problem); npm is used instead, and may choose other versions")
    }
    return ["npm", isFrozen ? "ci" : "install", withDevelopment ? "--include=dev" : "--omit=dev"] + (hasLocals ? ["--install-links"] : [])
      + NodePackage.npmOptions
  }
}
