// Owns the reading of `paths`: into the resources of a REST API, or into the routes of an HTTP API.
import APIModel
import Runtime

extension DefinitionImporter {
  /// One operation's place in the API.
  struct OperationPlace {
    let method: RouteMethod
    let path: String
    /// The names of the path's parameters.
    let pathParameters: [String]
    /// The name of the parameter that is the last part, where it is not greedy.
    var lastParameter: String?
    /// Of an HTTP API's `$default`.
    var isDefault = false
    /// Whether some of the operation's parameters are in a file that is missing.
    var hasUnknownParameters: Bool = false

    /// For messages, for example `GET /pets`.
    var text: String { isDefault ? "$default" : "\(method.text) \(path)" }
  }

  /// The members of a path that are operations. TRACE is none of API Gateway's methods.
  private static let methods: [(name: String, method: RouteMethod)] = [
    ("get", .get), ("head", .head), ("post", .post), ("put", .put), ("patch", .patch), ("delete", .delete), ("options", .options),
    (AWSExtension.anyMethod, .any),
  ]

  /// A member of `paths`.
  private struct PathItem {
    let node: DocumentNode
    /// With a leading slash.
    let path: String
    var parameters: DocumentNode?
    var operations: [(RouteMethod, DocumentNode)] = []
    /// The missing values that all of its operations depend on.
    var missing: [String] = []
    var isStandIn: Bool = false
  }

  private mutating func readPaths(_ node: DocumentNode) -> [PathItem] {
    var items: [PathItem] = []
    for (name, element) in members(node, "the paths") {
      if name.lowercased().hasPrefix("x-") {
        report(unknown: name, element, ObjectRules("the paths", ""))
        continue
      }
      if !name.hasPrefix("/"), name != "$default", !MissingValue.occurs(in: name) {
        warn(element, "a path begins with a slash; this one is read as /\(Shown.text(name))")
      }
      var item = PathItem(node: element, path: name.hasPrefix("/") ? name : "/" + name)
      let names = collectingMissing { $0.readPath(&item) }
      item.missing = names
      if !names.isEmpty, item.operations.isEmpty { (item.operations, item.isStandIn) = ([(.any, element.nothing)], true) }
      items.append(item)
    }
    return items
  }

  private mutating func readPath(_ item: inout PathItem) {
    let node = item.node
    if node.value == .null { return warn(node, "the path has no operations") }
    guard let target = resolved(node, "path"), let fields = fields(target, .path) else { return }
    if let trace = fields["trace"] { warn(trace, "API Gateway has no method TRACE; the operation is ignored") }
    ignoreSiblings(ofReference: node)
    item.parameters = fields["parameters"]
    item.operations = DefinitionImporter.methods.compactMap { name, method in fields[name].map { (method, $0) } }
  }

  private mutating func readOperation(
    _ node: DocumentNode, _ place: OperationPlace, of item: PathItem, basePath: String
  ) -> APIDefinition.Operation {
    var operation = APIDefinition.Operation()
    let own = collectingMissing { operation = $0.readOperation(node, place, shared: item.parameters) }
    operation.missingValues = MissingValue.names(in: basePath + item.path) + item.missing + own
    operation.isStandIn = item.isStandIn
    return operation
  }

  // MARK: REST

  mutating func readResources(_ node: DocumentNode, basePath: String) {
    var tree = ResourceTree(limits: limits)
    for item in readPaths(node) {
      let path = item.path
      let parts: [APIDefinition.PathPart]
      let number: Int
      do throws(PathRefusal) {
        parts = try ResourceTree.parts(DefinitionImporter.joined(basePath, path), limits)
        number = try tree.insert(parts)
      } catch {
        refuse(item.node, error.reason + PathRefusal.step(for: path))
        continue
      }
      if path.count > 1, path.hasSuffix("/") { note(item.node, "the slash at the end of the path makes no difference to a REST API") }
      let resource = APIDefinition.Resource(segments: parts, parent: nil)
      for (method, operation) in item.operations {
        var place = OperationPlace(method: method, path: resource.path, pathParameters: parts.compactMap(\.parameterName))
        if case .parameter(let name)? = parts.last { place.lastParameter = name }
        let read = readOperation(operation, place, of: item, basePath: basePath)
        if !tree.add(APIDefinition.Method(method: method, operation: read), to: number) {
          fail(operation, "\(place.text) appears twice in the document; remove one")
        }
      }
    }
    definition.resources = tree.resources()
  }

