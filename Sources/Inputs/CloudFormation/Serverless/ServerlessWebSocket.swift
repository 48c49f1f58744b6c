// Translates the `websocket` events of a `serverless.yml` into a WebSocket API.

struct ServerlessWebSocket {
  let service: ServerlessService

  private var provider: Node { service.provider }
  private var api: Node { provider["apiGateway"]["websocketApiId"].or(["Ref": "WebsocketsApi"]) }

  func add(_ events: [ServerlessService.Event]) {
    for event in events { addRoute(event) }
    guard !events.isEmpty, provider["apiGateway"]["websocketApiId"].isNull else { return }
    service.add(
      "WebsocketsApi", "ApiGatewayV2::Api", at: provider,
      [
        "Name": provider["websocketsApiName"].or(Node("\(service.stage)-\(service.name)-websockets")), "ProtocolType": "WEBSOCKET",
        "RouteSelectionExpression": provider["websocketsApiRouteSelectionExpression"].or("$request.body.action"),
      ])
    var stage: Node = ["ApiId": api, "StageName": Node(service.stage)]
    stage["AccessLogSettings"]["Format"] = provider["logs"]["websocket"]["format"]
    service.add("WebsocketsDeploymentStage", "ApiGatewayV2::Stage", at: provider, stage)
  }

  private func addRoute(_ event: ServerlessService.Event) {
    let route: Node = event.settings.isMap ? event.settings : Node(members: [("route", event.settings)], at: event.settings.origin)
    if route["route"].isNull, !route["routeKey"].isNull {
      return service.reject(route, "`routeKey` belongs to the deprecated serverless-websockets-plugin, and is now called `route`")
    }
    guard let key = route["route"].knownText else { return service.reject(route, "a `websocket` event needs a `route`, indented below it") }
    let integration: Node = service.add(
      ServerlessNames.normalized(event.function) + "WebsocketsIntegration", "ApiGatewayV2::Integration", at: route,
      ["ApiId": api, "IntegrationType": "AWS_PROXY", "IntegrationUri": service.invocationURI(service.arn(ofFunction: event.function))])
    var properties: Node = [
      "ApiId": api, "RouteKey": route["route"], "AuthorizationType": "NONE", "Target": ["Fn::Join": ["/", ["integrations", integration]]],
      "RouteResponseSelectionExpression": route["routeResponseSelectionExpression"],
    ]
    var doubts: [String] = event.doubts + service.keys.check(route, as: .init("route authorizer routeResponseSelectionExpression"))
    if case let authorizer = route["authorizer"].asAuthorizer, !authorizer.isNull {
      doubts += service.keys.check(authorizer, as: .init("name arn identitySource", isClosed: true)) + authorizer.unresolved
      let name: String = authorizer["name"].text ?? authorizer["arn"].text?.parts(separatedBy: ":").last ?? "authorizer"
      properties["AuthorizationType"] = "CUSTOM"
      properties["AuthorizerId"] = service.add(
        ServerlessNames.normalized(name) + "WebsocketsAuthorizer", "ApiGatewayV2::Authorizer", at: authorizer,
        [
          "ApiId": api, "Name": Node(name), "AuthorizerType": "REQUEST",
          "AuthorizerUri": service.invocationURI(service.arn(ofAuthorizer: name, in: authorizer, at: authorizer)),
          "IdentitySource": Node(authorizer["identitySource"].or("route.request.header.Auth").items),
        ])
    }
    let id: String = service.unusedID(ServerlessNames.route(key) + "WebsocketsRoute")
    let reference: Node = service.add(id, "ApiGatewayV2::Route", at: route, doubts: doubts, properties)
    guard !route["routeResponseSelectionExpression"].isNull else { return }
    service.add(
      id + "Response", "ApiGatewayV2::RouteResponse", at: route, ["ApiId": api, "RouteId": reference, "RouteResponseKey": "$default"])
  }
}
