// Recognizes the files of a project that usually hold credentials.
import CloudFormation
import Foundation
import Runtime

enum PrivateFiles {
  private static let names: Set<String> = [".netrc", ".pypirc", ".ssh", "id_rsa", "id_ed25519", ".git-credentials", ".dev.vars"]
  private static let sampleSuffixes: [String] = ["example", "sample", "template", "dist"]

  /// The names of those directly in a folder, with samples such as `.env.example`, and with all registry settings.
  static func candidates(in folder: String) -> [String] {
    BuildFiles.names(in: folder).filter { name in
      name.hasPrefix(".env") || name.contains(".tfstate") || names.contains(name) || NodeInstaller.settingsNames.contains(name)
    }
  }

  /// One for each folder of code that has such files. A node packs these folders whole.
  static func warnings(about recipe: BuildRecipe, built: BuiltFunction) -> [String] {
    let code: [String?] = recipe.code.map { [warning(about: $0, packedFolders: [built.code ?? $0.path])] } ?? []
    let layers: [String?] = recipe.layers.map { layer in
      warning(about: layer, packedFolders: ["", "/python", "/nodejs"].map { (built.layers[layer.id] ?? layer.path) + $0 })
    }
    return (code + layers).compactMap { $0 }
  }

  private static func warning(about source: BuildRecipe.Source, packedFolders: [String]) -> String? {
    let found: [String] = packedFolders.flatMap { folder in candidates(in: folder).filter { mayHoldSecret("\(folder)/\($0)") } }
    guard !found.isEmpty else { return nil }
    let folder: String = Shown.text(BuildFiles.shown(BuildFiles.absolute(source.path)))
    return "warning: the code in \(folder) includes \(found.map { Shown.text($0) }.joined(separator: ", ")), "
      + "which functions can read and every node stores; move files with secrets out of that folder"
  }

  private static func mayHoldSecret(_ path: String) -> Bool {
    let name: String = BuildFiles.name(path)
    // A folder named `.env` is a virtual environment.
    if name.hasPrefix(".env") { return BuildFiles.isFile(path) && !sampleSuffixes.contains(where: name.hasSuffix) }
    guard NodeInstaller.settingsNames.contains(name) else { return true }
    let lines: [Substring] = (BuildFiles.text(path) ?? "").lowercased().split(whereSeparator: \.isNewline)
    return lines.contains { line in ["_auth", "npmauth", "token", "password"].contains { line.contains($0) } && !line.contains("$") }
  }
}
