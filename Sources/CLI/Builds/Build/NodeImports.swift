// Finds the packages without which an unbundled Node.js handler cannot load.
import Foundation
import Functions
import Runtime

enum NodeImports {
  /// Throws if a module, or a file that it imports, needs a package whose main file is absent. Node.js does not try a layer then.
  /// - Parameter modules: the `node_modules` folders of the build.
  static func checkBuilt(for module: String, in modules: [String]) throws {
    var pending: [String] = [module]
    var visited: Set<String> = []
    while let path = pending.popLast() {
      let candidates: [String] = ["", ".js", ".mjs", ".cjs", "/index.js"].map { path + $0 }
      guard let file = candidates.first(where: BuildFiles.isFile), visited.insert(file).inserted else { continue }
      let names: [String] = unconditional(in: BuildFiles.text(file) ?? "")
      pending += names.filter { $0.hasPrefix(".") }.map { BuildFiles.absolute($0, in: BuildFiles.parent(file)) }
      for name in names where !name.hasPrefix(".") {
        let copies: [String] = (NodePackage.searchPath(from: BuildFiles.parent(file)) + modules).map { "\($0)/\(name)" }
        let absent: [String?] = copies.filter(BuildFiles.exists).map(absentMain)
        guard let main = absent.first ?? nil, !absent.contains(nil) else { continue }
        throw FunctionError(
          "\(Shown.text(BuildFiles.shown(file))) imports \(Shown.text(name)), which has no \(Shown.text(main)); run that package's build")
      }
    }
  }

  /// The imports before the first construct that can skip or defer code.
  static func unconditional(in source: String) -> [String] {
    let comments: String = #"//.*|/\*[\s\S]*?(\*/|\z)"#
    let code: String = String(source.prefix(20_000)).replacingOccurrences(of: comments, with: "", options: .regularExpression)
    let end = code.range(of: #"\b(try|if|for|while|class)\b|\)\s*\{|=>|[?&|`]"#, options: .regularExpression)?.lowerBound
    return code[..<(end ?? code.endIndex)].matches(of: #/(?:^|[\s=(;}])(?:require\(|from |import )["']([^"'\s]{1,200})["']/#)
      .map { String($0.1) }
  }

  /// `exports` overrides `main`, and Node.js falls back to `index.js`.
  private static func absentMain(in folder: String) -> String? {
    guard let manifest = try? BuildFiles.document(folder + "/package.json"), manifest[at: "exports"] == .null else { return nil }
    return BuildFiles.exists(folder + "/index.js") ? nil : NodeWorkspace.absentMain(of: manifest, in: folder)
  }
}
