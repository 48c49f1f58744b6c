// Finds the imports by which a Go project refers to its own packages. Go would download any that it does not recognize.
import Foundation

struct GoImports {
  private struct Package {
    let name: String
    let imports: Set<String>
  }

  /// `net/http` and `github.com/pkg/errors` must not be taken for the project's own `http` and `errors`.
  private static let foreignNames: String =
    #"^(\.|github\.com/(aws/|[^/]*$)|(golang\.org|archive|compress|container|crypto|database|debug|encoding|go|hash|html|image|"#
    + #"io|log|math|mime|net|os|path|regexp|runtime|sync|testing|text|time|unicode)(/|$))"#

  private let folder: String
  /// By path below `folder`: "/db", or "" for the folder itself.
  private var packages: [String: Package] = [:]
  private var imports: Set<String> = []

  /// - Parameter project: `folder` or a part of it. Only its imports count.
  init(in folder: String, by project: String) {
    self.folder = folder
    let entries = (try? BuildFiles.list(folder, skipping: BuildContext.generatedNames.union(["vendor"])))?.entries ?? []
    for entry in entries where entry.path.hasSuffix(".go") && !entry.path.hasSuffix("_test.go") {
      let file: String = "\(folder)/\(entry.path)"
      let lines = (BuildFiles.text(file) ?? "").split(whereSeparator: \.isNewline).drop { !$0.hasPrefix("package ") }
        .prefix { line in !["func ", "type ", "var ", "const "].contains { line.hasPrefix($0) } }
      let paths: [String] = lines.compactMap { $0.components(separatedBy: "//")[0].components(separatedBy: "\"").dropFirst().first }
      if file.hasPrefix(project + "/") { imports.formUnion(paths) }
      guard let name = lines.first?.split(separator: " ").dropFirst().first, name != "main" else { continue }
      let path: String = entry.path.contains("/") ? BuildFiles.parent(entry.path) : ""
      packages[path] = Package(name: String(name), imports: Set(paths).union(packages[path]?.imports ?? []))
    }
  }

  /// The module names under which imports lead to the project's packages, with the likeliest first.
  var moduleNames: [String] {
    var votes: [String: Int] = [:]
    for (path, package) in packages {
      // A package cannot import itself, but it often wraps a library of the same name.
      for imported in imports.subtracting(package.imports) where imported.lowercased().hasSuffix(path.lowercased()) {
        let name: String = String(imported.dropLast(path.count))
        let last: String = BuildFiles.name(name).lowercased()
        let namesFolder: Bool = last == BuildFiles.name(folder).lowercased()
        let namesPackage: Bool = name.contains(".") && last.filter { $0 != "-" }.hasSuffix(package.name)
        let isForeign: Bool = name.range(of: GoImports.foreignNames, options: .regularExpression) != nil
        if !isForeign, !path.isEmpty || namesFolder || namesPackage { votes[name, default: 0] += namesFolder ? 2 : 1 }
      }
    }
    return votes.sorted { ($0.value, $0.key) > ($1.value, $1.key) }.map(\.key)
  }

  /// Describes an import that finds its folder only on a file system that ignores case.
  var caseMismatch: String? {
    guard let name = moduleNames.first else { return nil }
    for imported in imports.sorted() where packages[String(imported.dropFirst(name.count))] == nil {
      guard let path = packages.keys.first(where: { (name + $0).lowercased() == imported.lowercased() }) else { continue }
      return "the import \(imported) differs in case from its folder; import \(name + path) instead"
    }
    return nil
  }
}
