// Checks that a production build of a Python or Node.js function has its handler's module.
import APIModel
import CloudFormation
import Foundation
import Functions
import Runtime

struct HandlerCheck {
  let recipe: BuildRecipe
  /// With the folders of the cache.
  let built: BuiltFunction

  /// The absent output of a compiler is an error. Any other absent module is a warning, because a wrapper may supply it.
  func run(in context: BuildContext) throws {
    guard let family = LambdaRuntime(recipe.runtime)?.family, [.python, .node].contains(family), !recipe.hasCommand,
      recipe.code?.metadata["SkipBuild"] != true, let code = built.code ?? recipe.code?.path
    else { return }
    let layers: [String] = recipe.layers.map { built.layers[$0.id] ?? $0.path }
    // A zip file or a layer at AWS may have any module.
    guard recipe.remoteLayers.count == built.replacedLayers.count, ([code] + layers).allSatisfy(BuildFiles.isFolder) else { return }
    let handler: String = built.handler ?? recipe.handler
    let isNode: Bool = family == .node
    let module: String = isNode ? NodeHandler(handler).module : handler.split { "./".contains($0) }.dropLast().joined(separator: "/")
    let homes: [String] =
      isNode
      ? ["nodejs/node_modules", "nodejs/node\(recipe.runtime.filter(\.isNumber))/node_modules"]
      : ["python", "python/lib/\(recipe.runtime)/site-packages"]
    let own: [String] = [code] + (isNode ? [code + "/node_modules"] : [])
    let folders: [String] = own + built.packages + layers.flatMap { layer in homes.map { "\(layer)/\($0)" } }
    let isInLayer: Bool = handler.hasPrefix("/opt/") && !layers.isEmpty
    guard !isInLayer, !folders.contains(where: { HandlerCheck.exists(BuildFiles.absolute(module, in: $0)) }) else { return }
    let name: String = Shown.text(recipe.logicalID)
    let problem: String = "\(Shown.text(BuildFiles.shown(code))) has no \(Shown.text(module))\(isNode ? ".js" : ".py") for its handler"
    if isNode, Bundler.isOutput(module) {
      throw FunctionError("cannot build \(name): \(problem); run the project's build first, correct the handler, or pass --skip \(name)")
    }
    context.note("warning: \(name) cannot start, because \(problem); correct the handler or the code's folder")
  }

  /// A module is a folder, or a file with a suffix such as `.mjs` or `.cpython-312-x86_64-linux-gnu.so`.
  private static func exists(_ module: String) -> Bool {
    let name: String = BuildFiles.name(module)
    return BuildFiles.names(in: BuildFiles.parent(module)).contains { entry in
      entry == name || entry.hasPrefix(name + ".") && [".js", ".mjs", ".cjs", ".py", ".pyc", ".so"].contains(where: entry.hasSuffix)
    }
  }
}
