// Reads the manifest of a Python project as the lines of one requirements file.
import Foundation
import Functions
import Runtime

struct PythonRequirements {
  private static let filesMax: Int = 64
  private static let projectFiles: [String] = ["pyproject.toml", "Pipfile.lock", "Pipfile", "poetry.lock", "uv.lock"]
  /// `pip freeze` lists them on Windows and Ubuntu, and they cannot be installed on Linux.
  private static let foreignPackages: Set<String> = ["pywin32", "pypiwin32", "pywinpty", "pkg-resources"]
  private static let developmentTools: [String] = [
    "aws-cdk", "cdk", "constructs", "jsii", "aws-sam", "awscli", "cfn-lint", "pytest", "moto", "localstack", "black", "ruff", "pylint",
  ]

  private(set) var file: String
  /// Without comments, and with included files in place.
  var lines: [String] = []
  /// The packages that are folders of the project, each with the extras and markers that follow its path.
  private var locals: [(folder: String, suffix: String)] = []
  /// The state of other files that decide what is installed.
  private var related: [String] = []
  private var included: Set<String> = []

  var localFolders: [String] { locals.map(\.folder) }
  /// Where the modules of the local packages are.
  var sourceFolders: [String] { localFolders.map { BuildFiles.isFolder($0 + "/src") ? $0 + "/src" : $0 } }
  var names: [String] { lines.map(PythonRequirements.name) }
  /// Equal for manifests that install the same.
  var key: [String] { lines + locals.map { $0.folder + $0.suffix } + related }

  /// Nil if the folder has no manifest.
  /// - Parameter withGroups: adds the development dependencies of `pyproject.toml` or `Pipfile`.
  init?(in folder: String, fileName: String? = nil, withGroups: Bool = false, builder: PythonBuilder) throws {
    let context: BuildContext = builder.context
    let others: [String] = PythonRequirements.projectFiles.map { "\(folder)/\($0)" }
    file = BuildFiles.absolute(fileName ?? "requirements.txt", in: folder)
    context.inputs.formUnion(others + [file])
    if BuildFiles.exists(file) || fileName != nil { try include(file, from: folder, context) }
    guard lines.isEmpty, locals.isEmpty else { return }
    guard let project = others.prefix(3).first(where: BuildFiles.exists) else {
      if included.isEmpty { return nil }
      return
    }
    file = project
    let key: [String] = [PythonManifestScript.source, String(withGroups)] + others.map { BuildFiles.text($0) ?? "" }
    let converted: String = try context.cache.entry("requirements", key: key) { target in
      let arguments: [String] = ["-I", "-c", PythonManifestScript.source, target + "/list", withGroups ? "groups" : "main"]
      do { try ExternalCommand([try builder.installer().python.executable] + arguments, in: folder).run() } catch {
        throw FunctionError("cannot read the dependencies in \(BuildFiles.shown(project)): \(error)")
      }
    }
    try add(BuildFiles.text(converted + "/list") ?? "", of: project, from: folder, context)
    if lines.isEmpty, locals.isEmpty { return nil }
  }

  /// The normalized name of the package in a line (PEP 503). Empty for an option.
  static func name(in line: String) -> String {
    let name: Substring = line.hasPrefix("-") ? "" : line.prefix { $0.isLetter || $0.isNumber || "-_.".contains($0) }
    return name.lowercased().split { "-_.".contains($0) }.joined(separator: "-")
  }

  func adding(_ other: PythonRequirements) -> PythonRequirements {
    var result: PythonRequirements = self
    (result.lines, result.related) = (lines + other.lines, related + other.related)
    result.locals += other.locals.filter { !localFolders.contains($0.folder) }
    return result
  }

  /// A project from `cdk init` of CDK 1 lists `-e .`, and has the CDK's packages in its `setup.py`.
  static func setsUpCDK(_ folder: String) -> Bool {
    BuildFiles.text(folder + "/setup.py")?.replacingOccurrences(of: "_", with: "-").contains("aws-cdk") == true
  }

  var withoutLocals: PythonRequirements {
    var result: PythonRequirements = self
    result.locals = []
    return result
  }

  /// For a manifest of the whole project, which also lists what deploys and tests it.
  mutating func removeDevelopmentTools() {
    locals.removeAll { PythonRequirements.setsUpCDK($0.folder) }
    lines.removeAll { line in PythonRequirements.developmentTools.contains { (PythonRequirements.name(in: line) + "-").hasPrefix($0 + "-") }
    }
  }

