// Bundles a TypeScript or JavaScript function with esbuild.
import CloudFormation
import Foundation
import Functions
import Runtime

/// Reads SAM's `BuildProperties`. Those without a meaning of their own become the esbuild option of the same name.
struct Bundler {
  private static let typeScript: [String] = [".ts", ".mts", ".cts", ".tsx"]
  private static let javaScript: [String] = [".js", ".mjs", ".cjs"]
  private static let ownProperties: Set<String> = [
    "EntryPoints", "External", "Exclude", "Format", "OutExtension", "UseNpmCi", "PackagePatterns",
  ]
  private static let outputNames: Set<String> = ["dist", "build", ".build", "built", "out"]
  private static let sdk: [String] = ["@aws-sdk/*", "aws-sdk"]
  /// CommonJS packages inside an ES module bundle need `require`.
  private static let requireBanner: String =
    "import{createRequire as __require_}from'module';globalThis.require=__require_(import.meta.url);"
  /// Stands for `import.meta` in a CommonJS bundle, where esbuild leaves that empty.
  private static let importMeta: String =
    "export const __meta_ = {url: require('url').pathToFileURL(__filename).href, filename: __filename, dirname: __dirname};"

  /// The absolute path of the handler's source.
  let entry: String
  /// Lets the `paths` of tsconfig.json resolve imports from `/opt`.
  var includesLayers: Bool = false
  private let otherEntries: [String]
  private let source: BuildRecipe.Source
  private let handler: NodeHandler
  private let context: BuildContext

  /// Nil if the function runs without a bundle: it does not ask for one, and its handler is not TypeScript alone.
  init?(source: BuildRecipe.Source, handler: NodeHandler, context: BuildContext) throws {
    func file(_ stem: String, _ suffixes: [String]) -> String? {
      suffixes.map { BuildFiles.absolute(stem + $0, in: source.path) }.first { BuildFiles.exists($0) && !BuildFiles.isFolder($0) }
    }
    let all: [String] = Bundler.typeScript + Bundler.javaScript
    let uncompiled: [String] = Bundler.sources(ofOutput: handler.module, in: source.path)
    let named: String? = file(handler.module, all) ?? uncompiled.compactMap { file($0, Bundler.typeScript) }.first
    guard source.method == "esbuild" || file(handler.module, Bundler.javaScript) == nil && named != nil else {
      return nil
    }
    let listed: [String] = try Bundler.texts(source.property("EntryPoints")).map { name in
      guard let path = file(name, [""] + all) else { throw FunctionError("its entry point \(Shown.text(name)) does not exist") }
      return path
    }
    let match: String? = listed.first { $0 == named } ?? listed.first { Bundler.stem($0) == BuildFiles.name(handler.module) }
    guard let entry = match ?? listed.first ?? named else {
      let step: String = uncompiled.isEmpty ? "correct its handler" : "run the project's build, or correct its handler"
      throw FunctionError("found no \(Shown.text(handler.module)).ts or .js in \(BuildFiles.shown(source.path)); \(step)")
    }
    (self.entry, self.source, self.handler, self.context) = (entry, source, handler, context)
    otherEntries = listed.filter { Bundler.stem($0) != Bundler.stem(entry) }
    if listed.isEmpty, file(handler.module, all) == nil {
      let output: String = Shown.text(BuildFiles.shown(BuildFiles.absolute(handler.module, in: source.path)))
      let effect: String = "\(Shown.text(BuildFiles.shown(entry))) is bundled in its place"
      context.note("warning: \(output).js does not exist, so \(effect); run the project's build to use its own output")
    }
  }

  /// Whether a module's path is in a folder that compilers usually write, such as `dist`.
  static func isOutput(_ module: String) -> Bool { module.components(separatedBy: "/").contains(where: outputNames.contains) }

