// Finds the project's own Python modules that a function imports from outside its code and layers.
import Foundation
import Functions
import Runtime

/// A packaging script copies them beside the code, or makes a layer of them. Only `dev` and `invoke` do without that script.
struct SharedModules {
  private static let countMax: Int = 32

  let builder: PythonBuilder

  private var context: BuildContext { builder.context }

  /// Folders with copies of the modules, and with the packages that these import.
  /// - Parameter folders: those of the function's packages and layers.
  func packages(for code: String, besides folders: [String]) throws -> [String] {
    try context.once(["shared", builder.runtime, code] + folders) {
      let manifests: OtherManifests = OtherManifests(builder: builder)
      var added: [String] = []
      // A layer without installed packages has only the project's code.
      let layers: [String] = folders.filter { folder in
        folder.hasSuffix("/python") && BuildFiles.isFolder(folder) && !BuildFiles.names(in: folder).contains { $0.hasSuffix("-info") }
      }
      var pending: [String] = layers + [code]
      while added.count < SharedModules.countMax, let importer = pending.popLast() {
        added += try manifests.packages(for: importer, besides: [code] + folders + added)
        let absent: [String] = manifests.absentImports(of: importer, besides: [code] + folders + added) { path(of: $0, for: code) != nil }
        let copies: [String] = try absent.sorted().compactMap { path(of: $0, for: code) }.compactMap { path in
          try context.tolerating { try copy(path) }
        }
        added += copies
        pending += copies
      }
      return added
    }
  }

  /// The module or package of this name that is nearest to the code. Nil if two are equally near, or if the code may reach its own.
  private func path(of module: String, for code: String) -> String? {
    guard let all = modules[module] else { return nil }
    let paths: Set<String> = all.filter { !$0.hasPrefix(code + "/") }
    if paths.isEmpty || paths != all && SourceText(below: code).contains("sys[.]path") { return nil }
    let nearest: Set<String>? = BuildFiles.ancestors(of: code).lazy.map { folder in paths.filter { $0.hasPrefix(folder + "/") } }
      .first { !$0.isEmpty }
    return nearest?.count == 1 ? nearest?.first : nil
  }

  /// By name, without what is deep inside a package.
  private var modules: [String: Set<String>] {
    context.once(["modules"]) {
      let files: Set<String> = Set(ProjectCommands.of(context).files.filter { $0.hasSuffix(".py") })
      var found: [String: Set<String>] = [:]
      for path in files.union(files.map(BuildFiles.parent)) where path != context.root {
        let isInner: Bool = files.contains(BuildFiles.parent(BuildFiles.parent(path)) + "/__init__.py")
        if !isInner { found[BuildFiles.name(path).replacing(".py", with: ""), default: []].insert(path) }
      }
      return found
    }
  }

  private func copy(_ path: String) throws -> String {
    context.note(
      "warning: code imports \(Shown.text(BuildFiles.shown(path))) from outside its folder and layers; package it when you deploy")
    // The hints take a folder called `python` for the project's own code, as in a layer.
    return try context.result(of: ["module", "python", path], inputs: [path]) { output in
      let target: String = output + "/python/" + BuildFiles.name(path)
      try BuildFiles.isFolder(path)
        ? BuildFiles.copySource(path, to: target, skipping: BuildContext.generatedNames) : BuildFiles.copy(path, to: target)
      return []
    } + "/python"
  }
}
