// Installs, under `dev`, a list of Python requirements that no longer works as it is written.
import Foundation
import Functions
import Runtime

/// Each change is a warning. A production build only replaces locked versions, and only with `--allow-unlocked`.
struct RequirementsRepair {
  /// `pip freeze` outside a virtual environment lists dozens of the system's packages, which no index has.
  private static let attemptsMax: Int = 40
  /// A list with this many entries probably has more than the project needs.
  private static let longListEntries: Int = 50
  /// Releases below a version that set no upper bound on a dependency whose later releases break them.
  private static let missingBounds: [(package: String, below: [Int], bounds: [String])] = [
    ("flask", [2], ["jinja2<3.1", "itsdangerous<2.1", "markupsafe<2.1", "werkzeug<2.1"]), ("flask", [2, 2, 4], ["werkzeug<3"]),
    ("pandas", [2, 1, 2], ["numpy<2"]), ("pynamodb", [5, 2, 2], ["boto3<1.25"]),
  ]

  let context: BuildContext
  /// Where the packages are below the folder of an installation.
  var packagesPath: String = ""
  /// False if a tool that the list does not name is installed with it.
  var reportsOpenVersions: Bool = true
  /// Names an import that does not work with the packages in a folder.
  var failingImport: (String) -> String? = { _ in nil }

