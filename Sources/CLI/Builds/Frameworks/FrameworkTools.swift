// The environment in which a framework's commands run: the project's packages, and the way to the local AWS server.
import Foundation
import Functions
import Runtime

struct FrameworkTools {
  /// One way to install a Python tool.
  struct Attempt {
    /// The first selects the Python. The others are used if its releases cannot be installed.
    let dates: [ManifestDate?]
    /// Whether the tool is installed alone, in a later release.
    var ignoresManifest: Bool = false
  }

  /// An old list pins these for a Chalice that does not run on Python 3.7.
  private static let chalicePackages: [String] = ["chalice", "boto3", "botocore", "s3transfer", "attrs", "click", "typing", "pip"]

  let project: FrameworkProject
  let context: BuildContext
  var environment: [String: String] = ProcessInfo.processInfo.environment
  /// The current one, and those that are left. Nil unless the tool is installed into the cache.
  var attempts: [Attempt]?
  /// Whether the manifest's dependency groups are installed although the tool is not in one.
  var includesGroups: Bool = false
  /// Whether `includesGroups` would add packages.
  private(set) var omitsGroups: Bool = false
  /// The entries of the project's other manifests that the application has turned out to import.
  var borrowed: [PythonRequirements] = []
  /// Whether a CDK application has turned out to import boto3 or botocore without listing it, usually through a handler's module.
  var needsBoto3: Bool = false
  /// False if it is listed or added already, if the list has hashes, and in the user's own environment.
  private(set) var canAddBoto3: Bool = false
  /// Whether the environment has none of the project's packages.
  private(set) var hasOnlyTool: Bool = false
  /// Whether a list or lock file names the exact release of the CDK.
  private(set) var pinsCDK: Bool = false
  private(set) var lastFailure: ToolFailure?
  /// Chalice and Zappa deploy for the Python that runs them, so only the source shows this.
  var isPython2: Bool {
    attempts?.first?.dates[0]?.runtime == "python3.7" && SourceText(below: project.folder).isPython2
  }

  init(project: FrameworkProject, context: BuildContext, aws: [String: String]) {
    (self.project, self.context) = (project, context)
    environment.merge(project.variables) { $1 }
    // Chalice and Zappa would replace these with the values in their settings.
    environment["TIDEGATE_GIVEN_VARIABLES"] = project.variables.keys.sorted().joined(separator: " ")
    environment.merge(aws) { $1 }
    if let hooks = aws["PYTHONPATH"], let given = project.variables["PYTHONPATH"] { environment["PYTHONPATH"] = "\(hooks):\(given)" }
    for name in ["AWS_REGION", "AWS_DEFAULT_REGION"] { environment[name] = project.defaultRegion }
    environment["PYTHONDONTWRITEBYTECODE"] = "1"
  }

  mutating func prepend(_ folders: [String], to variable: String) {
    environment[variable] = (folders + [environment[variable] ?? ""]).filter { !$0.isEmpty }.joined(separator: ":")
  }

  /// - Parameter title: printed in place of the command.
  mutating func run(_ arguments: [String], in folder: String? = nil, title: String? = nil) throws {
    var command: ExternalCommand = ExternalCommand(arguments, in: folder ?? project.folder)
    command.environment = environment.merging(["TIDEGATE_WATCHES_TOOL": "1"]) { $1 }
    context.progress(title ?? "$ \(command)")
    var failure: ToolFailure = ToolFailure(folder: folder ?? project.folder)
    do {
      try command.run { line in
        if line.hasPrefix("tidegate warning: ") { return context.note(TerminalText.singleLine(String(line.trimmingPrefix("tidegate ")))) }
        if !line.hasPrefix(ToolFailure.stepLabel) { context.progress("  " + line) }
        failure.read(line)
      }
    } catch {
      lastFailure = failure
      let subject: String = title == nil ? "`\(command)`" : "its tool"
      let cause: String = failure.exception ?? failure.demand ?? "\(error)"
      let steps: String = failure.nextSteps(environment: environment, settings: BuildFiles.text(project.file) ?? "")
      let settings: String = project.file.hasPrefix(context.cache.folder + "/") ? project.marker : project.file
      throw FunctionError("\(BuildFiles.shown(settings)): \(subject) failed: \(cause); \(steps)")
    }
  }

