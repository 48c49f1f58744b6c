// Installs a package or a workspace into the cache, with the tool that wrote its lock file.
import Foundation
import Functions
import Runtime

struct NodeInstaller {
  /// What the tools print if they refuse a lock file.
  private static let refusals: [String] = ["EUSAGE", "_LOCKFILE", "lockfile needs to be updated", "YN0028", "lockfile is frozen"]
  /// A file in an installation that says why it does not follow the lock file.
  private static let problemFile: String = "/.unlocked"
  /// They may hold the token of a registry.
  static let settingsNames: [String] = [".npmrc", ".yarnrc", ".yarnrc.yml", "bunfig.toml"]

  let lock: NodeLock?
  let tool: NodeTool
  private let root: String
  private let workspace: NodeWorkspace?
  private let context: BuildContext
  /// By folder below `root`, whose own key is empty.
  private let manifests: [String: JSONValue]
  /// The objects in which pnpm and Bun list patches and catalogs.
  private let declarations: [JSONValue]

  init(root: String, workspace: NodeWorkspace?, context: BuildContext) throws {
    let manifest: JSONValue = BuildFiles.exists(root + "/package.json") ? try BuildFiles.document(root + "/package.json") : .object([])
    let declared: NodeTool? = NodeTool(field: manifest["packageManager"]?.stringValue ?? "")
    let pnpm: JSONValue? = try? BuildFiles.document(root + "/pnpm-workspace.yaml")
    self.root = root
    self.workspace = workspace
    self.context = context
    manifests = (workspace?.manifests ?? [:]).merging(["": manifest]) { $1 }
    declarations = [manifest, manifest["pnpm"] ?? .null, manifest["workspaces"] ?? .null, pnpm ?? .null]
    lock = NodeLock(in: root, declared: declared, members: workspace?.memberFolders ?? [])
    tool = lock?.tool ?? declared ?? (pnpm?.objectValue == nil ? .npm : .pnpm)
  }

  /// - Returns: the folder of the cache that stands for `root`.
  func install(withDevelopment: Bool) throws -> String {
    if let warning = lock?.warning { context.noteAtOnce(warning) }
    let names: [String] = ["pnpm-workspace.yaml", ".pnpmfile.cjs", ".yarn/patches", ".yarn/plugins", ".yarn/releases"] + declaredPatches
    let files: [String] = Set(names.map { BuildFiles.absolute($0, in: root) } + [lock?.path ?? ""] + (lock?.memberPaths ?? []))
      .filter { $0.hasPrefix(root + "/") && BuildFiles.exists($0) }.sorted()
    let inputs: [String] = files + settings + locals + patchFolders.values.sorted()
    context.inputs.formUnion(
      inputs + manifests.keys.map { root + $0 + "/package.json" } + NodeInstaller.settingsNames.map { "\(root)/\($0)" })
    // The tool was chosen from an earlier reading of the lock file, which may have been rewritten since.
    var key: [String] = [NodePackage.nodeIdentity, workspace?.root ?? "", String(withDevelopment), tool.rawValue]
    key += ["pnpm", "yarn", "yarnpkg", "bun"].flatMap(ExternalCommand.locate).map { BuildFiles.fingerprint($0) }
    key += manifests.map { $0.key + $0.value.setting("scripts", .none).text() }.sorted()
    key += inputs.map { BuildFiles.text($0) ?? BuildFiles.fingerprint($0, skipping: BuildContext.generatedNames) }
    let installed: String = try context.install(BuildFiles.shown(root + "/package.json"), kind: "node", key: key) { target in
      chmod(target, 0o700)
      defer { for file in settings { BuildFiles.remove("\(target)/\(BuildFiles.name(file))") } }
      for file in settings { try addSettings(file, to: "\(target)/\(BuildFiles.name(file))") }
      if BuildFiles.isFolder(root + "/.yarn") { try BuildFiles.copySource(root + "/.yarn", to: target + "/.yarn", skipping: ["unplugged"]) }
      for file in files where !file.hasPrefix(root + "/.yarn/") {
        try BuildFiles.copy(URL(fileURLWithPath: file).resolvingSymlinksInPath().path, to: target + file.dropFirst(root.count))
      }
      if let lock, tool == .npm, !locals.isEmpty { try anchorLocalPaths(inLock: "\(target)/\(BuildFiles.name(lock.path))") }
      do { try runTool(in: target, withDevelopment: withDevelopment) } catch {
        if "\(error)".contains("code EBADENGINE") {
          throw FunctionError(
            "npm's engine-strict setting refuses this Node.js or npm; "
              + "put the required version on PATH, or start again with npm_config_engine_strict=false")
        }
        guard let absent = locals.first(where: { !BuildFiles.exists($0) && "\(error)".contains($0) }) else { throw error }
        throw FunctionError("its local package \(Shown.text(BuildFiles.shown(absent))) does not exist; build it, or correct that path")
      }
      try BuildFiles.makeFolder(target + "/node_modules")
      try applyPatches(in: target)
      try workspace?.linkSources(in: target)
    }
    if let problem = BuildFiles.text(installed + NodeInstaller.problemFile) { try context.departFromLock(problem) }
    if let script = manifests[""]?["scripts"]?["postinstall"]?.stringValue, !["patch-package", "npx patch-package"].contains(script) {
      context.note("warning: the postinstall script of \(BuildFiles.shown(root + "/package.json")) is not run")
    }
    return installed
  }

