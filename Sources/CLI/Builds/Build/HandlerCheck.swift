// Checks that a production build of a Python or Node.js function has its handler's module.
import APIModel
import CloudFormation
import Foundation
import Functions
import Runtime

struct HandlerCheck {
  /// With one of these variables, a handler need not be where its name says.
  private static let redirections: [String] = ["AWS_LAMBDA_EXEC_WRAPPER", "PYTHONPATH", "NODE_PATH", "NODE_OPTIONS"]

  let recipe: BuildRecipe
  /// With the folders of the cache.
  let built: BuiltFunction
  /// Nil if the function lacks a value, so that its variables are unknown.
  let environment: [String: String]?

  /// The absent output of a compiler is an error. Any other absent module is a warning, because the node may supply it.
  func run(in context: BuildContext) throws {
    guard let family = LambdaRuntime(recipe.runtime)?.family, [.python, .node].contains(family), !recipe.hasCommand,
      recipe.code?.metadata["SkipBuild"] != true, let code = built.code ?? recipe.code?.path
    else { return }
    let layers: [String] = recipe.layers.map { built.layers[$0.id] ?? $0.path }
    // A zip file or a layer at AWS may have any module.
    guard recipe.remoteLayers.count == built.replacedLayers.count, ([code] + layers).allSatisfy(BuildFiles.isFolder) else { return }
    let isNode: Bool = family == .node
    let handler: String = String((built.handler ?? recipe.handler).trimmingPrefix(isNode ? "/var/task/" : ""))
    guard let environment, !isNode || !handler.hasPrefix("/"), HandlerCheck.redirections.allSatisfy({ environment[$0] == nil }) else {
      return
    }
    let module: String = isNode ? NodeHandler(handler).module : handler.split { "./".contains($0) }.dropLast().joined(separator: "/")
    let homes: [String] =
      isNode
      ? ["nodejs/node_modules", "nodejs/node\(recipe.runtime.filter(\.isNumber))/node_modules"]
      : ["python", "python/lib/\(recipe.runtime)/site-packages"]
    let own: [String] = [code] + (isNode ? [code + "/node_modules"] : [])
    let folders: [String] = own + built.packages + layers.flatMap { layer in homes.map { "\(layer)/\($0)" } }
    guard !folders.contains(where: { HandlerCheck.exists(BuildFiles.absolute(module, in: $0)) }) else { return }
    let name: String = Shown.text(recipe.logicalID)
    let place: String = built.code == nil ? Shown.text(BuildFiles.shown(code)) : "the output of its build"
    let problem: String = "\(place) has no \(Shown.text(module))\(isNode ? ".js" : ".py") for its handler"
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
