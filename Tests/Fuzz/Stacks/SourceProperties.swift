// Fuzzes the readers of a project's source code and of its tools' output. Each file is alone in a temporary folder.
@testable import Builds

enum SourceProperties {
  private struct Failure: Error, CustomStringConvertible { let description: String }

  static func checkWebpack(_ path: String) {
    let home: String = BuildFiles.parent(path)
    try? BuildFiles.write("", to: home + "/src/api.ts")
    for module in ["/dist/api", "/dist/main"] {
      let files: [String] = WebpackEntry.entries(in: path, making: home + module)
      require(files.allSatisfy { BuildFiles.isFile($0) }, "an entry is not a file")
    }
  }

  static func checkGo(_ path: String) {
    let home: String = BuildFiles.parent(path)
    try? BuildFiles.write("package db", to: home + "/db/db.go")
    try? BuildFiles.write("package main\nimport \"example.test/shop/db\"", to: home + "/api/main.go")
    let imports: GoImports = GoImports(in: home, by: home)
    require(imports.moduleNames.contains("example.test/shop"), "one file hides the imports of another")
    _ = imports.caseMismatch
  }

  static func checkPython(_ path: String) {
    let home: String = BuildFiles.parent(path)
    try? BuildFiles.write("import top", to: home + "/app.py")
    let source: SourceText = SourceText(below: home)
    require(source.imports.contains("top"), "one file hides the imports of another")
    _ = source.isPython2
    _ = PythonRequirements.literalRequirements(of: path)
  }

  /// A list with paths outside its folder is skipped, because the reader would open them.
  static func checkRequirements(_ path: String) {
    let text: String = BuildFiles.text(path) ?? ""
    guard !text.utf8.contains(UInt8(ascii: "/")), !text.contains("..") else { return }
    let context: BuildContext = BuildContext(root: BuildFiles.parent(path), sessionFolder: nil, progress: { _ in })
    let builder: PythonBuilder = PythonBuilder(runtime: "python3", context: context)
    guard let list = try? PythonRequirements([text, "# end", "top==1"], namedIn: path, builder: builder) else { return }
    require(list.names.last == "top", "earlier text hides a requirement")
  }

  static func checkNode(_ code: String) {
    require(NodeImports.unconditional(in: "require('top');\n" + code).first == "top", "later text hides an import")
    require(NodeImports.unconditional(in: "try {\n" + code).isEmpty, "an optional import counts as needed")
  }

  /// The lines serve as the output of esbuild, pip and uv, and as requirements.
  static func checkOutput(_ lines: [String]) {
    let found: [UnresolvedImport] = UnresolvedImport.all(in: lines + ["[ERROR] Could not resolve \"top/a\"", "app.ts:1:1:"])
    require(found.map { $0.package }.last == "top", "earlier text hides an unresolved import")
    let text: String = lines.joined(separator: " ") + InstallationFailure.suffix(for: lines)
    let failure: InstallationFailure = InstallationFailure(Failure(description: text))
    require(failure.culprit(among: ["", "top"]) != 0, "an option is taken for the failed package")
    require(!failure.step.isEmpty, "a failure has no step")
    for line in lines { _ = InstallationFailure.sourceName(line) }
  }
}