  /// Activates a virtual environment that has `module`: the project's, the active one, or one in the cache with the project's packages.
  /// - Parameter package: provides the module, and is added if no manifest lists it.
  /// - Parameter script: the application's file. The search starts in its folder.
  mutating func usePython(with module: String, from package: String, script: String? = nil) throws {
    let start: String = script.map { BuildFiles.parent(BuildFiles.absolute($0, in: project.folder)) } ?? project.folder
    let folders: [String] =
      BuildFiles.folders(from: start, upTo: project.folder).dropLast() + BuildFiles.folders(from: project.folder, upTo: context.root)
    let known: [String] =
      folders.flatMap { folder in [".venv", "venv", ".env", "env"].map { "\(folder)/\($0)" } }
      + [environment["VIRTUAL_ENV"]].compactMap { $0 }
    let own: String? = known.first { folder in
      // One that was committed may link to another version of Python than its packages are for.
      BuildFiles.names(in: folder + "/lib").contains { name in
        guard BuildFiles.isFolder("\(folder)/lib/\(name)/site-packages/\(module)") else { return false }
        return PythonInterpreter(program: folder + "/bin/python").map { name.contains($0.version) } == true
      }
    }
    let chosen: String = try own ?? install(package, from: folders)
    environment["VIRTUAL_ENV"] = chosen
    prepend([chosen + "/bin"], to: "PATH")
  }

  private func provides(_ list: PythonRequirements, _ package: String) -> Bool {
    list.names.contains { $0 == package || $0.hasPrefix("aws-cdk") && project.kind == .cdk }
      || project.kind == .cdk && list.localFolders.contains(where: PythonRequirements.setsUpCDK)
  }

  /// The nearest manifest, and another list of its folder if only that has the tool.
  private func manifests(for package: String, in folders: [String], builder: PythonBuilder) throws -> [PythonRequirements] {
    var lists: [PythonRequirements] = []
    for folder in folders where lists.isEmpty {
      var main: PythonRequirements? = try PythonRequirements(in: folder, withGroups: includesGroups, builder: builder)
      if main.map({ provides($0, package) }) != true { main = try PythonRequirements(in: folder, withGroups: true, builder: builder) }
      if main == nil, project.kind != .cdk, let name = OtherManifests.deployedList(in: folder) {
        main = try PythonRequirements(in: folder, fileName: name, builder: builder)
      }
      let listsOnlyFolder: Bool = main?.localFolders == [folder] && main?.lines.allSatisfy { $0.hasPrefix("-c ") } == true
      let isPackage: Bool = ["setup.py", "pyproject.toml"].contains { BuildFiles.exists("\(folder)/\($0)") }
      if project.kind == .cdk, !context.isProduction, listsOnlyFolder, !isPackage, let list = main {
        context.note("warning: \(BuildFiles.shown(list.file)) lists only its folder, which has no setup.py, so it is skipped; delete it")
        main = nil
      }
      lists = [main].compactMap { $0 }
      for name in OtherManifests.otherLists(in: folder) where !lists.contains(where: { provides($0, package) }) {
        if let list = try? PythonRequirements(in: folder, fileName: name, builder: builder), provides(list, package) { lists.append(list) }
      }
      // requirements.txt may be only for the functions, with the CDK as a development package of the Pipfile or pyproject.toml.
      guard project.kind == .cdk, !lists.contains(where: { provides($0, package) }) else { continue }
      let whole: PythonRequirements? = try? PythonRequirements(in: folder, fileName: "Pipfile", withGroups: true, builder: builder)
      if let whole, provides(whole, package) { lists = [whole] }
    }
    guard project.wrapsChalice, !lists.contains(where: { $0.names.contains("chalice") }) else { return lists }
    // The CDK imports the Chalice application, so a list further up that has both is the one that its author installs.
    let above: [PythonRequirements] = folders.compactMap { try? PythonRequirements(in: $0, builder: builder) }
    return above.first { provides($0, package) && $0.names.contains("chalice") }.map { [$0] } ?? lists
  }

