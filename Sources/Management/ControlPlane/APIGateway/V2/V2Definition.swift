// Turns the record of an HTTP or WebSocket API into the document that is deployed.
import APIModel
import OpenAPI
import Runtime

struct V2Definition {
  private let draft: JSONValue
  /// The upstream that each VPC link stands for, by the link's id.
  private let upstreams: [String: String]
  /// What an imported document had beyond the settings of AWS's HTTP APIs.
  private let rest: RestDefinition
  private static let webSocketExtension: String = "x-tidegate-websocket"
  private static let anyMethod: String = "x-amazon-apigateway-any-method"

  /// - Throws: if the routes' copies of their integrations are too large together.
  init(_ draft: JSONValue, upstreams: [String: String]) throws {
    self.draft = draft
    self.upstreams = upstreams
    rest = RestDefinition(draft[at: "_rest"])
    let sizes: [String: Int] = Dictionary(draft[at: "_integrations"].members.map { ("integrations/" + $0.name, $0.value.textBytesMin) }) {
      $1
    }
    let limit: Int = DefinitionLimits().expandedBytesMax
    guard draft[at: "_routes"].members.reduce(0, { $0 + (sizes[$1.value.string("target")] ?? 0) }) <= limit else {
      throw ControlError.limitExceeded("The integrations of an API have at most \(limit) bytes, counted once for each route.")
    }
  }

  static func integration(of route: JSONValue, in draft: JSONValue) -> JSONValue? {
    let (target, prefix): (String, String) = (route.string("target"), "integrations/")
    return target.hasPrefix(prefix) ? draft["_integrations"]?[String(target.dropFirst(prefix.count))] : Optional<JSONValue>.none
  }

  private var routes: [JSONValue] { draft[at: "_routes"].members.map(\.value) }
  private var isWebSocket: Bool { draft[text: "protocolType"] == "WEBSOCKET" }

  var document: JSONValue { isWebSocket ? webSocketDocument : definition.exported(DefinitionExportOptions(format: .oas30)) }

  /// Of an HTTP API.
  var definition: APIDefinition {
    var definition: APIDefinition = frame(kind: .http)
    definition.routes = routes.compactMap { route in
      (try? RouteKey(route.string("routeKey"))).map { .init(key: $0, operation: operation(route)) }
    }
    let models: [JSONValue] = draft[at: "_rest"][at: "_models"].members.map(\.value)
    definition.models = ModelSchemas.reachable(from: definition.routes.flatMap { $0.operation.requestModels.map(\.value) }, in: models)
    return definition
  }

  static func cors(_ stored: JSONValue) -> APIDefinition.CORS {
    var cors = APIDefinition.CORS()
    (cors.allowOrigins, cors.allowMethods) = (stored[at: "allowOrigins"].strings, stored[at: "allowMethods"].strings)
    (cors.allowHeaders, cors.exposeHeaders) = (stored[at: "allowHeaders"].strings, stored[at: "exposeHeaders"].strings)
    (cors.allowCredentials, cors.maxAgeSeconds) = (stored["allowCredentials"]?.boolValue, stored.integer("maxAge"))
    return cors
  }

  private func frame(kind: APIDefinition.Kind) -> APIDefinition {
    var definition = APIDefinition(kind: kind, name: draft.string("name"))
    (definition.description, definition.version) = (draft[text: "description"], draft[text: "version"])
    definition.endpoint.disablesOwnHost = draft.isTrue("disableExecuteApiEndpoint")
    rest.addSettings(to: &definition)
    if let stored = draft["corsConfiguration"], !stored[at: "allowOrigins"].strings.isEmpty || draft.isTrue("_corsWithoutOrigins") {
      definition.cors = V2Definition.cors(stored)
    }
    let used: Set<String> = Set(routes.map { $0.string("authorizerId") })
    for member in draft[at: "_authorizers"].members where used.contains(member.name) {
      definition.authorizers[member.value.string("name")] = authorizer(member.value)
    }
    return definition
  }

