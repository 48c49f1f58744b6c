// The resources of a REST API: the tree of its paths.
import APIModel
import Runtime

enum ResourceOperations {
  static let all: [GatewayOperation] = [
    .init("CreateResource", "POST /restapis/{api}/resources/{resource}", 201, [], create),
    .init("GetResources", "GET /restapis/{api}/resources") { request in
      try request.requireAPI()
      let resources: [ResourceRecord] = request.rest.resources.all.sorted { $0.path < $1.path }
      return try request.page(resources.map { $0.json }, .member("path")) { view(ResourceRecord(json: $0), request) }
    },
    .init("GetResource", "GET /restapis/{api}/resources/{resource}") { view(try $0.resource(), $0) },
    .init("UpdateResource", "PATCH /restapis/{api}/resources/{resource}", 200, [], update),
    .init("DeleteResource", "DELETE /restapis/{api}/resources/{resource}", 202) { request in
      let resource: ResourceRecord = try request.resource()
      guard resource.parentID != nil else { throw ControlError.badRequest("The root resource of an API cannot be deleted") }
      request.rest.resources.removeAll { $0.isWithin(resource) }
      return .null
    },
  ]

  static let missing: String = "Invalid Resource identifier specified"
  private static let rules: PatchRules = PatchRules(fields: ["/parentId": .text, "/pathPart": .text], listsPaths: true)

  private static func view(_ resource: ResourceRecord, _ request: GatewayRequest) -> JSONValue {
    if request.call.query.contains(where: { $0 == ("embed", "methods") }) { return resource.json }
    let verbs: JSONValue = .object(resource.methods.keys.map { JSONMember($0, [:]) })
    return resource.json.merging(["resourceMethods": verbs]).droppingEmpty(["resourceMethods"])
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let part: String = try request.required("pathPart")
    try request.requireAPI()
    var resource = ResourceRecord(id: ControlCall.randomID(6), parentID: request["resource"], pathPart: part)
    resource.path = try path(for: resource, among: request.rest.resources)
    request.rest.resources[resource.id] = resource
    return resource.json
  }

  private static func update(_ request: GatewayRequest) throws -> JSONValue {
    let patches: [Patch] = try request.patches()
    let before: ResourceRecord = try request.resource()
    var resource: ResourceRecord = before
    for patch in patches {
      resource = try rules.applying([patch], to: resource)
      if before.parentID == nil { throw ControlError.badRequest("Root resource cannot update its \(patch.tokens[0]).") }
    }
    guard resource != before else { return view(resource, request) }
    if try request.rest.resources.require(resource.parentID ?? "", missing: missing).isWithin(before) {
      throw ControlError.badRequest("Resources cannot be cyclical.")
    }
    let moved: String = try path(for: resource, among: request.rest.resources)
    request.rest.resources[resource.id] = resource
    request.rest.resources.updateAll { if $0.isWithin(before) { $0.path = moved + $0.path.dropFirst(before.path.count) } }
    return view(try request.resource(), request)
  }

  /// The path that a resource gets under its parent, if it can be there.
  static func path(for resource: ResourceRecord, among resources: PartTable<ResourceRecord>) throws -> String {
    let part: String = resource.pathPart
    let parent: ResourceRecord = try resources.require(resource.parentID ?? "", missing: missing)
    let kind: APIDefinition.PathPart = RestDefinition.part(part)
    let isWord: Bool = Constraint.isWord(kind.parameterName ?? part, allowing: kind.parameterName == nil ? "._-:,$" : "._-:,")
    guard isWord, ![".", "..", "$default"].contains(part) else {
      throw ControlError.badRequest(
        "Resource's path part only allow a-zA-Z0-9._-: or a valid greedy path variable and curly braces at the beginning and the end "
          + "and an optional plus sign before the closing brace.")
    }
    if case .greedy = RestDefinition.part(parent.pathPart) {
      throw ControlError.badRequest("Cannot create a child of a resource with a greedy path variable: \(parent.pathPart)")
    }
    let path: String = (parent.parentID == nil ? "" : parent.path) + "/" + part
    let rivals: [ResourceRecord] = resources.all(having: kind.parameterName == nil ? path : parent.id)
    for sibling in rivals where sibling.parentID == parent.id && sibling.id != resource.id {
      let other: String = sibling.pathPart
      if other == part { throw ControlError.conflict("Another resource with the same parent already has this name: \(part)") }
      if kind.parameterName != nil && other.hasPrefix("{") {
        throw ControlError.badRequest("A sibling (\(other)) of this resource already has a variable path part -- only one is allowed")
      }
    }
    guard path.utf8.count <= DefinitionLimits().pathBytesMax, path.count(where: { $0 == "/" }) <= DefinitionLimits.segmentsMax else {
      throw ControlError.limitExceeded(
        "A path has at most \(DefinitionLimits().pathBytesMax) bytes and \(DefinitionLimits.segmentsMax) parts.")
    }
    return path
  }
}

extension GatewayRequest {
  func resource() throws -> ResourceRecord { try rest.resources.require(self["resource"], missing: ResourceOperations.missing) }

  /// The method that the path names.
  var method: MethodRecord? {
    get { try? requireMethod() }
    set {
      let (resource, verb): (String, String) = (self["resource"], self["method"])
      rest.resources[resource]?.methods[verb] = newValue
    }
  }

  @discardableResult
  func requireMethod() throws -> MethodRecord {
    try resource().methods.require(self["method"], missing: "Invalid Method identifier specified")
  }
}