  private func plan(for lists: [PythonRequirements]) throws -> [Attempt] {
    let file: String = lists.last?.file ?? project.file
    let dates: [ManifestDate?] = ManifestDate.candidates(for: file, context: context)
    var all: [Attempt] = dates.indices.map { Attempt(dates: Array(dates[$0...])) }
    guard project.kind == .zappa else { return all }
    let canUseDates: Bool = context.sessionFolder != nil && !PythonInstaller.hasOwnIndex
    if canUseDates, declaresPython2, dates[0] == nil { return [Attempt(dates: [ManifestDate.python38], ignoresManifest: true)] + all }
    let isRetired: Bool = lists.flatMap(\.lines).contains {
      $0.range(of: #"(?i)^zappa==0\.([0-3]\d|4[0-7])\b"#, options: .regularExpression) != nil
    }
    if let date = dates.compactMap({ $0 }).first {
      let alone: Attempt = Attempt(dates: [date], ignoresManifest: true)
      if isRetired || date.isEarliest { return [alone] }
      // Until 2022, Zappa needed many packages that had no wheels, and often conflicted.
      all.insert(alone, at: date.day < "2022" && dates[0] != nil ? 0 : all.count)
    } else if isRetired {
      throw FunctionError("Zappa before 0.48 needs a version of Python before 3.7; list a newer one in \(BuildFiles.shown(file))")
    }
    let isLater: Bool = dates[0].map { $0.day > ManifestDate.python38.day } ?? true
    if canUseDates, isLater, runtime(in: [project.folder], date: nil) == ManifestDate.python38.runtime {
      all.insert(Attempt(dates: [ManifestDate.python38], ignoresManifest: !lists.isEmpty), at: lists.isEmpty ? 0 : all.count)
    }
    return all
  }

  private mutating func install(_ package: String, from folders: [String]) throws -> String {
    var builder: PythonBuilder = PythonBuilder(runtime: runtime(in: folders, date: nil), context: context)
    let planned: [Attempt] = try attempts ?? plan(for: manifests(for: package, in: folders, builder: builder))
    attempts = planned
    let date: ManifestDate? = planned[0].dates[0]
    builder = PythonBuilder(runtime: runtime(in: folders, date: date), context: context)
    let lists: [PythonRequirements] = try planned[0].ignoresManifest ? [] : manifests(for: package, in: folders, builder: builder)
    if let main = lists.first, !includesGroups, !main.file.hasSuffix(".txt") {
      let whole: PythonRequirements? = try? PythonRequirements(in: BuildFiles.parent(main.file), withGroups: true, builder: builder)
      omitsGroups = !Set(whole?.names ?? []).isSubset(of: main.names)
    }
    var extra: [String] = lists.contains { provides($0, package) } ? [] : [package]
    var list: PythonRequirements? = lists.dropFirst().reduce(lists.first) { $0?.adding($1) }
    if date != nil { list?.removeTools(unusedIn: project.folder) }
    for other in borrowed { list = list?.adding(other) ?? other }
    hasOnlyTool = lists.isEmpty
    pinsCDK = list?.lines.contains { PythonRequirements.isPinned($0) && PythonRequirements.name(in: $0).hasPrefix("aws-cdk") } == true
    // An application may run pip to fill a layer, and uv's environments have none.
    let runsPrograms: Bool = project.kind == .cdk && SourceText(below: project.folder).contains(#"subprocess|os\.system"#)
    if runsPrograms, list?.lines.contains(where: { $0.contains("--hash") }) != true { extra.append("pip") }
    let wrapsChalice: Bool = project.wrapsChalice
    if wrapsChalice, list?.names.contains("chalice") != true { extra.append("chalice") }
    // With CDK 1, Chalice's construct needs a package that only this extra requires.
    if wrapsChalice, let list, list.names.contains("aws-cdk-core"), !list.lines.contains(where: { $0.contains("--hash") }),
      SourceText(below: project.folder).contains(#"^from chalice\.cdk\b"#)
    {
      extra.append("chalice[cdk]")
    }
    if project.kind == .chalice, date?.isEarliest == true {
      list?.lines.removeAll { $0.hasPrefix("-c ") || FrameworkTools.chalicePackages.contains(PythonRequirements.name(in: $0)) }
      extra = [package]
    }
    // An old boto3 in the list would otherwise select a Chalice for Python 2.
    if date != nil, extra == ["chalice"] { extra = ["chalice>=1.7"] }
    // Zappa imports pkg_resources without requiring it.
    if project.kind == .zappa, list?.lines.contains(where: { $0.hasPrefix("setuptools") || $0.contains("--hash") }) != true {
      extra.append(list.map(PythonConstraints.init)?.pins("setuptools") == true ? "setuptools" : "setuptools<81")
    }
    if project.kind == .zappa, list == nil { extra += unlistedFrameworks() }
    // Chalice imports the application.
    let importsHandlers: Bool = project.kind == .chalice || wrapsChalice || needsBoto3
    let boto3: String? = list == nil ? "boto3" : list?.matchingBoto3
    canAddBoto3 = !importsHandlers && boto3 != nil
    if importsHandlers, let boto3 {
      extra.append(boto3)
      if needsBoto3 { context.note("warning: the CDK application needs boto3, so it is installed; add it to the requirements") }
    }
    let installer: PythonInstaller = try builder.installer()
    let title: String = ((lists + borrowed).map { BuildFiles.shown($0.file) } + extra).joined(separator: " and ")
    prepend(list?.sourceFolders ?? [], to: "PYTHONPATH")
    let key: [String] = [installer.python.executable, installer.python.abi] + extra
    func attempt(_ list: PythonRequirements) throws -> String {
      try context.install(title + list.dateSuffix, kind: "environments", key: key + list.key) { target in
        let dated: PythonInstaller = try builder.installer(date: list.date)
        // Chalice needs PyYAML, which had no wheels until 2021.
        let wantsWheel: Bool = project.kind == .chalice && list.date.map { $0.day < "2021-02" } == true && !list.names.contains("pyyaml")
        let options: [String] = wantsWheel ? [PythonInstaller.exemption + "=pyyaml=2021-02-01"] : []
        let folder: String = BuildFiles.parent(list.file)
        try list.withArguments {
          let exemptions: [String] = dated.exemptions(for: list, arguments: $0 + options, target: target, from: folder)
          try dated.makeEnvironment(target, installing: $0 + options + exemptions + extra, from: folder)
        }
      }
    }
    guard let list else {
      func alone(_ date: ManifestDate?) throws -> String {
        try context.install(title, kind: "environments", key: key + [date?.day].compactMap { $0 }) {
          try builder.installer(date: date).makeEnvironment($0, installing: extra, from: "/")
        }
      }
      return try date.flatMap { try? alone($0.forUnlistedTool) } ?? alone(nil)
    }
    var repair: RequirementsRepair = RequirementsRepair(
      context: context, packagesPath: "/lib/python\(installer.python.version)/site-packages")
    repair.reportsOpenVersions = extra.isEmpty || project.kind == .zappa
    // Only Zappa's functions run in the tool's environment.
    if project.kind == .zappa {
      repair.failingImport = { ManifestDate.failingImport(of: folders[0], from: $0, builder: builder) }
    }
    do { return try repair.install(list, dates: planned[0].dates, attempt: attempt) } catch {
      // The project's own packages may demand a Python or a file that this machine lacks. They are on PYTHONPATH anyway.
      guard !list.localFolders.isEmpty, provides(list.withUnbuiltLocals, package) else {
        throw FunctionError("\(error); correct that list, or install the project's packages into .venv yourself")
      }
      context.note("warning: \(error); it is installed without the project's own packages")
      return try repair.install(list.withUnbuiltLocals, dates: planned[0].dates, attempt: attempt)
    }
  }

  /// Zappa deploys its author's virtual environment, so a project needs no list of requirements. These are the frameworks that it adapts.
  private func unlistedFrameworks() -> [String] {
    guard !context.isProduction, !OtherManifests.exist(in: context) else { return [] }
    let names: [String] = SourceText(below: project.folder).imports.intersection(["flask", "django"]).sorted()
    for name in names { context.note("warning: the project has no requirements.txt, so \(name) is installed with Zappa; list it there") }
    return names
  }

  /// The version that the project names. Otherwise that of its date or `python3`, unless `pyproject.toml` requires a newer one.
  private func runtime(in folders: [String], date: ManifestDate?) -> String {
    // The function loads the tool's packages, and runs on this version in place of Python 2.
    if declaresPython2 { return "python3.7" }
    func minor(in file: String, after key: String) -> Int? {
      let line: Substring? = BuildFiles.text(file)?.split(whereSeparator: \.isNewline).first { $0.contains(key) }
      return line?.components(separatedBy: "3.").dropFirst().first.flatMap { Int($0.prefix(while: \.isNumber)) }
    }
    let exact: Int? =
      folders.compactMap { minor(in: $0 + "/.python-version", after: "3.") }.first ?? minor(in: project.file, after: "python3.")
    let least: Int? = folders.compactMap {
      minor(in: $0 + "/pyproject.toml", after: "requires-python") ?? minor(in: $0 + "/pyproject.toml", after: "python = ")
    }.first
    let pipenv: Int? = folders.compactMap { minor(in: $0 + "/Pipfile", after: "_version = ") }.first
    let usual: Int? = date.flatMap { Int($0.runtime.dropFirst("python3.".count)) }
    let required: Int? = least.flatMap { $0 > usual ?? PythonInterpreter.standard?.minor ?? 0 ? $0 : nil }
    return [exact, vendoredMinor, date == nil ? nil : pipenv, required, usual].compactMap { $0 }.first.map { "python3.\($0)" } ?? "python3"
  }

  /// Whether Zappa's stage has the runtime python2.7.
  private var declaresPython2: Bool {
    guard project.kind == .zappa, let stages = try? BuildFiles.document(project.file) else { return false }
    let stage: JSONValue? = stages[project.settings["zappa:stage"] ?? "dev"] ?? stages.members.first?.value
    let base: JSONValue = stages[at: stage?["extends"]?.stringValue ?? ""]
    return (stage?["runtime"]?.stringValue ?? base["runtime"]?.stringValue) == "python2.7"
  }

  /// The version of Python that the libraries in Chalice's `vendor` folder are compiled for, if they agree.
  private var vendoredMinor: Int? {
    guard project.kind == .chalice, let files = try? BuildFiles.list(project.folder + "/vendor").entries else { return nil }
    let libraries: [String] = files.map(\.path).filter { $0.hasSuffix("-linux-gnu.so") }
    let tags: [String] = libraries.compactMap { $0.components(separatedBy: ".cpython-3").dropFirst().last }
    let minors: Set<Int> = Set(tags.compactMap { Int($0.prefix(while: \.isNumber)) })
    return minors.count == 1 ? minors.first : nil
  }

  /// The environment variables that these source files seem to read, as inputs of a build.
  static func variables(in files: [String]) -> [String] {
    let lines: [Substring] = files.flatMap { (BuildFiles.text($0) ?? "").split(whereSeparator: \.isNewline) }
    let words: [Substring] = lines.filter { line in ["environ", "getenv", "process.env"].contains { line.lowercased().contains($0) } }
      .flatMap { $0.split { !$0.isLetter && !$0.isNumber && $0 != "_" } }
    return Set(words).subtracting(["PATH", "_"]).filter { $0.count < 100 && !$0.hasPrefix("AWS_") }.map { BuildContext.variablePrefix + $0 }
  }
}