  /// Whether all packages are in the folder already, as in the output of `sam build`.
  func isSatisfied(in folder: String) -> Bool {
    let present: Set<String> = Set(
      BuildFiles.names(in: folder).filter { $0.hasSuffix(".dist-info") }.map {
        PythonRequirements.name(in: String($0.prefix { $0 != "-" }))
      })
    return locals.isEmpty && lines.allSatisfy { $0.hasPrefix("-") || present.contains(PythonRequirements.name(in: $0)) }
  }

  /// Calls `body` with a requirements file. Local packages are copied, because building one writes into its folder.
  func withFile(_ body: (String) throws -> Void) throws {
    guard let scratch = TemporaryFolder(prefix: "tidegate-build") else { throw FunctionError("cannot create a temporary folder") }
    var all: [String] = lines
    for (index, local) in locals.enumerated() {
      try BuildFiles.copySource(local.folder, to: "\(scratch.path)/\(index)", skipping: BuildContext.generatedNames)
      all.append("\(scratch.path)/\(index)\(local.suffix)")
    }
    try BuildFiles.write(all.joined(separator: "\n") + "\n", to: scratch.path + "/requirements.txt")
    try withExtendedLifetime(scratch) { try body(scratch.path + "/requirements.txt") }
  }

  private mutating func include(_ path: String, from folder: String, _ context: BuildContext) throws {
    guard included.insert(path).inserted else { return }
    context.inputs.insert(path)
    guard included.count <= PythonRequirements.filesMax else {
      throw FunctionError("\(BuildFiles.shown(file)) includes more than \(PythonRequirements.filesMax) files")
    }
    guard let text = BuildFiles.text(path) else { throw FunctionError("cannot read the requirements file \(BuildFiles.shown(path))") }
    try add(text, of: path, from: folder, context)
  }

  private mutating func add(_ text: String, of path: String, from folder: String, _ context: BuildContext) throws {
    let joined: String = text.split(whereSeparator: \.isNewline).joined(separator: "\n").replacingOccurrences(of: "\\\n", with: " ")
    for written in joined.split(separator: "\n") {
      var line: String = written.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("#") }.joined(separator: " ")
      func value(of options: String...) -> String? {
        options.first(where: line.hasPrefix).map { String(line.dropFirst($0.count).drop { $0 == " " || $0 == "=" }) }
      }
      // An editable installation works through a .pth file, which a plain folder of packages does not support.
      line = value(of: "--editable", "-e") ?? line
      if line.isEmpty || PythonRequirements.foreignPackages.contains(PythonRequirements.name(in: line)) { continue }
      // This package compiles only with PostgreSQL's development files. Its authors publish the same as a wheel under another name.
      if line.hasPrefix("psycopg2"), PythonRequirements.name(in: line) == "psycopg2", !line.contains("--hash"), !line.contains("@"),
        !context.isProduction, ExternalCommand.locate("pg_config").isEmpty
      {
        line = "psycopg2-binary" + line.dropFirst("psycopg2".count)
        context.note("psycopg2-binary is installed in place of psycopg2, because `pg_config` is not on PATH")
      }
      if line.contains("://") {
        lines.append(line)
      } else if let other = value(of: "--requirement", "-r") {
        try include(BuildFiles.absolute(other, in: BuildFiles.parent(path)), from: folder, context)
      } else if let other = value(of: "--constraint", "-c").map({ BuildFiles.absolute($0, in: BuildFiles.parent(path)) }) {
        lines.append("-c " + URL(fileURLWithPath: other).absoluteString)
        relate([other], context)
      } else if let other = value(of: "--find-links", "-f").map({ BuildFiles.absolute($0, in: BuildFiles.parent(path)) }) {
        lines.append("-f " + URL(fileURLWithPath: other).absoluteString)
      } else {
        addPackage(line, from: folder, context)
      }
    }
  }

  private mutating func addPackage(_ line: String, from folder: String, _ context: BuildContext) {
    let head: String = line.prefix { $0 != "[" && $0 != ";" }.trimmingCharacters(in: .whitespaces)
    guard head.hasPrefix(".") || head.contains("/") || head.hasSuffix(".whl") else { return lines.append(line) }
    let path: String = BuildFiles.absolute(head, in: folder)
    if BuildFiles.isFolder(path) {
      locals.append((path, String(line.dropFirst(head.count))))
      relate(["pyproject.toml", "setup.py", "setup.cfg"].map { "\(path)/\($0)" }, context)
    } else {
      lines.append(line)
      relate([path], context)
    }
  }

  private mutating func relate(_ files: [String], _ context: BuildContext) {
    context.inputs.formUnion(files)
    related += files.map { BuildFiles.fingerprint($0) }
  }
}
