// Finds an imported Python package in any manifest of the project, if the code's own manifest lacks it.
import Foundation
import Functions
import Runtime

/// Authors often install all lists into one environment, or make a layer from one by hand. Only `dev` and `invoke` allow for that.
/// A package that the project does not name is never installed, because a stranger may own the module's name at the index.
struct OtherManifests {
  private static let filesMax: Int = 50
  private static let manifestPath: String =
    #"(^|/)(([\w.-]*[Rr]equirement[\w.-]*|requirements/[\w.-]+)\.(txt|in)|pyproject\.toml|Pipfile)$"#
  private static let runtimeModules: Set<String> = [
    "boto3", "botocore", "s3transfer", "jmespath", "dateutil", "urllib3", "six", "simplejson", "setuptools",
  ]
  private static let probe: String =
    "import sys, importlib.util as u; sys.path += sys.argv[2:]; print(*(m for m in sys.argv[1].split() if not u.find_spec(m)))"
  private static let requirement: String = #"^[A-Za-z][\w-]*(\.aws[\w-]+|\.core)?(\[[\w,-]+\])?([=<>~!]=?[\w.*]+,?)*$"#
  /// The options of `pip install` that take no value.
  private static let switches: String = #"^(-[Uqv]+|--(upgrade|user|quiet|pre|force-reinstall|no-(cache|deps|compile).*|.*=.*))$"#
  private static let deploymentTools: Set<String> = ["pip", "virtualenv", "pipenv", "poetry", "zappa", "chalice"]

  let builder: PythonBuilder

  private var context: BuildContext { builder.context }

  static func exist(in context: BuildContext) -> Bool {
    ProjectCommands.of(context).files.contains { $0.range(of: manifestPath, options: .regularExpression) != nil }
  }

  /// The manifests, from the root down, each with its words in the form of `stem`.
  private var files: [(path: String, stems: Set<String>)] {
    context.once(["manifests"]) {
      let all: [String] = ProjectCommands.of(context).files
      let paths: [String] = all.filter { $0.range(of: OtherManifests.manifestPath, options: .regularExpression) != nil }
      return paths.prefix(OtherManifests.filesMax).map { path in
        let words: [Substring] = (BuildFiles.text(path) ?? "").split { !$0.isLetter && !$0.isNumber && !"-_".contains($0) }
        return (path, Set(words.map { OtherManifests.stem(String($0)) }))
      }
    }
  }

  /// The packages of each `pip install` command and `setup.py`. None if the project has another index, where those names may belong.
  private var installations: [(file: String, packages: [String], isPackaging: Bool)] {
    context.once(["installations"]) {
      let commands: ProjectCommands = ProjectCommands.of(context)
      guard ProjectCommands.fileNamingIndex(in: context) == nil else { return [] }
      let scripts: [ProjectCommands.Command] = commands.files.filter { $0.hasSuffix("/setup.py") }.prefix(OtherManifests.filesMax).map {
        ProjectCommands.Command(file: $0, arguments: PythonRequirements.literalRequirements(of: $0).map { $0.replacing(" ", with: "") })
      }
      // Beside a URL, a name may be that of a private package.
      return (scripts + commands.calls(of: "pip", "install")).filter { !$0.arguments.joined().contains("://") }.map { command in
        let words: [String] = command.arguments.filter { $0.range(of: OtherManifests.switches, options: .regularExpression) == nil }
        let packages: [String] = zip([""] + words, words).filter { !$0.0.hasPrefix("-") }.map { $0.1 }
          .filter { $0.range(of: OtherManifests.requirement, options: .regularExpression) != nil }
          .filter { !OtherManifests.deploymentTools.contains(PythonRequirements.name(in: $0)) }
        // A README may have a placeholder there.
        return (command.file, packages, !command.values(of: "-t", "--target").isEmpty && !ProjectCommands.isReadme(command.file))
      }.filter { !$0.1.isEmpty }
    }
  }

