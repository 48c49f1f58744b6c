// Converts one entry of SAM's `Auth.Authorizers` into a security scheme.

/// A Cognito, Lambda or JWT authorizer as SAM declares it.
struct SAMAuthorizer {
  let given: Node
  let api: Resource

  private var identity: Node { given["Identity"] }

  func scheme(isREST: Bool) -> Node {
    var settings: Node
    var header: Node = identity["Header"].or("Authorization")
    var authType: Node = "custom"
    if isREST, !given["UserPoolArn"].isNull {
      settings = ["type": "cognito_user_pools", "providerARNs": Node(given["UserPoolArn"].items)]
      settings["identityValidationExpression"] = identity["ValidationExpression"]
      authType = "cognito_user_pools"
    } else if !given["JwtConfiguration"].isNull {
      let jwt: Node = given["JwtConfiguration"]
      let configuration: Node = RouteAuthorization.configuration(ofJWT: jwt)
      let source: Node = given["IdentitySource"].or(isREST ? Node("method.request.header." + (header.text ?? "")) : .null)
      settings = ["type": "jwt", "identitySource": source, "jwtConfiguration": jwt.isMap ? configuration : jwt]
    } else {
      let isToken: Bool = isREST && given["FunctionPayloadType"].text != "REQUEST"
      settings = [
        "type": isToken ? "token" : "request", "authorizerResultTtlInSeconds": identity["ReauthorizeEvery"],
        "authorizerUri": given["FunctionArn"].text.map { Node(api.expansion.invocationURI(of: $0), at: given["FunctionArn"].origin) }
          ?? .null,
        "authorizerCredentials": given["FunctionInvokeRole"].text == "NONE" ? .null : given["FunctionInvokeRole"],
        "identityValidationExpression": isToken ? identity["ValidationExpression"] : .null,
        "identitySource": isToken ? .null : sources(isREST: isREST),
        "authorizerPayloadFormatVersion": given["AuthorizerPayloadFormatVersion"].number.map { Node(String($0)) }
          ?? given["AuthorizerPayloadFormatVersion"],
        "enableSimpleResponses": given["EnableSimpleResponses"],
      ]
      if !isToken { header = "Unused" }
    }
    settings.doubts = header.unresolved + given["FunctionPayloadType"].unresolved + settings["identitySource"].unresolved
    settings.doubts += identity.ownDoubts
    return APIDocument.scheme(
      authorizer: settings, header: header.knownText == nil ? "Unused" : header, authType: authType, at: given.origin)
  }

  private func sources(isREST: Bool) -> Node {
    let request: String = isREST ? "method.request." : "$request."
    let sign: String = isREST ? "" : "$"
    let groups: [(String, String)] = [
      ("Headers", request + "header."), ("QueryStrings", request + "querystring."), ("StageVariables", sign + "stageVariables."),
      ("Context", sign + "context."),
    ]
    let sources: [String] = groups.flatMap { group, prefix in identity[group].items.map { prefix + ($0.text ?? "") } }
    return sources.isEmpty ? .null : Node(sources.joined(separator: ", "), at: identity.origin)
  }
}
