// `tidegate build`: builds the functions of a template into a folder that a node can deploy.
import APIModel
import CloudFormation
import Commands
import Config
import Foundation
import Functions
import Gateway
import Node
import Runtime

public struct BuildCommand {
  private static let partPrefix: String = "part-"

  public var template: String?
  /// By default `.tidegate/build` beside the template.
  public var output: String?
  public var project: ProjectOptions = ProjectOptions()
  public var allowsUnlocked: Bool = false
  /// The logical ids of functions that the user builds.
  public var skipped: [String] = []

  public init() {}

  /// - Returns: 0 if everything was built. Otherwise 1, and an earlier build stays as it was.
  public func run() -> Int32 {
    do {
      try build()
      return 0
    } catch {
      NodeCommands.complain("tidegate: \(error)")
      return 1
    }
  }

  private func build() throws {
    let nearFolders: [String] = [""] + BuildFiles.names(in: ".").map { $0 + "/" }
    guard let file = template ?? ProjectOptions.conventionalFile ?? TerraformModule.roots(among: nearFolders).first else {
      let absent: String? = SampleFiles.absentMarkers(in: "").first ?? DefaultSettings(in: "")?.marker
      let step: String =
        absent.map { "create \($0), which only `dev` can do without" } ?? "name one: `tidegate build path/to/template.yaml`"
      throw FunctionError("found no template in this folder; \(step)")
    }
    guard !TerraformModule.isSource(file) else {
      throw FunctionError(
        "\(file): a Terraform project packages its own functions; apply it to a node (docs/guides/terraform.md), or name a template")
    }
    guard FrameworkProject(marker: file, options: project) == nil else {
      throw FunctionError(
        "\(file): for production, package the project with its own tool: `cdk synth`, `chalice package` or `zappa package`")
    }
    guard !ProjectOptions.composeFiles.contains(BuildFiles.name(file)) else {
      throw FunctionError("\(file): each service is a stack of its own; run `tidegate build` in its folder")
    }
    var evaluated: ProjectOptions = project
    try evaluated.evaluatePrograms(
      [file], in: BuildContext(root: BuildFiles.absolute("."), sessionFolder: nil) { NodeCommands.complain($0) })
    let stack: StackDefinition = try ExpandedStack(
      evaluated.stack(template: file), region: project.region, account: ExecuteAPISettings().account
    )
    .definition
    let errors: [String] = stack.findings.filter { $0.kind == .error }.map(\.description)
    guard errors.isEmpty else { throw FunctionError(errors.joined(separator: "\n")) }
    let folder: String = BuildFiles.absolute(output ?? BuildFiles.parent(BuildFiles.absolute(file)) + BuildManifest.defaultFolder)
    if let other = BuildFiles.names(in: folder).first(where: { !BuildCommand.isOwn($0) }) {
      throw FunctionError("\(BuildFiles.shown(folder)) holds \(Shown.text(other)), which no build wrote; pass another folder with --output")
    }
    let context: BuildContext = BuildContext(root: ProjectBuilder.root(of: stack.recipes), sessionFolder: nil) { NodeCommands.complain($0) }
    // Each build removes the parts that it does not use.
    let lock: Int32 = context.waitForTurn(at: context.cache.path("outputs", key: [folder]))
    defer { close(lock) }
    var manifest: BuildManifest = BuildManifest()
    context.allowsUnlocked = allowsUnlocked
    if let unknown = skipped.first(where: { id in !stack.recipes.contains { $0.logicalID == id } }) {
      throw FunctionError("--skip: \(file) has no function with the logical id \(Shown.text(unknown))")
    }
    for recipe in stack.recipes where !skipped.contains(recipe.logicalID) {
      let name: String = Shown.text(recipe.logicalID)
      let built: BuiltFunction?
      do { built = try FunctionBuilder(recipe, context: context).build() } catch {
        throw FunctionError("\(error)" + FailureAdvice.suffix(forAbsentTool: "\(error)"))
      }
      let sources: [BuildRecipe.Source] = [built?.code == nil ? recipe.code : nil].compactMap { $0 } + recipe.layers
      if let absent = sources.first(where: { !BuildFiles.exists($0.path) }) {
        throw FunctionError("cannot build \(Shown.text(absent.id)): its code \(Shown.text(absent.path)) does not exist")
      }
      if let built {
        let function: StackDefinition.Function? = stack.functions.first { $0.logicalID == recipe.logicalID }
        try HandlerCheck(recipe: recipe, built: built, environment: function?.definition.environment).run(in: context)
        PrivateFiles.warnings(about: recipe, built: built).forEach(context.note)
        manifest.functions[recipe.logicalID] = try export(built, to: folder, context)
      } else {
        try report(unbuilt: recipe, as: name, context)
      }
    }
    let text: String = manifest.text
    try BuildFiles.write("*\n", to: folder + "/.gitignore")
    try evaluated.copyEvaluation(of: file, to: folder)
    try BuildFiles.write(text, to: folder + "/" + BuildManifest.fileName)
    for name in BuildFiles.names(in: folder) where name.hasPrefix(BuildCommand.partPrefix) && !text.contains(name) {
      BuildFiles.remove("\(folder)/\(name)")
    }
    for notice in context.notices + evaluated.warningsAboutValues(in: [stack]) { NodeCommands.complain(notice) }
    print("Built \(manifest.functions.count) of \(stack.recipes.count) functions. Name the result in tidegate.yaml:\n")
    print("stacks:\n  - template: \(JSONValue.string(file).text())\n    build: \(JSONValue.string(BuildFiles.shown(folder)).text())")
  }

