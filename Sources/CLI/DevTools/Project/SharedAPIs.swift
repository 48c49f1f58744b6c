// Serves the routes that several templates add to one API as that API.
import APIModel
import Builds
import CloudFormation
import Config
import Node
import Runtime

enum SharedAPIs {
  /// It ends a cycle of parents.
  private static let pathDepthMax: Int = 64

  /// Describes each API to the stacks that add routes to it, and passes those routes to the stack that creates it.
  /// - Returns: whether any API is shared.
  static func join(_ stacks: inout [ProjectStack]) throws(DefinitionFileFault) -> Bool {
    // Another mode would put the document's base path before the added routes too.
    let apis: [StackDefinition.API] = stacks.flatMap(\.definition.apis).filter { $0.basePath == .ignore }
    for (index, stack) in stacks.enumerated() {
      for api in apis where addsRoutes(stack, to: api) {
        stacks[index].settings.values[SharedAPI.valueName(of: api.id)] = SharedAPI.value(for: api, paths: resourcePaths(in: stacks))
        try stacks[index].expand()
      }
    }
    let added: [String: [AddedRoutes]] = Dictionary(grouping: stacks.flatMap(\.definition.addedRoutes), by: \.api)
    for (index, stack) in stacks.enumerated() {
      for api in stack.definition.apis {
        guard let parts = added[api.id] else { continue }
        stacks[index].settings.values[AddedRoutes.valueName(of: api.id)] = JSONValue.array(parts.map(\.json)).text()
        try stacks[index].expand()
      }
    }
    return !added.isEmpty
  }

  /// False if the user has chosen to serve the routes apart, with `--value NAME=ignore`.
  private static func addsRoutes(_ stack: ProjectStack, to api: StackDefinition.API) -> Bool {
    let name: String = StackDefinition.API.externalName(of: api.id)
    // A logical id in a nested stack begins with that stack's.
    return stack.settings.values[name] == nil && stack.definition.apis.contains { ("." + $0.logicalID).hasSuffix("." + name) }
  }

  /// By resource id, without the first slash.
  private static func resourcePaths(in stacks: [ProjectStack]) -> JSONValue {
    let parts: [String: (parent: String, part: String)] = stacks.reduce(into: [:]) { $0.merge($1.inventory.pathParts) { $1 } }
    let paths: [String: String] = parts.mapValues { last in
      sequence(first: last) { parts[$0.parent] }.prefix(pathDepthMax).map(\.part).reversed().joined(separator: "/")
    }
    return JSONValue(texts: paths)
  }
}
