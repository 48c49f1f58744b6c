// Runs `go build` in a module. Where its go.mod or go.sum gives no program that runs here, Go completes a private copy.
import Foundation
import Functions
import Runtime

struct GoModule {
  private static let library: String = "github.com/aws/aws-lambda-go"

  private let context: BuildContext
  private let project: String
  private let workspace: String?
  private var folder: String
  /// The text of go.mod, which is empty if there is none.
  private let manifest: String

  private var file: String { BuildFiles.shown(folder + "/go.mod") }
  private var sums: String { BuildFiles.text(folder + "/go.sum") ?? "" }
  private var imports: GoImports { context.once(["go imports", folder, project]) { GoImports(in: folder, by: project) } }
  private var inferredName: String { ExternalCommand.quoted(imports.moduleNames.first ?? "app") }
  private var absence: String {
    let step: String = "run `go mod init \(inferredName) && go mod tidy`"
    guard folder.hasPrefix(context.cache.folder + "/") else { return "\(file) is absent; \(step) in its folder" }
    return "a function's generated package has no go.mod; put its Go code into a folder, \(step) there, and package that folder"
  }
  private var incompleteness: String { "\(file) or its go.sum is incomplete; run `go mod tidy` in its folder" }

  init(of program: ProgramSource, context: BuildContext) {
    func nearest(_ name: String) -> String? { BuildFiles.ancestors(of: program.folder).first { BuildFiles.exists("\($0)/\(name)") } }
    let declared: String? = nearest("go.mod") ?? nearest("Gopkg.toml")
    self.context = context
    project = declared ?? (program.folder.hasPrefix(context.root + "/") ? context.root : program.folder)
    workspace = nearest("go.work")
    manifest = BuildFiles.text(project + "/go.mod") ?? ""
    // A service may import packages from elsewhere in its repository.
    folder = declared ?? nearest(".git") ?? project
    if folder != project, imports.moduleNames.isEmpty { folder = project }
  }

  /// - Returns: a folder with the program at the path `name`.
  func compile(_ program: ProgramSource, files: [String], tags: String?, to name: String, adding extras: PackagePatterns) throws -> String {
    let replaced: [String] =
      GoModule.outsideModules(in: folder + "/go.mod") + (workspace.map { GoModule.outsideModules(in: $0 + "/go.work") } ?? [])
    let repaired: String? = workspace == nil ? try repairedManifest() : nil
    let targets: [String] = (tags.map { ["-tags=" + $0] } ?? []) + (files.isEmpty ? ["."] : files.map { "./" + $0 })
    let identity: [String] = ["go", program.folder, name, "\(extras.rules)"] + targets + extras.inputs
    return try context.result(of: identity, inputs: [workspace ?? folder] + replaced + extras.inputs) { output in
      context.progress("Compiling \(BuildFiles.shown(program.path))")
      try build(targets, in: program.folder, to: "\(output)/\(name)", repaired: repaired)
      if let obstacle = ProgramFile.obstacle(of: "\(output)/\(name)") { throw FunctionError("its program \(obstacle)") }
      try extras.copy(to: output, modules: [], report: context.noteAtOnce)
      return []
    }
  }

  /// The folders such as `../common` that a go.mod or go.work uses, or that replace a module.
  private static func outsideModules(in file: String) -> [String] {
    let lines: [Substring] = (BuildFiles.text(file) ?? "").split(whereSeparator: \.isNewline)
    let words: [Substring] = lines.flatMap { $0.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("//") } }
    return words.filter { $0.hasPrefix("../") }.map { BuildFiles.absolute(String($0), in: BuildFiles.parent(file)) }
  }

  private func build(_ targets: [String], in package: String, to output: String, repaired: String?) throws {
    let arguments: [String] = ["go", "build", "-o", output] + (try repaired.map(options) ?? []) + targets
    do { try context.run(ExternalCommand(arguments, in: package, adding: ["GOOS": "", "GOARCH": ""])) } catch {
      if let mismatch = imports.caseMismatch { throw FunctionError(TerminalText.singleLine(mismatch)) }
      if let copy = repaired.map({ context.cache.path("go", key: key(ofCopy: $0)) }) {
        throw FunctionError("\(error)".replacing(copy + "/go.mod", with: file))
      }
      if manifest.isEmpty { throw FunctionError("\(error); \(absence)") }
      guard workspace == nil, ["missing go.sum entry", "updates to go.mod needed"].contains(where: "\(error)".contains) else { throw error }
      try context.departFromLock(incompleteness)
      try build(targets, in: package, to: output, repaired: manifest)
    }
  }

  private func key(ofCopy text: String) -> [String] { [folder, text, sums, String(context.isProduction)] }

  /// The copy outlasts the build, so that an edit needs no network and changes no version.
  private func options(forCopy text: String) throws -> [String] {
    let names: [String] = imports.moduleNames
    if !manifest.isEmpty, !names.isEmpty, !names.contains(where: manifest.contains) {
      throw FunctionError("the code imports its own packages by another module name; write `module \(inferredName)` in \(file)")
    }
    let copy: String = try context.cache.entry("go", key: key(ofCopy: text)) { copy in
      try BuildFiles.write(text, to: copy + "/go.mod")
      try BuildFiles.write(sums, to: copy + "/go.sum")
      // Despite -modfile, Go needs to see a go.mod at the module's root.
      let overlay: JSONValue = ["Replace": JSONValue(texts: [folder + "/go.mod": copy + "/go.mod"])]
      try BuildFiles.write(overlay.text(), to: copy + "/overlay.json")
    }
    return ["-mod=mod", "-modfile=\(copy)/go.mod"] + (manifest.isEmpty ? ["-overlay=\(copy)/overlay.json"] : [])
  }

  /// The text of the private go.mod, if the need for one is known before the build.
  func repairedManifest() throws -> String? {
    if manifest.isEmpty, !context.isProduction, ProcessInfo.processInfo.environment["GO111MODULE"] != "off" {
      try context.departFromLock(absence)
      return "module \(inferredName)\n"
    }
    let library: String = GoModule.library
    // A second mention replaces the library.
    let pieces: [String] = manifest.components(separatedBy: library + " ")
    guard pieces.count == 2 else { return nil }
    let version: Substring = pieces[1].prefix { !$0.isWhitespace }
    if version.dropFirst().split(separator: ".").compactMap({ Int($0) }).lexicographicallyPrecedes([1, 18]) {
      try context.departFromLock(
        "\(file) has aws-lambda-go \(Shown.text(String(version))), whose RPC mode is not supported; run `go get \(library)@v1.18.0`")
      return "\(pieces[0])\(library) v1.18.0\(pieces[1].dropFirst(version.count))"
    }
    if BuildFiles.exists(folder + "/vendor") { return nil }
    let wasIncomplete: Bool = !context.isProduction && BuildFiles.exists(context.cache.path("go", key: key(ofCopy: manifest)))
    guard wasIncomplete || !BuildFiles.exists(folder + "/go.sum") else { return nil }
    // Without go.sum, go.mod still fixes the versions, so `build` goes on.
    if context.isProduction { context.note("warning: \(incompleteness)") } else { try context.departFromLock(incompleteness) }
    return manifest
  }
}
