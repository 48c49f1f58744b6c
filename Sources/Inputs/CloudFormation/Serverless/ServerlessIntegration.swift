// Translates the `integration`, `request` and `response` of an `http` event.
import Runtime

struct ServerlessIntegration {
  /// With `integration: lambda`, an error whose message contains `[404]` gets that status.
  private static let usualStatuses: Node = Node(
    members: [("200", [:])]
      + ["400", "401", "403", "404", "422", "500", "502", "504"].map { status in
        let other: String = ["500": "|Process exited before completing request", "504": "|Task timed out after"][status] ?? ""
        return (status, ["pattern": Node("(?s).*(\\[\(status)\\]\(other)).*")])
      })

  let service: ServerlessService
  let event: ServerlessService.Event
  let http: Node

  private var request: Node { http["request"] }
  private var action: String { http["action"].text ?? "StartExecution" }
  private var sendsProxyEvent: Bool { event.stateMachine != nil && action.hasPrefix("Start") && request["template"].text == "lambda_proxy" }
  private var isMapped: Bool { !type.hasSuffix("_PROXY") }

  private var type: String {
    guard event.stateMachine == nil else { return "AWS" }
    let given: String? = http["integration"].uppercased.text?.replacingAll("-", with: "_").replacingAll("LAMBDA", with: "AWS")
    return given ?? (http["async"].flag == true ? "AWS" : "AWS_PROXY")
  }

  /// By names such as `request.header.Accept`.
  var parameters: [Node.Member] {
    ["querystring", "path", "header"].flatMap { place in
      request["parameters"][place + "s"].members.map { ("request.\(place).\($0.name)", $0.value) }
    }
  }

  var properties: Node {
    let mode: Node = http["response"]["transferMode"].uppercased
    var result: Node = [
      "Type": Node(type, at: http["integration"].origin), "ResponseTransferMode": mode,
      "TimeoutInMillis": http["timeoutInMillis"].or(service.provider["apiGateway"]["timeoutInMillis"]),
    ]
    if event.stateMachine != nil {
      result["IntegrationHttpMethod"] = "POST"
      result["Uri"] = Node("arn:\(service.expansion.partition):apigateway:\(service.expansion.region):states:action/\(action)")
      if !event.doubts.isEmpty { result["TimeoutInMillis"] = .null }
      result["Credentials"] = http["iamRole"]
    } else if type.hasPrefix("AWS") {
      (result["IntegrationHttpMethod"], result["Uri"]) = (
        "POST", service.invocationURI(service.arn(ofFunction: event.function), streams: mode.text == "STREAM")
      )
    } else if type.hasPrefix("HTTP") {
      (result["IntegrationHttpMethod"], result["Uri"]) = (request["method"].or(http["method"]).uppercased, request["uri"])
      result["ConnectionType"] = http["connectionType"].uppercased.mapStrings { text, _ in text.replacingAll("-", with: "_") }
      result["ConnectionId"] = http["connectionId"]
    }
    if type != "AWS_PROXY" {
      result["RequestParameters"] = Node(
        members: parameters.map { ("integration." + $0.name, $0.value["mappedValue"].or(Node("method." + $0.name))) })
    }
    if http["async"].flag == true { result["RequestParameters"]["integration.request.header.X-Amz-Invocation-Type"] = "'Event'" }
    guard isMapped else {
      for key in ["request.template", "response.headers", "response.template", "response.statusCodes"] {
        let unused: Node = key.parts(separatedBy: ".").reduce(http) { $0[$1] }
        guard !unused.isNull else { continue }
        service.expansion.warn(at: unused.origin, "a proxy integration maps neither requests nor responses, so `\(key)` is ignored")
      }
      return result
    }
    if !request["template"].isNull, !request["template"].isMap, request["template"].unresolved.isEmpty, !sendsProxyEvent {
      let other: String = event.stateMachine == nil ? "" : ", or `lambda_proxy` if the action starts an execution"
      service.expansion.warn(at: request["template"].origin, "this `template` is ignored; write a map by content type\(other)")
    }
    var templates: Node = event.stateMachine.map(executionTemplates) ?? (type == "AWS" ? usualTemplates : [:])
    for (contentType, template) in request["template"].members { templates[contentType] = template }
    (result["RequestTemplates"], result["IntegrationResponses"]) = (templates, Node(responses))
    let passthrough: Node = event.stateMachine != nil && !http["action"].isNull ? "WHEN_NO_TEMPLATES" : "NEVER"
    result["PassthroughBehavior"] = request["passThrough"].or(type == "AWS" ? passthrough : .null)
    result["ContentHandling"] = request["contentHandling"]
    result.doubts = request["template"].ownDoubts + http["response"].unresolved
    return result
  }

  var methodResponses: Node {
    Node(
      (isMapped ? responses : []).map {
        ["StatusCode": $0["StatusCode"], "ResponseParameters": $0["ResponseParameters"].mapChildren { _, _ in Node(flag: true) }]
      })
  }

