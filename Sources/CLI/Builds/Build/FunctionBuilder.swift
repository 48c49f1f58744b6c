// Decides how a function and its layers are built, and combines the results.
import APIModel
import CloudFormation
import Foundation
import Functions
import Runtime

/// What building one folder gives.
struct BuildProduct {
  /// Nil if the source is used as it is.
  var folder: String?
  var handler: String?
  /// Folders for the module search path.
  var packages: [String] = []
  /// Those of `packages` that hold a web adapter and its newest dependencies.
  var adapter: [String] = []
}

struct FunctionBuilder {
  private let recipe: BuildRecipe
  private let context: BuildContext

  private var runtime: LambdaRuntime? { LambdaRuntime(recipe.runtime) }
  private var isPython: Bool { runtime?.family == .python }
  private var isNode: Bool { runtime?.family == .node }
  private var isProgram: Bool { !recipe.hasCommand && [.go, .custom].contains(runtime?.family) }
  private var python: PythonBuilder { PythonBuilder(runtime: recipe.runtime, context: context) }
  private var node: NodeBuilder { NodeBuilder(recipe: recipe, context: context) }
  private var toolchain: (any ToolchainBuilder)? {
    guard let runtime, !recipe.hasCommand else { return nil }
    switch runtime.family {
    case .java: return JavaBuilder(runtime: runtime, recipe: recipe, context: context)
    case .dotnet: return DotnetBuilder(runtime: runtime, recipe: recipe, context: context)
    case .ruby: return RubyBuilder(runtime: runtime, recipe: recipe, context: context)
    case .node, .python, .go, .custom: return nil
    }
  }

  init(_ given: BuildRecipe, context: BuildContext) {
    var recipe: BuildRecipe = given
    recipe.code?.path = BuildFiles.absolute(given.code?.path ?? "")
    for index in recipe.layers.indices { recipe.layers[index].path = BuildFiles.absolute(given.layers[index].path) }
    (self.recipe, self.context) = (recipe, context)
  }