  /// The nearest come first. Only Yarn combines the files of several folders.
  private var settings: [String] {
    let parents: [String] = BuildFiles.folders(from: root, upTo: BuildFiles.repository(of: context.root) ?? context.root)
    return NodeInstaller.settingsNames.flatMap { name in
      parents.map { "\($0)/\(name)" }.filter(BuildFiles.exists).prefix(tool.isYarn && name != "bunfig.toml" ? parents.count : 1)
    }
  }

  /// What `copy` already has takes precedence. Of an outer YAML file only the registries count, because its paths are relative.
  private func addSettings(_ file: String, to copy: String) throws {
    guard file.hasSuffix(".yml"), var merged = try? BuildFiles.document(copy), merged.objectValue != nil else {
      return try BuildFiles.write([file, copy].compactMap(BuildFiles.text).joined(separator: "\n"), to: copy)
    }
    for outer in try BuildFiles.document(file).objectValue ?? [] where ["npm", "unsafeHttp"].contains(where: outer.name.hasPrefix) {
      let inner: JSONValue = merged[outer.name] ?? outer.value
      merged = merged.setting(outer.name, inner.objectValue?.reduce(outer.value) { $0.setting($1.name, $1.value) } ?? inner)
    }
    try BuildFiles.write(merged.text(), to: copy)
  }

  private func runTool(in target: String, withDevelopment: Bool) throws {
    var isRefused: Bool = false
    func run(_ program: String, as tool: NodeTool, isFrozen: Bool) throws {
      for folder in manifests.keys {
        try BuildFiles.write(portableManifest(of: folder, for: tool, isFrozen: isFrozen).text(), to: target + folder + "/package.json")
      }
      var arguments: [String] = [program] + tool.installOptions(isFrozen: isFrozen, withDevelopment: withDevelopment)
      if tool == .npm {
        let options: NpmOptions = NpmOptions(settings: settings, context: context)
        arguments += options.arguments(in: target, versions: downloads, lock: lock?.tool == .npm ? lock : nil)
        arguments += locals.isEmpty ? [] : ["--install-links"]
      }
      var hasCrashed: Bool = false
      try context.run(
        ExternalCommand(arguments, in: target, adding: ["NODE_ENV": "", "YARN_NODE_LINKER": "node-modules", "NO_COLOR": "1"])
      ) { line in
        if NodeInstaller.refusals.contains(where: { line.contains($0) }) { isRefused = true }
        if line.contains("Exit handler never called") { hasCrashed = true }
        return true
      }
      // npm 10 can end this way, with exit code 0, when its downloads fail.
      if hasCrashed { throw FunctionError("npm stopped before it finished; check that its registry can be reached, and start again") }
    }
    func depart(_ reason: String) throws {
      let problem: String = BuildFiles.shown(lock?.path ?? root + "/package.json") + " " + reason
      try context.departFromLock(problem)
      try BuildFiles.write(problem, to: target + NodeInstaller.problemFile)
    }
    guard let program = tool == .npm ? "npm" : tool.program(in: root) else {
      if lock != nil || !declaredPatches.isEmpty {
        try depart("needs \(tool.rawValue), which is not on PATH, and npm follows neither its versions nor its patches; install it")
      }
      if tool == .modernYarn { BuildFiles.remove(target + "/yarn.lock") }
      return try run("npm", as: .npm, isFrozen: false)
    }
    let published: [JSONMember] = dependencies.map(\.package).filter { NodeLock.isRange($0.value) && workspace?.folders[$0.name] == nil }
    if let lock, let absent = published.first(where: { !lock.covers($0) }) {
      try depart("does not match package.json for \(Shown.text(absent.name)); run `\(program) install`")
    } else if lock != nil, locals.isEmpty {
      // The paths of local packages differ in the cache, so a frozen installation would refuse them.
      do { return try run(program, as: tool, isFrozen: true) } catch { if !isRefused { throw error } }
      try depart("does not match package.json or this version of \(program); run `\(program) install`")
    }
    try run(program, as: tool, isFrozen: false)
    if !locals.isEmpty, let other = lock?.deviation(among: published, in: [target + "/node_modules"]) {
      try depart("lacks \(Shown.text(other.name)) \(Shown.text(other.version)), which package.json needs; run `\(program) install`")
    }
  }

