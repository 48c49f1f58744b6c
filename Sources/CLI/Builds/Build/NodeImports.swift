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
    // Comments and strings with spaces are dropped. Other strings are kept whole, because URLs and globs look like comments.
    let skipped: String = #"("[^"\s]*"|'[^'\s]*')|"[^"\n]*"|'[^'\n]*'|//.*|/\*[\s\S]*?(?:\*/|\z)"#
    let code: String = String(source.prefix(20_000)).replacingOccurrences(of: skipped, with: "$1", options: .regularExpression)
    let end = code.range(of: #"\b(try|if|for|while|class|function)\b|\)\s*\{|=>|[?&|`]"#, options: .regularExpression)?.lowerBound
    return code[..<(end ?? code.endIndex)].matches(of: #/(?:^|[\s=(;}])(?:require\(|from |import )["']([^"'\s]{1,200})["']/#)
      .map { String($0.1) }
  }

  /// The files of an entry of `exports`, under any condition.
  private static func targets(of entry: JSONValue) -> [String] {
    entry.stringValue.map { [$0] } ?? (entry.arrayValue ?? entry.members.map(\.value)).flatMap(targets)
  }

  /// `exports` overrides `main`, and Node.js falls back to `index.js`.
  private static func absentMain(in folder: String) -> String? {
    guard let manifest = try? BuildFiles.document(folder + "/package.json") else { return nil }
    if let exports = manifest["exports"], exports != .null {
      let files: [String] = targets(of: exports["."] ?? exports)
      return files.contains { BuildFiles.exists("\(folder)/\($0)") } ? nil : files.last
    }
    return BuildFiles.exists(folder + "/index.js") ? nil : NodeWorkspace.absentMain(of: manifest, in: folder)
  }
}