  private static func isOwn(_ name: String) -> Bool {
    [".gitignore", BuildManifest.fileName, TemplateFile.evaluatedName].contains(name) || isPart(name)
  }

  static func isPart(_ name: String) -> Bool {
    let digest: Substring = name.dropFirst(partPrefix.count).prefix { $0 != "." }
    return name.hasPrefix(partPrefix) && digest.count == 24 && digest.allSatisfy(\.isHexDigit)
  }

  /// Copies a function's folders out of the cache. Each folder of packages becomes a layer, so that functions share it.
  private func export(_ built: BuiltFunction, to folder: String, _ context: BuildContext) throws -> BuiltFunction {
    func part(_ source: String, inner: (String) -> String = { _ in "" }) throws -> String {
      let state: String = source.hasPrefix(context.cache.folder + "/") ? "" : BuildFiles.fingerprint(source)
      let name: String = BuildCommand.partPrefix + context.cache.digest([source, state])
      return try context.once(["export", name]) {
        let (target, draft): (String, String) = ("\(folder)/\(name)", "\(folder)/\(name).new")
        BuildFiles.remove(draft)
        try BuildFiles.copy(source, to: draft + inner(name))
        BuildFiles.remove(target)
        try BuildFiles.attempt("write \(target)") { try FileManager.default.moveItem(atPath: draft, toPath: target) }
        return name
      }
    }
    var result: BuiltFunction = try built.mapFolders { try part($0) }
    for (index, source) in built.packages.enumerated() {
      let inner: (String) -> String = { "/packages/\($0)" + (BuildFiles.name(source) == "node_modules" ? "/node_modules" : "") }
      let name: String = try part(source, inner: inner)
      result.packageLayers.append(name)
      result.packages[index] = "/opt" + inner(name)
    }
    return result
  }

  /// A function with a `command` or an unknown runtime has no builder. That is an error if its code cannot run as it is.
  private func report(unbuilt recipe: BuildRecipe, as name: String, _ context: BuildContext) throws {
    let step: String = "build its program for this machine, then set its `code` and `command` under the stack's `functions`"
    let names: [String] = recipe.code.map { $0.metadata["SkipBuild"] == true ? [] : BuildFiles.names(in: $0.path) } ?? []
    let isSource: Bool = LambdaRuntime(recipe.runtime).map { names.contains(where: $0.isProjectFile) } ?? false
    if isSource || recipe.code == nil && recipe.runtime.isEmpty {
      throw FunctionError("cannot build \(name): \(step), and pass --skip \(name)")
    }
    context.note("warning: \(name) is not built: \(step)")
  }
}
