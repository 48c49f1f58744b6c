// Finds the Go or Rust program behind a function's code, which is often an artifact that a fresh clone lacks.
import CloudFormation
import Foundation
import Functions
import Runtime

/// A rule decides only if it fits exactly one program.
struct ProgramSearch {
  /// Parts of a path that do not tell one function from another.
  private static let commonNames: Set<String> = [
    "", "bin", "bootstrap", "build", "cmd", "dist", "function", "functions", "handler", "handlers", "lambda", "lambdas", "main", "out",
    "release", "src", "target",
  ]

  let source: BuildRecipe.Source
  let handler: String
  let context: BuildContext

  /// - Parameter onlyInCode: for code that may run as it is, and must not be replaced on a guess.
  func find(onlyInCode: Bool) throws -> ProgramSource? {
    let code: String = URL(fileURLWithPath: source.path).resolvingSymlinksInPath().path
    let isCrate: Bool = BuildFiles.exists(code + "/Cargo.toml")
    let listed: [ProgramSource] = isCrate ? try programs(below: code) : (try? programs(below: code)) ?? []
    let inside: [ProgramSource] = listed.filter { $0.path.hasPrefix(code + "/") || $0.folder == code }
    if onlyInCode, inside.isEmpty { return nil }
    let top: String = inside.isEmpty ? try widestFolder() : context.root
    let all: [ProgramSource] = inside.isEmpty ? try programs(below: top) : inside
    if let name = source.property("Binary")?.stringValue {
      guard let program = (all + listed).first(where: { $0.binary?.name == name }) else {
        throw FunctionError("no Cargo.toml has its Binary \(Shown.text(name))")
      }
      return program
    }
    let file: String = BuildFiles.absolute(handler, in: code)
    let scripts: BuildScripts = context.once(["scripts", top]) { BuildScripts(among: files(below: top)) }
    let artifacts: [String] = ["build-" + source.id, file, code, code + "/bootstrap"]
    if let program = artifacts.lazy.compactMap({ only(scripts.programs(making: $0, among: all)) }).first { return program }
    if let program = only(all.filter { $0.path == file || $0.folder == file }) ?? closest(to: handler, among: inside) { return program }
    let direct: ProgramSource? = only(all.filter { $0.folder == code })
    if onlyInCode { return direct ?? (isCrate ? only(all) : nil) }
    if let direct, direct.usesLambda { return direct }
    let isPlausible: Bool = BuildFiles.exists(code) || UnpackagedSource.isOutput(code, in: top)
    if !isPlausible { try checkSpelling(of: code, among: all) }
    let artifact: String = String(code.trimmingPrefix(top))
    let id: String = source.id.replacing("Dash", with: "").replacing("Underscore", with: "")
    for name in ["\(artifact)/\(handler)", artifact, id] {
      if let program = closest(to: name, among: all) { return program }
    }
    // A misspelled folder must not get the code of another function.
    guard isPlausible else { return nil }
    return direct ?? only(all.filter(\.usesLambda)) ?? only(all)
  }

  private func checkSpelling(of code: String, among programs: [ProgramSource]) throws {
    guard let absent = BuildFiles.ancestors(of: code).last(where: { !BuildFiles.exists($0) }) else { return }
    let parent: String = BuildFiles.parent(absent)
    guard let name = NearMiss.nearest(to: BuildFiles.name(absent), among: BuildFiles.names(in: parent)) else { return }
    let meant: String = "\(parent)/\(name)\(code.dropFirst(absent.count))"
    guard programs.contains(where: { $0.path.hasPrefix(meant + "/") }) else { return }
    let places: [String] = [code, meant].map { Shown.text(BuildFiles.shown($0)) }
    throw FunctionError("its code \(places[0]) does not exist; did you mean \(places[1])?")
  }

  func programs(below folder: String) throws -> [ProgramSource] {
    try context.once(["programs", folder]) {
      let go: [ProgramSource] = ProgramSource.go(among: files(below: folder))
      do { return go + (try ProgramSource.rust(among: files(below: folder))) } catch {
        if go.isEmpty { throw error }
        return go
      }
    }
  }

  /// The project's folder, or the module above it if the template has a folder of its own.
  private func widestFolder() throws -> String {
    guard try programs(below: context.root).isEmpty else { return context.root }
    let parents: [String] = BuildFiles.ancestors(of: BuildFiles.parent(source.path))
    let module: String? = parents.first { folder in ["go.mod", "go.work", "Cargo.toml"].contains { BuildFiles.exists("\(folder)/\($0)") } }
    return module ?? context.root
  }

  private func files(below folder: String) -> [String] {
    context.once(["program files", folder]) {
      let skipped: Set<String> = BuildContext.generatedNames.union(["vendor", "target", "testdata", ".terraform"])
      return ((try? BuildFiles.list(folder, skipping: skipped))?.entries ?? []).map { "\(folder)/\($0.path)" }
    }
  }

  private func only(_ programs: [ProgramSource]) -> ProgramSource? { programs.count == 1 ? programs[0] : nil }

  /// The program whose path shares the longest ending with a name: `bin/users-create.zip` fits `cmd/users/create/main.go`.
  private func closest(to name: String, among programs: [ProgramSource]) -> ProgramSource? {
    if let exact = only(programs.filter { $0.binary?.name == name || $0.folder.hasSuffix("/" + name) }) { return exact }
    let wanted: Set<String> = endings(of: name)
    let scores: [Int] = programs.map { $0.names.flatMap { endings(of: $0).intersection(wanted) }.map(\.count).max() ?? 0 }
    guard let highest = scores.max(), highest > 0 else {
      return name.hasSuffix("main") ? nil : only(programs.filter { BuildFiles.name($0.folder) == BuildFiles.name(name) })
    }
    let best: [ProgramSource] = zip(programs, scores).filter { $0.1 == highest }.map(\.0)
    return only(best) ?? only(best.filter(\.usesLambda))
  }

  private func endings(of path: String) -> Set<String> {
    context.once(["endings", path]) {
      let parts: [String] = path.trimmingPrefix(context.root).lowercased().split { "/.".contains($0) }.map { part in
        ["function", "lambda", "handler"].reduce(String(part).filter { $0.isLetter || $0.isNumber }) {
          $0.hasSuffix($1) ? String($0.dropLast($1.count)) : $0
        }
      }
      let telling: [String] = parts.filter { !ProgramSearch.commonNames.contains($0) && !["go", "rs", "zip"].contains($0) }
      return Set(telling.indices.map { telling[$0...].joined() })
    }
  }
}
