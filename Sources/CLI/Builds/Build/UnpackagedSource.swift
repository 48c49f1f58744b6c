// Finds the Python or Node.js source behind a folder or zip file that the project's own packaging script has not made yet.
import CloudFormation
import Foundation
import Functions
import Runtime

/// Such scripts copy the source and install the requirements, often in Docker. Only `dev` and `invoke` do without them.
struct UnpackagedSource {
  let context: BuildContext
  var suffixes: [String] = [".py"]

  /// Git cannot store an empty folder, so one with only hidden files counts too.
  static func isAbsent(_ path: String) -> Bool {
    BuildFiles.isFolder(path) ? BuildFiles.names(in: path).allSatisfy { $0.hasPrefix(".") } : !BuildFiles.exists(path)
  }

  /// The folder of the project that has the handler's module. Of several, the one that is named like the absent code, or its parent.
  func folder(of code: BuildRecipe.Source, handler: String) -> String? {
    let module: String = "/" + handler.split { "./".contains($0) }.dropLast().joined(separator: "/")
    let export: Substring = handler.split(separator: ".").last ?? ""
    func folders(with file: String) -> [String] {
      // A front end has an `index.js` too, but without the handler.
      files.filter { $0.hasSuffix(file) && (file.hasSuffix(".py") || BuildFiles.text($0)?.contains(export) == true) }
        .map { String($0.dropLast(file.count)) }.filter { $0.count >= context.root.count }
    }
    let plain: [String] = Set(suffixes.flatMap { folders(with: module + $0) }).sorted()
    let all: [String] = plain.isEmpty ? folders(with: module + "/__init__.py") : plain
    let named: [String] = all.filter { name(of: $0) == name(of: code.path) }
    let parent: String = BuildFiles.parent(code.path)
    // As in `build/orders/lambda.zip` or `orders/dist` for `orders/src`.
    let words: Set<String> = names(in: code.path).subtracting(["src", "lambda", "function"])
    let related: [String] = Array(Set(words.map { word in all.filter { names(in: $0).contains(word) } }.filter { $0.count == 1 }.joined()))
    let nearest: [String] = parent != context.root && all.contains(parent) ? [parent] : related.isEmpty ? all : related
    // A misspelled folder must not get the code of another function.
    let candidates: [String] = named.isEmpty && UnpackagedSource.isOutput(code.path, in: context.root) ? nearest : named
    guard candidates.count == 1 else {
      let places: String = all.prefix(5).map { Shown.text(BuildFiles.shown($0)) }.joined(separator: " and ")
      let option: String = all.count == 1 ? ", or pass " + "\(ExternalCommand(["--code", code.id + "=" + BuildFiles.shown(all[0])]))" : ""
      let step: String = "name its folder in the template\(option), unless it belongs to another function"
      if !all.isEmpty { context.note("warning: the module of \(Shown.text(handler)) is in \(places); \(step)") }
      return nil
    }
    warn(code, "its functions run from \(Shown.text(BuildFiles.shown(candidates[0])))")
    return candidates[0]
  }

  /// A layer is replaced by the modules and the manifest of the folder that is named like it, or else of the nearest one above it.
  /// - Parameter isOnly: whether the function has no other layer, whose versions a guessed list could hide.
  func layer(_ layer: BuildRecipe.Source, isOnly: Bool, builder: PythonBuilder) throws -> BuildProduct {
    let named: Set<String> = Set(
      files.map { BuildFiles.parent($0.components(separatedBy: "/python/")[0] + ($0.contains("/python/") ? "/python" : "")) }
    ).filter { name(of: $0) == name(of: layer.path) }
    let above: [String] = BuildFiles.folders(from: BuildFiles.parent(layer.path), upTo: context.root).filter(BuildFiles.isFolder)
    guard layer.path.hasPrefix(context.root + "/"), let source = named.count == 1 ? named.first : above.first else { return BuildProduct() }
    warn(layer, "its functions get the modules of \(Shown.text(BuildFiles.shown(source))) and the nearest requirements")
    let modules: [String] = [source + "/python", source].filter(BuildFiles.isFolder)
    var packages: [String] = try builder.packages(in: [layer.path] + modules + above) + modules
    let hasOwnList: Bool = modules.contains { BuildFiles.exists($0 + "/requirements.txt") }
    if isOnly, !hasOwnList, let folder = requirementsFolder(of: layer), !above.contains(folder) {
      warn(layer, "its functions also get \(Shown.text(BuildFiles.shown(folder)))/requirements.txt, which looks like its list")
      packages += try context.tolerating { try builder.packages(in: [folder]) } ?? []
    }
    return BuildProduct(
      folder: try context.cache.entry("layers", key: []) { try BuildFiles.makeFolder($0 + "/python") },
      packages: packages)
  }

