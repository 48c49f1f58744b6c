// Finds the packages without which an unbundled Node.js handler cannot load.
import Foundation
import Functions
import Runtime

struct NodeImports {
  /// Modules of Node.js whose names npm has too. Node.js prefers its own, unless the import has a path, as `buffer/` does.
  private static let builtIn: Set<Substring> = Set(
    "assert buffer crypto events fs http https os path process punycode querystring stream string_decoder timers url util zlib"
      .split(separator: " "))

  /// `name` is as the file has it, such as `lodash/get`.
  private var imports: [(file: String, name: String)] = []

  /// Reads a module and the files that it imports.
  init(of module: String) {
    var pending: [String] = [module]
    var visited: Set<String> = []
    while let path = pending.popLast() {
      let candidates: [String] = ["", ".js", ".mjs", ".cjs", "/index.js"].map { path + $0 }
      guard let file = candidates.first(where: BuildFiles.isFile), visited.insert(file).inserted else { continue }
      let names: [String] = NodeImports.unconditional(in: BuildFiles.text(file) ?? "")
      pending += names.filter { $0.hasPrefix(".") }.map { BuildFiles.absolute($0, in: BuildFiles.parent(file)) }
      imports += names.filter { !$0.hasPrefix(".") && !NodeImports.builtIn.contains($0[...]) }.map { (file, $0) }
    }
  }

  /// Throws if the main file of an imported package is absent. Node.js does not try a layer then.
  /// - Parameter modules: the `node_modules` folders of the build.
  func checkBuilt(in modules: [String]) throws {
    for (file, name) in imports {
      let copies: [String] = (NodePackage.searchPath(from: BuildFiles.parent(file)) + modules).map { "\($0)/\(name)" }
      let absent: [String?] = copies.filter(BuildFiles.exists).map(NodeImports.absentMain)
      guard let main = absent.first ?? nil, !absent.contains(nil) else { continue }
      throw FunctionError(
        "\(Shown.text(BuildFiles.shown(file))) imports \(Shown.text(name)), which has no \(Shown.text(main)); run that package's build")
    }
  }

  /// One warning for each imported package that the project installs, but that a node will not have, such as a development package.
  /// - Parameter source: the absolute path of the function's source. A node packs `node_modules` only from inside it.
  func warnings(about package: NodePackage, source: String, product: BuildProduct, isSupplied: (String) -> Bool) -> [String] {
    let listed: Set<String> = Set(package.listedNames).subtracting(package.manifest[at: "dependencies"].members.map(\.name))
    let manifest: String = Shown.text(BuildFiles.shown(package.folder + "/package.json"))
    var reported: Set<String> = []
    return imports.compactMap { file, path in
      let name: String = NodePackage.name(inImport: path[...])
      let inSource: [String] = NodePackage.searchPath(from: BuildFiles.parent(file)).filter { $0.hasPrefix(source + "/") }
      let shipped: [String] = product.packages + inSource.map { (product.folder ?? source) + $0.dropFirst(source.count) }
      guard listed.contains(name), !isSupplied(name), !shipped.contains(where: { BuildFiles.exists("\($0)/\(name)") }),
        reported.insert(name).inserted
      else { return nil }
      return "warning: \(Shown.text(BuildFiles.shown(file))) imports \(Shown.text(name)), which the build leaves out; "
        + "unless Node.js or a layer supplies it, list it under `dependencies` in \(manifest)"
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
