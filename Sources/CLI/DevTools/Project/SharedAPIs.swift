// Serves the routes that several templates add to one API as that API.
import APIModel
import Builds
import CloudFormation
import Config
import Node
import Runtime

/// Routes that cannot join their API stay apart, and respond with 501 like those of an API outside the project.
struct SharedAPIs {
  /// It ends a cycle of parents.
  private static let pathDepthMax: Int = 64

  /// The stacks before any route has moved.
  private let separate: [ProjectStack]
  private(set) var warnings: [String] = []

  init(_ stacks: [ProjectStack]) { separate = stacks }

  /// Describes each API to the stacks that add routes to it. Resolve their values afterwards.
  /// - Returns: whether any API is shared.
  mutating func describe(to stacks: inout [ProjectStack]) throws(DefinitionFileFault) -> Bool {
    // Another mode would put the document's base path before the added routes too.
    for api in separate.flatMap(\.definition.apis) where api.basePath == .ignore {
      for (index, stack) in separate.enumerated() where canMoveRoutes(of: stack, to: api) {
        try stacks[index].share(SharedAPI.valueName(of: api.id), SharedAPI.value(for: api, paths: resourcePaths))
      }
    }
    return stacks.contains { !$0.definition.addedRoutes.isEmpty }
  }

  /// Passes the added routes to the stacks that create their APIs. Resolve their values afterwards.
  mutating func moveRoutes(in stacks: inout [ProjectStack]) throws(DefinitionFileFault) {
    let added: [String: [AddedRoutes]] = Dictionary(grouping: stacks.flatMap(\.definition.addedRoutes), by: \.api)
    for (index, stack) in separate.enumerated() {
      for api in stack.definition.apis {
        guard let parts = added[api.id] else { continue }
        try stacks[index].share(AddedRoutes.valueName(of: api.id), JSONValue.array(parts.map(\.json)).text())
        guard let error = stacks[index].definition.apis.first(where: { $0.id == api.id }).flatMap(SharedAPIs.error) else { continue }
        warnings.append("no API is shared between stacks, because \(Shown.text(api.name)) would be invalid: \(error)")
        return stacks = separate
      }
    }
  }

  private static func error(in api: StackDefinition.API) -> String? {
    DefinitionFile.imported(api.document, api.kind, .ignore).errors.first?.message
  }

  private mutating func canMoveRoutes(of stack: ProjectStack, to api: StackDefinition.API) -> Bool {
    let name: String = StackDefinition.API.externalName(of: api.id)
    // A logical id in a nested stack begins with that stack's.
    guard let part = stack.definition.apis.first(where: { ("." + $0.logicalID).hasSuffix("." + name) }) else { return false }
    // The user has chosen to serve the routes apart, with `--value NAME=ignore`.
    guard stack.settings.values[name] == nil else { return false }
    // In another stack's API, such a name would select the wrong handler or authorizer.
    var seen: Set<String> = []
    let called: [String] = separate.flatMap { $0.expanded.functions(of: part) }.map(\.definition.name)
    guard let repeated = called.first(where: { !seen.insert($0).inserted }) else { return true }
    let file: String = Shown.text(stack.settings.template)
    warnings.append("the routes and stage settings of \(file) join their API once \(Shown.text(repeated)) has a unique name")
    return false
  }

  /// By resource id, without the first slash.
  private var resourcePaths: JSONValue {
    let parts: [String: (parent: String, part: String)] = separate.reduce(into: [:]) { $0.merge($1.inventory.pathParts) { $1 } }
    let paths: [String: String] = parts.mapValues { last in
      sequence(first: last) { parts[$0.parent] }.prefix(SharedAPIs.pathDepthMax).map(\.part).reversed().joined(separator: "/")
    }
    return JSONValue(texts: paths)
  }
}