  /// The likely sources of a module that names the output of a compiler, which a fresh clone lacks.
  private static func sources(ofOutput module: String, in folder: String) -> [String] {
    guard isOutput(module) else { return [] }
    let parts: [String] = module.components(separatedBy: "/")
    let fromTSC: [String] = ["src", "."].map { home in parts.map { outputNames.contains($0) ? home : $0 }.joined(separator: "/") }
    // Nx and Nest build `apps/shop/src/main.ts` into `dist/apps/shop/main.js`, below the root of their workspace.
    let project: String = parts.dropLast().filter { !outputNames.contains($0) }.joined(separator: "/")
    let home: String = project.isEmpty || folder.hasSuffix("/" + project) ? "." : project
    return fromTSC + ["\(home)/src/\(BuildFiles.name(module))"]
  }

  /// A production bundle contains the AWS SDK, because a node has none.
  private var externals: [String] {
    (Bundler.texts(source.property("External")) + Bundler.texts(source.property("Exclude"))).filter {
      $0 != "aws-sdk" && !$0.hasPrefix("@aws-sdk")
    }
  }

  var leavesPackagesOut: Bool { !externals.isEmpty || leavesAllPackagesOut }
  private var leavesAllPackagesOut: Bool { externals.contains("*") || source.property("Packages") == "external" }

  /// - Parameter modules: `node_modules` folders outside the source.
  /// - Parameter isService: the Serverless Framework follows the `type` in `package.json`, and `sam build` does not.
  func build(with esbuild: String, modules: [String], manifest: NodePackage?, isService: Bool) throws -> BuildProduct {
    let aliases: [String: String] = manifest?.uncompiledSources ?? [:]
    let listed: [String] = manifest?.listedNames ?? []
    let patterns: [String] = Bundler.texts(source.property("PackagePatterns"))
    let extras: PackagePatterns = try PackagePatterns(patterns, in: source.path)
    // Code finds such files relative to its own folder, so the bundle keeps the handler's path.
    let name: String = extras.inputs.isEmpty || handler.module.contains("..") ? Bundler.stem(entry) : handler.module
    let entries: [String] = ["\(name)=\(entry)"] + otherEntries.map { "\(Bundler.stem($0))=\($0)" }
    let arguments: [String] = [esbuild] + entries + aliases.map { "--alias:\($0)=\($1)" }.sorted()
    let package: [String]? = isService || source.method == nil ? modulePackage : nil
    let shipsPackage: Bool = package.map(extras.includes) ?? false
    // CommonJS is preferred, because code that uses `__dirname` or imports external files without a suffix runs only in that format.
    let mayBeModule: Bool = package != nil && source.property("Format") == nil && ![".cts", ".cjs"].contains(where: entry.hasSuffix)
    let isModule: Bool = isDeclaredModule || mayBeModule && (shipsPackage || hasModuleBanner)
    var preferred: [String] = options(isModule: isModule)
    if !isModule, package != nil { preferred = try importMetaOptions() + preferred + (shipsPackage ? ["--out-extension:.js=.cjs"] : []) }
    let settings: [String] = BuildFiles.folders(from: BuildFiles.parent(entry), upTo: context.root).flatMap { folder in
      (["tsconfig.json", "package.json"] + NodeLock.files.map(\.name)).map { "\(folder)/\($0)" }
    }
    let identity: [String] = arguments + preferred + modules + patterns + [String(mayBeModule)]
    let records: [String] = NodePackage.searchPath(from: BuildFiles.parent(entry)).flatMap(NodePackage.installationRecords)
    let inputs: [String] = [entry] + settings + Bundler.extendedSettings(of: settings) + records + extras.inputs
    let folder: String = try context.result(of: identity, inputs: inputs) { output in
      context.progress("Bundling \(BuildFiles.shown(entry)) with esbuild")
      let report: String = output + "/esbuild-report.json"
      defer { BuildFiles.remove(report) }
      var messages: [String] = []
      let installed: [String] = (modules + NodePackage.searchPath(from: BuildFiles.parent(entry))).flatMap(NodePackage.names)
      defer { for message in messages.prefix(12) { context.progress("  " + message) } }
      func run(_ options: [String]) throws {
        messages = []
        let command: [String] = arguments + options + ["--outdir=" + output, "--metafile=" + report]
        try ExternalCommand(command, in: source.path, adding: ["NODE_PATH": modules.joined(separator: ":")]).run { messages.append($0) }
      }
      func bundle(_ given: [String]) throws {
        let options: [String] = try adapted(given, to: esbuild, packages: installed)
        do { try run(options) } catch {
          let absent: [UnresolvedImport] = UnresolvedImport.all(in: messages)
          if absent.isEmpty { throw error }
          // Packages import optional ones, such as a driver for each database.
          let own: [UnresolvedImport] = absent.filter { !$0.name.hasPrefix("/opt/") }
          if let needed = own.first(where: { leavesAllPackagesOut ? $0.isPath : context.isProduction || !$0.isBetweenPackages }) {
            messages = []
            let texts: [String] = settings.filter { $0.hasSuffix("/tsconfig.json") }.compactMap(BuildFiles.text)
            throw FunctionError(needed.problem(listed: listed, installed: installed, settings: texts.joined(), sources: aliases))
          }
          try run(options + Set(absent.map { "--external:" + $0.name }))
          let list: String = Shown.text(Set(own.map(\.package)).subtracting(listed).sorted().joined(separator: ", "))
          // After a failed installation, which has its own warning, any listed package may be the one that brings these.
          if list.isEmpty || installed.isEmpty && !listed.isEmpty { return }
          let step: String = "add those that you use to package.json, unless a layer has them"
          context.progress("warning: \(Shown.text(BuildFiles.shown(entry))) is bundled without \(list); \(step)")
        }
      }
      do { try bundle(preferred) } catch {
        guard mayBeModule, messages.contains(where: { $0.contains("Top-level await") }) else { throw error }
        try bundle(options(isModule: true))
      }
      // A pattern may select the handler's source, which the runtime would load instead of a bundle with a later suffix.
      let rivals: [String] = Bundler.javaScript.map { "\(output)/\(name)\($0)" }.prefix { !BuildFiles.exists($0) }
      try extras.copy(to: output, modules: modules, report: context.noteAtOnce)
      rivals.forEach(BuildFiles.remove)
      let parsed: JSONValue = try JSONValue.parse(
        Array((BuildFiles.text(report) ?? "").utf8), limits: JSONLimits(bytesMax: 64 << 20, valuesMax: 16 << 20))
      let base: String = URL(fileURLWithPath: source.path).resolvingSymlinksInPath().path
      let files: [String] = (parsed["inputs"]?.objectValue ?? []).map(\.name)
      if context.isProduction {
        try BundledPackages(source: base, context: context).check(files.map { BuildFiles.absolute($0, in: base) })
      }
      let sources: [String] = files.filter { !$0.contains("node_modules/") }
      return sources.map { BuildFiles.absolute($0, in: base) }.flatMap { [$0] + Bundler.preferredFiles(to: $0) }
    }
    return BuildProduct(folder: folder, handler: name + handler.export)
  }

