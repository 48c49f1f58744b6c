// Compiles Go and Rust functions for this machine, with the installed toolchain.
import CloudFormation
import Foundation
import Functions
import Runtime

struct ProgramBuilder {
  let source: BuildRecipe.Source
  let recipe: BuildRecipe
  let context: BuildContext

  private var search: ProgramSearch { ProgramSearch(source: source, handler: recipe.handler, context: context) }
  private var fileName: String { recipe.runtime == "go1.x" ? recipe.handler : "bootstrap" }

  /// Leaves code alone that can run as it is and has no Go or Rust source in its folder.
  func build() throws -> BuildProduct {
    if source.method == "makefile", BuildFiles.isFolder(source.path) { return try make() }
    if let method = source.method, !["go1.x", "rust-cargolambda", "makefile"].contains(method), !method.hasPrefix("provided") {
      let isKnownToSAM: Bool = ["dotnet", "esbuild", "java", "nodejs", "python", "ruby"].contains { method.hasPrefix($0) }
      let step: String = isKnownToSAM ? "run `sam build`" : "write go1.x, rust-cargolambda or makefile"
      throw FunctionError("the BuildMethod \(Shown.text(method)) is not supported here; \(step)")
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
    case .go(let files, let tags):
      try reportUnmatchedPatterns()
      // Most services include `bin/**`, which may hold an earlier build of every function.
      let outdated: [String] = Bundler.texts(source.property("ServiceHandlers")).filter { BuildFiles.isFile("\(source.path)/\($0)") }
      let extras = try PackagePatterns(Bundler.texts(source.property("PackagePatterns")) + outdated.map { "!" + $0 }, in: source.path)
      // Code may look for those files beside its program.
      let keepsPath: Bool = !extras.inputs.isEmpty && !fileName.contains("..") && !BuildFiles.isFolder("\(source.path)/\(fileName)")
      let name: String = keepsPath ? fileName : "bootstrap"
      let module: GoModule = GoModule(of: program, context: context)
      return BuildProduct(folder: try module.compile(program, files: files, tags: tags, to: name, adding: extras), handler: name)
    case .rust(let binary): return BuildProduct(folder: try rust(program, binary), handler: "bootstrap")
    }
  }

  /// A pattern for the programs themselves is no mistake, although only the project's own build creates them.
  private func reportUnmatchedPatterns() throws {
    let programs: [[String]] = Bundler.texts(source.property("ServiceHandlers")).map {
      $0.components(separatedBy: "/").filter { $0 != "." }
    }
    for text in Bundler.texts(source.property("PackagePatterns")) where !text.hasPrefix("!") && !text.hasSuffix("bootstrap") {
      let pattern: PackagePatterns = try PackagePatterns([text], in: source.path)
      guard !programs.contains(where: pattern.includes), context.once(["pattern", source.path, text], { pattern.selectsNothing }) else {
        continue
      }
      context.note("warning: the package pattern \(Shown.text(text)) matches no file; correct it, or create its files")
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
      let crates: [String] = reports.filter { $0["package_id"]?.stringValue?.contains("path+file:") == true }
        .compactMap { $0["manifest_path"]?.stringValue }.map(BuildFiles.parent)
      let covered: [String] = crates + [binary.workspace, context.cache.folder]
      return crates + ProgramBuilder.sources(ofRustProgram: file).filter { path in !covered.contains { path.hasPrefix($0 + "/") } }
    }
  }

  /// Cargo lists them beside the program, as a rule for make. They include the files of `include_str!` and `rerun-if-changed`.
  private static func sources(ofRustProgram file: String) -> [String] {
    let rule: String = (BuildFiles.text(file + ".d") ?? "").replacing("\\ ", with: "\0")
    return rule.split(whereSeparator: \.isWhitespace).dropFirst().map { BuildFiles.absolute(String($0).replacing("\0", with: " ")) }
  }
}