  /// The only folder such as `layer` or `layers/shared` that has a requirements.txt, and whose words are all in the layer's path.
  private func requirementsFolder(of layer: BuildRecipe.Source) -> String? {
    func words(_ text: Substring) -> Set<Substring> { Set(text.lowercased().split { !$0.isLetter && !$0.isNumber }) }
    let signs: Set<Substring> = ["layer", "layers"]
    let known: Set<Substring> = words(layer.path.dropFirst(context.root.count)).union(signs).union(["lambda"])
    let found: [String] = files.filter { $0.hasSuffix("/requirements.txt") }.map(BuildFiles.parent).filter {
      !words($0.dropFirst(context.root.count)).isDisjoint(with: signs) && words(BuildFiles.name($0)[...]).isSubset(of: known)
    }
    return found.count == 1 ? found[0] : nil
  }

  /// Only its packages. A bundle gets the layer's code through the `paths` of tsconfig.json.
  func layer(_ layer: BuildRecipe.Source, builder: NodeBuilder) throws -> BuildProduct? {
    guard layer.path.hasPrefix(context.root + "/"), UnpackagedSource.isOutput(layer.path, in: context.root) else { return nil }
    warn(layer, "its functions get the nearest package.json's packages and the code that tsconfig.json maps to /opt; build it for the rest")
    let above: [String] = BuildFiles.folders(from: layer.path.replacing(".zip", with: ""), upTo: context.root)
    return BuildProduct(
      folder: try context.cache.entry("layers", key: ["nodejs"]) { try BuildFiles.makeFolder($0 + "/nodejs") },
      packages: try builder.packages(in: above.flatMap { [$0 + "/nodejs", $0] }.filter(BuildFiles.isFolder)))
  }

  /// The project's source files and requirements.
  private var files: [String] {
    context.once(["unpackaged"] + suffixes) {
      let skipped: Set<String> = BuildContext.generatedNames.union(["site-packages", "tests", "test"])
      return ((try? BuildFiles.list(context.root, skipping: skipped))?.entries ?? []).map { context.root + "/" + $0.path }
        .filter { suffixes.contains(where: $0.hasSuffix) || $0.hasSuffix("/requirements.txt") }
    }
  }

  private func names(in path: String) -> Set<String> {
    Set(path.trimmingPrefix(context.root).split(separator: "/").map { name(of: String($0)) })
  }

  private func name(of path: String) -> String {
    BuildFiles.name(path).replacing(".zip", with: "").lowercased().filter { $0.isLetter || $0.isNumber }
  }

  static func isOutput(_ path: String, in root: String) -> Bool {
    let signs: Set<Substring> = [
      "zip", "build", "dist", "out", "output", "target", "package", "pkg", "bundle", "artifacts", "deploy", "bin", "builds", "packaged",
      "deployment", "bundled", "webpack", "esbuild",
    ]
    return !signs.isDisjoint(with: path.trimmingPrefix(root).lowercased().split { !$0.isLetter })
  }

  private func warn(_ source: BuildRecipe.Source, _ consequence: String) {
    context.inputs.insert(source.path)
    context.note("warning: \(Shown.text(BuildFiles.shown(source.path))) has not been built, so \(consequence)")
  }
}