  /// The files that each `tsconfig.json` among these extends by a relative path, directly or not. They may have comments.
  private static func extendedSettings(of settings: [String]) -> [String] {
    var pending: [String] = settings.filter { $0.hasSuffix("/tsconfig.json") }
    var found: Set<String> = []
    while let file = pending.popLast() {
      let list: Substring = BuildFiles.text(file)?.firstMatch(of: #/"extends"\s*:\s*(\[[^\]]*|"[^"]*")/#)?.1 ?? ""
      let paths: [String] = list.split(separator: "\"").filter { $0.hasPrefix(".") }.map {
        BuildFiles.absolute($0.hasSuffix(".json") ? String($0) : $0 + ".json", in: BuildFiles.parent(file))
      }
      pending += paths.filter { found.insert($0).inserted }
    }
    return found.sorted()
  }

  /// The files that an import of this one would get instead, if they were created.
  private static func preferredFiles(to file: String) -> [String] {
    let besideFolder: [String] = stem(file) == "index" ? [".ts", ".js"].map { BuildFiles.parent(file) + $0 } : []
    return besideFolder + (file.hasSuffix(".js") ? [file.dropLast("js".count) + "ts"] : [])
  }

  /// Before 0.19, esbuild lacks `--packages` or applies it to the `paths` of tsconfig.json too, so it gets the packages' names.
  private func adapted(_ options: [String], to esbuild: String, packages: [String]) throws -> [String] {
    guard leavesAllPackagesOut else { return options }
    let version: String = try ExternalCommand([esbuild, "--version"], in: source.path).run { _ in }
    guard version.compare("0.19", options: .numeric) == .orderedAscending else { return options }
    return options.filter { $0 != "--packages=external" } + packages.map { "--external:" + $0 }
  }

  private var isDeclaredModule: Bool { source.property("Format").map { $0 == "esm" } ?? [".mts", ".mjs"].contains(where: entry.hasSuffix) }

  private var hasModuleBanner: Bool {
    Bundler.texts(source.property("Banner")).contains { $0.range(of: #"(?m)(^|^js=|;) ?import[ {*]"#, options: .regularExpression) != nil }
  }

  /// The parts of the path from the source to the handler's nearest `package.json`, if that has `"type": "module"`.
  private var modulePackage: [String]? {
    let files: [String] = BuildFiles.ancestors(of: BuildFiles.parent(entry)).map { $0 + "/package.json" }
    guard let file = files.first(where: BuildFiles.exists), (try? BuildFiles.document(file))?["type"] == "module" else { return nil }
    let parents: [String] = BuildFiles.ancestors(of: source.path)
    guard let steps = parents.firstIndex(where: { file.hasPrefix($0 + "/") }) else { return nil }
    return Array(repeating: "..", count: steps) + file.dropFirst(parents[steps].count).split(separator: "/").map(String.init)
  }

  private func importMetaOptions() throws -> [String] {
    let file: String = "/node_modules/import-meta.js"
    let folder: String = try context.cache.entry("node", key: [Bundler.importMeta]) {
      try BuildFiles.write(Bundler.importMeta, to: $0 + file)
    }
    return ["--inject:" + folder + file, "--define:import.meta=__meta_"]
  }

  private func options(isModule: Bool) -> [String] {
    var options: [String] = ["--bundle", "--platform=node", "--log-level=error", "--log-limit=0", "--color=false"]
    // hints.cjs reads the map. The function's own options follow and override these.
    if !context.isProduction { options += ["--sourcemap=external", "--sources-content=false"] }
    options += isModule ? ["--format=esm", "--out-extension:.js=.mjs", "--banner:js=" + Bundler.requireBanner] : ["--format=cjs"]
    if Bundler.texts(source.property("Target")).isEmpty {
      // SAM's default. Every runtime with ES modules also has top-level await, which esbuild cannot rewrite.
      options += ["--target=es2020"] + (isModule ? ["--supported:top-level-await=true"] : [])
    }
    options += (externals + ["/opt/*"] + (context.isProduction ? [] : Bundler.sdk)).filter { !includesLayers || !$0.hasPrefix("/opt/") }.map
    {
      $0 == "*" ? "--packages=external" : "--external:" + $0
    }
    for property in source.metadata["BuildProperties"]?.objectValue ?? [] where !Bundler.ownProperties.contains(property.name) {
      let option: String = "-" + property.name.map { $0.isUppercase ? "-" + $0.lowercased() : String($0) }.joined()
      let values: [String] = Bundler.texts(property.value)
      // Stack traces stay readable under `dev`.
      if values.isEmpty || values == ["false"] || property.name == "Minify" && !context.isProduction { continue }
      if ["Loader", "Banner", "Footer", "Define", "Alias", "Inject", "Drop", "Pure", "Supported"].contains(property.name) {
        options += values.map { "\(option):\($0)" }
      } else {
        options.append(values == ["true"] ? option : "\(option)=\(values.joined(separator: ","))")
      }
    }
    return options
  }

  private static func stem(_ path: String) -> String { String(BuildFiles.name(path).prefix { $0 != "." }) }

  static func texts(_ value: JSONValue?) -> [String] {
    guard let value else { return [] }
    switch value {
    case .null: return []
    case .bool(let flag): return [String(flag)]
    case .string(let text), .number(let text): return [text]
    case .array(let items): return items.flatMap { texts($0) }
    case .object(let members): return members.map { "\($0.name)=\(texts($0.value).first ?? "undefined")" }
    }
  }
}
