// The record of a REST API's authorizer, and the token rules of both versions of the API.
import APIModel
import Runtime

struct AuthorizerRecord: JSONRecord {
  var id: String = ""
  var name: String = ""
  var type: String = ""
  var providerARNs: [String] = []
  var authType: String?
  var uri: String?
  var credentials: String?
  var identitySource: String = ""
  var validation: String?
  var ttlSeconds: Int?
  var jwt: JWTRecord = JWTRecord()
  /// Only an imported document can set this and the next.
  var payloadFormatVersion: String?
  var enablesSimpleResponses: Bool?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("id", &id, omitEmpty: true)
    map("name", &name, omitEmpty: true)
    map("type", &type, omitEmpty: true)
    map("providerARNs", &providerARNs, omitEmpty: true)
    map("authType", &authType)
    map("authorizerUri", &uri)
    map("authorizerCredentials", &credentials)
    map("identitySource", &identitySource, omitEmpty: true)
    map("identityValidationExpression", &validation)
    map("authorizerResultTtlInSeconds", &ttlSeconds)
    map("jwtConfiguration", &jwt, omitEmpty: true)
    map("authorizerPayloadFormatVersion", &payloadFormatVersion)
    map("enableSimpleResponses", &enablesSimpleResponses)
  }

  /// Nil if the type is unknown.
  var kind: APIDefinition.Authorizer.Kind? { .init(rawValue: type.lowercased()) }
  var identitySources: [String] { identitySource.split { $0 == "," || $0 == " " }.map(String.init) }

  var definition: APIDefinition.Authorizer {
    var authorizer = APIDefinition.Authorizer(kind: kind ?? .token)
    authorizer.authType = authType
    authorizer.uri = uri
    authorizer.credentials = credentials
    authorizer.identitySources = identitySources
    authorizer.identityValidationExpression = validation
    authorizer.resultTTLSeconds = ttlSeconds
    authorizer.providerARNs = providerARNs
    authorizer.payloadFormatVersion = payloadFormatVersion
    authorizer.enablesSimpleResponses = enablesSimpleResponses
    authorizer.issuer = jwt.issuer
    authorizer.audience = jwt.audience ?? []
    authorizer.algorithms = jwt.algorithms
    authorizer.issuers = jwt.issuers.map { issuer in
      let claims: [ClaimRule] = issuer.claims.map {
        ClaimRule(name: $0.name, values: $0.values, isRequired: $0.isRequired, isSingleString: $0.format != nil)
      }
      return TokenIssuer(url: issuer.url, audiences: issuer.audiences, claims: claims)
    }
    return authorizer
  }
}

/// HTTP APIs have one issuer with its audience. REST APIs have a list of issuers.
struct JWTRecord: JSONRecord {
  struct Issuer: JSONRecord {
    var url: String = ""
    var audiences: [String] = []
    var claims: [Claim] = []
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("issuer", &url, omitEmpty: true)
      map("audiences", &audiences)
      map("additionalClaims", &claims)
    }
  }

  struct Claim: JSONRecord {
    var name: String = ""
    var values: [String] = []
    var isRequired: Bool = false
    var format: String?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("claimName", &name, omitEmpty: true)
      map("expectedValues", &values)
      map("required", &isRequired)
      map("format", &format)
    }
  }

  var issuer: String?
  var audience: [String]?
  var issuers: [Issuer] = []
  var algorithms: [String] = []
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("issuer", &issuer)
    map("audience", &audience)
    map("issuers", &issuers, omitEmpty: true)
    map("defaultAlgorithms", &algorithms, omitEmpty: true)
  }
}
