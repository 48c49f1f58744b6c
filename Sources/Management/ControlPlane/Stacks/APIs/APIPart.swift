// A template's resource that is one part of an API, and the management operations that add it to the API's record.
import APIModel
import Runtime

/// Used for the parts that are not imported with the API's document. The part gets the id that `Ref` returns for it.
struct APIPart {
  /// In the order of their creation.
  enum Kind: String, CaseIterable {
    case model = "Model"
    case validator = "RequestValidator"
    case authorizer = "Authorizer"
    case gatewayResponse = "GatewayResponse"
    case resource = "Resource"
    case method = "Method"
    case integration = "Integration"
    case integrationResponse = "IntegrationResponse"
    case route = "Route"
    case routeResponse = "RouteResponse"
  }

  /// The properties in the form of the management API.
  struct Input: JSONRecord {
    var name: String?
    var parentID: String = ""
    var pathPart: String = ""
    var resourceID: String = ""
    var verb: String = ""
    var integrationID: String = ""
    var routeID: String = ""
    var authorizerID: String?
    var responseType: String = ""
    var identitySources: [String] = []
    var methodResponses: [JSONValue] = []
    var integration: JSONValue = .null
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("name", &name)
      map("parentId", &parentID, omitEmpty: true)
      map("pathPart", &pathPart, omitEmpty: true)
      map("resourceId", &resourceID, omitEmpty: true)
      map("httpMethod", &verb, omitEmpty: true)
      map("integrationId", &integrationID, omitEmpty: true)
      map("routeId", &routeID, omitEmpty: true)
      map("authorizerId", &authorizerID)
      map("responseType", &responseType, omitEmpty: true)
      map("identitySource", &identitySources, omitEmpty: true)
      map("methodResponses", &methodResponses, omitEmpty: true)
      map("integration", &integration)
    }
  }

  let kind: Kind
  let logicalID: String
  let id: String
  private(set) var input: Input

  var json: JSONValue { ["kind": .string(kind.rawValue), "name": .string(logicalID), "id": .string(id), "input": input.json] }

  init?(json: JSONValue) {
    guard let kind = Kind(rawValue: json.string("kind")) else { return nil }
    (self.kind, logicalID, id, input) = (kind, json.string("name"), json.string("id"), Input(json: json[at: "input"]))
  }

  init?(_ resource: StackPlan.Resource) {
    guard let kind = Kind(rawValue: String(resource.type.split(separator: ":").last ?? "")) else { return nil }
    (self.kind, logicalID, id) = (kind, resource.logicalID, resource.physicalID)
    input = Input(json: PropertyInput.converted(resource.properties))
  }

  private var verb: String { input.verb.uppercased() }

  /// The members that lead to the part in the API's record.
  var location: [String] {
    switch kind {
    case .model: ["_models", id]
    case .validator: ["_validators", id]
    case .authorizer: ["_authorizers", id]
    case .gatewayResponse: ["_gatewayResponses", input.responseType]
    case .resource: ["_resources", id]
    case .method: ["_resources", input.resourceID, "resourceMethods", verb]
    case .integration: ["_integrations", id]
    case .integrationResponse: ["_integrations", input.integrationID, "_integrationresponses", id]
    case .route: ["_routes", id]
    case .routeResponse: ["_routes", input.routeID, "_routeresponses", id]
    }
  }

  /// Stacks of release 0.2.0 return the API's id followed by `root` as its `RootResourceId`.
  func resolvingRoot(of request: GatewayRequest) -> APIPart {
    var resolved: APIPart = self
    if input.parentID == request.apiID + "root" { resolved.input.parentID = request.rest.rootResourceID }
    if input.resourceID == request.apiID + "root" { resolved.input.resourceID = request.rest.rootResourceID }
    return resolved
  }

  func add(to request: GatewayRequest) throws {
    guard request.draft[path: location[...]].isNull else { throw ControlError.conflict("The API has this \(kind.rawValue) already") }
    var body: JSONValue = input.json.filled(with: ["authorizationType": input.authorizerID == nil ? "NONE" : "CUSTOM"])
    switch kind {
    case .method: return try addMethod(body, to: request)
    case .gatewayResponse: return _ = try request.perform("PutGatewayResponse", ["type": input.responseType], input.json)
    case .model: body = body.filled(with: ["name": .string(id), "schema": "{}"])
    case .authorizer:
      body = body.filled(with: ["name": .string(logicalID)])
      let sources: [String] = input.identitySources
      if !request.isV2, !sources.isEmpty { body[text: "identitySource"] = sources.joined(separator: ",") }
    case .route:
      var route = RouteRecord(json: body)
      for model in route.models { route.models[model.name] = request.v2.models[model.value]?.name ?? model.value }
      body = route.json
    case .validator, .resource, .integration, .integrationResponse, .routeResponse: break
    }
    let created: JSONValue = try request.perform(
      "Create" + kind.rawValue, ["resource": input.parentID, "parent": location[1]], body)
    // The models of a REST API are stored by name.
    if kind != .model || request.isV2 { takeOver(created.string(idMember(request)), in: request) }
  }

  /// Gives this part's id to the part of the same kind that has the id `other`.
  func takeOver(_ other: String, in request: GatewayRequest) {
    let old: ArraySlice<String> = location.dropLast() + [other]
    var record: JSONValue = request.draft[path: old]
    record[text: idMember(request)] = id
    request.draft[path: old] = .null
    request.draft[path: location[...]] = record
  }

  private func idMember(_ request: GatewayRequest) -> String { request.isV2 ? PropertyInput.member(kind.rawValue) + "Id" : "id" }

  private func addMethod(_ body: JSONValue, to request: GatewayRequest) throws {
    func put(_ operation: String, _ body: JSONValue) throws {
      _ = try request.perform(
        operation, ["resource": input.resourceID, "method": verb, "status": body.string("statusCode")], body)
    }
    try put("PutMethod", PropertyInput.withFlags(in: "requestParameters", of: body))
    for response in input.methodResponses {
      try put("PutMethodResponse", PropertyInput.withFlags(in: "responseParameters", of: response))
    }
    let integration: JSONValue = input.integration
    guard !integration.isNull else { return }
    try put("PutIntegration", integration.merging(["httpMethod": integration[at: "integrationHttpMethod"]]))
    for response in integration[at: "integrationResponses"].elements { try put("PutIntegrationResponse", response) }
  }
}

extension JSONValue {
  /// A nested member, with the rules of `subscript(at:)`.
  subscript(path path: ArraySlice<String>) -> JSONValue {
    get { path.reduce(self) { $0[at: $1] } }
    set { if let first = path.first { self[at: first][path: path.dropFirst()] = newValue } else { self = newValue } }
  }
}
