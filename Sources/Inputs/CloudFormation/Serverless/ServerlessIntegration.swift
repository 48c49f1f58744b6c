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
  let function: String
  let http: Node

  private var request: Node { http["request"] }
  private var isMapped: Bool { !type.hasSuffix("_PROXY") }

  private var type: String {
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
    if type.hasPrefix("AWS") {
      (result["IntegrationHttpMethod"], result["Uri"]) = (
        "POST", service.invocationURI(service.arn(ofFunction: function), streams: mode.text == "STREAM")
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
      for unused in [request["template"], http["response"]["headers"], http["response"]["template"], http["response"]["statusCodes"]]
      where !unused.isNull {
        service.expansion.warn(at: unused.origin, "a proxy integration maps neither requests nor responses, so this setting is ignored")
      }
      return result
    }
    var templates: Node = type == "AWS" ? usualTemplates : [:]
    for (contentType, template) in request["template"].members { templates[contentType] = template }
    (result["RequestTemplates"], result["IntegrationResponses"]) = (templates, Node(responses))
    (result["PassthroughBehavior"], result["ContentHandling"]) = (
      request["passThrough"].or(type == "AWS" ? "NEVER" : .null), request["contentHandling"]
    )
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
    let response: Node = http["response"]
    var statuses: Node = response["statusCodes"].or(ServerlessIntegration.usualStatuses)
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

  /// They produce the event that the framework documents for `integration: lambda`.
  private var usualTemplates: Node {
    func string(_ expression: String) -> String { #""$util.escapeJavaScript(\#(expression)).replaceAll("\\'", "'")""# }
    func context(_ name: String) -> String { string("\"$!context.\(name)\"") }
    func object(_ map: String) -> String {
      let value: String = string("\"$!\(map.dropFirst()).get($name)\"")
      return "{#foreach($name in \(map).keySet())\(string("$name")): \(value)#if($foreach.hasNext), #end#end}"
    }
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
