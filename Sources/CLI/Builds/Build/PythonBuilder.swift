// Installs the dependencies of Python functions and layers, for the interpreter that will run them.
import CPrograms
import CloudFormation
import Foundation
import Functions
import Runtime

struct PythonBuilder {
  let runtime: String
  let context: BuildContext
  /// The entries of a manifest that are not installed.
  var skippedPackages: [String] = []

  /// Nil for the runtime `python3`.
  private var minor: Int? { Int(runtime.dropFirst("python3.".count)).flatMap { (0..<100).contains($0) ? $0 : nil } }

  /// A production build chooses as a node does: `python3.X` on PATH, or else `python3`.
  var interpreter: PythonInterpreter? {
    context.once(["interpreter", runtime]) { () -> PythonInterpreter? in
      guard let session = context.sessionFolder else { return PythonInterpreter.first(of: ExternalCommand.locate(runtime)) ?? .standard }
      let file: String = "\(session)/python-\(minor ?? 0).json"
      if let text = BuildFiles.text(file) { return try? JSONDecoder().decode(PythonInterpreter.self, from: Data(text.utf8)) }
      // Lambda's runtime client needs Python 3.7 or newer.
      let found: PythonInterpreter? = minor.flatMap { .nearest(minor: max($0, 7), progress: context.progress) } ?? .standard
      try? BuildFiles.write(String(decoding: JSONEncoder().encode(found), as: UTF8.self), to: file)
      return found
    }
  }

  /// Makes the function host use `interpreter`. An active virtual environment is left in charge if nothing was installed.
  func selectInterpreter(hasPackages: Bool) throws {
    let standard: String = ExternalCommand.locate("python3").first ?? "/"
    let isActive: Bool = BuildFiles.exists(BuildFiles.parent(BuildFiles.parent(standard)) + "/pyvenv.cfg")
    guard let minor, hasPackages || !isActive, let python = interpreter else { return }
    guard let session = context.sessionFolder else {
      guard hasPackages, python.minor != minor else { return }
      return context.note(
        "warning: \(runtime) is not on PATH; the packages are for Python \(python.version), which the nodes must then use")
    }
    let launcher: String = "\(session)/\(PythonInterpreter.launcherFolderName)/python3.\(minor)"
    try BuildFiles.write("#!/bin/sh\nexec \(ExternalCommand.quoted(python.executable)) \"$@\"\n", to: launcher)
    chmod(launcher, 0o755)
  }

