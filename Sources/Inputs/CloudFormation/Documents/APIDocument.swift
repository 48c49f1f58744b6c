// An OpenAPI document under construction, in the dialect of the body that it starts from.
import Runtime

/// Collects the operations, models and security schemes of one API.
struct APIDocument {
  static let anyMethod: String = "x-amazon-apigateway-any-method"
  static let integration: String = "x-amazon-apigateway-integration"
  static let methods: [String] = ["get", "head", "post", "put", "patch", "delete", "options", anyMethod]
  static let defaultPath: String = "/$default"

  /// Everything but the paths, models and security schemes. Its doubts block every operation.
  var root: Node
  var paths: OrderedMap<Node>
  var models: OrderedMap<Node>
  var schemes: OrderedMap<Node>
  var validators: OrderedMap<Node>
  let isSwagger: Bool

  /// - Parameter body: the user's document, or null.
  init(body: Node, title: String, at origin: Origin?) {
    root = body.isMap ? body : Node(.map([]), at: origin)
    if !body.isMap { root.doubts += body.unresolved }
    if root["swagger"].isNull, root["openapi"].isNull, root.members.isEmpty || !root.doubts.isEmpty { root["openapi"] = "3.0.1" }
    if root["info"]["title"].knownText == nil { root["info"]["title"] = Node(title) }
    isSwagger = !root["swagger"].isNull
    paths = OrderedMap(root["paths"].members.map { ($0.name == "$default" ? APIDocument.defaultPath : $0.name, $0.value) })
    // SAM moves Swagger's sections to their place in an OpenAPI 3 document.
    let schemeSections: [Node] = [root["securityDefinitions"], root["components"]["securitySchemes"]]
    let modelSections: [Node] = [root["definitions"], root["components"]["schemas"]]
    let validatorSection: Node = root["x-amazon-apigateway-request-validators"]
    schemes = OrderedMap(schemeSections.flatMap(\.members))
    models = OrderedMap(modelSections.flatMap(\.members))
    validators = OrderedMap(validatorSection.members)
    for section in schemeSections + modelSections + [validatorSection, root["paths"]] {
      root.doubts += section.isMap ? section.doubts : section.unresolved
    }
  }

  /// The finished tree.
  var tree: Node {
    func section(_ map: OrderedMap<Node>) -> Node { map.entries.isEmpty ? .null : Node(.map(map.entries)) }
    var tree: Node = root
    if root["paths"].isMap || root["paths"].isNull || !root["paths"].unresolved.isEmpty {
      tree["paths"] = Node(.map(paths.entries), at: root["paths"].origin)
    }
    tree["x-amazon-apigateway-request-validators"] = section(validators)
    tree["securityDefinitions"] = isSwagger ? section(schemes) : .null
    tree["definitions"] = isSwagger ? section(models) : .null
    guard !isSwagger else { return tree }
    var components: Node = root["components"].or(.null)
    components["securitySchemes"] = section(schemes)
    components["schemas"] = section(models)
    tree["components"] = components
    return tree
  }

  /// The member of a path item for an HTTP method, or nil if API Gateway has no such method.
  static func member(forMethod method: String) -> String? {
    let name: String = method.lowercased()
    return name == "any" || name == "*" ? anyMethod : methods.contains(name) ? name : nil
  }

  /// The operation with the names of AWS's extensions in lower case. The importer takes them in any case.
  static func withLowercaseExtensions(_ operation: Node) -> Node {
    guard operation.isMap else { return operation }
    var result: Node = operation
    result.content = .map(
      operation.members.map { ($0.name.lowercased().hasPrefix("x-amazon-") ? $0.name.lowercased() : $0.name, $0.value) })
    return result
  }

  /// Spells methods and extensions in one way, so that a default protection finds every operation.
  mutating func normalizeOperations() {
    for (path, item) in paths.entries where item.isMap { paths.set(path, APIDocument.normalized(item)) }
  }

  static func normalized(_ item: Node) -> Node {
    var normal: Node = item
    normal.content = .map(item.members.map { (member(forMethod: $0.name) ?? $0.name, withLowercaseExtensions($0.value)) })
    return normal
  }

  static func method(ofMember member: String) -> String { member == anyMethod ? "ANY" : member.uppercased() }

  static func routeKey(_ path: String, _ member: String) -> String {
    path == defaultPath ? "$default" : "\(method(ofMember: member)) \(withoutTrailingSlash(path))"
  }

  static func withoutTrailingSlash(_ path: String) -> String { path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path }

  subscript(path: String, member: String) -> Node {
    get { paths[path]?[member] ?? .null }
    set {
      var item: Node = paths[path] ?? Node(.map([]), at: newValue.origin)
      item[member] = newValue
      paths.set(path, item)
    }
  }

  /// The places of all operations.
  var operations: [(path: String, member: String)] {
    paths.entries.flatMap { path, item in item.members.filter { APIDocument.methods.contains($0.name) }.map { (path, $0.name) } }
  }

  var routeKeys: Set<String> { Set(operations.map { APIDocument.routeKey($0.path, $0.member) }) }

  // MARK: Parts of operations

  var modelPrefix: String { isSwagger ? "#/definitions/" : "#/components/schemas/" }