  private var responses: [Node] {
    var response: Node = http["response"]
    var statuses: Node = response["statusCodes"].or(ServerlessIntegration.usualStatuses)
    if event.stateMachine != nil {
      statuses = ["200": response, "400": ["pattern": #"4\d\d"#], "500": ["pattern": #"5\d\d"#]]
      response = .null
    }
    if !statuses.members.contains(where: { $0.value["pattern"].text ?? "" == "" }) { statuses["200"] = [:] }
    var cors: Node = [:]
    if !http["cors"].isNull, http["cors"].flag != false {
      cors["Access-Control-Allow-Origin"] = Node("'\(ServerlessCORS(http["cors"], method: "", after: nil).origins.joined(separator: ","))'")
      if http["cors"]["allowCredentials"].flag == true { cors["Access-Control-Allow-Credentials"] = "'true'" }
    }
    return statuses.members.map { status, own in
      let headers: OrderedMap<Node> = OrderedMap(cors.members + response["headers"].members + own["headers"].members)
      return [
        "StatusCode": Node(status), "SelectionPattern": own["pattern"],
        "ContentHandling": status.hasPrefix("2") ? response["contentHandling"] : .null,
        "ResponseParameters": Node(members: headers.entries.map { ("method.response.header." + $0.name, $0.value) }),
        "ResponseTemplates": own["template"].isMap ? own["template"] : ["application/json": own["template"].or(response["template"])],
      ]
    }
  }

  private func string(_ expression: String) -> String { #""$util.escapeJavaScript(\#(expression)).replaceAll("\\'", "'")""# }
  private func context(_ name: String) -> String { string("\"$!context.\(name)\"") }
  private func object(_ map: String) -> String {
    let value: String = string("\"$!\(map.dropFirst()).get($name)\"")
    return "{#foreach($name in \(map).keySet())\(string("$name")): \(value)#if($foreach.hasNext), #end#end}"
  }

  /// They start an execution with the request's body as its input. An explicit `action` gets the body as its parameters.
  private func executionTemplates(for machine: String) -> Node {
    guard event.doubts.isEmpty, action.hasPrefix("Start"), http["action"].isNull || !request["template"].isNull else { return [:] }
    let input: String = sendsProxyEvent ? "#define($event)\(proxyEvent)#end" + string(#""$event""#) : string("$input.json('$')")
    let start: Node = Node(#"{"input": \#(input), "name": "$context.requestId", "stateMachineArn": ""#)
    let template: Node = ["Fn::Join": ["", [start, ["Ref": Node(machine)], #""}"#]]]
    return ["application/json": template, "application/x-www-form-urlencoded": template]
  }

  /// The event of a Lambda proxy integration, without its `multiValue` maps.
  private var proxyEvent: String {
    func nullable(_ map: String) -> String { "#if(\(map).size() > 0)\(object(map))#{else}null#end" }
    let names: [String] = "accountId apiId domainName httpMethod path protocol requestId requestTime resourceId resourcePath stage".words()
    return """
      {"resource": \(context("resourcePath")), "path": \(context("path")), "httpMethod": \(context("httpMethod")),
      "headers": \(object("$input.params().header")), "queryStringParameters": \(nullable("$input.params().querystring")),
      "pathParameters": \(nullable("$input.params().path")), "stageVariables": \(nullable("$stageVariables")),
      "requestContext": {\(names.map { "\"\($0)\": \(context($0))" }.joined(separator: ", ")),
      "identity": \(object("$context.identity")), "authorizer": \(object("$context.authorizer"))},
      "body": \(string("$input.body")), "isBase64Encoded": false}
      """
  }

  /// They produce the event that the framework documents for `integration: lambda`.
  private var usualTemplates: Node {
    let claims: [String] = (http["authorizer"]["claims"].items.compactMap(\.text) + ["sub"]).filter { $0.isWord(allowing: ":_-") }.map {
      "\"\($0.parts(separatedBy: ":").last ?? $0)\": \(context("authorizer.claims['\($0)']"))"
    }
    let members: [(String, String)] = [
      ("method", context("httpMethod")), ("stage", context("stage")), ("requestPath", context("resourcePath")),
      ("principalId", context("authorizer.principalId")), ("cognitoPoolClaims", "{\(claims.joined(separator: ", "))}"),
      ("enhancedAuthContext", object("$context.authorizer")), ("identity", object("$context.identity")),
      ("headers", object("$input.params().header")), ("query", object("$input.params().querystring")),
      ("path", object("$input.params().path")), ("stageVariables", object("$stageVariables")),
    ]
    func event(body: String) -> Node { Node("{" + ([("body", body)] + members).map { "\"\($0)\": \($1)" }.joined(separator: ",\n") + "}") }
    let field: String =
      string("$util.urlDecode($pair.replaceFirst('=.*', ''))") + ": " + string("$util.urlDecode($pair.replaceFirst('[^=]*=?', ''))")
    return [
      "application/json": event(body: "$input.json('$')"),
      "application/x-www-form-urlencoded": event(
        body: "{#foreach($pair in $input.body.split('&'))\(field)#if($foreach.hasNext), #end#end}"),
    ]
  }
}