  /// - Parameter searchesParents: whether a manifest above the code counts. Many projects export it into the code folder when they deploy.
  func function(_ source: BuildRecipe.Source, handler: String, searchesParents: Bool) throws -> BuildProduct {
    var product: BuildProduct = BuildProduct()
    var folders: [String] = searchesParents ? BuildFiles.folders(from: source.path, upTo: context.root) : [source.path]
    // serverless-wsgi and many packaging scripts take the manifest beside the application's module.
    let application: String? = source.property("WSGIApplication")?.stringValue
    let entry: String = application ?? source.property("Application")?.stringValue ?? handler
    let parts: [Substring] = entry.split { "./".contains($0) }.dropLast(2)
    if !parts.isEmpty, !context.isProduction || application != nil {
      folders += BuildFiles.folders(from: source.path + "/" + parts.joined(separator: "/"), upTo: source.path).dropLast()
    }
    let extra: [String] = (source.property("PackageFolders")?.arrayValue ?? []).compactMap(\.stringValue)
    product.packages = extra.map { BuildFiles.absolute($0, in: source.path) }.filter(BuildFiles.isFolder)
    product.packages += sourceLayout(of: source.path, with: parts)
    guard source.property("SkipManifest") != true else { return product }
    if let skipped = source.property("SkippedPackages")?.arrayValue?.compactMap(\.stringValue) {
      product.packages += try PythonBuilder(runtime: runtime, context: context, skippedPackages: skipped).packages(in: folders)
      return product
    }
    if source.property("ZipsPackages") == true {
      // serverless-python-requirements adds this module to unpack the packages, which are not packed here.
      product.packages.append(
        try context.cache.entry("python", key: ["unzip"]) { try BuildFiles.write("", to: $0 + "/unzip_requirements.py") })
    }
    var preferred: [String] = []
    if let name = source.property("PreferredManifest")?.stringValue, BuildFiles.exists("\(source.path)/\(name)") {
      preferred = try packages(in: [source.path], fileName: name)
    }
    product.packages +=
      try preferred.isEmpty ? packages(in: folders, fileName: source.property("RequirementsFile")?.stringValue) : preferred
    if let application {
      let adapter: String = String(cString: tg_program_wsgi_handler)
      let settings: String = JSONValue.array([.string(application), source.property("TextMimeTypes") ?? []]).text()
      let module: String = try context.cache.entry("python", key: [adapter, settings]) { folder in
        try BuildFiles.write(adapter, to: folder + "/tidegate_wsgi.py")
        try BuildFiles.write(settings, to: folder + "/tidegate_wsgi.json")
      }
      product.packages += [module]
      product.handler = "tidegate_wsgi.handler"
    }
    // The plug-in packs its module for every function, so a project's own handler can import it.
    let importsAdapter: Bool =
      source.property("HasWSGIAdapter") == "true"
      && !OtherManifests(builder: self).absentImports(of: source.path, besides: product.packages) { $0 == "serverless_wsgi" }.isEmpty
    if application != nil || importsAdapter {
      product.adapter = try context.tolerating { [try install(["serverless-wsgi>=3,<4"])] } ?? []
      product.packages += product.adapter
    }
    return product
  }

  /// The folder `src`, if only that has the handler's package. The project's own script copies the package when it deploys.
  private func sourceLayout(of code: String, with package: [Substring]) -> [String] {
    guard !context.isProduction, let top = package.first, !BuildFiles.exists("\(code)/\(top)"),
      BuildFiles.isFolder("\(code)/src/" + package.joined(separator: "/"))
    else { return [] }
    let place: String = Shown.text(BuildFiles.shown("\(code)/src/\(top)"))
    context.note("warning: the handler's package is taken from \(place); copy it into the function's top folder when you deploy")
    return [code + "/src"]
  }

  /// The Serverless Dashboard adds the module `serverless_sdk` to the functions that it deploys.
  func dashboardPackages(for code: String) throws -> [String] {
    try context.once(["dashboard", code]) {
      guard !context.isProduction, SourceText(below: code).contains("(import |from |[.])serverless_sdk") else { return [] }
      context.note("warning: there is no Serverless Dashboard here, so `serverless_sdk` writes to the function's log")
      let module: String = String(cString: tg_program_serverless_sdk)
      return [try context.cache.entry("python", key: [module]) { try BuildFiles.write(module, to: $0 + "/serverless_sdk.py") }]
    }
  }

  /// The folders with the packages of the first manifest in `folders`.
  func packages(in folders: [String], fileName: String? = nil) throws -> [String] {
    try context.once(["python", runtime, fileName ?? ""] + folders + skippedPackages) {
      try context.tolerating {
        do { return try find(in: folders, fileName) } catch  where "\(error)".hasPrefix("cannot install") {
          if InstallationFailure(error).mayBeOutage { retryLater(folders, fileName) }
          throw FunctionError("\(error); \(InstallationFailure(error).step)")
        }
      } ?? []
    }
  }

  /// A retry fills the cache for the next pass. It reads the manifest again, because the user may have corrected it.
  private func retryLater(_ folders: [String], _ fileName: String?) {
    context.retries.append { [runtime, skippedPackages, root = context.root, session = context.sessionFolder] in
      let silent: BuildContext = BuildContext(root: root, sessionFolder: session) { _ in }
      silent.remembersFailures = false
      _ = try? PythonBuilder(runtime: runtime, context: silent, skippedPackages: skippedPackages).packages(in: folders, fileName: fileName)
      return silent.retries.isEmpty
    }
  }

