// Gives Python functions under `dev` the folders and files from outside their service that a deployment would include.
import CloudFormation
import Foundation
import Functions
import Runtime

struct ExternalFolders {
  let context: BuildContext

  /// For each entry that the service's folder lacks, a folder with a copy of it.
  func packages(for code: BuildRecipe.Source) -> [String] {
    (code.property("ExternalFolders")?.arrayValue ?? []).compactMap(\.stringValue).compactMap { entry in
      do {
        return try copy(BuildFiles.absolute(entry, in: code.path), for: code.path)
      } catch {
        context.note("warning: the service includes \(Shown.text(entry)), which is left out: \(error)")
        return nil
      }
    }
  }

  private func copy(_ path: String, for service: String) throws -> String? {
    guard path != "/", !(service + "/").hasPrefix(path + "/") else {
      throw FunctionError("it contains the service itself; list the folders that the code imports")
    }
    let name: String = BuildFiles.name(path)
    let own: String = "\(service)/\(name)"
    if BuildFiles.exists(own) {
      let targets: Set<String> = Set([own, path].map { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path })
      guard targets.count > 1, BuildFiles.exists(path) else { return nil }
      throw FunctionError("the service has its own \(Shown.text(name)), which is used instead; merge the two, and remove that entry")
    }
    context.inputs.insert(path)
    guard BuildFiles.exists(path) else { throw FunctionError("it does not exist; correct the path, which starts in the service's folder") }
    // The copy can have files that the patterns exclude, so it must not be deployed.
    guard !context.isProduction else { throw FunctionError("only `dev` adds it; link or move it into the service's folder") }
    return try context.result(of: ["external", path], inputs: [path]) { output in
      if BuildFiles.isFolder(path) {
        try BuildFiles.copySource(path, to: "\(output)/\(name)", skipping: BuildContext.generatedNames)
      } else {
        try BuildFiles.link("\(output)/\(name)", to: path)
      }
      return []
    }
  }
}
