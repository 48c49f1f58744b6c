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

  static func route(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var route: JSONValue = input.filled(with: ["apiKeyRequired": false, "authorizationType": "NONE"])
    try require(route, "routeKey")
    let (key, type): (String, String) = (route.string("routeKey"), route.string("authorizationType"))
    if !request.isWebSocket && (try? RouteKey(key)) == nil {
      throw ControlError.badRequest(
        "The provided route key is not formatted properly for HTTP protocol. "
          + "Format should be \"<HTTP METHOD> /<RESOURCE PATH>\" or \"$default\""
      )
    }
    if request.isWebSocket, let reason = WebSocketDefinition.refusal(ofRouteKey: key) {
      throw ControlError.badRequest("Invalid route key: \(reason)")
    }
    if request.parts("_routes").contains(where: { $0[text: "routeKey"] == key && $0["routeId"] != route["routeId"] }) {
      throw ControlError.conflict("Route with key \(key) already exists for this API")
    }
    try oneOf(route, "authorizationType", ["NONE", "AWS_IAM", "CUSTOM"] + (request.isWebSocket ? [] : ["JWT"]))
    if request.isWebSocket && type != "NONE" && key != "$connect" {
      throw ControlError.badRequest("Currently, authorization is restricted to the $connect route only")
    }
    if type == "NONE" || type == "AWS_IAM" {
      route[text: "authorizerId"] = nil
    } else if request.draft["_authorizers"]?[route.string("authorizerId")]?[text: "authorizerType"] != (type == "JWT" ? "JWT" : "REQUEST") {
      throw ControlError.badRequest(
        "Invalid authorizer ID specified. Setting the authorization type to \(type) requires a valid authorizer.")
    }
    if let target = route[text: "target"], V2Definition.integration(of: route, in: request.draft) == nil {
      throw ControlError.badRequest("Invalid Integration identifier specified in the target \(target)")
    }
    for name in route[at: "requestModels"].texts.map(\.value) where !request.parts("_models").contains(where: { $0[text: "name"] == name })
    {
      throw ControlError.badRequest("Invalid model identifier specified: \(name)")
    }
    return route
  }

  static func integration(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var integration: JSONValue = input.filled(with: [
      "connectionType": "INTERNET", "payloadFormatVersion": "1.0", "timeoutInMillis": request.isWebSocket ? 29_000 : 30_000,
    ])
    if request.isWebSocket { integration = integration.filled(with: ["passthroughBehavior": "WHEN_NO_MATCH"]) }
    try require(integration, "integrationType")
    try oneOf(integration, "integrationType", request.isWebSocket ? IntegrationOperations.types : ["AWS_PROXY", "HTTP_PROXY"])
    try oneOf(integration, "connectionType", ["INTERNET", "VPC_LINK"])
    try oneOf(integration, "contentHandlingStrategy", IntegrationOperations.contentHandlings)
    try oneOf(integration, "passthroughBehavior", ["WHEN_NO_MATCH", "WHEN_NO_TEMPLATES", "NEVER"])
    let type: String = integration.string("integrationType")
    try oneOf(integration, "payloadFormatVersion", type == "AWS_PROXY" && !request.isWebSocket ? ["1.0", "2.0"] : ["1.0"])
    try IntegrationOperations.checkTimeout(integration)
    guard type != "MOCK", integration["integrationSubtype"] == nil else { return integration }
    try require(integration, "integrationUri")
    if integration[text: "connectionType"] == "VPC_LINK" {
      try require(integration, "connectionId")
    } else if type.hasPrefix("HTTP") {
      try IntegrationOperations.checkURL(integration.string("integrationUri"))
    }
    if type.hasPrefix("AWS") {
      guard integration.string("integrationUri").hasPrefix("arn:") else {
        throw ControlError.badRequest("Invalid ARN specified in the request")
      }
      integration = integration.filled(with: ["integrationMethod": "POST"])
    }
    try require(integration, "integrationMethod")
    try MethodOperations.checkVerb(integration.string("integrationMethod").uppercased())
    return integration
  }

  static func authorizer(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var authorizer: JSONValue = input
    // A call that names the issuer replaces those of an imported document. The document's other rules stay.
    if request.body[at: "jwtConfiguration"].objectValue != nil { authorizer[at: "_rest"][at: "jwtConfiguration"][at: "issuers"] = .null }
    try require(authorizer, "authorizerType")
    try oneOf(authorizer, "authorizerType", request.isWebSocket ? ["REQUEST"] : ["REQUEST", "JWT"])
    try oneOf(authorizer, "authorizerPayloadFormatVersion", ["1.0", "2.0"])
    try AuthorizerOperations.checkShared(
      authorizer, among: request.parts("_authorizers").filter { $0["authorizerId"] != authorizer["authorizerId"] })
    if authorizer[text: "authorizerType"] == "JWT" {
      try require(try authorizer[at: "jwtConfiguration"].input(texts: ["issuer"], lists: ["audience"]), "issuer")
      try require(authorizer, "identitySource")
    } else {
      try require(authorizer, "authorizerUri")
      if !request.isWebSocket { try require(authorizer, "authorizerPayloadFormatVersion") }
    }
    return authorizer
  }

  static func model(_ model: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    guard request.isWebSocket else { throw ControlError.badRequest("Models are only supported for WebSocket APIs") }
    try ModelOperations.checkName(model.string("name"))
    try ModelOperations.checkSchema(model)
    if request.parts("_models").contains(where: { $0["name"] == model["name"] && $0["modelId"] != model["modelId"] }) {
      throw ControlError.conflict("Model name already exists for this API")
    }
    return model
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
