// Compiles Go and Rust functions for this machine, with the installed toolchain.
import CloudFormation
import Foundation
import Functions
import Runtime

struct ProgramBuilder {
  private static let goLibrary: String = "github.com/aws/aws-lambda-go"

  let source: BuildRecipe.Source
  let recipe: BuildRecipe
  let context: BuildContext

  private var search: ProgramSearch { ProgramSearch(source: source, handler: recipe.handler, context: context) }
  private var fileName: String { recipe.runtime == "go1.x" ? recipe.handler : "bootstrap" }

  /// Leaves code alone that can run as it is and has no Go or Rust source in its folder.
  func build() throws -> BuildProduct {
    if source.method == "makefile", BuildFiles.isFolder(source.path) { return try make() }
    if let method = source.method, !["go1.x", "rust-cargolambda", "makefile"].contains(method), !method.hasPrefix("provided") {
      throw FunctionError("the BuildMethod \(Shown.text(method)) is not supported here; run `sam build`")
    }
    let isArchive: Bool = BuildFiles.isFile(source.path)
    let obstacle: String? = isArchive ? try obstacleInArchive() : ProgramFile.obstacle(of: "\(source.path)/\(fileName)")
    if isArchive, obstacle == nil { return BuildProduct() }
    let hasLayers: Bool = !recipe.layers.isEmpty || !recipe.remoteLayers.isEmpty
    let layerMayRunIt: Bool = hasLayers && recipe.runtime != "go1.x" && BuildFiles.exists(source.path)
    let mayRun: Bool = obstacle == nil && (BuildFiles.isFile("\(source.path)/\(fileName)") || layerMayRunIt)
    if let program = try search.find(onlyInCode: mayRun) { return try compile(program) }
    if let obstacle { throw FunctionError("its program \(obstacle)") }
    if mayRun { return BuildProduct() }
    if BuildFiles.names(in: source.path).contains(where: { $0.hasSuffix(".go") }), try search.programs(below: source.path).isEmpty {
      throw FunctionError("\(Shown.text(BuildFiles.shown(source.path))) has no Go program; a file needs `package main` and `func main()`")
    }
    let others: [String] = try search.programs(below: context.root).prefix(5).map { Shown.text(BuildFiles.shown($0.path)) }
    guard !others.isEmpty || context.isProduction && BuildFiles.exists(source.path) else { return BuildProduct() }
    throw FunctionError(
      "found neither \(Shown.text(fileName)) in \(Shown.text(BuildFiles.shown(source.path))) nor its source; run the project's own build"
        + (others.isEmpty ? "" : ", or name the function after its program, such as \(others.joined(separator: ", "))"))
  }

  /// Many makefiles need a cross-compiler, or only copy what another step has compiled.
  private func make() throws -> BuildProduct {
    let product: BuildProduct
    do { product = try MakefileBuilder(source: source, template: recipe.file, context: context).build(python: nil) } catch {
      guard !context.isProduction, let program = try? search.find(onlyInCode: false) else { throw error }
      context.note("warning: \(Shown.text(source.id)) is compiled without its makefile, which fails: \(error)")
      return try compile(program)
    }
    guard let file = product.folder.map({ "\($0)/\(fileName)" }), let obstacle = ProgramFile.obstacle(of: file) else { return product }
    guard let program = try search.find(onlyInCode: false), let folder = try compile(program).folder else {
      throw FunctionError("its program \(obstacle)")
    }
    BuildFiles.remove(file)
    try BuildFiles.copy(folder + "/bootstrap", to: file)
    return product
  }

  /// Nil also if `unzip` is not installed.
  private func obstacleInArchive() throws -> String? {
    let folder: String = try context.result(of: ["unzip", source.path, fileName], inputs: [source.path]) { output in
      _ = try? ExternalCommand(["unzip", "-j", source.path, fileName], in: output).run()
      return []
    }
    return ProgramFile.obstacle(of: folder + "/" + BuildFiles.name(fileName))
  }

  private func compile(_ program: ProgramSource) throws -> BuildProduct {
    if !(program.folder + "/").hasPrefix(source.path + "/") {
      let places: [String] = [program.path, source.path].map { Shown.text(BuildFiles.shown($0)) }
      context.note("\(Shown.text(source.id)) is compiled from \(places[0]), in place of \(places[1])")
    }
    switch program.kind {
    case .go(let files, let tags): return BuildProduct(folder: try go(program, files: files, tags: tags), handler: "bootstrap")
    case .rust(let binary): return BuildProduct(folder: try rust(program, binary), handler: "bootstrap")
    }
  }

