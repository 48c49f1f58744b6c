// Reads the manifest of a Python project as the lines of one requirements file.
import Foundation
import Functions
import Runtime

struct PythonRequirements {
  private static let filesMax: Int = 64
  private static let mistakesMax: Int = 20
  /// A name that no version, marker or option follows, a conflict marker, or a code fence. The installer checks the rest of PEP 508.
  private static let mistake: String = #"^[\w.-]+(\[[^\]]*\])?( ?=[^=]| \(?\w|[:,])[^/]*$|^[<=>`]"#
  private static let sourceOptions: Set<String> = ["index-url", "extra-index-url", "find-links", "no-index"]
  private static let projectFiles: [String] = ["pyproject.toml", "Pipfile.lock", "Pipfile"]
  /// `pip freeze` lists them on Windows and Ubuntu, and they cannot be installed on Linux.
  private static let foreignPackages: Set<String> = ["pywin32", "pypiwin32", "pywinpty", "pkg-resources"]
  private static let developmentTools: [String] = [
    "aws-cdk", "cdk", "constructs", "jsii", "aws-sam", "awscli", "cfn-lint", "pytest", "moto", "localstack", "black", "ruff", "pylint",
  ]

  private(set) var file: String
  /// Without comments, and with included files in place.
  var lines: [String] = []
  /// Whether malformed lines were skipped.
  private(set) var hasMistakes: Bool = false
  /// Later releases are not installed.
  var date: ManifestDate?
  /// The packages that are folders of the project, each with the extras and markers that follow its path.
  private var locals: [(folder: String, suffix: String)] = []
  /// The state of other files that decide what is installed.
  private var related: [String] = []
  private var included: Set<String> = []
  /// What `pyproject.toml` or `Pipfile` says besides the lines.
  private var manifests: [PythonManifest] = []
  /// How a requirements file differs from the lock file that it overrides.
  private(set) var lockDifference: String?
  let builder: PythonBuilder

