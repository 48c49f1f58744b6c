// Builds Node.js functions: their dependencies, the AWS SDK of their runtime, and a bundle where one is needed.
import CloudFormation
import Foundation
import Functions
import Runtime

/// A handler such as `src/app.handler`, split at the first dot of its last part.
struct NodeHandler {
  let module: String
  /// With its leading dot.
  let export: String

  init(_ text: String) {
    export = String(BuildFiles.name(text).drop { $0 != "." })
    module = String(text.dropLast(export.count))
  }
}

struct NodeBuilder {
  static let sourceSuffixes: [String] = [".js", ".mjs", ".cjs", ".ts", ".mts", ".cts", ".tsx"]

  let recipe: BuildRecipe
  let context: BuildContext

  func function(_ source: BuildRecipe.Source, layerPackages: [String]) throws -> BuildProduct {
    let handler: NodeHandler = NodeHandler(recipe.handler)
    let hasUnbuiltLayer: Bool = recipe.layers.contains(where: isUnbuilt)
    guard !recipe.hasCommand, var bundler = try Bundler(source: source, handler: handler, context: context) else {
      return try unbundled(source, handler: handler)
    }
    var folders: [String] = folders(above: bundler.entry, of: source)
    // A service of a monorepo may have no manifest of its own.
    if let last = folders.last, BuildFiles.repository(of: last) != nil { folders += BuildFiles.ancestors(of: last).dropFirst() }
    var modules: [String] = try packages(in: folders, withDevelopment: true)
    // Most development packages are tools that the bundle does not need, and old ones often fail to install.
    if modules.isEmpty { modules = try packages(in: folders) }
    bundler.includesLayers = hasUnbuiltLayer && !context.isProduction
    if bundler.includesLayers { modules += layerPackages }
    modules += try sdk(besides: modules)
    let own: [String] = NodePackage.searchPath(from: folders[0])
    let installed: String? =
      (modules + own).map { $0 + "/.bin/esbuild" }.first(where: BuildFiles.exists) ?? ExternalCommand.locate("esbuild").first
    var product: BuildProduct = try bundler.build(
      with: try installed ?? install(["esbuild@0"]) + "/.bin/esbuild", modules: modules,
      manifest: try? NodePackage(firstOf: folders, context: context),
      isService: BuildFiles.name(recipe.file).hasPrefix("serverless."))
    if !context.isProduction {
      product.packages = modules + own.filter { !modules.contains($0) }
    } else if bundler.leavesPackagesOut || !recipe.layers.isEmpty {
      product.packages = try packages(in: folders)
      product.packages += try sdk(besides: product.packages)
    }
    return product
  }

  private func unbundled(_ source: BuildRecipe.Source, handler: NodeHandler) throws -> BuildProduct {
    let module: String = BuildFiles.absolute(handler.module, in: source.path)
    let folders: [String] = folders(above: module, of: source)
    let modules: [String] = try packages(in: folders)
    let imports: NodeImports? = context.isProduction && !recipe.hasCommand ? NodeImports(of: module) : nil
    try imports?.checkBuilt(in: modules)
    var product: BuildProduct = BuildProduct(folder: try copy(of: source, withPackageOf: handler, among: modules), packages: modules)
    guard context.isProduction, let package = try NodePackage(firstOf: folders, context: context) else { return product }
    if product.folder == nil { product.folder = try UnlinkedCode(source: source.path, package: package)?.copy(in: context) }
    // A layer's packages are often listed in `devDependencies`.
    if recipe.layers.isEmpty {
      imports?.warnings(about: package, source: source.path, product: product, isSupplied: isInRuntime).forEach(context.note)
    }
    return product
  }