  // MARK: Manifests

  private var dependencies: [(folder: String, package: JSONMember)] {
    manifests.keys.sorted().flatMap { folder in
      NodePackage.sections(withDevelopment: true).flatMap { manifests[folder]?[$0]?.objectValue ?? [] }.map { (folder, $0) }
    }
  }

  /// The versions of the dependencies that are neither local nor members of the workspace, by name.
  private var downloads: [String: String] {
    let remote = dependencies.filter {
      localPath($0.package.value, from: root + $0.folder) == nil && workspace?.folders[$0.package.name] == nil
    }
    return Dictionary(remote.map { ($0.package.name, $0.package.value.stringValue ?? "*") }) { first, _ in first }
  }

  /// The folders and archives that are dependencies but not members of the workspace.
  var locals: [String] { Set(localPackages.map(\.path)).sorted() }

  /// For one that another local package needs, `parent` is the project's own dependency that leads to it.
  private var localPackages: [(name: String, path: String, parent: String?)] {
    var found: [(name: String, path: String, parent: String?)] = []
    var pending: [(folder: String, package: JSONMember, parent: String?)] = dependencies.map { (root + $0.folder, $0.package, nil) }
    var visited: Set<[String]> = []
    while let (folder, package, parent) = pending.popLast() {
      guard let path = localPath(package.value, from: folder) else { continue }
      found.append((package.name, path, parent))
      let top: String = parent ?? package.name
      guard visited.insert([top, path]).inserted, let manifest = try? BuildFiles.document(path + "/package.json") else { continue }
      pending += NodePackage.sections(withDevelopment: false).flatMap { manifest[at: $0].members }.map { (path, $0, top) }
    }
    return found
  }

  private func localPath(_ version: JSONValue, from folder: String) -> String? {
    guard let text = version.stringValue, ["file:", "link:", "portal:", "./", "../"].contains(where: text.hasPrefix) else { return nil }
    let path: String = BuildFiles.absolute(text.hasPrefix(".") ? text : String(text.drop { $0 != ":" }.dropFirst()), in: folder)
    return path.hasPrefix(root + "/") && workspace?.contains(path) == true ? nil : path
  }

  /// A manifest for use in another folder. The project's scripts are left out, because they expect its files.
  private func portableManifest(of folder: String, for tool: NodeTool, isFrozen: Bool) -> JSONValue {
    var manifest: JSONValue = (manifests[folder] ?? .null).setting("scripts", .none)
    for section in NodePackage.sections(withDevelopment: true) + ["peerDependencies"] where !isFrozen || tool == .classicYarn {
      guard let packages = manifest[section]?.objectValue else { continue }
      manifest = manifest.setting(section, .object(packages.map { JSONMember($0.name, .string(version(of: $0, in: folder, for: tool))) }))
    }
    if tool == .npm, folder.isEmpty {
      // With --install-links, npm resolves a local package's own paths from its copy in node_modules.
      for case (let name, let path, let parent?) in localPackages where manifest[at: "overrides"][at: parent].stringValue == nil {
        manifest[at: "overrides"][at: parent][at: name] = .string("file:" + path)
      }
    }
    // Yarn 1 ignores a member without a version, and would ask the registry for it.
    if tool == .classicYarn, manifest["version"]?.stringValue == nil { manifest = manifest.setting("version", "0.0.0") }
    guard folder.isEmpty, let workspace, workspace.isLinkedByLerna || tool != self.tool || manifest["workspaces"] == .none else {
      return manifest
    }
    let members: [JSONValue] = workspace.manifests.keys.sorted().map { .string(String($0.dropFirst())) }
    return manifest.setting("workspaces", .array(members)).setting("private", true)
  }