  private func authorizer(_ record: JSONValue) -> APIDefinition.Authorizer {
    let kind: APIDefinition.Authorizer.Kind = record[text: "authorizerType"] == "JWT" ? .jwt : .request
    var authorizer: APIDefinition.Authorizer = record["_rest"].map(RestDefinition.authorizer) ?? .init(kind: kind)
    // A WebSocket API's document can have the other kinds of a REST API, which its record shows as REQUEST.
    if kind == .jwt || authorizer.kind == .jwt { authorizer.kind = kind }
    authorizer.identitySources = record[at: "identitySource"].strings
    if isWebSocket && authorizer.kind != .request {
      authorizer.identitySources = authorizer.identitySources.map { $0.replacing("route.request.", with: "method.request.") }
    }
    guard kind == .request else {
      (authorizer.issuer, authorizer.audience) = (
        record[at: "jwtConfiguration"][text: "issuer"], record[at: "jwtConfiguration"][at: "audience"].strings
      )
      return authorizer
    }
    (authorizer.uri, authorizer.credentials) = (record[text: "authorizerUri"], record[text: "authorizerCredentialsArn"])
    authorizer.payloadFormatVersion = record[text: "authorizerPayloadFormatVersion"]
    authorizer.enablesSimpleResponses = record["enableSimpleResponses"]?.boolValue
    authorizer.resultTTLSeconds = isWebSocket && authorizer.kind == .request ? 0 : record.integer("authorizerResultTtlInSeconds")
    return authorizer
  }

  private func operation(_ route: JSONValue) -> APIDefinition.Operation {
    var operation: APIDefinition.Operation = rest.operation(route[at: "_rest"], resourceID: "")
    (operation.name, operation.apiKeyRequired) = (route[text: "operationName"], route.isTrue("apiKeyRequired"))
    operation.authorization = RestDefinition.authorization(of: route, in: draft)
    guard let record = V2Definition.integration(of: route, in: draft) else { return operation }
    var integration: APIDefinition.Integration = RestDefinition.integration(
      record, type: record.string("integrationType"), upstreams: upstreams)
    (integration.uri, integration.httpMethod) = (record[text: "integrationUri"], record[text: "integrationMethod"])
    (integration.credentials, integration.subtype) = (record[text: "credentialsArn"], record[text: "integrationSubtype"])
    integration.contentHandling = .init(rawValue: record.string("contentHandlingStrategy"))
    integration.payloadFormatVersion = isWebSocket ? nil : record[text: "payloadFormatVersion"]
    for member in record[at: "responseParameters"].members { integration.responseParameters[member.name] = member.value.texts }
    RestDefinition.addSettings(record[at: "_rest"], to: &integration)
    operation.integration = integration
    return operation
  }

  /// Each route is the ANY method of the path `/ROUTEKEY`. What OpenAPI has no place for is in `x-tidegate-websocket`.
  private var webSocketDocument: JSONValue {
    var definition: APIDefinition = frame(kind: .rest)
    let models: [JSONValue] = draft[at: "_models"].members.map(\.value)
    definition.models = ModelSchemas.reachable(from: models.map { $0.string("name") }, in: models)
    definition.resources += routes.map { route in
      var resource = APIDefinition.Resource(segments: [.literal(route.string("routeKey"))], parent: 0)
      resource.methods = [.init(method: .any, operation: operation(route))]
      return resource
    }
    var document: JSONValue = definition.exported(DefinitionExportOptions(format: .oas30))
    document[at: V2Definition.webSocketExtension] = draft.picking(["routeSelectionExpression", "apiKeySelectionExpression"])
    document[at: "paths"] = .object(
      zip(document[at: "paths"].members, routes).map { path, route in
        JSONMember(
          path.name, .object([JSONMember(V2Definition.anyMethod, webSocketOperation(path.value[at: V2Definition.anyMethod], route))]))
      })
    return document
  }

  private func webSocketOperation(_ exported: JSONValue, _ route: JSONValue) -> JSONValue {
    let integration: JSONValue = V2Definition.integration(of: route, in: draft) ?? .null
    var operation: JSONValue = exported.omitting(["responses"])
    var own: JSONValue = route.picking(["modelSelectionExpression", "requestModels"]).merging(
      integration.picking(["templateSelectionExpression"]))
    own[at: "twoWay"] = .bool(!route[at: "_routeresponses"].members.isEmpty)
    own[at: "echo"] = route[at: "_echo"]
    for parameter in route[at: "requestParameters"].members {
      own[at: "requestParameters"][at: parameter.name] = .bool(parameter.value.isTrue("required"))
    }
    for response in integration[at: "_integrationresponses"].members.map(\.value) {
      let key: String = response.string("integrationResponseKey")
      operation[at: "x-amazon-apigateway-integration"][at: "responses"][at: key] = response.picking([
        "responseTemplates", "responseParameters",
      ])
      .merging(["contentHandling": response[at: "contentHandlingStrategy"]])
      own[at: "responseTemplateSelectionExpressions"][at: key] = response[at: "templateSelectionExpression"]
    }
    operation[at: V2Definition.webSocketExtension] = own
    return operation
  }
}