  func install(_ names: [String]) throws -> String {
    let installer: PythonInstaller = try installer()
    let title: String = "\(names.joined(separator: " ")) for Python \(installer.python.version)"
    return try context.install(title, kind: "python", key: [installer.python.abi] + names) {
      try installer.install(["--"] + names, into: $0, from: "/")
    }
  }

  /// - Parameter code: the folder whose imports must work.
  func install(_ list: PythonRequirements, from folder: String, for code: String, dates: [ManifestDate?]) throws -> String {
    let installer: PythonInstaller = try installer()
    let sources: [String] = context.isProduction ? list.localFolders.map { BuildFiles.fingerprint($0) } : []
    let title: String = "\(BuildFiles.shown(list.file)) for Python \(installer.python.version)"
    let repair: RequirementsRepair = RequirementsRepair(context: context) {
      ManifestDate.failingImport(of: code, from: $0, builder: self)
    }
    return try repair.install(list, dates: dates) { list in
      try context.install(title + list.dateSuffix, kind: "python", key: [installer.python.abi] + list.key + sources) { target in
        let dated: PythonInstaller = try self.installer(date: list.date)
        try list.withArguments {
          try dated.install($0 + dated.exemptions(for: list, arguments: $0, target: target, from: folder), into: target, from: folder)
        }
      }
    }
  }

  func installer(date: ManifestDate? = nil) throws -> PythonInstaller {
    guard let interpreter else { throw FunctionError("found no Python; install it (apt-get install python3 python3-pip)") }
    return PythonInstaller(python: interpreter, progress: context.progress, date: date)
  }

  private func find(in folders: [String], _ fileName: String?) throws -> [String] {
    if let fileName, !context.isProduction, !folders.contains(where: { BuildFiles.exists(BuildFiles.absolute(fileName, in: $0)) }) {
      context.inputs.insert(BuildFiles.absolute(fileName, in: folders[0]))
      context.note("warning: \(Shown.text(fileName)) does not exist, so the nearest manifest is installed; create it before you deploy")
      return try find(in: folders, nil)
    }
    var places: [(folder: String, name: String?)] = folders.map { ($0, fileName) }
    for folder in folders where !context.isProduction {
      if let name = OtherManifests.deployedList(in: folder) { places.append((folder, name)) }
    }
    for (folder, name) in places {
      guard var list = try PythonRequirements(in: folder, fileName: name, builder: self) else { continue }
      if name != fileName { context.note("warning: there is no requirements.txt, so \(BuildFiles.shown(list.file)) is installed") }
      let isBesideCDK: Bool = [folder, BuildFiles.parent(list.file)].contains { BuildFiles.exists($0 + "/cdk.json") }
      if folders[0].hasPrefix(folder + "/") || isBesideCDK { list.removeDevelopmentTools() }
      list.lines.removeAll { skippedPackages.contains(PythonRequirements.name(in: $0)) }
      let dates: [ManifestDate?] = ManifestDate.candidates(for: list.file, context: context)
      if dates[0] != nil { list.removeTools(besides: skippedPackages.isEmpty ? [] : ["pyyaml", "future"], unusedIn: context.root) }
      if !context.isProduction { list.removeBackports() }
      if list.isSatisfied(in: folder) { return [] }
      if let text = list.lockDifference { context.note("warning: \(BuildFiles.shown(list.file)) \(TerminalText.singleLine(text))") }
      let installed: String = try install(list, from: folder, for: folders[0], dates: dates)
      try list.checkLock(against: installed)
      // Under `dev`, the project's own packages are imported from their source, so that edits apply.
      let own: [String] = context.isProduction ? [] : list.sourceFolders
      return own + [installed]
    }
    return []
  }
}
