// The records of a REST API's methods, their integrations and their responses.
import APIModel
import Runtime

struct MethodRecord: JSONRecord {
  struct Response: JSONRecord {
    var parameters: NamedValues<Bool> = [:]
    var models: NamedValues<String> = [:]
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("responseParameters", &parameters, omitEmpty: true)
      map.texts("responseModels", &models, omitEmpty: true)
    }
  }

  var verb: String = ""
  var authorizationType: String?
  var authorizerID: String?
  var scopes: [String] = []
  var apiKeyRequired: Bool?
  var validatorID: String?
  var operationName: String?
  /// Whether each is required.
  var parameters: NamedValues<Bool> = [:]
  var models: NamedValues<String> = [:]
  var responses: PartTable<Response> = PartTable()
  var integration: IntegrationRecord?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("httpMethod", &verb, omitEmpty: true)
    map("authorizationType", &authorizationType)
    map("authorizerId", &authorizerID)
    map("authorizationScopes", &scopes, omitEmpty: true)
    map("apiKeyRequired", &apiKeyRequired)
    map("requestValidatorId", &validatorID)
    map("operationName", &operationName)
    map("requestParameters", &parameters, omitEmpty: true)
    map.texts("requestModels", &models, omitEmpty: true)
    map("methodResponses", &responses, omitEmpty: true)
    map("methodIntegration", &integration)
  }

  /// Nil if the type is unknown.
  var authorization: APIDefinition.Authorization.Kind? { .init(rawValue: authorizationType ?? "NONE") }

  /// Follows parts that have got other ids.
  mutating func replaceIDs(_ ids: [String: String]) {
    authorizerID = authorizerID.map { ids[$0] ?? $0 }
    validatorID = validatorID.map { ids[$0] ?? $0 }
    if let old = integration?.cacheNamespace, let new = ids[old] { integration?.cacheNamespace = new }
  }
}

struct IntegrationRecord: JSONRecord {
  struct TLS: JSONRecord {
    var serverName: String = ""
    var skipsVerification: Bool?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("serverNameToVerify", &serverName, omitEmpty: true)
      map("insecureSkipVerification", &skipsVerification)
    }
  }

  var type: String = ""
  var verb: String?
  var uri: String?
  var connectionType: String?
  var connectionID: String?
  var credentials: String?
  var parameters: NamedValues<String> = [:]
  var templates: NamedValues<String> = [:]
  var passthrough: String?
  var contentHandling: String?
  var timeoutMilliseconds: Int?
  var cacheNamespace: String?
  var cacheKeyParameters: [String] = []
  var tls: TLS?
  var responses: PartTable<ResponseRecord> = PartTable()
  var transferMode: String?
  var target: String?
  var subtype: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("type", &type, omitEmpty: true)
    map("httpMethod", &verb)
    map("uri", &uri)
    map("connectionType", &connectionType)
    map("connectionId", &connectionID)
    map("credentials", &credentials)
    map.texts("requestParameters", &parameters, omitEmpty: true)
    map.texts("requestTemplates", &templates, omitEmpty: true)
    map("passthroughBehavior", &passthrough)
    map("contentHandling", &contentHandling)
    map("timeoutInMillis", &timeoutMilliseconds)
    map("cacheNamespace", &cacheNamespace)
    map("cacheKeyParameters", &cacheKeyParameters, omitEmpty: true)
    map("tlsConfig", &tls)
    map("integrationResponses", &responses, omitEmpty: true)
    map("responseTransferMode", &transferMode)
    map("integrationTarget", &target)
    map("integrationSubtype", &subtype)
  }

  /// Nil if the type is unknown.
  var kind: APIDefinition.Integration.Kind? { .init(rawValue: type.lowercased()) }
  var usesVPCLink: Bool { connectionType == "VPC_LINK" }
}

/// An integration response or a gateway response of a REST API.
struct ResponseRecord: JSONRecord {
  var statusCode: String?
  var selectionPattern: String?
  var parameters: NamedValues<String> = [:]
  var templates: NamedValues<String> = [:]
  var contentHandling: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("statusCode", &statusCode)
    map("selectionPattern", &selectionPattern)
    map.texts("responseParameters", &parameters, omitEmpty: true)
    map.texts("responseTemplates", &templates, omitEmpty: true)
    map("contentHandling", &contentHandling)
  }
}
