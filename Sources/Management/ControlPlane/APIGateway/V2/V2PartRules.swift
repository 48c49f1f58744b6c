// The defaults and the checks of the parts of HTTP and WebSocket APIs.
import APIModel
import Runtime

enum V2PartRules {
  private static func oneOf(_ part: JSONValue, _ member: String, _ values: [String]) throws {
    guard let value = part[text: member], !values.contains(value) else { return }
    throw ControlError.badRequest("Invalid \(member) specified: \(value). Must be one of [\(values.joined(separator: ", "))]")
  }

  private static func require(_ part: JSONValue, _ member: String) throws {
    if part[member] == nil { throw ControlError.badRequest("\(member) must be specified") }
  }

  static func route(_ input: JSONValue, _ request: GatewayRequest) throws -> RouteRecord {
    try require(input, "routeKey")
    var route = RouteRecord(json: input.filled(with: ["apiKeyRequired": false, "authorizationType": "NONE"]))
    let key: String = route.key
    if !request.isWebSocket && (try? RouteKey(key)) == nil {
      throw ControlError.badRequest(
        "The provided route key is not formatted properly for HTTP protocol. "
          + "Format should be \"<HTTP METHOD> /<RESOURCE PATH>\" or \"$default\""
      )
    }
    if request.isWebSocket, let reason = WebSocketDefinition.refusal(ofRouteKey: key) {
      throw ControlError.badRequest("Invalid route key: \(reason)")
    }
    if let other = request.v2.route(key: key), other.id != route.id {
      throw ControlError.conflict("Route with key \(key) already exists for this API")
    }
    try oneOf(input, "authorizationType", ["NONE", "AWS_IAM", "CUSTOM"] + (request.isWebSocket ? [] : ["JWT"]))
    let kind: APIDefinition.Authorization.Kind = route.authorization ?? .custom
    if request.isWebSocket && kind != .none && key != "$connect" {
      throw ControlError.badRequest("Currently, authorization is restricted to the $connect route only")
    }
    if kind == .none || kind == .iam {
      route.authorizerID = nil
    } else if request.v2.authorizers[route.authorizerID ?? ""]?.kind != (kind == .jwt ? .jwt : .request) {
      throw ControlError.badRequest(
        "Invalid authorizer ID specified. Setting the authorization type to \(kind.rawValue) requires a valid authorizer.")
    }
    if let target = route.target, request.v2.integration(of: route) == nil {
      throw ControlError.badRequest("Invalid Integration identifier specified in the target \(target)")
    }
    for name in route.models.map(\.value) where !request.v2.models.all(having: name).contains(where: { $0.name == name }) {
      throw ControlError.badRequest("Invalid model identifier specified: \(name)")
    }
    return route
  }

  static func integration(_ input: JSONValue, _ request: GatewayRequest) throws -> V2IntegrationRecord {
    try require(input, "integrationType")
    try oneOf(input, "integrationType", request.isWebSocket ? IntegrationOperations.types : ["AWS_PROXY", "HTTP_PROXY"])
    try oneOf(input, "connectionType", ["INTERNET", "VPC_LINK"])
    try oneOf(input, "contentHandlingStrategy", IntegrationOperations.contentHandlings)
    try oneOf(input, "passthroughBehavior", ["WHEN_NO_MATCH", "WHEN_NO_TEMPLATES", "NEVER"])
    var integration = V2IntegrationRecord(json: input.filled(with: ["connectionType": "INTERNET", "payloadFormatVersion": "1.0"]))
    integration.timeoutMilliseconds = integration.timeoutMilliseconds ?? (request.isWebSocket ? 29_000 : 30_000)
    if request.isWebSocket { integration.passthrough = integration.passthrough ?? "WHEN_NO_MATCH" }
    let backend: IntegrationRecord = integration.asREST
    try oneOf(input, "payloadFormatVersion", backend.kind == .awsProxy && !request.isWebSocket ? ["1.0", "2.0"] : ["1.0"])
    try IntegrationOperations.checkTimeout(backend)
    guard backend.kind != .mock, backend.subtype == nil else { return integration }
    try require(input, "integrationUri")
    if backend.usesVPCLink { try require(input, "connectionId") }
    if backend.kind?.isHTTP == true {
      if !backend.usesVPCLink { try IntegrationOperations.checkURL(backend.uri ?? "") }
      try require(input, "integrationMethod")
    } else if backend.uri?.hasPrefix("arn:") != true {
      throw ControlError.badRequest("Invalid ARN specified in the request")
    }
    let verb: String = backend.verb ?? "POST"
    try MethodOperations.checkVerb(verb.uppercased())
    integration.verb = verb
    return integration
  }

  static func authorizer(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    try require(input, "authorizerType")
    try oneOf(input, "authorizerType", request.isWebSocket ? ["REQUEST"] : ["REQUEST", "JWT"])
    try oneOf(input, "authorizerPayloadFormatVersion", ["1.0", "2.0"])
    var authorizer = V2AuthorizerRecord(json: input)
    // A call that names the issuer replaces those of an imported document. The document's other rules stay.
    if request.body[at: "jwtConfiguration"].objectValue != nil { authorizer.rest?.jwt.issuers = [] }
    let isTaken: Bool = request.v2.authorizers.all(having: authorizer.name).contains {
      $0.name == authorizer.name && $0.id != authorizer.id
    }
    try AuthorizerOperations.checkShared(name: authorizer.name, isTaken: isTaken, ttlSeconds: authorizer.ttlSeconds)
    if authorizer.kind == .jwt {
      try require(try authorizer.jwt.json.input(texts: ["issuer"], lists: ["audience"]), "issuer")
      try require(input, "identitySource")
    } else {
      try require(input, "authorizerUri")
      if !request.isWebSocket { try require(input, "authorizerPayloadFormatVersion") }
    }
    return authorizer.json
  }

  static func model(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    guard request.isWebSocket else { throw ControlError.badRequest("Models are only supported for WebSocket APIs") }
    let model = ModelRecord(json: input)
    try ModelOperations.checkName(model.name)
    try ModelOperations.checkSchema(model)
    if request.v2.models.all(having: model.name).contains(where: { $0.name == model.name && $0.v2ID != model.v2ID }) {
      throw ControlError.conflict("Model name already exists for this API")
    }
    return input
  }

  /// - Parameter kind: `route` or `integration`.
  static func response(_ response: JSONValue, kind: String, among table: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    guard request.isWebSocket else { throw ControlError.badRequest("The responses of a \(kind) are only supported for WebSocket APIs") }
    let (key, id): (String, String) = ("\(kind)ResponseKey", "\(kind)ResponseId")
    try require(response, key)
    try oneOf(response, "routeResponseKey", ["$default"])
    try oneOf(response, "contentHandlingStrategy", IntegrationOperations.contentHandlings)
    if table.members.contains(where: { $0.value[key] == response[key] && $0.value[id] != response[id] }) {
      throw ControlError.conflict("A response with the key \(response.string(key)) already exists")
    }
    return response
  }
}
