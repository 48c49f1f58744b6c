// Converts the authorization of a method or a route resource into the `security` of its operation.
import APIModel
import Runtime

/// Reads `AuthorizationType`, `AuthorizerId`, `AuthorizationScopes` and `ApiKeyRequired`. What it cannot read blocks the operation.
struct RouteAuthorization {
  let route: Resource
  let draft: APIDraft
  let stack: Stack

  private var isREST: Bool { draft.kind == .rest }

  /// For a route of an API outside the stack. The management API checks the rest, but takes an empty value for an absent one.
  static func check(added route: Resource) {
    warnOfIdleAuthorizer(of: route)
    for name in ["AuthorizationType", "ApiKeyRequired"] + (route["AuthorizationType"].isNull ? ["AuthorizerId"] : []) {
      if route[name].text == "" { route.fail(at: route[name], "\(name) is empty, which would leave the route open") }
    }
  }

  private static func warnOfIdleAuthorizer(of route: Resource) {
    let type: Node = route["AuthorizationType"]
    if type.text?.uppercased() == "NONE", route["AuthorizerId"].knownText != nil {
      route.warn(at: type, "its AuthorizerId has no effect, because its AuthorizationType is NONE")
    }
  }

  func apply(to operation: inout Node) {
    let type: Node = route["AuthorizationType"]
    RouteAuthorization.warnOfIdleAuthorizer(of: route)
    operation.doubts += type.unresolved + route["ApiKeyRequired"].unresolved
    switch type.isNull ? (route["AuthorizerId"].isNull ? "NONE" : "CUSTOM") : type.text?.uppercased() {
    case "NONE": break
    case "AWS_IAM": APIDocument.require(draft.document.addScheme(APIDocument.iamScheme, preferring: "AWS_IAM"), in: &operation)
    case "CUSTOM", "COGNITO_USER_POOLS", "JWT": requireAuthorizer(in: &operation)
    default:
      let message: String = "AuthorizationType must be NONE, AWS_IAM, CUSTOM, COGNITO_USER_POOLS or JWT"
      if type.unresolved.isEmpty { operation.doubts.append(route.mistake(at: type, message)) }
    }
    let key: Node = route["ApiKeyRequired"]
    if !key.isNull, key.flag != false {
      APIDocument.require(draft.document.addScheme(APIDocument.keyScheme, preferring: "api_key"), in: &operation)
    }
  }

  private func requireAuthorizer(in operation: inout Node) {
    let id: Node = route["AuthorizerId"]
    guard let authorizer = stack.resource(id, ofType: isREST ? "AWS::ApiGateway::Authorizer" : "AWS::ApiGatewayV2::Authorizer") else {
      guard !id.isNull else { return operation.doubts.append(route.mistake("its AuthorizationType needs an AuthorizerId")) }
      // `dev` supplies the authorizers of the project's other stacks, from `StackInventory.authorizers`.
      let given: String? = stack.expansion.inputs.isUploaded ? nil : id.knownText.flatMap { stack.expansion[given: $0 + ".Scheme"] }
      guard let given, let shared = try? JSONValue.parse(given), shared["x-amazon-apigateway-authorizer"]?["type"]?.stringValue != nil
      else { return requireConfiguredAuthorizer(id, in: &operation) }
      let name: String = draft.document.addScheme(Node(shared, at: id.origin), preferring: id.text ?? route.id)
      return APIDocument.require(name, scopes: route["AuthorizationScopes"], in: &operation)
    }
    operation.doubts += authorizer.doubts
    let scheme: Node = RouteAuthorization.scheme(of: authorizer)
    let name: String = draft.document.addScheme(scheme, preferring: authorizer["Name"].knownText ?? authorizer.id)
    APIDocument.require(name, scopes: route["AuthorizationScopes"], in: &operation)
  }

  /// An authorizer from outside the stack is a missing value: the name of the configuration's authorizer that replaces it.
  private func requireConfiguredAuthorizer(_ id: Node, in operation: inout Node) {
    let reason: String =
      "\(Shown.text(route.id)) uses an authorizer from outside this stack, so it needs the name of one under `authorizers`"
    let name: Node = id.unresolved.isEmpty ? stack.expansion.value(id.text ?? route.id, at: id.origin, reason) : id
    operation.doubts += name.unresolved
    var scheme: Node = APIDocument.unknownAuthorizer(operation.doubts, at: id.origin)
    if let text = name.knownText {
      scheme["x-amazon-apigateway-authorizer"]["authorizerUri"] = Node(APIDefinition.Authorizer.configuredPrefix + text, at: id.origin)
    }
    draft.document.schemes.set(route.id, scheme)
    APIDocument.require(route.id, scopes: route["AuthorizationScopes"], in: &operation)
  }

  static func scheme(of authorizer: Resource) -> Node {
    let isREST: Bool = authorizer.type == "AWS::ApiGateway::Authorizer"
    let type: String = authorizer[isREST ? "Type" : "AuthorizerType"].text?.lowercased() ?? ""
    let sources: String = authorizer["IdentitySource"].items.compactMap(\.text).joined(separator: ", ")
    let isToken: Bool = type == "token" || type == "cognito_user_pools"
    var settings: Node = [
      "type": Node(type), "authorizerUri": authorizer["AuthorizerUri"], "providerARNs": authorizer["ProviderARNs"],
      "authorizerCredentials": authorizer["AuthorizerCredentials"].or(authorizer["AuthorizerCredentialsArn"]),
      "authorizerResultTtlInSeconds": authorizer["AuthorizerResultTtlInSeconds"],
      "identityValidationExpression": authorizer["IdentityValidationExpression"],
      "authorizerPayloadFormatVersion": authorizer["AuthorizerPayloadFormatVersion"],
      "enableSimpleResponses": authorizer["EnableSimpleResponses"], "identitySource": isToken || sources.isEmpty ? .null : Node(sources),
    ]
    let jwt: Node = authorizer["JwtConfiguration"]
    if !jwt.isNull { settings["jwtConfiguration"] = RouteAuthorization.configuration(ofJWT: jwt) }
    settings.doubts = jwt.allDoubts + authorizer["IdentitySource"].unresolved
    let header: String = isToken ? sources.after("method.request.header.") ?? (sources.isEmpty ? "Authorization" : sources) : "Unused"
    let authType: Node = type == "cognito_user_pools" ? "cognito_user_pools" : "custom"
    return APIDocument.scheme(authorizer: settings, header: Node(header), authType: authType, at: authorizer.origin)
  }

  /// `JwtConfiguration` as OpenAPI writes it: one issuer for an HTTP API, or a list of them for a REST API.
  static func configuration(ofJWT jwt: Node) -> Node {
    guard !jwt["Issuers"].isNull else {
      return ["issuer": jwt["issuer"].or(jwt["Issuer"]), "audience": Node(jwt["audience"].or(jwt["Audience"]).items)]
    }
    let issuers: [Node] = jwt["Issuers"].items.map { issuer in
      let rules: [Node] = issuer["AdditionalClaims"].items.map { rule in
        [
          "claimName": rule["ClaimName"], "format": rule["Format"],
          "required": rule["Required"].flag.map { Node(flag: $0) } ?? rule["Required"],
          "expectedValues": Node(rule["ExpectedValues"].items),
        ]
      }
      return ["issuer": issuer["Issuer"], "audiences": Node(issuer["Audiences"].items), "additionalClaims": Node(rules)]
    }
    return ["issuers": Node(issuers), "defaultAlgorithms": Node(jwt["DefaultAlgorithms"].items)]
  }
}