  private static func joined(_ basePath: String, _ path: String) -> String {
    listable(path: basePath.isEmpty ? path : path == "/" ? basePath : basePath + path)
  }

  // MARK: WebSocket

  /// Each path is a slash and a route key. No request is matched by path, so the routes only need distinct segments.
  mutating func readWebSocketRoutes(_ node: DocumentNode) {
    for item in readPaths(node).prefix(limits.pathsMax + 1) {
      let key = DefinitionImporter.listable(path: String(item.path.dropFirst()))
      if let reason = WebSocketDefinition.refusal(ofRouteKey: key) { refuse(item.node, reason) }
      if definition.routes.count == limits.pathsMax { refuse(item.node, "the API has more than \(limits.pathsMax) routes") }
      guard item.operations.count == 1, let (method, operation) = item.operations.first, method == .any else {
        refuse(item.node, "a WebSocket route has exactly one operation, \(AWSExtension.anyMethod)")
        continue
      }
      let read = readOperation(operation, OperationPlace(method: .any, path: item.path, pathParameters: []), of: item, basePath: "")
      let routeKey = RouteKey(text: key, segments: [.literal("\(definition.routes.count)")], isDefault: false)
      definition.routes.append(APIDefinition.Route(key: routeKey, operation: read))
    }
  }

  // MARK: HTTP

  mutating func readRoutes(_ node: DocumentNode, basePath: String) {
    var routes: [APIDefinition.Route] = []
    var shapes: Set<[RouteKey.Segment]> = []
    for item in readPaths(node) {
      var path = item.path
      if path.count > 1, path.hasSuffix("/") {
        path.removeLast()
        warn(item.node, "a route of an HTTP API cannot end in a slash; this one is read as \(Shown.text(path))")
      }
      for (method, operation) in item.operations {
        guard let key = routeKey(path, basePath, method, operation) else { continue }
        let place = OperationPlace(
          method: method, path: DefinitionImporter.joined(basePath, path), pathParameters: key.segments.compactMap(\.parameterName),
          isDefault: key.isDefault)
        let read = readOperation(operation, place, of: item, basePath: basePath)
        if !shapes.insert(key.shape).inserted { fail(operation, "another route matches the same requests as \(place.text); remove one") }
        if routes.count == limits.pathsMax { fail(operation, "the API has more than \(limits.pathsMax) routes") }
        if routes.count < limits.pathsMax { routes.append(APIDefinition.Route(key: key, operation: read)) }
      }
    }
    definition.routes = routes.sorted { $0.key.comesBefore($1.key) }
  }

  private mutating func routeKey(_ path: String, _ basePath: String, _ method: RouteMethod, _ operation: DocumentNode) -> RouteKey? {
    let mark = operation.value["isDefaultRoute"].map { DocumentNode(value: $0, pointer: operation.pointer.appending("isDefaultRoute")) }
    let isDefault = flag(mark, "isDefaultRoute") ?? (path == "/$default" && method == .any)
    if let mark, method != .any, isDefault { fail(mark, "only \(AWSExtension.anyMethod) can be the default route") }
    let text = isDefault && method == .any ? "$default" : "\(method.text) \(DefinitionImporter.joined(basePath, path))"
    var bounds = RouteLimits()
    bounds.keyBytesMax = limits.pathBytesMax
    do throws(RouteKeyError) {
      return try RouteKey(text, limits: bounds)
    } catch {
      fail(operation, error.description + PathRefusal.step(for: path))
      return nil
    }
  }
}

extension RouteKey {
  /// Equal for keys that take the same requests: names of parameters do not count.
  var shape: [Segment] {
    [.literal(isDefault ? "$default" : method.text)]
      + segments.map { segment in
        switch segment {
        case .literal: segment
        case .parameter: .parameter("")
        case .greedy: .greedy("")
        }
      }
  }

  /// By path, then method, `$default` last.
  func comesBefore(_ other: RouteKey) -> Bool {
    if isDefault != other.isDefault { return other.isDefault }
    for (mine, theirs) in zip(segments, other.segments) where mine != theirs { return mine.text < theirs.text }
    return (segments.count, method.rawValue) < (other.segments.count, other.method.rawValue)
  }
}