  /// Nil for a function that Tidegate has no builder for.
  func build() throws -> BuiltFunction? {
    if let image = recipe.image { return try ImageBuilder(recipe: recipe, context: context).build(image) }
    if recipe.runtime == "python2.7", !recipe.hasCommand, !context.isProduction { return try buildForPython3() }
    guard isPython || isNode || isProgram || toolchain != nil || recipe.code?.method == "makefile" else { return nil }
    if isPython, let code = recipe.code, isUnpackaged(code),
      case let zappa?? = try context.tolerating({ try ZappaGenerator.recipe(replacing: recipe, in: context) })
    {
      context.inputs.insert(code.path)
      var built: BuiltFunction? = try build(as: zappa)
      built?.code = zappa.code?.path
      built?.handler = zappa.handler
      return built
    }
    if isNode, let code = recipe.code, let source = try nodeSource(replacing: code) {
      var fromSource: BuildRecipe = recipe
      fromSource.code = source
      var built: BuiltFunction? = try build(as: fromSource)
      if built?.code == nil { built?.code = source.path }
      return built
    }
    var built: BuiltFunction = BuiltFunction(signature: recipe.signature)
    for layer in recipe.layers {
      let product: BuildProduct = try replacement(for: layer) ?? product(of: layer, runsUnbuilt: true) { try buildLayer(layer) }
      built.layers[layer.id] = product.folder
      // A later layer overwrites an earlier one, and the function's own packages come before both.
      built.packages = product.packages + built.packages
    }
    var adapter: [String] = []
    if var code = recipe.code {
      let source: String? =
        try isPython && isUnpackaged(code)
        ? UnpackagedSource(context: context).folder(of: code, handler: recipe.handler) : folder(forFile: code.path)
      code.path = source ?? code.path
      let hasPackages: Bool = built.packages.contains { $0.hasPrefix(context.cache.folder + "/") }
      let product: BuildProduct = try product(of: code, runsUnbuilt: hasHandler(in: code.path)) {
        if isPython {
          let plain: BuildProduct = try python.function(code, handler: recipe.handler, searchesParents: !hasPackages)
          adapter = plain.adapter
          return try BundledSource(source: code, builder: python).adding(to: plain, handler: recipe.handler)
        }
        if let toolchain { return try toolchain.function(code) }
        if isNode { return try node.function(code, layerPackages: built.packages) }
        return try ProgramBuilder(source: code, recipe: recipe, context: context).build()
      }
      (built.code, built.handler, built.packages) = (product.folder ?? source, product.handler, product.packages + built.packages)
      if isPython, BuildFiles.name(recipe.file).hasPrefix("serverless.") { built.packages += try python.dashboardPackages(for: code.path) }
    }
    if let toolchain, let code = built.code ?? recipe.code?.path, BuildFiles.exists(code) {
      built.packages += try toolchain.runtimePackages(for: built)
      built.startsOnDemand = context.isProduction ? nil : true
    }
    try replacePublicLayers(in: &built)
    if isNode, built.handler == nil { built.packages += try node.sdk(besides: built.packages) }
    let external: [String] = try recipe.code.map { try ExternalFolders(code: $0, context: context).packages() } ?? []
    built.packages += external
    if isPython, !context.isProduction {
      let listed: [String] = try packagesListedElsewhere(for: built)
      // An old Flask needs the Werkzeug that was installed with it.
      if !listed.isEmpty { built.packages = built.packages.filter { !adapter.contains($0) } + listed + adapter }
    }
    if isPython { built.packages = try RequirementsRepair(context: context).reconcile(built.packages, install: python.install) }
    if isPython { try python.selectInterpreter(hasPackages: built.packages != external) }
    let own: [String] = built.packages.filter { !$0.hasPrefix(context.cache.folder + "/") && BuildFiles.name($0) != "site-packages" }
    let edited: [String] = own.flatMap { BuildFiles.name($0) == "node_modules" ? NodePackage.installationRecords(in: $0) : [$0] }
    context.inputs.formUnion(edited)
    if !edited.isEmpty, !context.isProduction { built.revision = edited.map { BuildFiles.fingerprint($0) }.joined() }
    return built
  }

  private func nodeSource(replacing code: BuildRecipe.Source) throws -> BuildRecipe.Source? {
    guard code.metadata["SkipBuild"] != true else { return nil }
    if !recipe.hasCommand, let entry = try WebpackEntry.source(replacing: code, NodeHandler(recipe.handler), context) { return entry }
    guard isUnpackaged(code) else { return nil }
    var source: BuildRecipe.Source = code
    source.path =
      UnpackagedSource(context: context, suffixes: NodeBuilder.sourceSuffixes).folder(of: code, handler: recipe.handler) ?? code.path
    return source == code ? nil : source
  }

  private func replacement(for layer: BuildRecipe.Source) throws -> BuildProduct? {
    guard isUnpackaged(layer), layer.metadata["IsGiven"] != true else { return nil }
    let unpackaged: UnpackagedSource = UnpackagedSource(context: context)
    if isPython { return try unpackaged.layer(layer, isOnly: recipe.layers.count == 1, builder: python) }
    return try isNode ? unpackaged.layer(layer, builder: node) : nil
  }

  /// None for a function with a zip file, which may have any package.
  private func packagesListedElsewhere(for built: BuiltFunction) throws -> [String] {
    let layers: [String] = recipe.layers.map { built.layers[$0.id] ?? $0.path }
    guard let code = built.code ?? recipe.code?.path, ([code] + layers).allSatisfy(BuildFiles.isFolder),
      recipe.code?.metadata["SkipBuild"] != true
    else { return [] }
    let folders: [String] = layers.flatMap { ["\($0)/python", "\($0)/python/lib/\(recipe.runtime)/site-packages"] }
    return try libraries(replacing: code, isCode: true)
      + built.packages.flatMap { try ForeignWheels(builder: python).installedCopies(hiddenBy: code, in: $0) }
      + SharedModules(builder: python).packages(for: code, besides: built.packages + folders)
  }