  private func go(_ program: ProgramSource, files: [String], tags: String?) throws -> String {
    func nearest(_ name: String) -> String? { BuildFiles.ancestors(of: program.folder).first { BuildFiles.exists("\($0)/\(name)") } }
    let project: String = program.folder.hasPrefix(context.root + "/") ? context.root : program.folder
    let module: String = nearest("go.mod") ?? nearest("Gopkg.toml") ?? project
    let workspace: String? = nearest("go.work")
    let manifest: String = BuildFiles.text(module + "/go.mod") ?? ""
    let replaced: [String] = manifest.components(separatedBy: "=> ").dropFirst()
      .filter { $0.hasPrefix("../") }.map { BuildFiles.absolute(String($0.prefix { !$0.isWhitespace }), in: module) }
    let repaired: String? = workspace == nil ? try repairedManifest(manifest, of: module) : nil
    let targets: [String] = (tags.map { ["-tags=" + $0] } ?? []) + (files.isEmpty ? ["."] : files.map { "./" + $0 })
    return try context.result(of: ["go", program.folder] + targets, inputs: [workspace ?? module] + replaced) { output in
      context.progress("Compiling \(BuildFiles.shown(program.path))")
      var arguments: [String] = ["go", "build", "-o", output + "/bootstrap"]
      if let repaired {
        let sums: String = BuildFiles.text(module + "/go.sum") ?? ""
        // The copy outlasts the build, so that an edit needs no network and changes no version.
        let copy: String = try context.cache.entry("go", key: [module, repaired, sums, String(context.isProduction)]) { copy in
          try BuildFiles.write(repaired, to: copy + "/go.mod")
          try BuildFiles.write(sums, to: copy + "/go.sum")
          // Despite -modfile, Go needs to see a go.mod at the module's root.
          let overlay: JSONValue = ["Replace": JSONValue(texts: [module + "/go.mod": copy + "/go.mod"])]
          try BuildFiles.write(overlay.text(), to: copy + "/overlay.json")
        }
        arguments += ["-mod=mod", "-modfile=\(copy)/go.mod"] + (manifest.isEmpty ? ["-overlay=\(copy)/overlay.json"] : [])
      }
      do { try context.run(ExternalCommand(arguments + targets, in: program.folder, adding: ["GOOS": "", "GOARCH": ""])) } catch {
        guard manifest.isEmpty, repaired == nil else { throw error }
        throw FunctionError("\(error); the project has no go.mod, so run `go mod init \(inferredName(of: module)) && go mod tidy`")
      }
      if let obstacle = ProgramFile.obstacle(of: output + "/bootstrap") { throw FunctionError("its program \(obstacle)") }
      return []
    }
  }

  /// The text of a private go.mod that Go may complete, if the project's own gives no program that runs here.
  private func repairedManifest(_ manifest: String, of module: String) throws -> String? {
    let file: String = BuildFiles.shown(module + "/go.mod")
    if manifest.isEmpty, !context.isProduction, ProcessInfo.processInfo.environment["GO111MODULE"] != "off" {
      try context.departFromLock("\(file) is absent; run `go mod init \(inferredName(of: module)) && go mod tidy` in its folder")
      return "module \(inferredName(of: module))\n"
    }
    let library: String = ProgramBuilder.goLibrary
    // A second mention replaces the library.
    let pieces: [String] = manifest.components(separatedBy: library + " ")
    guard pieces.count == 2 else { return nil }
    let version: Substring = pieces[1].prefix { !$0.isWhitespace }
    if version.dropFirst().split(separator: ".").compactMap({ Int($0) }).lexicographicallyPrecedes([1, 18]) {
      try context.departFromLock(
        "\(file) has aws-lambda-go \(Shown.text(String(version))), whose RPC mode is not supported; run `go get \(library)@v1.18.0`")
      return "\(pieces[0])\(library) v1.18.0\(pieces[1].dropFirst(version.count))"
    }
    guard !BuildFiles.exists(module + "/go.sum"), !BuildFiles.exists(module + "/vendor") else { return nil }
    return manifest
  }