  /// A copy of the code with its `node_modules`, for a handler such as `node_modules/datadog-lambda-js/dist/handler.handler`.
  /// Nil for any other handler, and if the code has that package itself.
  private func copy(of source: BuildRecipe.Source, withPackageOf handler: NodeHandler, among modules: [String]) throws -> String? {
    guard let inner = handler.module.firstMatch(of: #/^(?:\./|/var/task/)?node_modules/((?:@[^/]+/)?[^/]+)/#)?.1,
      !BuildFiles.exists("\(source.path)/node_modules/\(inner)"),
      let installed = modules.first(where: { BuildFiles.exists("\($0)/\(inner)") })
    else { return nil }
    return try context.result(of: ["with packages", source.path, installed], inputs: [source.path]) { output in
      try BuildFiles.copySource(source.path, to: output, skipping: BuildContext.generatedNames, packagesLinks: context.isProduction)
      try BuildFiles.copy(installed, to: output + "/node_modules")
      return []
    }
  }

  /// Whether a layer is absent or has only TypeScript. Warns of the latter.
  private func isUnbuilt(_ layer: BuildRecipe.Source) -> Bool {
    guard layer.method != "makefile" else { return false }
    let files: [String] = context.once(["layer files", layer.path]) {
      ((try? BuildFiles.list(layer.path, skipping: BuildContext.generatedNames))?.entries ?? []).map(\.path)
        .filter { NodeBuilder.sourceSuffixes.contains(where: $0.hasSuffix) && !$0.hasSuffix(".d.ts") && !$0.contains(".config.") }
    }
    guard !files.isEmpty, !files.contains(where: { $0.hasSuffix("js") }) else { return UnpackagedSource.isAbsent(layer.path) }
    let effect: String = context.isProduction ? "functions cannot import it" : "bundles get only what tsconfig.json maps to it"
    context.note("warning: the layer \(Shown.text(layer.id)) has only TypeScript, so \(effect); compile it")
    return true
  }

  private func folders(above file: String, of source: BuildRecipe.Source) -> [String] {
    let start: String = file.hasPrefix(source.path + "/") ? BuildFiles.parent(file) : source.path
    return BuildFiles.folders(from: start, upTo: source.path.hasPrefix(context.root + "/") ? context.root : source.path)
  }

  /// The `node_modules` folders for the first `package.json` in `folders`.
  func packages(in folders: [String], withDevelopment: Bool = false) throws -> [String] {
    try context.once(["node", String(withDevelopment)] + folders) {
      try context.tolerating { try NodePackage(firstOf: folders, context: context)?.modules(withDevelopment: withDevelopment) ?? [] } ?? []
    }
  }

  /// - Returns: a `node_modules` folder.
  func install(_ names: [String]) throws -> String {
    try context.install(names.joined(separator: " "), kind: "node", key: [NodePackage.nodeIdentity] + names) {
      try BuildFiles.write("{}", to: $0 + "/package.json")
      let versions: [String: String] = Dictionary(names.map { ($0, "*") }) { first, _ in first }
      let options: [String] = NpmOptions(settings: [], context: context).arguments(in: $0, versions: versions)
      try context.run(ExternalCommand(["npm", "install"] + options + names, in: $0))
    } + "/node_modules"
  }

  /// Lambda has version 2 of the SDK up to Node.js 16, and version 3 after that.
  private var hasVersion2: Bool { Int(recipe.runtime.dropFirst("nodejs".count).prefix(while: \.isNumber)).map { $0 <= 16 } ?? false }

  private func isInRuntime(_ package: String) -> Bool {
    hasVersion2 ? package == "aws-sdk" : package.hasPrefix("@aws-sdk/")
  }

  /// The runtime's SDK. Only the packages that the code names are installed.
  /// - Parameter modules: the folders in which the function finds packages already.
  func sdk(besides modules: [String]) throws -> [String] {
    let code: [String] = [recipe.code?.path].compactMap { $0 }
    let sources: [String] = code + recipe.layers.map(\.path)
    // A production build leaves zip files as they are. They use the SDK of the node.
    let zips: [ZippedNodeCode] = context.isProduction ? [] : sources.compactMap { ZippedNodeCode.read($0, builder: self) }
    let searched: [String] =
      modules + recipe.layers.map { $0.path + "/nodejs/node_modules" }
      + code.flatMap { context.isProduction || BuildFiles.isFile($0) ? [$0 + "/node_modules"] : NodePackage.searchPath(from: $0) }
    let named: [String] =
      sources.flatMap(sdkPackages(below:)) + zips.flatMap(\.sdkImports) + NodeBuilder.sdkPackages(in: recipe.inlineCode ?? "")
    let absent: [String] = Set(named).subtracting(zips.flatMap(\.packages)).sorted().filter { name in
      isInRuntime(name) && !searched.contains { BuildFiles.exists("\($0)/\(name)") }
    }
    return absent.isEmpty ? [] : try context.tolerating { [try install(absent.map { $0 + (hasVersion2 ? "@2" : "@3") })] } ?? []
  }

  func sdkPackages(below folder: String) -> [String] {
    context.once(["sdk", folder]) {
      let files: [String] = ((try? BuildFiles.list(folder, skipping: BuildContext.generatedNames))?.entries ?? []).map(\.path)
      return files.filter { NodeBuilder.sourceSuffixes.contains(where: $0.hasSuffix) }.flatMap {
        NodeBuilder.sdkPackages(in: BuildFiles.text("\(folder)/\($0)") ?? "")
      }
    }
  }

  /// The packages of the SDK that follow `require(`, `import(` or `from` in a source text.
  static func sdkPackages(in text: String) -> [String] {
    guard text.withCString({ strstr($0, "aws-sdk") != nil }) else { return [] }
    let pieces: [Substring] = text.utf8.split { $0 == 0x22 || $0 == 0x27 }.map { Substring($0) }
    return zip(pieces, pieces.dropFirst()).compactMap { before, name in
      guard name == "aws-sdk" || name.hasPrefix("aws-sdk/") || name.hasPrefix("@aws-sdk/"),
        name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "@/-_.".contains($0)) }),
        ["require(", "import(", "from"].contains(where: before.suffix(40).trimmingCharacters(in: .whitespacesAndNewlines).hasSuffix)
      else { return nil }
      return NodePackage.name(inImport: name)
    }
  }
}