  private func libraries(replacing folder: String, isCode: Bool) throws -> [String] {
    try context.once(["foreign", recipe.runtime, folder, String(isCode)]) { () -> [String] in
      try context.tolerating { try ForeignWheels(builder: python).replacements(in: folder, isCode: isCode) } ?? []
    }
  }

  /// Lambda's runtime client needs Python 3.7. `tidegate_own_code.py` converts the modules as they load.
  private func buildForPython3() throws -> BuiltFunction? {
    let step: String = "convert them with `2to3 -w` before you deploy, and write `//` for the division of integers"
    context.note("warning: Lambda has retired python2.7, so its functions run on Python 3; \(step)")
    var newer: BuildRecipe = recipe
    newer.runtime = "python3.7"
    return try build(as: newer)
  }

  private func build(as other: BuildRecipe) throws -> BuiltFunction? {
    guard var built = try FunctionBuilder(other, context: context).build() else { return nil }
    built.signature = recipe.signature
    built.runtime = built.runtime ?? other.runtime
    return built
  }

  /// `sam package` accepts one source file as a function's code.
  private func folder(forFile path: String) throws -> String? {
    guard [".py", ".js", ".mjs"].contains(where: { path.hasSuffix($0) }), BuildFiles.isFile(path) else { return nil }
    return try context.result(of: ["single file", path], inputs: [path]) { output in
      try BuildFiles.copy(path, to: output + "/" + BuildFiles.name(path))
      return []
    }
  }

  /// Whether the output of `sam build` lacks a Python file of its source, as a committed copy may.
  private func isPartialBuild(_ source: BuildRecipe.Source) -> Bool {
    guard isPython, source.method != "makefile", let output = source.samOutput else { return false }
    let built: [String] = BuildFiles.names(in: output) + BuildFiles.names(in: output + "/python")
    return BuildFiles.names(in: source.path).contains { $0.hasSuffix(".py") && !built.contains($0) }
  }

  private func isUnpackaged(_ source: BuildRecipe.Source) -> Bool {
    !context.isProduction && source.samOutput == nil && source.method != "makefile" && UnpackagedSource.isAbsent(source.path)
  }

  /// - Parameter runsUnbuilt: whether `dev` can use the source as it is if the build fails.
  private func product(of source: BuildRecipe.Source, runsUnbuilt: Bool, _ build: () throws -> BuildProduct) throws -> BuildProduct {
    let samOutput: String? = context.isProduction || isPartialBuild(source) ? nil : source.samOutput.map { BuildFiles.absolute($0) }
    context.inputs.insert(source.path)
    let home: String = BuildFiles.parent(BuildFiles.absolute(recipe.file))
    if let samOutput, BuildFiles.lastEdit(in: samOutput) >= lastEdit(to: source, orBelow: home) {
      context.inputs.insert(home)
      context.note(
        "\(Shown.text(source.id)) runs from \(BuildFiles.shown(samOutput)), the output of `sam build`, until the project is edited")
      return BuildProduct(folder: samOutput)
    }
    // The source of a program may be elsewhere, and its builder also runs its makefile.
    let isCompiled: Bool = isProgram && source == recipe.code
    let mayBeOutput: Bool = toolchain?.runtime.row.isCompiled == true
    guard isCompiled || mayBeOutput || BuildFiles.isFolder(source.path), source.metadata["SkipBuild"] != true else { return BuildProduct() }
    do {
      guard source.method == "makefile", !isCompiled else { return try build() }
      return try MakefileBuilder(source: source, template: recipe.file, context: context).build(python: isPython ? python.interpreter : nil)
    } catch {
      let message: String = "cannot build \(Shown.text(source.id)): \(error)"
      guard !context.isProduction, runsUnbuilt || samOutput != nil else { throw FunctionError(message) }
      let step: String = FailureAdvice.suffix(forAbsentTool: "\(error)")
      context.note("warning: \(message)\(step); it runs from \(BuildFiles.shown(samOutput ?? source.path)) without this build")
      return BuildProduct(folder: samOutput)
    }
  }

