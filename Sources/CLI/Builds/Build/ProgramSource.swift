// The Go and Rust programs of a project.
import Foundation
import Functions

struct ProgramSource: Equatable {
  struct CargoBinary: Equatable {
    let name: String
    let package: String
    let workspace: String
    let features: [String]
  }

  enum Kind: Equatable {
    /// Without files, the whole package is compiled.
    case go(files: [String], tags: String?)
    case rust(CargoBinary)
  }

  /// The file with its `main`.
  let path: String
  /// Where its compiler runs.
  let folder: String
  var kind: Kind
  /// Whether it seems to be a function rather than a tool or a local server.
  let usesLambda: Bool

  var binary: CargoBinary? { if case .rust(let binary) = kind { binary } else { nil } }

  /// Paths whose last parts an artifact may be named after.
  var names: [String] { [path, folder] + (binary.map { ["\(folder)/\($0.name)", "\($0.package)/\($0.name)", $0.package] } ?? []) }

  /// A folder with several `main` functions has a program in each of those files.
  static func go(among files: [String]) -> [ProgramSource] {
    let sources: [String] = files.filter { $0.hasSuffix(".go") && !$0.hasSuffix("_test.go") }
    return Dictionary(grouping: sources, by: BuildFiles.parent).sorted { $0.key < $1.key }.flatMap { folder, paths -> [ProgramSource] in
      func has(_ path: String, _ words: String) -> Bool { BuildFiles.text(path)?.withCString { strstr($0, words) != nil } ?? false }
      let package: [String] = paths.filter { has($0, "package main") && !has($0, "build ignore") }
      let mains: [String] = package.filter { has($0, "func main(") }
      let shared: [String] = package.filter { !mains.contains($0) }
      // Build constraints choose among such files.
      let isOneProgram: Bool = mains.count == 1 || mains.allSatisfy { has($0, "//go:build") }
      return mains.prefix(isOneProgram ? 1 : mains.count).map { main in
        ProgramSource(
          path: main, folder: folder, kind: .go(files: isOneProgram ? [] : ([main] + shared).map(BuildFiles.name), tags: nil),
          usesLambda: ([main] + shared).contains { has($0, "lambda") || has($0, "LAMBDA") || has($0, "gateway") })
      }
    }
  }

  private struct CargoMetadata: Decodable {
    struct Target: Decodable {
      enum CodingKeys: String, CodingKey {
        case name, kind, srcPath
        case features = "required-features"
      }

      let name: String
      let kind: [String]
      let srcPath: String
      let features: [String]?
    }

    struct Dependency: Decodable { let name: String }

    struct Package: Decodable {
      let name: String
      let manifestPath: String
      let targets: [Target]
      let dependencies: [Dependency]
    }

    let packages: [Package]
    let workspaceRoot: String
  }

  /// Asks cargo, which needs no network for this. A broken manifest is an error only if no other has a program.
  static func rust(among files: [String]) throws -> [ProgramSource] {
    let decoder: JSONDecoder = JSONDecoder()
    decoder.keyDecodingStrategy = .convertFromSnakeCase
    var seen: Set<String> = []
    var programs: [ProgramSource] = []
    var failure: FunctionError?
    for file in files where file.hasSuffix("/Cargo.toml") && !seen.contains(file) {
      do {
        guard !ExternalCommand.locate("cargo").isEmpty else { throw FunctionError("`cargo` is not on PATH; install it") }
        let output: String = try ExternalCommand(["cargo", "metadata", "--no-deps", "--format-version=1"], in: BuildFiles.parent(file))
          .run()
        let line: Substring = output.split(separator: "\n").last { $0.hasPrefix("{") } ?? ""
        let metadata: CargoMetadata = try decoder.decode(CargoMetadata.self, from: Data(line.utf8))
        for package in metadata.packages where seen.insert(package.manifestPath).inserted {
          programs += package.targets.filter { $0.kind == ["bin"] }.map { target in
            let binary = CargoBinary(
              name: target.name, package: package.name, workspace: metadata.workspaceRoot, features: target.features ?? [])
            return ProgramSource(
              path: target.srcPath, folder: BuildFiles.parent(package.manifestPath), kind: .rust(binary),
              usesLambda: package.dependencies.contains { $0.name.contains("lambda") })
          }
        }
      } catch {
        failure = failure ?? FunctionError("cannot read \(BuildFiles.shown(file)): \(error)")
      }
    }
    if let failure, programs.isEmpty { throw failure }
    return programs
  }
}