  /// Adds a model. Its references to other models are rewritten for this document.
  mutating func addModel(_ name: String, _ schema: Node) { models.set(name, rewritingReferences(in: schema)) }

  private func rewritingReferences(in schema: Node) -> Node {
    schema.mapChildren { name, child in
      guard name == "$ref", let target = child.string else { return rewritingReferences(in: child) }
      let remote: String? = target.includes("/restapis/") ? target.parts(separatedBy: "/models/").dropFirst().first : nil
      // An OpenAPI 3 document has no `definitions`, so such a reference is the schema's own unless it names a model.
      let local: String? = target.after("#/definitions/").flatMap { models[$0] == nil ? nil : $0 } ?? target.after("#/components/schemas/")
      return (remote ?? local).map { Node(modelPrefix + $0, at: child.origin) } ?? child
    }
  }

  /// Declares a parameter, given as `method.request.LOCATION.NAME`.
  /// - Returns: false if the expression has another form.
  func declare(_ expression: String, required: Bool, in operation: inout Node, at origin: Origin?) -> Bool {
    let parts: [String] = expression.after("method.request.")?.parts(separatedBy: ".") ?? []
    let places: [String: String] = [
      "querystring": "query", "multivaluequerystring": "query", "header": "header", "multivalueheader": "header", "path": "path",
    ]
    guard parts.count > 1, let place = places[parts[0]] else { return false }
    let name: String = parts.dropFirst().joined(separator: ".")
    var parameter: Node = ["name": Node(name), "in": Node(place), "required": Node(flag: required || place == "path")]
    parameter[isSwagger ? "type" : "schema"] = isSwagger ? "string" : ["type": "string"]
    parameter.origin = origin
    let others: [Node] = operation["parameters"].items.filter { $0["name"].text != name || $0["in"].text != place }
    operation["parameters"] = Node(others + [parameter])
    return true
  }

  /// - Parameter models: the names of models by media type.
  func setRequestModels(_ models: [Node.Member], in operation: inout Node) {
    guard let first = models.first else { return }
    guard isSwagger else { return operation["requestBody"] = ["content": content(models)] }
    let body: Node = ["name": "body", "in": "body", "schema": reference(first.value)]
    operation["consumes"] = Node(models.map { Node($0.name) })
    operation["parameters"] = Node(operation["parameters"].items.filter { $0["in"].text != "body" } + [body])
  }

  func response(headers: [String], models: [Node.Member] = []) -> Node {
    let header: Node = isSwagger ? ["type": "string"] : ["schema": ["type": "string"]]
    var response: Node = ["description": "Response", "headers": headers.isEmpty ? .null : Node(members: headers.map { ($0, header) })]
    if let first = models.first { response[isSwagger ? "schema" : "content"] = isSwagger ? reference(first.value) : content(models) }
    return response
  }

  private func reference(_ model: Node) -> Node { ["$ref": Node(modelPrefix + (model.text ?? ""), at: model.origin)] }
  private func content(_ models: [Node.Member]) -> Node { Node(members: models.map { ($0.name, ["schema": reference($0.value)]) }) }

  // MARK: Security

  static let iamScheme: Node = ["type": "apiKey", "name": "Authorization", "in": "header", "x-amazon-apigateway-authtype": "awsSigv4"]
  static let keyScheme: Node = ["type": "apiKey", "name": "x-api-key", "in": "header"]

  /// The scheme of an authorizer.
  static func scheme(authorizer: Node, header: Node, authType: Node, at origin: Origin?) -> Node {
    var scheme: Node = ["type": "apiKey", "name": header, "in": "header", "x-amazon-apigateway-authtype": authType]
    if authorizer["type"].text == "jwt" { scheme = ["type": "oauth2"] }
    scheme["x-amazon-apigateway-authorizer"] = authorizer
    scheme.origin = origin
    return scheme
  }

  /// An authorizer that cannot be called, so that a route is listed as protected while its real authorizer is unresolved.
  static func unknownAuthorizer(_ names: [String], at origin: Origin?) -> Node {
    let uri: Node = Node.markers(names, at: origin)
    let settings: Node = ["type": "request", "authorizerUri": uri, "authorizerResultTtlInSeconds": Node(integer: 0)]
    return scheme(authorizer: settings, header: "Unused", authType: "custom", at: origin)
  }

  /// Makes an operation require a scheme.
  static func require(_ name: String, scopes: Node = .null, in operation: inout Node) {
    var security: Node = operation["security"]
    // An unresolved `security` blocks the operation as it is.
    guard security.string == nil || security.unresolved.isEmpty else { return }
    var requirement: Node = Node(.map([(name, Node(scopes.items))]))
    requirement.doubts = scopes.unresolved
    security.content = .list(security.items.filter { $0.members.count != 1 || $0[name].isNull } + [requirement])
    operation["security"] = security
  }

  /// Adds a built-in scheme, under a name that no different scheme has.
  mutating func addScheme(_ scheme: Node, preferring name: String) -> String { schemes.add(scheme, preferring: name) }

  /// Sets an extension from a property. Null leaves what the body says.
  mutating func set(_ name: String, _ value: Node) { if !value.isNull { root["x-amazon-apigateway-" + name] = value } }
}
