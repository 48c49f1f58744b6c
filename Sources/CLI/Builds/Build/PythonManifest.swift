// What `pyproject.toml` or `Pipfile` requires, given its workspace and its lock file.
import CPrograms
import Foundation
import Functions
import Runtime

/// The output of `python_manifest.py`, which executes nothing of the project.
///
/// Locked versions become constraints, so the installer decides which packages this platform needs.
struct PythonManifest: Decodable {
  struct Index: Decodable {
    let name: String?
    let url: String
    /// Whether `PIP_INDEX_URL` replaces it.
    let `default`: Bool?

    /// A line for a requirements file, with the credentials from the variables of uv or Poetry, or of an index on the same server.
    var option: String {
      let key: String = String((name ?? "").uppercased().map { $0.isLetter || $0.isNumber ? $0 : "_" })
      func variable(_ field: String) -> String? {
        ["UV_INDEX", "POETRY_HTTP_BASIC"].compactMap { ProcessInfo.processInfo.environment["\($0)_\(key)_\(field)"] }.first
      }
      guard var parts = URLComponents(string: url) else { return "--index-url " + url }
      let given: URLComponents? = PythonManifest.indexVariables.compactMap { ProcessInfo.processInfo.environment[$0] }
        .compactMap { URLComponents(string: $0) }.first { ($0.scheme, $0.host, $0.port) == (parts.scheme, parts.host, parts.port) }
      guard let password = variable("PASSWORD") ?? (parts.user == nil ? given?.password : nil) else { return "--index-url " + url }
      parts.user = variable("USERNAME") ?? parts.user ?? given?.user ?? ""
      parts.password = password
      return "--index-url " + (parts.string ?? url)
    }
  }

  /// A package that comes from another index than the rest.
  struct Download: Decodable {
    let name: String
    let index: Index
    let lines: [String]
  }

  private static let indexVariables: [String] = ["PIP_INDEX_URL", "UV_DEFAULT_INDEX", "UV_INDEX", "UV_INDEX_URL", "UV_EXTRA_INDEX_URL"]

  /// In the format of a requirements file.
  let lines: [String]
  /// The name of the Pipenv file that has the requirements, if `pyproject.toml` has none.
  let pipfile: String?
  /// The files that were read or looked for.
  let inputs: [String]
  /// The names of the local packages.
  let siblings: [String]
  /// The local packages that are imported from their folder without being built.
  let sources: [String]
  /// Where the lock file cannot be followed.
  let problems: [String]
  let warnings: [String]
  /// The names in the lock file, if one is followed.
  let locked: [String]?
  /// The replacements of lines to try in turn, because PEP 440 cannot express Poetry's `^1 || ^3`. The first replaces nothing.
  let variants: [[String: String]]
  /// Replaces PyPI.
  let index: Index?
  let downloads: [Download]

  /// The lines that make an installer take each package from its own index.
  func indexOptions(downloadingTo scratch: String, with installer: PythonInstaller, variant: [String: String]) throws -> [String] {
    var options: [String] = [index?.option].compactMap { $0 }
    for download in downloads {
      let folder: String = "\(scratch)/\(BuildCache().digest([download.name]))"
      try BuildFiles.write(([download.index.option] + download.lines.map { variant[$0] ?? $0 }).joined(separator: "\n"), to: folder + ".in")
      try installer.download(folder + ".in", into: folder)
      guard let file = BuildFiles.names(in: folder).first else { continue }
      try BuildFiles.write("\(download.name) @ \(URL(fileURLWithPath: "\(folder)/\(file)").absoluteString)", to: folder + ".txt")
      options.append("-c " + URL(fileURLWithPath: folder + ".txt").absoluteString)
    }
    return options
  }
}

extension PythonManifest {
  /// - Parameter arguments: `main`; or `groups`, which adds development packages; or `siblings` and the lines of a requirements file;
  ///   or `compare` and such lines, whose differences from the locked project become `problems`, and which get its indexes.
  init(of file: String, in folder: String, arguments: [String], builder: PythonBuilder) throws {
    func read(_ output: String) throws -> PythonManifest {
      try JSONDecoder().decode(PythonManifest.self, from: Data((BuildFiles.text(output + "/list.json") ?? "").utf8))
    }
    let context: BuildContext = builder.context
    let script: [String] = [try builder.installer().python.executable, "-I", "-c", String(cString: tg_program_python_manifest)]
    let settings: [String] = [context.cache.folder + "/requirements", context.isProduction ? "production" : "dev"] + arguments
    let variables: [String] = PythonManifest.indexVariables.map { BuildContext.variablePrefix + $0 }
    let parents: [String] = BuildFiles.ancestors(of: folder).filter { BuildFiles.exists($0 + "/pyproject.toml") }
    let known: [String] = parents.flatMap { [$0 + "/pyproject.toml", $0 + "/uv.lock", $0 + "/poetry.lock"] }
    let output: String = try context.result(of: script + settings + [folder], inputs: variables + known) { output in
      do {
        try ExternalCommand(script + [output + "/list.json"] + settings, in: folder).run()
        // Folders above the project, such as the home folder, are not watched.
        return try read(output).inputs.filter { BuildFiles.exists($0) || $0.hasPrefix((parents.last ?? folder) + "/") }
      } catch {
        throw FunctionError("cannot read the dependencies in \(BuildFiles.shown(file)): \(error)")
      }
    }
    self = try read(output)
    for warning in warnings { context.noteAtOnce("warning: \(BuildFiles.shown(file)): \(warning)") }
  }
}