  /// npm's lock file has relative paths for archives, and for folders if `install-links` is set.
  private func anchorLocalPaths(inLock copy: String) throws {
    let key: String = #""resolved": "#
    let start: Substring = JSONValue.string("file:\(root)/").text().dropLast()
    let parts: [String] = (BuildFiles.text(copy) ?? "").components(separatedBy: key + "\"file:")
    guard parts.count > 1 else { return }
    let anchored: [String] = parts.dropFirst().map { key + ($0.hasPrefix("/") ? "\"file:" : start) + $0 }
    try BuildFiles.write(parts[0] + anchored.joined(), to: copy)
  }

  /// A sibling gets a version that can only mean its source.
  private func version(of package: JSONMember, in folder: String, for tool: NodeTool) -> String {
    let written: String = package.value.stringValue ?? "*"
    if let path = localPath(package.value, from: root + folder) { return "file:" + path }
    if let sibling = workspace?.folders[package.name], !written.hasPrefix("npm:") {
      switch tool {
      case .npm: return "*"
      case .pnpm, .bun, .modernYarn: return "workspace:*"
      case .classicYarn:
        let isPublished: Bool =
          NodeLock.isRange(package.value) && lock?.mentions("/\(package.name)/-/") == true && lock?.covers(package) == true
        return isPublished ? written : manifests[sibling]?["version"]?.stringValue ?? "0.0.0"
      }
    }
    guard tool == .npm, written.hasPrefix("catalog:") else { return written }
    let name: String = written == "catalog:" ? "default" : String(written.dropFirst("catalog:".count))
    return declarations.compactMap { ($0["catalogs"]?[name] ?? $0["catalog"])?[package.name]?.stringValue }.first ?? written
  }

  // MARK: Patches

  /// The files that pnpm, Bun and Yarn apply by themselves.
  private var declaredPatches: [String] {
    let versions: [JSONMember] = dependencies.map(\.package) + (manifests[""]?["resolutions"]?.objectValue ?? [])
    let yarn: [String] = versions.compactMap(\.value.stringValue).filter { $0.hasPrefix("patch:") }.map {
      String($0.drop { $0 != "#" }.dropFirst().trimmingPrefix("~/").prefix { $0 != ":" })
    }
    return yarn + declarations.flatMap { $0["patchedDependencies"]?.objectValue ?? [] }.compactMap(\.value.stringValue)
  }

  /// By the folder of a manifest whose scripts run patch-package.
  private var patchFolders: [String: String] {
    manifests.reduce(into: [:]) { result, manifest in
      let scripts: [String] = ["postinstall", "prepare"].compactMap { manifest.value["scripts"]?[$0]?.stringValue }
      let words: [Substring] = scripts.flatMap { $0.split { " =;".contains($0) } }
      guard words.contains("patch-package") else { return }
      result[manifest.key] = "\(root)\(manifest.key)/\(words.drop { $0 != "--patch-dir" }.dropFirst().first ?? "patches")"
    }
  }

  /// patch-package is usually a development package, and so absent. Its files are Git's diffs.
  private func applyPatches(in target: String) throws {
    for (folder, patches) in patchFolders {
      for name in BuildFiles.names(in: patches) where name.hasSuffix(".patch") {
        let package: String = name.split(separator: "+").prefix(name.hasPrefix("@") ? 2 : 1).joined(separator: "/")
        guard let home = [target + folder, target].first(where: { BuildFiles.exists("\($0)/node_modules/\(package)") }) else { continue }
        let outsideRepository: [String: String] = ["GIT_CEILING_DIRECTORIES": BuildFiles.parent(home)]
        try context.run(
          ExternalCommand(["git", "apply", "--ignore-whitespace", "\(patches)/\(name)"], in: home, adding: outsideRepository))
      }
    }
  }
}
