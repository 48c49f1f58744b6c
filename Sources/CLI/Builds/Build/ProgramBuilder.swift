// Compiles Go and Rust functions for this machine, with the installed toolchain.
import CloudFormation
import Foundation
import Functions
import Runtime

struct ProgramBuilder {
  let source: BuildRecipe.Source
  let handler: String
  let context: BuildContext

  /// Leaves a folder alone that has no Go or Rust source.
  func build() throws -> BuildProduct {
    if source.method == "rust-cargolambda" || source.method == nil && BuildFiles.exists(source.path + "/Cargo.toml") { return try rust() }
    if let method = source.method, method != "go1.x", !method.hasPrefix("provided") {
      throw FunctionError("the BuildMethod \(Shown.text(method)) is not supported here; run `sam build`")
    }
    if let package = mainPackage ?? (source.method == "go1.x" ? source.path : nil) { return try go(package, target: ".") }
    guard let file = mainFile else { return BuildProduct() }
    return try go(BuildFiles.parent(file), target: BuildFiles.name(file) == "main.go" ? "." : BuildFiles.name(file))
  }

  /// The only `NAME.go` or `NAME/main.go` at any depth that is a program.
  private var mainFile: String? {
    let endings: [String] = [".go", "/main.go"].map { "/" + BuildFiles.name(handler) + $0 }
    let files: [String] = context.once(["go files", source.path]) {
      ((try? BuildFiles.list(source.path, skipping: BuildContext.generatedNames.union(["vendor"])))?.entries ?? []).map {
        "\(source.path)/\($0.path)"
      }
    }
    let programs: [String] = files.filter { endings.contains(where: $0.hasSuffix) && BuildFiles.text($0)?.contains("func main(") == true }
    return programs.count == 1 ? programs[0] : nil
  }

  /// The folder of Go's `package main`. A handler such as `bin/orders` names it in a project with several programs.
  private var mainPackage: String? {
    let name: String = BuildFiles.name(handler)
    let named: [String] =
      handler.hasSuffix(".go") ? [String(handler.dropLast(name.count))] : [handler, name, "cmd/" + name, "functions/" + name]
    return (named + ["."]).map { BuildFiles.absolute($0, in: source.path) }.first { folder in
      BuildFiles.names(in: folder).contains { $0.hasSuffix(".go") && BuildFiles.text("\(folder)/\($0)")?.contains("package main") == true }
    }
  }

  /// The folders from `folder` upwards that have a file of this name.
  private func folders(with name: String, from folder: String) -> [String] {
    BuildFiles.folders(from: folder, upTo: context.root).filter { BuildFiles.exists("\($0)/\(name)") }
  }

  private func go(_ package: String, target: String) throws -> BuildProduct {
    let module: String = folders(with: "go.work", from: package).first ?? folders(with: "go.mod", from: package).first ?? package
    let replaced: [String] = (BuildFiles.text(module + "/go.mod") ?? "").components(separatedBy: "=> ").dropFirst()
      .filter { $0.hasPrefix("../") }.map { BuildFiles.absolute(String($0.prefix { !$0.isWhitespace }), in: module) }
    let folder: String = try context.result(of: ["go", package, target], inputs: [module] + replaced) { output in
      context.progress("Compiling \(BuildFiles.shown(package))")
      try context.run(
        ExternalCommand(
          ["go", "build", "-o", output + "/bootstrap", target == "." ? target : "./" + target], in: package,
          adding: ["GOOS": "", "GOARCH": ""]))
      return []
    }
    return BuildProduct(folder: folder, handler: "bootstrap")
  }

  private func rust() throws -> BuildProduct {
    let workspace: String = folders(with: "Cargo.toml", from: source.path).last ?? source.path
    let binary: String? = source.property("Binary")?.stringValue
    let command: ExternalCommand = ExternalCommand(
      ["cargo", "build", "--message-format=json-render-diagnostics"] + (context.isProduction ? ["--release"] : [])
        + (binary.map { ["--bin=" + $0] } ?? []), in: source.path,
      adding: ["CARGO_TARGET_DIR": context.cache.path("cargo", key: [workspace])])
    let folder: String = try context.result(of: command.arguments + [source.path, handler], inputs: [workspace], skipping: ["target"]) {
      context.progress("Compiling \(BuildFiles.shown(source.path))")
      let reports: [JSONValue] = try context.run(command) { !$0.hasPrefix("{") }.split(separator: "\n").compactMap {
        try? JSONValue.parse(String($0))
      }
      let programs: [String] = reports.compactMap { $0["executable"]?.stringValue }
      let named: String? = programs.first { BuildFiles.name($0)[...] == handler.split(separator: ".").last }
      guard let program = programs.count == 1 ? programs[0] : named else {
        throw FunctionError("cargo has built \(programs.count) programs; name one in Metadata.BuildProperties.Binary")
      }
      try BuildFiles.copy(program, to: $0 + "/bootstrap")
      return reports.filter { $0["package_id"]?.stringValue?.contains("path+file:") == true }
        .compactMap { $0["manifest_path"]?.stringValue }.map(BuildFiles.parent)
    }
    return BuildProduct(folder: folder)
  }
}
