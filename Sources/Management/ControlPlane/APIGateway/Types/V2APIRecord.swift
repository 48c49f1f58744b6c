// The record of an HTTP or WebSocket API as edited so far, with its routes, integrations and authorizers.
import APIModel
import Runtime

/// What an imported document has beyond AWS's settings is in `rest` of the API, route, integration or authorizer, in a REST API's form.
struct V2APIRecord: JSONRecord {
  enum ProtocolType: String, JSONMemberValue {
    case http = "HTTP"
    case webSocket = "WEBSOCKET"
  }

  var id: String = ""
  var name: String = ""
  var protocolType: ProtocolType?
  var routeSelection: String = ""
  var keySelection: String = ""
  var disablesOwnHost: Bool = false
  var description: String?
  var version: String?
  var createdDate: String?
  var tags: NamedValues<String> = [:]
  var cors: CORSRecord?
  /// AWS's calls turn CORS off with a configuration that has no origins. In a document it allows no origin.
  var hasCORSWithoutOrigins: Bool?
  var rest: RestAPIRecord = RestAPIRecord()
  var routes: PartTable<RouteRecord> = PartTable()
  var integrations: PartTable<V2IntegrationRecord> = PartTable()
  var authorizers: PartTable<V2AuthorizerRecord> = PartTable()
  var models: PartTable<ModelRecord> = PartTable()
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("apiId", &id, omitEmpty: true)
    map("name", &name, omitEmpty: true)
    map("protocolType", &protocolType)
    map("routeSelectionExpression", &routeSelection, omitEmpty: true)
    map("apiKeySelectionExpression", &keySelection, omitEmpty: true)
    map("disableExecuteApiEndpoint", &disablesOwnHost)
    map("description", &description)
    map("version", &version)
    map("createdDate", &createdDate)
    map.texts("tags", &tags, omitEmpty: true)
    map("corsConfiguration", &cors)
    map("_corsWithoutOrigins", &hasCORSWithoutOrigins)
    map("_rest", &rest, omitEmpty: true)
    map("_routes", &routes)
    map("_integrations", &integrations)
    map("_authorizers", &authorizers)
    map("_models", &models)
  }

  var isWebSocket: Bool { protocolType == .webSocket }

  func integration(of route: RouteRecord) -> V2IntegrationRecord? { route.integrationID.flatMap { integrations[$0] } }

  func route(key: String) -> RouteRecord? { routes.all(having: key).first { $0.key == key } }
}

struct RouteRecord: JSONRecord {
  struct Parameter: JSONRecord {
    var isRequired: Bool = false
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("required", &isRequired)
    }
  }

  struct Response: JSONRecord {
    var id: String = ""
    var key: String = ""
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("routeResponseId", &id, omitEmpty: true)
      map("routeResponseKey", &key, omitEmpty: true)
    }
  }

  var id: String = ""
  var key: String = ""
  var apiKeyRequired: Bool = false
  var authorizationType: String?
  var operationName: String?
  var authorizerID: String?
  var scopes: [String] = []
  var rest: MethodRecord?
  var target: String?
  var isManaged: Bool?
  var modelSelection: String?
  var models: NamedValues<String> = [:]
  var parameters: PartTable<Parameter> = PartTable()
  var isEcho: Bool?
  var responseSelection: String?
  var responses: PartTable<Response> = PartTable()
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("routeId", &id, omitEmpty: true)
    map("routeKey", &key, omitEmpty: true)
    map("apiKeyRequired", &apiKeyRequired)
    map("authorizationType", &authorizationType)
    map("operationName", &operationName)
    map("authorizerId", &authorizerID)
    map("authorizationScopes", &scopes, omitEmpty: true)
    map("_rest", &rest, omitEmpty: true)
    map("target", &target)
    map("apiGatewayManaged", &isManaged)
    map("modelSelectionExpression", &modelSelection)
    map.texts("requestModels", &models, omitEmpty: true)
    map("requestParameters", &parameters, omitEmpty: true)
    map("_echo", &isEcho)
    map("routeResponseSelectionExpression", &responseSelection)
    map("_routeresponses", &responses, omitEmpty: true)
  }

  /// Nil if the type is unknown.
  var authorization: APIDefinition.Authorization.Kind? { .init(rawValue: authorizationType ?? "NONE") }

  var integrationID: String? {
    get { target.flatMap { $0.hasPrefix("integrations/") ? String($0.dropFirst("integrations/".count)) : nil } }
    set { target = newValue.map { "integrations/" + $0 } }
  }
}