  /// A build also depends on the template, and often on shared code beside it.
  private func lastEdit(to source: BuildRecipe.Source, orBelow home: String) -> Double {
    max(BuildFiles.lastEdit(in: source.path, countsRemovals: true), context.once(["last edit", home]) { BuildFiles.lastEdit(in: home) })
  }

  private func hasHandler(in folder: String) -> Bool {
    if isPython, !recipe.hasCommand, recipe.code?.method == "makefile" {
      let module: String = recipe.handler.split { "./".contains($0) }.dropLast().joined(separator: "/")
      return [module + ".py", module, "src/\(module).py"].contains { BuildFiles.exists("\(folder)/\($0)") }
    }
    if isPython || recipe.hasCommand || runtime?.family == .ruby { return true }
    if toolchain != nil { return BuildFiles.isFile(folder) }
    let files: [String] =
      isNode
      ? [".js", ".mjs", ".cjs"].map { NodeHandler(recipe.handler).module + $0 } : [recipe.runtime == "go1.x" ? recipe.handler : "bootstrap"]
    return files.map { "\(folder)/\($0)" }.contains { BuildFiles.isFile($0) && (isNode || ProgramFile.obstacle(of: $0) == nil) }
  }

  /// With a `BuildMethod`, the layer's own files belong in `python` or `nodejs`, where `sam build` puts them.
  private func buildLayer(_ layer: BuildRecipe.Source) throws -> BuildProduct {
    if let toolchain, LambdaRuntime(layer.method)?.family == toolchain.runtime.family { return try toolchain.layer(layer) }
    let home: String = isPython ? "python" : "nodejs"
    guard isPython || isNode, layer.method?.hasPrefix(home) != false else {
      if let method = layer.method { throw FunctionError("the BuildMethod \(Shown.text(method)) is not supported here; run `sam build`") }
      return BuildProduct()
    }
    let folders: [String] = [layer.path, layer.path + "/" + home]
    let list: String? = layer.property("RequirementsFile")?.stringValue
    var product: BuildProduct = BuildProduct(
      packages: try isPython ? python.packages(in: folders, fileName: list) : node.packages(in: folders))
    if isPython, !context.isProduction {
      product.packages += (layer.property("PackageFolders")?.arrayValue ?? []).compactMap(\.stringValue)
      let hasSource: Bool = BuildFiles.names(in: layer.path).contains { $0.hasSuffix(".py") || $0 == "requirements.txt" }
      if layer.metadata["IsGiven"] == true, hasSource, !BuildFiles.isFolder(folders[1]) {
        context.note("warning: the layer \(Shown.text(BuildFiles.shown(layer.path))) has no folder `python`, so it is used as that folder")
        product.packages.append(layer.path)
      }
      product.packages += try libraries(replacing: layer.path, isCode: false)
      product = try BundledSource(source: layer, builder: python).adding(to: product, handler: nil)
    }
    if layer.method != nil, !BuildFiles.isFolder(folders[1]) {
      product.folder = try context.result(of: ["layer", layer.path, home], inputs: [layer.path]) {
        try BuildFiles.copySource(
          layer.path, to: $0 + "/" + home, skipping: product.packages.isEmpty ? [] : ["node_modules"],
          packagesLinks: context.isProduction)
        return []
      }
    }
    return product
  }

  private func replacePublicLayers(in built: inout BuiltFunction) throws {
    for arn in recipe.remoteLayers.reversed() {
      let names: [String] = isPython ? PublicLayers.pythonPackages(for: arn) : isNode ? PublicLayers.nodePackages(for: arn) : []
      guard !names.isEmpty, let folder = try context.tolerating({ isPython ? try python.install(names) : try node.install(names) })
      else { continue }
      built.packages.append(folder)
      built.replacedLayers.append(BuildRecipe.layerName(arn))
      context.note("The layer \(Shown.text(BuildRecipe.layerName(arn))) is replaced with \(names.joined(separator: " "))")
    }
  }
}