  /// The path by which a project without go.mod imports itself: every import below that path is one of the project's own packages.
  private func inferredName(of folder: String) -> String {
    context.once(["go module", folder]) { () -> String in
      var packages: Set<String> = []
      var imports: Set<String> = []
      let entries = (try? BuildFiles.list(folder, skipping: BuildContext.generatedNames.union(["vendor"])))?.entries ?? []
      for entry in entries where entry.path.hasSuffix(".go") && !entry.path.hasSuffix("_test.go") {
        let lines: [Substring] = (BuildFiles.text("\(folder)/\(entry.path)") ?? "").split(whereSeparator: \.isNewline)
        let head: ArraySlice<Substring> = lines.prefix { line in !["func ", "type ", "var ", "const "].contains { line.hasPrefix($0) } }
        if !head.contains("package main") { packages.insert(entry.path.contains("/") ? BuildFiles.parent(entry.path) : "") }
        imports.formUnion(head.compactMap { $0.components(separatedBy: "\"").dropFirst().first })
      }
      let names: [String] = imports.flatMap { path in
        packages.filter { !$0.isEmpty && path.hasSuffix($0) }.map { String(path.dropLast($0.count)) }
      }
      let fitting: Set<String> = Set(names).filter { name in
        // `net/http` and `github.com/pkg/errors` must not be taken for the project's own `http` and `errors`.
        let isProject: Bool = name.split(separator: "/").count >= 3 || BuildFiles.name(name) == BuildFiles.name(folder)
        let below: Set<String> = imports.filter { ($0 + "/").hasPrefix(name + "/") }
        return isProject && !name.hasPrefix("github.com/aws/") && below.allSatisfy { packages.contains(String($0.dropFirst(name.count))) }
      }
      let name: String? = fitting.count == 1 ? fitting.first : fitting.sorted().first { BuildFiles.name($0) == BuildFiles.name(folder) }
      return ExternalCommand.quoted(name ?? "app")
    }
  }

  /// Throws the first error that has a location, because the last lines of cargo's output only count the errors.
  private func runCargo(_ command: ExternalCommand) throws -> String {
    var lines: [String] = []
    do {
      return try context.run(command) { line in
        lines.append(line.trimmingCharacters(in: .whitespaces))
        return !line.hasPrefix("{")
      }
    } catch {
      guard let first = zip(lines, lines.dropFirst()).first(where: { $0.hasPrefix("error") && $1.hasPrefix("--> ") }) else { throw error }
      throw FunctionError("\(first.1.dropFirst("--> ".count)): \(first.0); correct that line")
    }
  }

  private func rust(_ program: ProgramSource, _ binary: ProgramSource.CargoBinary) throws -> String {
    let lock: String = binary.workspace + "/Cargo.lock"
    var arguments: [String] = ["cargo", "build", "--message-format=json-render-diagnostics", "--bin=" + binary.name]
    arguments += binary.features.map { "--features=" + $0 } + (context.isProduction ? ["--release"] : [])
    if context.isProduction, !context.allowsUnlocked, BuildFiles.exists(lock) { arguments.append("--locked") }
    return try context.result(of: arguments + [program.folder], inputs: [binary.workspace], skipping: ["target"]) { output in
      context.progress("Compiling \(BuildFiles.shown(program.path))")
      var command: ExternalCommand = ExternalCommand(arguments, in: program.folder)
      command.environment["CARGO_TARGET_DIR"] = context.cache.path("cargo", key: [binary.workspace])
      // This overrides a target in .cargo/config.toml.
      let about: [Substring] = try ExternalCommand(["cargo", "-vV"], in: program.folder).run().split(whereSeparator: \.isWhitespace)
      command.environment["CARGO_BUILD_TARGET"] = about.drop { $0 != "host:" }.dropFirst().first.map(String.init)
      let locked: String? = BuildFiles.text(lock)
      let reports: [JSONValue] = try runCargo(command).split(separator: "\n").compactMap { try? JSONValue.parse(String($0)) }
      if let locked, locked != BuildFiles.text(lock) {
        context.progress("warning: cargo has updated \(BuildFiles.shown(lock)), which was outdated")
      }
      guard let file = reports.compactMap({ $0["executable"]?.stringValue }).last else { throw FunctionError("cargo has built no program") }
      try BuildFiles.copy(file, to: output + "/bootstrap")
      return reports.filter { $0["package_id"]?.stringValue?.contains("path+file:") == true }
        .compactMap { $0["manifest_path"]?.stringValue }.map(BuildFiles.parent)
    }
  }
}
