// Lets Python functions import the folders and files from outside their service that a deployment would include.
import CloudFormation
import Foundation
import Functions
import Runtime

struct ExternalFolders {
  let code: BuildRecipe.Source
  let context: BuildContext

  /// Folders for the module search path, with copies of those files.
  func packages() throws -> [String] {
    guard let files = code.property("ExternalFiles") else { return [] }
    if files["HasOtherSettings"]?.isNull == false {
      context.note("warning: serverless-package-external adds only the folders in the list `custom.packageExternal.external` here")
    }
    var selections: [PackagePatterns] = []
    for entry in Bundler.texts(files["Linked"]) {
      let path: String = BuildFiles.absolute(entry, in: code.path)
      if accepts(entry, at: [path]) { selections.append(try PackagePatterns([BuildFiles.name(path)], in: BuildFiles.parent(path))) }
    }
    let patterns: [String] = try Bundler.texts(files["Patterns"]).filter {
      accepts($0, at: try PackagePatterns([$0], in: code.path).inputs)
    }
    selections.append(try PackagePatterns(patterns, in: code.path))
    return try selections.filter { !$0.inputs.isEmpty }.map(copy)
  }

  /// An absent path is accepted with a warning, so that `dev` notices when it is created.
  private func accepts(_ entry: String, at paths: [String]) -> Bool {
    if paths.contains(where: { $0 == "/" || (code.path + "/").hasPrefix($0 + "/") }) {
      warn(of: entry, "is left out: it starts in a folder that contains the service; list the folders and files that the code imports")
      return false
    }
    if !paths.isEmpty, !paths.contains(where: BuildFiles.exists) {
      warn(of: entry, "does not exist; correct the path, which starts in the service's folder")
    }
    return true
  }

  private func copy(_ patterns: PackagePatterns) throws -> String {
    let rules: [String] = patterns.rules.map { "\($0.includes) " + $0.parts.joined(separator: "/") }
    let folder: String = try context.result(of: ["external"] + patterns.inputs + rules, inputs: patterns.inputs) { output in
      try patterns.copy(to: output, modules: [], report: context.note)
      return []
    }
    for name in BuildFiles.names(in: folder) where conflicts(name, in: folder, from: patterns.inputs) {
      warn(of: name, "it also has itself, and Python imports only one of the two; merge them, and remove that entry")
    }
    return folder
  }

  /// Python merges two folders of one name only if neither has an `__init__.py`.
  private func conflicts(_ name: String, in folder: String, from sources: [String]) -> Bool {
    func resolved(_ path: String) -> String { URL(fileURLWithPath: path).resolvingSymlinksInPath().path + "/" }
    let own: String = "\(code.path)/\(name)"
    let isLinkToSource: Bool = sources.contains { resolved($0).hasPrefix(resolved(own)) }
    let merges: Bool = [own, "\(folder)/\(name)"].allSatisfy { BuildFiles.isFolder($0) && !BuildFiles.exists($0 + "/__init__.py") }
    return BuildFiles.exists(own) && !isLinkToSource && !merges
  }

  private func warn(of entry: String, _ reason: String) {
    context.note("warning: the service includes \(Shown.text(entry)), which \(reason)")
  }
}