  var localFolders: [String] { locals.map(\.folder) }
  /// Where the modules of the local packages are.
  var sourceFolders: [String] { (localFolders + manifests.flatMap(\.sources)).map { BuildFiles.isFolder($0 + "/src") ? $0 + "/src" : $0 } }
  var names: [String] { lines.map(PythonRequirements.name) }
  /// Whether a lock file or other constraints choose its versions.
  var isLocked: Bool { lines.contains { $0.hasPrefix("-c ") } }
  /// Whether it names an index, a folder, a file or a URL to install from.
  var hasOwnSources: Bool { !locals.isEmpty || lines.contains(where: PythonRequirements.namesSource) }
  /// The entries that are URLs or paths, if all else comes from the public index. They can be left out only together:
  /// a private package that stayed could require one of them, and get a stranger's package of that name.
  var omissibleSources: [String] {
    let sources: [String] = lines.filter(PythonRequirements.namesSource)
    let hasIndex: Bool = sources.contains { $0.hasPrefix("-") } || !indexKey.isEmpty
    guard !sources.isEmpty, locals.isEmpty, !hasIndex, !PythonInstaller.hasOwnIndex, !PythonInstaller.hasUVIndex else { return [] }
    // So could another entry of the same name.
    let provided: [String] = sources.flatMap { $0.components(separatedBy: "egg=") + [InstallationFailure.sourceName($0)] }
      .map { PythonRequirements.name(in: $0.replacingOccurrences(of: #"-\d|\.(git|zip|tar)"#, with: " ", options: .regularExpression)) }
    guard !zip(lines, names).contains(where: { !sources.contains($0) && !$1.isEmpty && provided.contains($1) }) else { return [] }
    return ProjectCommands.fileNamingIndex(in: builder.context) == nil ? sources : []
  }
  /// Equal for manifests that install the same.
  var key: [String] { [lines, locals.map { $0.folder + $0.suffix }, related, indexKey, date.map { [$0.day] } ?? []].flatMap { $0 } }
  /// Completes the title of an installation.
  var dateSuffix: String { date.map { " as of " + $0.day } ?? "" }
  private var indexKey: [String] {
    manifests.compactMap(\.index?.url) + manifests.flatMap(\.downloads).flatMap { $0.lines + [$0.index.url] }
  }

  /// Nil if the folder has no manifest.
  /// - Parameter withGroups: adds the development dependencies of `pyproject.toml` or `Pipfile`.
  init?(in folder: String, fileName: String? = nil, withGroups: Bool = false, builder: PythonBuilder) throws {
    self.builder = builder
    let context: BuildContext = builder.context
    let others: [String] = PythonRequirements.projectFiles.map { "\(folder)/\($0)" }
    file = BuildFiles.absolute(fileName ?? "requirements.txt", in: folder)
    context.inputs.formUnion(others + [file])
    let isList: Bool = !others.contains(file) && !file.hasSuffix("/poetry.lock")
    if isList, BuildFiles.exists(file) || fileName != nil { try include(file, from: folder, context) }
    guard lines.isEmpty, locals.isEmpty else {
      try compareWithLock(in: folder)
      try addSiblings(from: folder)
      return
    }
    guard let project = others.first(where: BuildFiles.exists) else {
      if included.isEmpty { return nil }
      return
    }
    let manifest = try PythonManifest(of: project, in: folder, arguments: [withGroups ? "groups" : "main"], builder: builder)
    file = manifest.pipfile.map { "\(folder)/\($0)" } ?? project
    try add(manifest, from: folder)
    if lines.isEmpty, locals.isEmpty { return nil }
  }

  /// For packages that another kind of file names.
  init(_ packages: [String], namedIn file: String, builder: PythonBuilder) throws {
    self.builder = builder
    self.file = file
    builder.context.inputs.insert(file)
    try add(packages.joined(separator: "\n"), of: file, from: BuildFiles.parent(file), builder.context)
  }

  /// The local packages and the named ones, without options.
  private var entries: [String] {
    let named: [String] = lines.filter { !PythonRequirements.name(in: $0).isEmpty }.map { $0.components(separatedBy: " --")[0] }
    return locals.map { $0.folder + $0.suffix } + named
  }

  /// A requirements file comes before `pyproject.toml` and its lock file, which may name other packages.
  /// Unless it names an index itself, its packages still come from the project's indexes.
  private mutating func compareWithLock(in folder: String) throws {
    let texts: [String] = BuildFiles.ancestors(of: folder).compactMap { BuildFiles.text($0 + "/pyproject.toml") }
    guard !texts.isEmpty else { return }
    let options: [String] = ["-i", "-f"] + PythonRequirements.sourceOptions.map { "--" + $0 }
    let namesIndex: Bool = lines.contains { options.contains(where: $0.hasPrefix) }
    do {
      let manifest = try PythonManifest(of: "pyproject.toml", in: folder, arguments: ["compare"] + entries, builder: builder)
      // Constraints may pin its versions.
      if !isLocked { lockDifference = manifest.problems.first }
      if !namesIndex { manifests.append(manifest) }
    } catch {
      let mayBePrivate: Bool = texts.joined().range(of: #"(poetry|uv)\.(source|index)|index(-url)? ?="#, options: .regularExpression) != nil
      if !namesIndex, mayBePrivate { throw error }
      lockDifference = "is installed without the project's indexes: \(error)"
    }
  }

  /// A requirements file can name a member of a workspace, or a local package that needs one.
  private mutating func addSiblings(from folder: String) throws {
    let manifests: [String] = ([folder] + localFolders).flatMap(BuildFiles.ancestors).compactMap { BuildFiles.text($0 + "/pyproject.toml") }
    guard manifests.contains(where: { $0.contains("tool.uv") || $0.contains("tool.poetry") }) else { return }
    let manifest: PythonManifest = try PythonManifest(of: file, in: folder, arguments: ["siblings"] + entries, builder: builder)
    let siblings: Set<String> = Set(manifest.siblings).subtracting([""])
    lines.removeAll { siblings.contains(PythonRequirements.name(in: $0)) }
    locals = []
    try add(manifest, from: folder)
  }

  private mutating func add(_ manifest: PythonManifest, from folder: String) throws {
    for problem in manifest.problems {
      try builder.context.departFromLock("\(BuildFiles.shown(file)): \(TerminalText.singleLine(problem))")
    }
    manifests.append(manifest)
    related += manifest.variants.flatMap { $0.values.sorted() }
    try add(manifest.lines.joined(separator: "\n"), of: file, from: folder, builder.context)
  }

  /// The normalized name of the package in a line (PEP 503). Empty for an option.
  static func name(in line: String) -> String {
    let name: Substring = line.hasPrefix("-") ? "" : line.prefix { $0.isLetter || $0.isNumber || "-_.".contains($0) }
    return name.lowercased().split { "-_.".contains($0) }.joined(separator: "-")
  }

  static func namesSource(_ line: String) -> Bool { !line.hasPrefix("-c ") && (line.contains("/") || line.hasSuffix(".whl")) }

  static func isPinned(_ line: String) -> Bool { line.range(of: #"^\w[\w.,\[\]-]*==[\w.]+($|[ ;])"#, options: .regularExpression) != nil }

  func adding(_ other: PythonRequirements) -> PythonRequirements {
    var result: PythonRequirements = self
    (result.lines, result.related) = (lines + other.lines, related + other.related)
    result.manifests += other.manifests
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

  /// Without the local packages. If there is only one, with the requirements that its `setup.py` lists literally.
  var withUnbuiltLocals: PythonRequirements {
    var result: PythonRequirements = withoutLocals
    if locals.count == 1 { result.lines += PythonRequirements.literalRequirements(of: locals[0].folder + "/setup.py") }
    return result
  }

  static func literalRequirements(of setupScript: String) -> [String] {
    let setup: String = BuildFiles.text(setupScript) ?? ""
    let code: String = setup.replacingOccurrences(of: "#.*", with: "", options: .regularExpression).replacing("'", with: "\"")
    guard let list = code.range(of: #"install_requires\s*=\s*\[(\s*"[^"]+",?)+\s*\]"#, options: .regularExpression) else { return [] }
    return code[list].components(separatedBy: "\"").enumerated().filter { $0.offset % 2 == 1 }.map(\.element)
  }

  /// For a manifest of the whole project, which also lists what deploys and tests it.
  mutating func removeDevelopmentTools() {
    locals.removeAll { PythonRequirements.setsUpCDK($0.folder) }
    lines.removeAll { line in PythonRequirements.developmentTools.contains { (PythonRequirements.name(in: line) + "-").hasPrefix($0 + "-") }
    }
  }

  /// One of the packages in the folder whose versions neither the list nor a lock file names.
  func unpinnedPackage(in folder: String) -> String? {
    let pinned: [String] = lines.filter { $0.contains("==") }.map(PythonRequirements.name) + ["setuptools", "pip", "wheel"]
    return isLocked ? nil : PythonRequirements.installed(in: folder).subtracting(pinned).min()
  }

  /// Only an installation shows what an extra needs. Poetry 1 does not lock the packaging tools.
  func checkLock(against folder: String) throws {
    guard let locked = manifests.first?.locked else { return }
    let known: [String] = locked + names + manifests[0].siblings + ["setuptools", "pip", "wheel"]
    guard let name = PythonRequirements.installed(in: folder).subtracting(known).min() else { return }
    try builder.context.departFromLock("\(BuildFiles.shown(file)) needs \(name), which its lock file lacks; lock the project again")
  }

  private static func installed(in folder: String) -> Set<String> {
    Set(BuildFiles.names(in: folder).filter { $0.hasSuffix(".dist-info") }.map { name(in: String($0.prefix { $0 != "-" })) })
  }

  /// Whether all packages are in the folder already, as in the output of `sam build`.
  func isSatisfied(in folder: String) -> Bool {
    var present: Set<String> = PythonRequirements.installed(in: folder)
    // A .gitignore can keep a package's metadata and leave out its code.
    for release in BuildFiles.names(in: folder) where release.hasSuffix(".dist-info") && !builder.context.isProduction {
      let files: [String] = (BuildFiles.text("\(folder)/\(release)/RECORD") ?? "").components(separatedBy: [",", "\n"])
      let module: String = files.first { $0.hasSuffix(".py") && !$0.hasPrefix(".") } ?? ""
      if !BuildFiles.exists("\(folder)/\(module)") { present.remove(PythonRequirements.name(in: String(release.prefix { $0 != "-" }))) }
    }
    return locals.isEmpty && lines.allSatisfy { $0.hasPrefix("-") || present.contains(PythonRequirements.name(in: $0)) }
  }

  /// Calls `body` with an installer's arguments. Local packages are copied, because building one writes into its folder.
  func withArguments(_ body: ([String]) throws -> Void) throws {
    do { try withArguments(variant: [:], body) } catch {
      if InstallationFailure(error).isFromNetwork {
        let isReplaceable: Bool = manifests.contains { $0.index?.default == true && $0.downloads.isEmpty } && !hasOwnSources
        throw FunctionError("\(error)" + (isReplaceable ? InstallationFailure.projectIndexNote : ""))
      }
      for variant in manifests.flatMap(\.variants) where !variant.isEmpty && (try? withArguments(variant: variant, body)) != nil { return }
      throw error
    }
  }

  private func withArguments(variant: [String: String], _ body: ([String]) throws -> Void) throws {
    let lines: [String] = lines.map { variant[$0] ?? $0 }
    guard let scratch = TemporaryFolder(prefix: "tidegate-build") else { throw FunctionError("cannot create a temporary folder") }
    var all: [String] = try manifests.flatMap {
      try $0.indexOptions(downloadingTo: scratch.path, with: builder.installer(), variant: variant)
    }
    all += lines
    // The copies keep their places, because packages refer to each other by relative paths.
    for local in locals.sorted(by: { $0.folder < $1.folder }) {
      let copy: String = scratch.path + "/source" + local.folder
      if !BuildFiles.exists(copy) { try BuildFiles.copySource(local.folder, to: copy, skipping: BuildContext.generatedNames) }
      all.append(copy + local.suffix)
    }
    try BuildFiles.write(PythonInstaller.requirementsFile(all), to: scratch.path + "/requirements.txt")
    var arguments: [String] = ["-r", scratch.path + "/requirements.txt"]
    let pins: [String] = lines.filter { $0.range(of: #"^[\w.-]+==[\w.*]+( ?;[^-]*)?$"#, options: .regularExpression) != nil }
    if date?.allowsConflicts == true, !pins.isEmpty {
      try BuildFiles.write(pins.joined(separator: "\n"), to: scratch.path + "/overrides.txt")
      arguments += ["--override", scratch.path + "/overrides.txt"]
    }
    // A pinned release may have been uploaded again since. The tools that compile other packages must stay old.
    let exact: Set<String> = Set(lines.filter(PythonRequirements.isPinned).map(PythonRequirements.name))
    for name in exact.subtracting(["setuptools", "wheel", "cython"]).sorted() where date != nil {
      arguments.append("\(PythonInstaller.exemption)=\(name)=2999-01-01")
    }
    do { try withExtendedLifetime(scratch) { try body(arguments) } } catch {
      // The copy's lines have other numbers.
      let copy: String = #"(line \d+ of )?[^\s`]*tidegate-build[^\s/]*/requirements\.txt(:\d+)*"#
      let original: String = NSRegularExpression.escapedTemplate(for: BuildFiles.shown(file))
      throw FunctionError("\(error)".replacingOccurrences(of: copy, with: original, options: .regularExpression))
    }
  }

  private mutating func include(_ path: String, from folder: String, _ context: BuildContext) throws {
    guard included.insert(path).inserted else { return }
    context.inputs.insert(path)
    guard included.count <= PythonRequirements.filesMax else {
      throw FunctionError("\(BuildFiles.shown(file)) includes more than \(PythonRequirements.filesMax) files")
    }
    guard let text = BuildFiles.text(path) else {
      throw FunctionError("cannot read the requirements file \(BuildFiles.shown(path)); create it, or correct the line that names it")
    }
    try add(text, of: path, from: folder, context)
  }

  private mutating func add(_ text: String, of path: String, from folder: String, _ context: BuildContext) throws {
    let joined: String = text.split(whereSeparator: \.isNewline).joined(separator: "\n").replacingOccurrences(of: "\\\n", with: " ")
    var mistakes: Int = 0
    let isListing: Bool = joined.hasPrefix("Package ")
    for written in joined.split(separator: "\n") {
      var line: String = written.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("#") }.joined(separator: " ")
      func value(of options: String...) -> String? {
        options.first(where: line.hasPrefix).map { String(line.dropFirst($0.count).drop { $0 == " " || $0 == "=" }) }
      }
      // An editable installation works through a .pth file, which a plain folder of packages does not support.
      line = value(of: "--editable", "-e") ?? line
      if line.isEmpty || PythonRequirements.foreignPackages.contains(PythonRequirements.name(in: line)) { continue }
      if isListing, line.hasPrefix("---") { continue }
      // Without this line, private names would be looked up at the public index.
      if case let option = PythonRequirements.name(in: line), PythonRequirements.sourceOptions.contains(option) {
        throw FunctionError("\(BuildFiles.shown(path)): `\(option)` is an option; write --\(option)")
      }
      let isName: Bool = !line.hasPrefix("-") && !line.hasPrefix(".") && !line.hasPrefix("file:")
      if isName, line.range(of: PythonRequirements.mistake, options: .regularExpression) != nil {
        let index: Int? = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).firstIndex(of: written)
        let place: String = BuildFiles.shown(path) + (path.hasSuffix(".txt") ? index.map { ":\($0 + 1)" } ?? "" : "")
        let problem: String = "\(place): `\(Shown.text(line))` is not a requirement"
        let step: String =
          isListing ? "remove the heading of `pip list`, and write each package as NAME==VERSION" : "write NAME or NAME==VERSION"
        mistakes += 1
        hasMistakes = true
        guard !context.isProduction, mistakes <= PythonRequirements.mistakesMax else { throw FunctionError("\(problem); \(step)") }
        context.note("warning: \(problem), so it is skipped; \(step)")
        continue
      }
      // This package compiles only with PostgreSQL's development files. Its authors publish the same as a wheel under another name.
      if line.hasPrefix("psycopg2"), PythonRequirements.name(in: line) == "psycopg2", !line.contains("--hash"), !line.contains("@"),
        !context.isProduction, ExternalCommand.locate("pg_config").isEmpty
      {
        line = "psycopg2-binary" + line.dropFirst("psycopg2".count)
        context.note("psycopg2-binary is installed in place of psycopg2, because `pg_config` is not on PATH")
      }
      if !context.isProduction, let name = PythonRequirements.distributedPackage(in: line) {
        line = name
        context.note("warning: \(BuildFiles.shown(path)) has paths from `pip freeze` on another machine; replace them with versions")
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
        context.inputs.insert(other)
        let archives: [String] = BuildFiles.names(in: other).filter { [".whl", ".tar.gz", ".zip"].contains(where: $0.hasSuffix) }
        relate(archives.sorted().map { "\(other)/\($0)" }, context)
      } else {
        addPackage(line, from: folder, context)
      }
    }
  }

  /// `pip freeze` lists a public package from conda or macOS with the folder in which its distributor built it.
  private static func distributedPackage(in line: String) -> String? {
    let parts: [String] = line.components(separatedBy: " @ file://")
    guard parts.count == 2, !BuildFiles.exists(parts[1]) else { return nil }
    let isFromConda: Bool = parts[1].range(of: "(_[0-9]{10,13}|/(croot|conda-bld)/[^/]+)/work", options: .regularExpression) != nil
    return isFromConda || parts[1].contains("/com.apple.xbs/") ? parts[0] : nil
  }

  private mutating func addPackage(_ line: String, from folder: String, _ context: BuildContext) {
    let head: String = line.prefix { $0 != "[" && $0 != ";" }.trimmingCharacters(in: .whitespaces)
    guard head.hasPrefix(".") || head.contains("/") || head.hasSuffix(".whl") else { return lines.append(line) }
    // `uv export` writes paths that start at the workspace's root.
    let bases: [String] = [folder] + BuildFiles.ancestors(of: folder).filter { BuildFiles.exists($0 + "/uv.lock") }
    let paths: [String] = bases.map { BuildFiles.absolute(head, in: $0) }
    let path: String = paths.first(where: BuildFiles.exists) ?? paths[0]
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
