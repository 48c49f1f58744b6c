// The base path mappings of version 1 and the API mappings of version 2, which are two views of the same mappings.
import APIModel
import Runtime

enum DomainMappingOperations {
  private typealias Mapping = DomainRecord.Mapping

  private struct BasePathMapping: JSONRecord {
    var path: String = ""
    var apiID: String = ""
    /// AWS's reference spells the path of a patch this way.
    var patchedAPIID: String?
    var stage: String?
    var source = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("basePath", &path)
      map("restApiId", &apiID)
      map("restapiId", &patchedAPIID)
      map("stage", &stage)
    }
  }

  private static let v1: String = "/domainnames/{domain}/basepathmappings"
  private static let v2: String = "/v2/domainnames/{domain}/apimappings"
  private static let rootPath: String = "(none)"

  static let all: [GatewayOperation] = [
    .init("CreateBasePathMapping", "POST \(v1)", 201) { request in
      try store(view: try request.body.input(texts: ["basePath", "restApiId", "stage"]), in: Mapping(id: ControlCall.randomID(6)), request)
    },
    .init("GetBasePathMappings", "GET \(v1)") { request in
      try request.page(request.domain().mappings.map(\.value.json)) { view(Mapping(json: $0)) }
    },
    .init("GetBasePathMapping", "GET \(v1)/{path}") { view(try mapping($0)) },
    .init("UpdateBasePathMapping", "PATCH \(v1)/{path}") { request in
      let stored: Mapping = try mapping(request)
      var changed: JSONValue = view(stored)
      try PatchRules(fields: ["/basePath": .text, "/restapiId": .text, "/restApiId": .text, "/stage": .text], listsPaths: true)
        .apply(try request.patches(), to: &changed)
      return try store(view: changed, in: stored, request)
    },
    .init("DeleteBasePathMapping", "DELETE \(v1)/{path}", 202, [], delete),
    .init("CreateApiMapping", "POST \(v2)", 201) { request in
      _ = try request.required("stage")
      return try storeBody(in: Mapping(id: ControlCall.randomID(6)), request)
    },
    .init("GetApiMappings", "GET \(v2)") { try $0.page($0.domain().mappings.map(\.value.json)) },
    .init("GetApiMapping", "GET \(v2)/{id}") { try mapping($0).json },
    .init("UpdateApiMapping", "PATCH \(v2)/{id}") { try storeBody(in: try mapping($0), $0) },
    .init("DeleteApiMapping", "DELETE \(v2)/{id}", 204, [], delete),
  ]

  private static func view(_ mapping: Mapping) -> JSONValue {
    BasePathMapping(path: mapping.path.isEmpty ? rootPath : mapping.path, apiID: mapping.apiID, stage: mapping.stage).json
  }

  private static func mapping(_ request: GatewayRequest) throws -> Mapping {
    let all: NamedValues<Mapping> = try request.domain().mappings
    if request.isV2 {
      guard let found = all[request["id"]] else { throw ControlError.notFound("Unable to find ApiMapping with ID \(request["id"])") }
      return found
    }
    guard let found = all.first(where: { ($0.value.path.isEmpty ? rootPath : $0.value.path) == request["path"] }) else {
      throw ControlError.notFound("Invalid base path mapping identifier specified")
    }
    return found.value
  }

  private static func store(view json: JSONValue, in old: Mapping, _ request: GatewayRequest) throws -> JSONValue {
    let given = BasePathMapping(json: json)
    var mapping: Mapping = old
    mapping.path = given.path == rootPath ? "" : given.path
    mapping.apiID = given.patchedAPIID ?? given.apiID
    mapping.stage = given.stage == "" ? nil : given.stage
    try store(mapping, request)
    return view(mapping)
  }

  private static func storeBody(in old: Mapping, _ request: GatewayRequest) throws -> JSONValue {
    var mapping = Mapping(json: old.json.merging(try request.body.input(texts: ["apiId", "apiMappingKey", "stage"])))
    // A stack also creates the mappings of version 1 with this call, and they need no stage.
    if request.call.isNested, mapping.stage == "" { mapping.stage = nil }
    try store(mapping, request)
    return mapping.json
  }

  private static func store(_ mapping: Mapping, _ request: GatewayRequest) throws {
    var domain: DomainRecord = try request.domain()
    try request.requireTarget(mapping.definition.target)
    if domain.mappings.contains(where: { $0.name != mapping.id && $0.value.path == mapping.path }) {
      throw ControlError.conflict("\(request.isV2 ? "ApiMapping key" : "Base path") already exists for this domain name")
    }
    if let fault = DomainDefinition(name: domain.name, mappings: [mapping.definition]).faults().first {
      throw ControlError.badRequest("Invalid base path: \(fault.reason)")
    }
    domain.mappings[mapping.id] = mapping
    try GatewayLimit.mappings.check(domain.mappings.count)
    request.store(domain: domain)
  }

  private static func delete(_ request: GatewayRequest) throws -> JSONValue {
    var domain: DomainRecord = try request.domain()
    domain.mappings[try mapping(request).id] = nil
    request.store(domain: domain)
    return .null
  }
}