  /// The stems of the packages that the project defines itself, or installs from a path or URL.
  private var unpublished: Set<String> {
    let commands: ProjectCommands = ProjectCommands.of(context)
    let definitions: [String] = commands.files.filter { ["setup.py", "setup.cfg", "pyproject.toml"].contains(BuildFiles.name($0)) }
    let defined: [Substring] = definitions.compactMap { file in
      let text: String = BuildFiles.text(file) ?? ""
      guard let match = text.range(of: #"\bname *= *["']?[\w.-]+"#, options: .regularExpression) else { return nil }
      return text[match].split { "= \"'".contains($0) }.last
    }
    let sources: [String] = commands.calls(of: "pip", "install").flatMap(\.arguments).filter { $0.contains("://") || $0.hasSuffix(".whl") }
    let fetched: [Substring] = sources.flatMap { source in
      source.replacingOccurrences(of: #"-\d"#, with: "/", options: .regularExpression).split { "/.@".contains($0) }
    }
    return Set((defined + fetched).map { OtherManifests.stem(String($0)) })
  }

  /// All packages of the commands that name one of these stems or fill a function's folder. They are resolved together.
  private func commanded(providing stems: Set<String>) -> PythonRequirements? {
    let parts: [Substring] = ProjectCommands.of(context).files.filter { $0.hasSuffix(".py") }
      .flatMap { $0.dropFirst(context.root.count).dropLast(3).split(separator: "/") }
    let own: Set<String> = unpublished.union(Set(parts).map { OtherManifests.stem(String($0)) })
    let wanted: Set<String> = stems.subtracting(own)
    let isForCDK: Bool = stems == ["awscdk"]
    func isWanted(_ package: String) -> Bool {
      let stem: String = OtherManifests.stem(PythonRequirements.name(in: package))
      // A plug-in's package often starts with its framework's name.
      return isForCDK ? stem.hasPrefix("awscdk") : wanted.contains { stem == $0 || $0.count > 7 && stem.hasSuffix($0) }
    }
    let chosen = installations.filter { $0.packages.contains(where: isWanted) || $0.isPackaging && !wanted.isEmpty && !isForCDK }
    var seen: Set<String> = []
    let packages: [String] = chosen.flatMap(\.packages).filter { seen.insert(PythonRequirements.name(in: $0)).inserted }
      .filter { !own.contains(OtherManifests.stem(PythonRequirements.name(in: $0))) }
    guard let file = chosen.first?.file, var list = try? PythonRequirements(packages, namedIn: file, builder: builder) else { return nil }
    if !isForCDK { list.removeDevelopmentTools() }
    guard !list.lines.isEmpty else { return nil }
    warn(of: list.names, from: file)
    return list
  }

  private func warn(of names: [String], from file: String) {
    context.note(
      "warning: code imports \(Shown.text(names.joined(separator: ", "))) outside its own requirements, so that is taken from "
        + "\(Shown.text(BuildFiles.shown(file))); list it beside the code before you deploy")
  }

  /// The folder's lists under other names than `requirements.txt`.
  static func otherLists(in folder: String) -> [String] {
    let names: [String] = BuildFiles.names(in: folder) + BuildFiles.names(in: folder + "/requirements").map { "requirements/" + $0 }
    return names.filter { $0.lowercased().contains("requirement") && $0.hasSuffix(".txt") && $0 != "requirements.txt" }
  }

  /// The one of them that the project's own script most likely deploys.
  static func deployedList(in folder: String) -> String? {
    let names: [String] = otherLists(in: folder)
    let signs: [String] = ["lambda", "layer", "prod", "base", "common", "requirement.", "requirements."]
    return signs.lazy.compactMap { sign in names.first { $0.lowercased().contains(sign) && !$0.contains("dev") && !$0.contains("test") } }
      .first
  }

  /// What a package's name usually shares with its module's, as in python-dotenv and PyJWT.
  private static func stem(_ name: String) -> String {
    let words: [Substring] = name.lowercased().split { "-_.".contains($0) }.filter { $0 != "python" && $0 != "binary" }
    return String(words.joined().trimmingPrefix("py"))
  }

  /// The manifests that may list these stems. Those with their own sources come first, because they may include one of the others.
  private func manifests(mentioning wanted: Set<String>) -> [PythonRequirements] {
    guard files.contains(where: { !$0.stems.isDisjoint(with: wanted) }) else { return [] }
    var all: [PythonRequirements] = []
    for (path, stems) in files {
      let includesOthers: Bool = BuildFiles.text(path)?.range(of: #"(?m)^ *(-r|--requirement)"#, options: .regularExpression) != nil
      guard includesOthers || !stems.isDisjoint(with: wanted) else { continue }
      let list: PythonRequirements? = try? PythonRequirements(
        in: BuildFiles.parent(path), fileName: BuildFiles.name(path), withGroups: true, builder: builder)
      // A file with malformed lines may be prose.
      if let list, !list.hasMistakes { all.append(list) } else if includesOthers { return [] }
    }
    return all.filter(\.hasOwnSources) + all.filter { !$0.hasOwnSources }
  }

  /// The entries for these modules, with the indexes and constraints of their manifests.
  /// Paths and URLs stay too: an entry may depend on such a package, whose name a stranger may own at the index.
  func lists(providing modules: Set<String>) -> [PythonRequirements] {
    var wanted: Set<String> = Set(modules.map(OtherManifests.stem)).subtracting([""])
    var found: [PythonRequirements] = []
    for var list in manifests(mentioning: wanted) {
      list.removeDevelopmentTools()
      // The package `ruamel.yaml` is in the module `ruamel`.
      let namespaces: [String] = list.lines.map { OtherManifests.stem(String($0.prefix { $0 != "." })) }
      let entries = zip(list.names, namespaces).filter { wanted.contains(OtherManifests.stem($0)) || !$0.isEmpty && wanted.contains($1) }
      let names: [String] = entries.map(\.0).filter { !context.failedRequirements.contains([list.file, $0]) }
      // Hashes would demand the rest of the list.
      list.lines = list.lines.filter {
        PythonRequirements.namesSource($0) || $0.hasPrefix("-") || names.contains(PythonRequirements.name(in: $0))
      }
      .map { $0.components(separatedBy: " --hash")[0] }
      guard !names.isEmpty else { continue }
      wanted.subtract(names.map(OtherManifests.stem) + entries.map(\.1))
      found.append(list)
      warn(of: names, from: list.file)
    }
    return wanted.isEmpty ? found : found + [commanded(providing: wanted)].compactMap { $0 }
  }

  /// The modules that the code imports and that neither Python nor these folders have.
  func absentImports(of code: String, besides folders: [String], where isWanted: (String) -> Bool) -> [String] {
    let present: Set<String> = OtherManifests.runtimeModules.union(([code] + folders).flatMap { BuildFiles.names(in: $0) })
    let modules: [String] = SourceText(below: code).imports.subtracting(present.union(["aws_cdk", "constructs"]))
      .filter { !present.contains($0 + ".py") && isWanted($0) }
    guard !modules.isEmpty, let python = builder.interpreter else { return [] }
    let arguments: [String] = [python.executable, "-I", "-S", "-c", OtherManifests.probe, modules.joined(separator: " "), code] + folders
    return ((try? ExternalCommand(arguments).run()) ?? "").split(whereSeparator: \.isWhitespace).map(String.init)
  }

  /// The folders with the packages that a function imports and does not have.
  /// - Parameter folders: those of its packages and layers.
  func packages(for code: String, besides folders: [String]) throws -> [String] {
    try context.once(["borrowed", builder.runtime, code] + folders) {
      // The code's own list has been tried.
      let listed: Set<String> = Set(files.filter { $0.path != code + "/requirements.txt" }.flatMap(\.stems))
      guard !listed.isEmpty || !installations.isEmpty else { return [] }
      let absent: [String] = absentImports(of: code, besides: folders) {
        !installations.isEmpty || listed.contains(OtherManifests.stem($0))
      }
      return try lists(providing: Set(absent)).compactMap { list in
        let dates: [ManifestDate?] = ManifestDate.candidates(for: list.file, context: context)
        return try context.tolerating { try builder.install(list, from: BuildFiles.parent(list.file), for: code, dates: dates) }
      }
    }
  }
}