struct V2IntegrationRecord: JSONRecord {
  struct Response: JSONRecord {
    var id: String = ""
    var key: String = ""
    var contentHandling: String?
    var templateSelection: String?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("integrationResponseId", &id, omitEmpty: true)
      map("integrationResponseKey", &key, omitEmpty: true)
      map("contentHandlingStrategy", &contentHandling)
      map("templateSelectionExpression", &templateSelection)
    }
  }

  var id: String = ""
  var type: String = ""
  var connectionType: String?
  var timeoutMilliseconds: Int?
  var parameters: NamedValues<String> = [:]
  var templates: NamedValues<String> = [:]
  /// By status.
  var responseParameters: NamedValues<NamedValues<String>> = [:]
  var uri: String?
  var verb: String?
  var subtype: String?
  var credentials: String?
  var payloadFormatVersion: String?
  var tls: IntegrationRecord.TLS?
  var passthrough: String?
  var contentHandling: String?
  var connectionID: String?
  var rest: IntegrationRecord?
  var isManaged: Bool?
  var templateSelection: String?
  var responses: PartTable<Response> = PartTable()
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("integrationId", &id, omitEmpty: true)
    map("integrationType", &type, omitEmpty: true)
    map("connectionType", &connectionType)
    map("timeoutInMillis", &timeoutMilliseconds)
    map.texts("requestParameters", &parameters, omitEmpty: true)
    map.texts("requestTemplates", &templates, omitEmpty: true)
    map("responseParameters", &responseParameters, omitEmpty: true)
    map("integrationUri", &uri)
    map("integrationMethod", &verb)
    map("integrationSubtype", &subtype)
    map("credentialsArn", &credentials)
    map("payloadFormatVersion", &payloadFormatVersion)
    map("tlsConfig", &tls)
    map("passthroughBehavior", &passthrough)
    map("contentHandlingStrategy", &contentHandling)
    map("connectionId", &connectionID)
    map("_rest", &rest, omitEmpty: true)
    map("apiGatewayManaged", &isManaged)
    map("templateSelectionExpression", &templateSelection)
    map("_integrationresponses", &responses, omitEmpty: true)
  }

  /// The same settings in a REST API's form.
  var asREST: IntegrationRecord {
    IntegrationRecord(
      type: type, verb: verb, uri: uri, connectionType: connectionType, connectionID: connectionID, credentials: credentials,
      parameters: parameters, templates: templates, passthrough: passthrough, contentHandling: contentHandling,
      timeoutMilliseconds: timeoutMilliseconds, cacheNamespace: rest?.cacheNamespace, cacheKeyParameters: rest?.cacheKeyParameters ?? [],
      tls: tls, responses: rest?.responses ?? PartTable(), transferMode: rest?.transferMode, target: rest?.target, subtype: subtype)
  }
}

struct V2AuthorizerRecord: JSONRecord {
  var id: String = ""
  var name: String = ""
  var type: String = ""
  var identitySources: [String] = []
  var uri: String?
  var credentials: String?
  var payloadFormatVersion: String?
  var enablesSimpleResponses: Bool?
  var ttlSeconds: Int?
  var jwt: JWTRecord = JWTRecord()
  var rest: AuthorizerRecord?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("authorizerId", &id, omitEmpty: true)
    map("name", &name, omitEmpty: true)
    map("authorizerType", &type, omitEmpty: true)
    map("identitySource", &identitySources)
    map("authorizerUri", &uri)
    map("authorizerCredentialsArn", &credentials)
    map("authorizerPayloadFormatVersion", &payloadFormatVersion)
    map("enableSimpleResponses", &enablesSimpleResponses)
    map("authorizerResultTtlInSeconds", &ttlSeconds)
    map("jwtConfiguration", &jwt, omitEmpty: true)
    map("_rest", &rest, omitEmpty: true)
  }

  var kind: APIDefinition.Authorizer.Kind { type == "JWT" ? .jwt : .request }
}

struct CORSRecord: JSONRecord {
  var allowOrigins: [String] = []
  var allowMethods: [String] = []
  var allowHeaders: [String] = []
  var exposeHeaders: [String] = []
  var allowCredentials: Bool?
  var maxAgeSeconds: Int?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("allowOrigins", &allowOrigins, omitEmpty: true)
    map("allowMethods", &allowMethods, omitEmpty: true)
    map("allowHeaders", &allowHeaders, omitEmpty: true)
    map("exposeHeaders", &exposeHeaders, omitEmpty: true)
    map("allowCredentials", &allowCredentials)
    map("maxAge", &maxAgeSeconds)
  }

  var definition: APIDefinition.CORS {
    var cors = APIDefinition.CORS()
    cors.allowOrigins = allowOrigins
    cors.allowMethods = allowMethods
    cors.allowHeaders = allowHeaders
    cors.exposeHeaders = exposeHeaders
    cors.allowCredentials = allowCredentials
    cors.maxAgeSeconds = maxAgeSeconds
    return cors
  }
}

extension CORSRecord {
  init(_ cors: APIDefinition.CORS) {
    self.init(
      allowOrigins: cors.allowOrigins, allowMethods: cors.allowMethods, allowHeaders: cors.allowHeaders, exposeHeaders: cors.exposeHeaders,
      allowCredentials: cors.allowCredentials, maxAgeSeconds: cors.maxAgeSeconds)
  }
}
