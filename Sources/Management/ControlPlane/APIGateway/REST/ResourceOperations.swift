// The resources of a REST API: the tree of its paths.
import APIModel
import Runtime

enum ResourceOperations {
  static let all: [GatewayOperation] = [
    .init("CreateResource", "POST /restapis/{api}/resources/{resource}", 201, [], create),
    .init("GetResources", "GET /restapis/{api}/resources") { request in
      try request.requireAPI()
      return try request.page(request.parts("_resources").sorted { $0.string("path") < $1.string("path") }, .member("path")) {
        view($0, request)
      }
    },
    .init("GetResource", "GET /restapis/{api}/resources/{resource}") { view(try $0.resource(), $0) },
    .init("UpdateResource", "PATCH /restapis/{api}/resources/{resource}", 200, [], update),
    .init("DeleteResource", "DELETE /restapis/{api}/resources/{resource}", 202) { request in
      let resource: JSONValue = try request.resource()
      guard resource["parentId"] != nil else { throw ControlError.badRequest("The root resource of an API cannot be deleted") }
      request.draft[at: "_resources"] = .object(request.draft[at: "_resources"].members.filter { !isWithin($0.value, resource) })
      return .null
    },
  ]

  static let missing: String = "Invalid Resource identifier specified"
  private static let rules: PatchRules = PatchRules(fields: ["/parentId": .text, "/pathPart": .text], listsPaths: true)

  private static func view(_ resource: JSONValue, _ request: GatewayRequest) -> JSONValue {
    if request.call.query.contains(where: { $0 == ("embed", "methods") }) { return resource }
    var shown: JSONValue = resource
    shown[at: "resourceMethods"] = JSONValue.object(resource[at: "resourceMethods"].members.map { JSONMember($0.name, [:]) }).unlessEmpty
    return shown
  }

  private static func isWithin(_ resource: JSONValue, _ ancestor: JSONValue) -> Bool {
    (resource.string("path") + "/").hasPrefix(ancestor.string("path") + "/")
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let part: String = try request.required("pathPart")
    try request.requireAPI()
    let id: String = ControlCall.randomID(6)
    var resource: JSONValue = ["id": .string(id), "parentId": .string(request["resource"]), "pathPart": .string(part)]
    resource[text: "path"] = try path(for: resource, in: request.draft)
    request.draft[at: "_resources"][at: id] = resource
    return resource
  }

  private static func update(_ request: GatewayRequest) throws -> JSONValue {
    let patches: [Patch] = try request.patches()
    let before: JSONValue = try request.resource()
    var resource: JSONValue = before
    for patch in patches {
      try rules.apply(patch, to: &resource)
      if before["parentId"] == nil { throw ControlError.badRequest("Root resource cannot update its \(patch.tokens[0]).") }
    }
    guard resource != before else { return view(resource, request) }
    if isWithin(try request.part("_resources", resource.string("parentId"), missing: missing), before) {
      throw ControlError.badRequest("Resources cannot be cyclical.")
    }
    let (old, new): (String, String) = (before.string("path"), try path(for: resource, in: request.draft))
    request.draft[at: "_resources"][at: request["resource"]] = resource
    request.draft[at: "_resources"] = .object(
      request.draft[at: "_resources"].members.map { member in
        guard isWithin(member.value, before) else { return member }
        return JSONMember(member.name, member.value.merging(["path": .string(new + member.value.string("path").dropFirst(old.count))]))
      })
    return view(try request.resource(), request)
  }

  /// The path that a resource gets under its parent, if it can be there.
  static func path(for resource: JSONValue, in draft: JSONValue) throws -> String {
    let part: String = resource.string("pathPart")
    guard let parent = draft["_resources"]?[resource.string("parentId")] else { throw ControlError.notFound(missing) }
    let kind: APIDefinition.PathPart = RestDefinition.part(part)
    guard Constraint.isWord(kind.parameterName ?? part, allowing: "._-:,"), part != ".", part != ".." else {
      throw ControlError.badRequest(
        "Resource's path part only allow a-zA-Z0-9._-: or a valid greedy path variable and curly braces at the beginning and the end "
          + "and an optional plus sign before the closing brace.")
    }
    if case .greedy = RestDefinition.part(parent.string("pathPart")) {
      throw ControlError.badRequest("Cannot create a child of a resource with a greedy path variable: \(parent.string("pathPart"))")
    }
    for sibling in draft[at: "_resources"].members.map(\.value) where sibling["parentId"] == parent["id"] && sibling["id"] != resource["id"]
    {
      let other: String = sibling.string("pathPart")
      if other == part { throw ControlError.conflict("Another resource with the same parent already has this name: \(part)") }
      if kind.parameterName != nil && other.hasPrefix("{") {
        throw ControlError.badRequest("A sibling (\(other)) of this resource already has a variable path part -- only one is allowed")
      }
    }
    let path: String = (parent["parentId"] == nil ? "" : parent.string("path")) + "/" + part
    guard path.utf8.count <= DefinitionLimits().pathBytesMax, path.count(where: { $0 == "/" }) <= DefinitionLimits.segmentsMax else {
      throw ControlError.limitExceeded(
        "A path has at most \(DefinitionLimits().pathBytesMax) bytes and \(DefinitionLimits.segmentsMax) parts.")
    }
    return path
  }
}

extension GatewayRequest {
  func resource() throws -> JSONValue { try part("_resources", self["resource"], missing: ResourceOperations.missing) }

  /// The method that the path names; null if there is none.
  var method: JSONValue {
    get { draft[at: "_resources"][at: self["resource"]][at: "resourceMethods"][at: self["method"]] }
    set { draft[at: "_resources"][at: self["resource"]][at: "resourceMethods"][at: self["method"]] = newValue }
  }

  @discardableResult
  func requireMethod() throws -> JSONValue {
    guard let method = try resource()["resourceMethods"]?[self["method"]] else {
      throw ControlError.notFound("Invalid Method identifier specified")
    }
    return method
  }

  /// Every method of the API, with the path of its resource.
  var allMethods: [(path: String, method: JSONValue)] {
    parts("_resources").flatMap { resource in resource[at: "resourceMethods"].members.map { (resource.string("path"), $0.value) } }
  }
}