  /// Takes the first of `dates` whose releases can be installed and imported. If none can be installed, the entries are relaxed.
  /// - Parameter attempt: installs a list and returns its folder.
  func install(_ written: PythonRequirements, dates: [ManifestDate?], attempt: (PythonRequirements) throws -> String) throws -> String {
    guard !context.isProduction else { return try installForProduction(written, attempt: attempt) }
    var list: PythonRequirements = written
    let file: String = BuildFiles.shown(list.file)
    let bounds: [String] = RequirementsRepair.bounds(for: list.lines)
    if dates[0]?.predatesRuntime == true {
      list.lines = list.lines.map {
        $0.replacingOccurrences(of: #"==(?!0\.0\.)(\d+\.\d+)(\.\d+)*$"#, with: "==$1.*", options: .regularExpression)
      }
      if list.lines != written.lines { context.note("warning: \(file) is older than Python 3.7, so its packages get later patch releases") }
    }
    list.lines += bounds
    var withdrawn: Set<String> = []
    return try relaxing(list, date: dates[0]) { list in
      let (folder, date) = try choose(among: dates, for: list, withdrawn: &withdrawn, attempt: attempt)
      if case let needed = RequirementsRepair.undeclared(bounds, in: folder + packagesPath), !needed.isEmpty {
        context.note("warning: the versions in \(file) need \(needed.joined(separator: " ")); add that before you deploy")
      }
      if let date, reportsOpenVersions, let unpinned = written.unpinnedPackage(in: folder + packagesPath) {
        let isPinned: Bool = written.lines.allSatisfy { $0.hasPrefix("-") || $0.contains("==") }
        let open: String = isPinned ? "the versions of indirect dependencies such as \(Shown.text(unpinned))" : "versions"
        let first: String = context.once(["open versions", date.day]) { file }
        let subject: String =
          file == first ? "\(file) leaves \(open) open, so it gets" : "other lists also leave versions open, so they get"
        context.note("warning: \(subject) the releases of \(date.day); pin them before you deploy")
      }
      return folder
    }
  }

  private func installForProduction(_ given: PythonRequirements, attempt: (PythonRequirements) throws -> String) throws -> String {
    do { return try attempt(given) } catch {
      guard let name = InstallationFailure(error).unresolvedPackage(among: given.names),
        let lines = try PythonConstraints(list: given).loosening(name), lines != given.lines
      else { throw error }
      let problem: String = "the index lacks the locked version of \(Shown.text(name)), or that version does not fit"
      try context.departFromLock("\(BuildFiles.shown(given.file)): \(problem); lock the project again")
      var loosened: PythonRequirements = given
      loosened.lines = lines
      return try installForProduction(loosened, attempt: attempt)
    }
  }

  /// - Parameter withdrawn: the packages whose listed release the index no longer has. A later date is no remedy for them, because a
  ///   stranger may have taken the name since.
  private func choose(
    among dates: [ManifestDate?], for list: PythonRequirements, withdrawn: inout Set<String>, attempt: (PythonRequirements) throws -> String
  ) throws
    -> (folder: String, date: ManifestDate?)
  {
    var installed: (folder: String, date: ManifestDate?)?
    var failure: (any Error)?
    var hasMissedDate: Bool = false
    for date in dates {
      var dated: PythonRequirements = list
      dated.date = date
      do {
        let folder: String = try attempt(dated)
        // A network error does not end the search, because an offline start can use what is cached for another date.
        if hasMissedDate {
          context.note("warning: a download failed, so \(BuildFiles.shown(list.file)) may have other versions than usual; restart to retry")
        }
        guard dates.count > 1, failingImport(folder + packagesPath) != nil else { return (folder, date) }
        installed = installed ?? (folder, date)
      } catch {
        // An entry that is only too new for a date must not be relaxed.
        if failure == nil || date == nil { failure = error }
        let found: InstallationFailure = InstallationFailure(error)
        if found.isFromNetwork { hasMissedDate = true }
        guard let index = found.culprit(among: list.names) else { continue }
        if found.lacksRelease(of: list.lines[index]) { withdrawn.insert(list.names[index]) }
        // The same release needs the same system library at any date.
        let failsAlways: Bool = found.lacksTool && PythonRequirements.isPinned(list.lines[index])
        if installed == nil, failsAlways || withdrawn.contains(list.names[index]) { throw error }
      }
    }
    guard let installed else { throw failure ?? FunctionError("cannot install \(BuildFiles.shown(list.file))") }
    return installed
  }

  private func relaxing(_ given: PythonRequirements, date: ManifestDate?, attempt: (PythonRequirements) throws -> String) throws -> String {
    var list: PythonRequirements = given
    var firstError: (any Error)?
    var failures: [String: InstallationFailure] = [:]
    var warnings: [String: String] = [:]
    for number in 1...RequirementsRepair.attemptsMax {
      let installationsBefore: Int = context.installations
      do {
        let folder: String = try attempt(list)
        for text in warnings.values.sorted() { context.note("warning: \(BuildFiles.shown(list.file)) is installed \(text)") }
        return folder
      } catch {
        firstError = firstError ?? error
        let failure: InstallationFailure = InstallationFailure(error)
        let change: String
        if let source = list.omissibleSources.first(where: failure.concerns) {
          let sources: [String] = list.omissibleSources
          let name: String = Shown.text(InstallationFailure.sourceName(source))
          list.lines.removeAll(where: sources.contains)
          change = "without its entries from URLs and paths"
          warnings[""] = "\(change): \(name) cannot be fetched or built; if the code needs them, make it reachable or correct its entry"
        } else if let name = failure.culprit(among: list.names).map({ list.names[$0] }), failures[name] == nil,
          case let foreign = ForeignRequirements(list: list, date: date).names(after: name), !foreign.isEmpty
        {
          list.lines.removeAll { foreign.contains(PythonRequirements.name(in: $0)) }
          change = "without the packages for another system: " + foreign.map { Shown.text($0) }.joined(separator: ", ")
        } else if let name = failure.unresolvedPackage(among: list.names), let lines = try PythonConstraints(list: list).loosening(name) {
          list.lines = lines
          change = "with another version of \(Shown.text(name)) than the locked one"
          warnings[name] = "\(change), which the index lacks or which does not fit; check that it is the package you mean, and lock again"
        } else if let index = failure.culprit(among: list.names), !PythonRequirements.namesSource(list.lines[index]) {
          let name: String = list.names[index]
          let isAlwaysCompiled: Bool = failure.lacksTool && ForeignRequirements(list: list, date: nil).withoutWheel(among: [name]) != nil
          let relaxed: String? = failure.lacksPackage(name) || isAlwaysCompiled ? nil : RequirementsRepair.relaxed(list.lines[index])
          list.lines[index...index] = relaxed.map { [$0] } ?? []
          if relaxed == nil { context.failedRequirements.insert([list.file, name]) }
          change = (relaxed == nil ? "without " : "with another version of ") + Shown.text(name)
          let first: InstallationFailure = failures[name] ?? failure
          failures[name] = first
          let step: String = relaxed == nil ? "if the code needs it, " + first.step : first.stepAfterLoosening
          warnings[name] = "\(change): \(TerminalText.singleLine(first.cause ?? "")); \(step)"
        } else {
          // The earlier errors have been worked around, so this one is the obstacle.
          throw error
        }
        if list.names.allSatisfy(\.isEmpty) { break }
        // A failure that is remembered from an earlier pass printed nothing.
        guard context.installations > installationsBefore else { continue }
        context.progress("  that failed; trying again \(change)")
        // It is repeated, because the installers' output soon hides it.
        if number % 3 == 2, given.lines.count >= RequirementsRepair.longListEntries { context.progress(shorteningHint(for: given)) }
      }
    }
    throw firstError ?? FunctionError("cannot install \(BuildFiles.shown(list.file))")
  }

  /// Only the user can shorten the list safely: code also needs packages that it never imports, such as a database's driver.
  private func shorteningHint(for list: PythonRequirements) -> String {
    let folder: String = BuildFiles.parent(list.file)
    let absent: [String] = OtherManifests(builder: list.builder).absentImports(of: folder, besides: []) { _ in true }
    let modules: Set<String> = SourceText(below: folder).imports.intersection(["aws_cdk", "constructs"]).union(absent)
    let names: String = modules.sorted().prefix(30).map { Shown.text($0) }.joined(separator: ", ")
    return "hint: \(BuildFiles.shown(list.file)) may list a whole machine's packages, and each entry that fails repeats the installation; "
      + "wait, or press Ctrl-C and keep only the packages that the code needs" + (names.isEmpty ? "" : "; its imports include \(names)")
  }

  /// `a==1.2` becomes `a==1.*`, which its dependents are most likely to accept, then `a`, and then nothing.
  static func relaxed(_ line: String) -> String? {
    guard line.prefix(while: { $0 != ";" }).contains(where: { "=<>".contains($0) }) else { return nil }
    let name: String = String(line.prefix { !"=<>~!(".contains($0) })
    let major: Substring = line.dropFirst(name.count).trimmingPrefix("==").prefix(while: \.isNumber)
    return major.isEmpty || line.hasSuffix("==\(major).*") ? name : "\(name)==\(major).*"
  }

  /// A function, its layers and the runtime are installed separately. So an old botocore can meet a newer boto3 or urllib3, and fail.
  /// - Parameter given: the module search path.
  func reconcile(_ given: [String], install: ([String]) throws -> String) throws -> [String] {
    guard !context.isProduction else { return given }
    var folders: [String] = given
    let installed: [String] = folders.flatMap { BuildFiles.names(in: $0) }.filter { $0.hasSuffix(".dist-info") }
    func version(_ package: String) -> [Int]? {
      installed.first { $0.hasPrefix(package + "-") }?.dropFirst(package.count + 1).split(separator: ".").compactMap { Int($0) }
    }
    guard let botocore = version("botocore") else {
      guard version("urllib3")?.lexicographicallyPrecedes([1, 25, 4]) == true else { return folders }
      context.note("warning: the runtime's boto3 cannot load with so old a urllib3, so 1.26 is used; require that before you deploy")
      return (try context.tolerating { [try install(["urllib3<2"])] } ?? []) + folders
    }
    if version("boto3") == nil, let boto3 = PythonRequirements.boto3(forBotocore: botocore) {
      let pin: String = "botocore==" + botocore.map { String($0) }.joined(separator: ".")
      folders += try context.tolerating { [try install([boto3, pin])] } ?? []
    }
    guard botocore.lexicographicallyPrecedes([1, 29]), version("urllib3")?.first == 2 else { return folders }
    context.note("warning: a layer's old botocore needs urllib3<2; add that to the requirements of its functions before you deploy")
    return (try context.tolerating { [try install(["urllib3<2"])] } ?? []) + folders
  }

  /// The last release of a series often declares upper bounds itself.
  private static func undeclared(_ bounds: [String], in folder: String) -> [String] {
    let releases: [String] = BuildFiles.names(in: folder).filter { name in
      missingBounds.contains { name.lowercased().hasPrefix($0.package + "-") }
    }
    let metadata: String = releases.compactMap { BuildFiles.text("\(folder)/\($0)/METADATA") }.joined(separator: "\n")
    return bounds.filter {
      metadata.range(of: "(?im)^Requires-Dist: \(PythonRequirements.name(in: $0))[ (>=0-9.,]*<[^;\n]*$", options: .regularExpression) == nil
    }
  }

  /// None for a list with a lock file or hashes, which has all versions.
  private static func bounds(for lines: [String]) -> [String] {
    guard !lines.contains(where: { $0.hasPrefix("-c ") || $0.contains("--hash") }) else { return [] }
    func versioned(_ name: String) -> String? {
      lines.first { PythonRequirements.name(in: $0) == name && $0.contains { "=<>".contains($0) } }
    }
    // Only Jinja 2 needs the old MarkupSafe.
    var bounded: Set<String> = versioned("jinja2")?.range(of: "[=>~]= *3", options: .regularExpression) == nil ? [] : ["markupsafe"]
    return missingBounds.filter { rule in
      guard let version = versioned(rule.package)?.components(separatedBy: "==").dropFirst().first else { return false }
      return version.split { !$0.isNumber }.compactMap { Int($0) }.lexicographicallyPrecedes(rule.below)
    }.flatMap(\.bounds).filter { bound in
      // The strictest bound of a package comes first.
      let name: String = PythonRequirements.name(in: bound)
      return versioned(name) == nil && bounded.insert(name).inserted
    }
  }
}
