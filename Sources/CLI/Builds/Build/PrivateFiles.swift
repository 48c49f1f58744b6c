// Recognizes the files of a project that usually hold credentials.
import CloudFormation
import Foundation
import Runtime

enum PrivateFiles {
  private static let names: Set<String> = [
    ".envrc", ".netrc", ".pypirc", ".ssh", "id_rsa", "id_ecdsa", "id_ed25519", ".git-credentials", ".dev.vars", "terraform.tfstate",
    "terraform.tfstate.backup",
  ]
  /// The parts of a name that mark a sample or source code, as in `.env.example` and `.env.d.ts`.
  private static let harmlessParts: Set<Substring> = ["example", "sample", "template", "tpl", "dist", "js", "ts"]

  /// The names that the copy of a local package leaves out.
  static func skippedNames(in folder: String) -> Set<String> {
    names.union(NodeInstaller.settingsNames + BuildFiles.names(in: folder).filter { $0.hasPrefix(".env") })
  }

  /// One for each folder of code that has such files at its top level. A node packs these folders whole.
  static func warnings(about recipe: BuildRecipe, built: BuiltFunction) -> [String] {
    let code: [String?] = recipe.code.map { [warning(about: $0, packedFolders: [built.code ?? $0.path])] } ?? []
    let layers: [String?] = recipe.layers.map { layer in
      warning(about: layer, packedFolders: ["", "/python", "/nodejs"].map { (built.layers[layer.id] ?? layer.path) + $0 })
    }
    return (code + layers).compactMap { $0 }
  }

  private static func warning(about source: BuildRecipe.Source, packedFolders: [String]) -> String? {
    let found: [String] = packedFolders.flatMap { folder in BuildFiles.names(in: folder).filter { mayHoldSecret($0, in: folder) } }
    guard !found.isEmpty else { return nil }
    let folder: String = Shown.text(BuildFiles.shown(BuildFiles.absolute(source.path)))
    return "warning: the code in \(folder) includes \(found.map { Shown.text($0) }.joined(separator: ", ")), "
      + "which functions can read and every node stores; move files with secrets out of that folder"
  }

  private static func mayHoldSecret(_ name: String, in folder: String) -> Bool {
    let path: String = "\(folder)/\(name)"
    if name.hasPrefix(".env.") || name.hasSuffix(".env") {
      // A folder named `.env` is a virtual environment.
      return BuildFiles.isFile(path) && harmlessParts.isDisjoint(with: name.split(separator: "."))
    }
    if [".pem", ".key"].contains(where: name.lowercased().hasSuffix) { return BuildFiles.text(path)?.contains(" PRIVATE KEY") == true }
    guard NodeInstaller.settingsNames.contains(name) else { return names.contains(name) }
    return (BuildFiles.text(path) ?? "").split(whereSeparator: \.isNewline).contains { line in
      let isLiteral: Bool = !line.hasPrefix("#") && !line.hasPrefix(";") && !line.contains("$")
      return isLiteral && line.prefix(1_000).contains(#/(?i)_auth|npmauth|token|password|://[^/@]+@/#)
    }
  }
}
