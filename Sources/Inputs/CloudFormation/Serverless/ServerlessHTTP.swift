// Translates the `httpApi` events of a `serverless.yml` into an HTTP API.
import Runtime

struct ServerlessHTTP {
  private typealias Section = ServerlessKeys.Section
  private static let apiKeys: Section = Section(
    "id name description payload cors authorizers metrics disableDefaultEndpoint shouldStartNameWithService useProviderTags")
  private static let corsKeys: Section = Section(
    "allowedOrigins allowedHeaders allowedMethods allowCredentials exposedResponseHeaders maxAge")
  private static let authorizerKeys: Section = Section(
    """
    type name identitySource issuerUrl audience functionName functionArn managedExternally resultTtlInSeconds enableSimpleResponses
    payloadVersion
    """, isClosed: true)

  let service: ServerlessService

  private var settings: Node { service.provider["httpApi"] }
  private var api: Node { settings["id"].or(["Ref": "HttpApi"]) }

  func add(_ events: [ServerlessService.Event]) {
    guard !events.isEmpty else { return }
    var doubts: [String] = service.keys.check(settings, as: ServerlessHTTP.apiKeys)
    var authorizers: [String: Node] = [:]
    for (name, authorizer) in settings["authorizers"].members { authorizers[name] = addAuthorizer(name, authorizer) }
    let methods: [String] = events.compactMap { addRoute($0, authorizers: authorizers) }
    guard settings["id"].isNull else { return }
    let name: [String] =
      settings["shouldStartNameWithService"].flag == true ? [service.name, service.stage] : [service.stage, service.name]
    var properties: Node = [
      "Name": settings["name"].or(Node(name.joined(separator: "-"))), "ProtocolType": "HTTP",
      "DisableExecuteApiEndpoint": settings["disableDefaultEndpoint"],
    ]
    if case let cors = settings["cors"], !cors.isNull, cors.flag != false {
      if cors.flag == nil { doubts += service.keys.check(cors, as: ServerlessHTTP.corsKeys) }
      let used: Node = Node((["OPTIONS"] + methods.flatMap(ServerlessCORS.methods)).distinct.map { Node($0) })
      properties["CorsConfiguration"] = [
        "AllowOrigins": Node(cors["allowedOrigins"].or("*").items), "AllowMethods": Node(cors["allowedMethods"].or(used).items),
        "AllowHeaders": Node(cors["allowedHeaders"].or(ServerlessCORS.usualHeaders).items), "MaxAge": cors["maxAge"],
        "ExposeHeaders": Node(cors["exposedResponseHeaders"].items), "AllowCredentials": cors["allowCredentials"],
      ]
    }
    service.add("HttpApi", "ApiGatewayV2::Api", at: settings.or(service.provider), doubts: doubts, properties)
    var stage: Node = ["ApiId": api, "StageName": "$default"]
    stage["DefaultRouteSettings"]["DetailedMetricsEnabled"] = settings["metrics"]
    stage["AccessLogSettings"]["Format"] = service.provider["logs"]["httpApi"]["format"]
    service.add("HttpApiStage", "ApiGatewayV2::Stage", at: service.provider, stage)
  }

  private func addAuthorizer(_ key: String, _ given: Node) -> Node {
    let name: String = given["name"].knownText ?? key
    var properties: Node = [
      "ApiId": api, "Name": Node(name), "AuthorizerType": given["type"].uppercased.or("JWT"),
      "IdentitySource": Node(given["identitySource"].items),
    ]
    if properties["AuthorizerType"].text == "REQUEST" {
      properties["AuthorizerUri"] = service.invocationURI(
        service.arn(ofAuthorizer: given["functionName"].text ?? key, key: "functionArn", in: given, at: given))
      properties["AuthorizerPayloadFormatVersion"] = version(given["payloadVersion"])
      properties["AuthorizerResultTtlInSeconds"] = given["resultTtlInSeconds"]
      properties["EnableSimpleResponses"] = given["enableSimpleResponses"]
    } else {
      properties["JwtConfiguration"] = ["Issuer": given["issuerUrl"], "Audience": Node(given["audience"].items)]
    }
    let doubts: [String] = service.keys.check(given, as: ServerlessHTTP.authorizerKeys) + given.unresolved
    return service.add(
      service.unusedID("HttpApiAuthorizer" + ServerlessNames.normalized(name)), "ApiGatewayV2::Authorizer", at: given, doubts: doubts,
      properties)
  }

  /// YAML reads an unquoted `1.0` as a number.
  private func version(_ given: Node) -> Node { given.integer.map { Node("\($0).0", at: given.origin) } ?? given.or("2.0") }

  /// - Returns: the route's method.
  private func addRoute(_ event: ServerlessService.Event, authorizers: [String: Node]) -> String? {
    let route: Node = event.settings.text == "*" ? ["path": "*"] : event.settings.asRoute
    guard let path = route["path"].knownText, let verb = route["method"].knownText ?? (path == "*" ? "*" : nil) else {
      service.reject(event.settings, "an `httpApi` event needs a `method` and a `path`, indented below it or written as `GET /orders`")
      return nil
    }
    let method: String = verb == "*" ? "ANY" : verb.uppercased()
    let key: String = path == "*" ? "$default" : "\(method) \(path.hasPrefix("/") ? "" : "/")\(path)"
    let payload: Node = (service.functions[event.function] ?? .null)["httpApi"]["payload"].or(settings["payload"])
    let integration: Node = service.add(
      "HttpApiIntegration" + ServerlessNames.normalized(event.function), "ApiGatewayV2::Integration", at: event.settings,
      [
        "ApiId": api, "IntegrationType": "AWS_PROXY", "IntegrationUri": service.arn(ofFunction: event.function),
        "PayloadFormatVersion": version(payload),
      ])
    var properties: Node = [
      "ApiId": api, "RouteKey": Node(key, at: event.settings.origin), "Target": ["Fn::Join": ["/", ["integrations", integration]]],
    ]
    var doubts: [String] = event.doubts + service.keys.check(route, as: Section("method path authorizer documentation"))
    if case let given = route["authorizer"], !given.isNull, given.flag != false, given.text != "" {
      let authorizer: Node = given.knownText == nil ? given : given.asAuthorizer
      let name: String = authorizer["name"].text ?? ""
      let type: String? = settings["authorizers"][name]["type"].or(authorizer["type"]).uppercased.text
      let unresolved: [String] = given.unresolved + settings.ownDoubts + settings["authorizers"].ownDoubts
      doubts += service.keys.check(authorizer, as: Section("name id type scopes", isClosed: true)) + unresolved
      properties["AuthorizationType"] = type == "AWS_IAM" ? "AWS_IAM" : type == "REQUEST" ? "CUSTOM" : "JWT"
      if type != "AWS_IAM" {
        let unknown: Node = service.expansion.invalid(
          at: given.origin, "`provider.httpApi.authorizers` has no authorizer `\(Shown.text(name))`; add it there")
        properties["AuthorizerId"] = authorizer["id"].or(
          authorizers[name] ?? (unresolved.isEmpty ? unknown : .markers(unresolved, at: nil)))
        properties["AuthorizationScopes"] = authorizer["scopes"]
      }
    }
    service.add(
      service.unusedID("HttpApiRoute" + ServerlessNames.path(key)), "ApiGatewayV2::Route", at: event.settings, doubts: doubts, properties)
    return method
  }
}
