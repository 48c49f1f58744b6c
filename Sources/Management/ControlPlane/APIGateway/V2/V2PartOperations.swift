// The routes, integrations, authorizers, models and responses of HTTP and WebSocket APIs, which all have the same five operations.
import Runtime

/// One kind of part, stored in a table of the API's record or of another part.
struct V2Part: Sendable {
  /// Such as `Route`.
  let name: String
  /// The kind of part that holds this one.
  var parent: String?
  /// Takes the members of a Create or Update call.
  let input: @Sendable (JSONValue) throws -> JSONValue
  /// Fills in defaults and checks the part against the rest of the API.
  let checked: @Sendable (JSONValue, GatewayRequest) throws -> JSONValue
  /// The id of the part of this kind that a route refers to.
  var reference: (@Sendable (RouteRecord) -> String?)?

  private var idName: String { name.prefix(1).lowercased() + name.dropFirst() + "Id" }
  private static func table(_ name: String) -> String { "_\(name.lowercased())s" }

  var operations: [GatewayOperation] {
    let path: String = "/v2/apis/{api}/" + (parent.map { "\($0.lowercased())s/{parent}/" } ?? "") + "\(name.lowercased())s"
    return [
      .init("Create\(name)", "POST \(path)", 201) { try store(.object([JSONMember(idName, .string(ControlCall.randomID(7)))]), $0) },
      .init("Get\(name)s", "GET \(path)") { try $0.page(table($0).members.map(\.value)) },
      .init("Get\(name)", "GET \(path)/{id}") { try part($0).shown },
      .init("Update\(name)", "PATCH \(path)/{id}") { try store(try part($0), $0) },
      .init("Delete\(name)", "DELETE \(path)/{id}", 204, [], delete),
    ]
  }

  func table(_ request: GatewayRequest) throws -> JSONValue {
    try request.requireAPI()
    guard let parent else { return request.draft[at: V2Part.table(name)] }
    guard let holder = request.draft[V2Part.table(parent)]?[request["parent"]] else {
      throw ControlError.notFound("Invalid \(parent) identifier specified \(request["parent"])")
    }
    return holder[at: V2Part.table(name)]
  }

  func part(_ request: GatewayRequest) throws -> JSONValue {
    guard let part = try table(request)[request["id"]] else {
      throw ControlError.notFound("Invalid \(name) identifier specified \(request["id"])")
    }
    return part
  }

  private func set(_ id: String, to part: JSONValue, _ request: GatewayRequest) {
    guard let parent else { return request.draft[at: V2Part.table(name)][at: id] = part }
    request.draft[at: V2Part.table(parent)][at: request["parent"]][at: V2Part.table(name)][at: id] = part
  }

  private func store(_ before: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    try GatewayLimit.parts.check(try table(request).members.count)
    var part: JSONValue = before.merging(try input(request.body))
    // An update adds to the parameters, and an empty value removes one.
    for member in ["requestParameters", "responseParameters"] where before[member] != nil {
      let all: [JSONMember] = before[at: member].merging(request.body[at: member]).members
      part[at: member] = .object(all.filter { !$0.value.unlessEmpty.isNull })
    }
    part = try checked(part.droppingEmpty(part.members.map(\.name)), request)
    set(part.string(idName), to: part, request)
    return part.shown
  }

  private func delete(_ request: GatewayRequest) throws -> JSONValue {
    _ = try part(request)
    if let reference {
      let users: [String] = request.v2.routes.all.filter { reference($0) == request["id"] }.map { $0.key }
      guard users.isEmpty else {
        throw ControlError.conflict(
          "Cannot delete \(name) because it is referenced by the following Routes: [\(users.joined(separator: ", "))]")
      }
    }
    set(request["id"], to: .null, request)
    return .null
  }
}

enum V2PartOperations {
  static let all: [GatewayOperation] =
    [route, integration, authorizer, model, routeResponse, integrationResponse].flatMap(\.operations) + [
      .init("DeleteRouteRequestParameter", "DELETE /v2/apis/{api}/routes/{id}/requestparameters/{key}", 204) { request in
        var changed = RouteRecord(json: try route.part(request))
        _ = try changed.parameters.require(request["key"], missing: "Invalid request parameter key specified")
        changed.parameters[request["key"]] = nil
        request.v2.routes[changed.id] = changed
        return .null
      },
      .init("GetModelTemplate", "GET /v2/apis/{api}/models/{id}/template") {
        try ModelTemplate.response(for: ModelRecord(json: model.part($0)), among: $0.v2.models.all)
      },
    ]

  private static let route: V2Part = V2Part(
    name: "Route",
    input: {
      try $0.input(
        texts: [
          "routeKey", "target", "authorizationType", "authorizerId", "operationName", "modelSelectionExpression",
          "routeResponseSelectionExpression",
        ], flags: ["apiKeyRequired"], lists: ["authorizationScopes"], maps: ["requestModels"], objects: ["requestParameters"])
    }, checked: { try V2PartRules.route($0, $1).json })

  private static let integration: V2Part = V2Part(
    name: "Integration",
    input: {
      try $0.input(
        texts: [
          "integrationType", "integrationSubtype", "integrationUri", "integrationMethod", "connectionType", "connectionId",
          "credentialsArn",
          "contentHandlingStrategy", "description", "passthroughBehavior", "payloadFormatVersion", "templateSelectionExpression",
        ], numbers: ["timeoutInMillis"], maps: ["requestParameters", "requestTemplates"], objects: ["responseParameters", "tlsConfig"])
    }, checked: { try V2PartRules.integration($0, $1).json }, reference: { $0.integrationID })

  private static let authorizer: V2Part = V2Part(
    name: "Authorizer",
    input: {
      try $0.input(
        texts: [
          "name", "authorizerType", "authorizerUri", "authorizerCredentialsArn", "authorizerPayloadFormatVersion",
          "identityValidationExpression",
        ], flags: ["enableSimpleResponses"], numbers: ["authorizerResultTtlInSeconds"], lists: ["identitySource"],
        objects: ["jwtConfiguration"])
    }, checked: V2PartRules.authorizer, reference: { $0.authorizerID })

  private static let model: V2Part = V2Part(
    name: "Model", input: { try $0.input(texts: ["name", "contentType", "description", "schema"]) }, checked: V2PartRules.model)

  private static let routeResponse: V2Part = V2Part(
    name: "RouteResponse", parent: "Route",
    input: {
      try $0.input(texts: ["routeResponseKey", "modelSelectionExpression"], maps: ["responseModels"], objects: ["responseParameters"])
    },
    checked: { try V2PartRules.response($0, kind: "route", among: routeResponse.table($1), $1) })

  private static let integrationResponse: V2Part = V2Part(
    name: "IntegrationResponse", parent: "Integration",
    input: {
      try $0.input(
        texts: ["integrationResponseKey", "contentHandlingStrategy", "templateSelectionExpression"],
        maps: ["responseParameters", "responseTemplates"])
    }, checked: { try V2PartRules.response($0, kind: "integration", among: integrationResponse.table($1), $1) })
}
