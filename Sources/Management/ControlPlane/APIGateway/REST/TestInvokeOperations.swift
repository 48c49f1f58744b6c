// `TestInvokeMethod` calls a method as it is now, without a deployment and without authorization, and words the log as AWS does.
// `TestInvokeAuthorizer` calls a Lambda authorizer by itself.
import APIModel
import Runtime

enum TestInvokeOperations {
  static let all: [GatewayOperation] = [
    .init("TestInvokeMethod", "POST \(MethodOperations.path)", 200, .writesNoRecord, invoke),
    .init("TestInvokeAuthorizer", "POST /restapis/{api}/authorizers/{id}", 200, .writesNoRecord, authorize),
  ]

  private static let lineBytesMax: Int = 1_024

  private static func invoke(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["pathWithQueryString", "body"], maps: ["headers", "stageVariables"], objects: ["multiValueHeaders"])
    let resource: JSONValue = try request.resource()
    guard let method = resource["resourceMethods"]?[request["method"]] ?? resource["resourceMethods"]?["ANY"] else {
      throw ControlError.notFound("Invalid Method identifier specified")
    }
    guard method["methodIntegration"] != nil else { throw ControlError.badRequest("No integration defined for method") }
    // The backend is really called.
    request.call.auditedResource = RecordKey.api(request.apiID)
    var stage = StageDefinition(name: TestInvocation.stageName)
    stage.variables = input[at: "stageVariables"].texts
    let given: String = input.string("pathWithQueryString")
    let target: String = given.isEmpty || given.hasPrefix("?") ? resource.string("path") + given : (given.hasPrefix("/") ? "" : "/") + given
    let test = TestInvocation(
      apiID: request.apiID, definition: try definition(of: method, in: resource, request), stage: stage,
      method: request["method"] == "ANY" ? "GET" : request["method"], target: target,
      request: .init(fields: fields(of: input), body: Array(input.string("body").utf8)))
    let start: MonotonicTime = SystemTime().monotonic()
    let outcome: TestInvocation.Outcome = try request.host.invoke(test, by: request.call.deployer)
    var values: NamedValues<[String]> = [:]
    for field in outcome.response.fields { values[field.name, default: []].append(field.value) }
    return [
      "status": JSONValue(outcome.status), "body": .string(String(decoding: outcome.response.body, as: UTF8.self)),
      "headers": .object(values.map { JSONMember($0.name, .string($0.value.joined(separator: ","))) }),
      "multiValueHeaders": .object(values.map { JSONMember($0.name, JSONValue(strings: $0.value)) }),
      "log": .string(log(test, outcome, at: request.call.time)),
      "latency": JSONValue(SystemTime().monotonic().nanoseconds(since: start) / 1_000_000),
    ]
  }

  private static func fields(of input: JSONValue) -> [(name: String, value: String)] {
    let repeated: [(name: String, value: String)] = input[at: "multiValueHeaders"].members.flatMap { member in
      member.value.strings.map { (member.name, $0) }
    }
    return repeated
      + input[at: "headers"].texts.filter { entry in !repeated.contains { $0 == (entry.name, entry.value) } }.map { ($0.name, $0.value) }
  }

  private static func authorize(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["pathWithQueryString", "body"], maps: ["headers", "stageVariables", "additionalContext"], objects: ["multiValueHeaders"])
    let record: JSONValue = try request.part("_authorizers", request["id"], missing: AuthorizerOperations.missing)
    guard let authorizer = RestDefinition(request.draft).whole.authorizers[record.string("name")], authorizer.kind != .cognitoUserPools
    else {
      throw ControlError.badRequest("Only Lambda authorizers can be tested. Deploy the API and call its stage with a token")
    }
    request.call.auditedResource = RecordKey.api(request.apiID)
    var stage: StageDefinition = StageDefinition(name: "ESTestInvoke-stage")
    stage.variables = input[at: "stageVariables"].texts
    let root: JSONValue = request.parts("_resources").first { $0.string("path") == "/" } ?? .null
    let method: JSONValue = [
      "httpMethod": "GET", "methodIntegration": ["type": "AWS", "httpMethod": "POST", "uri": .string(authorizer.uri ?? "")],
    ]
    var test: TestInvocation = TestInvocation(
      apiID: request.apiID, definition: try definition(of: method, in: root, request), stage: stage, method: "GET",
      target: "/" + input.string("pathWithQueryString").drop { $0 != "?" }, request: .init(fields: fields(of: input), body: []))
    test.authorizer = authorizer
    let start: MonotonicTime = SystemTime().monotonic()
    let outcome: TestInvocation.Outcome = try request.host.invoke(test, by: request.call.deployer)
    let lines: [String] = [
      "Execution log for request \(outcome.requestID)", "Starting authorizer: \(request["id"]) for request: \(outcome.requestID)",
      outcome.failure ?? "Successfully completed authorizer execution",
    ]
    let result: JSONValue = [
      "clientStatus": JSONValue(outcome.status), "log": .string(lines.map { $0 + "\n" }.joined()),
      "latency": JSONValue(SystemTime().monotonic().nanoseconds(since: start) / 1_000_000),
    ]
    guard outcome.failure == nil, let output = try? JSONValue.parse(outcome.response.body) else { return result }
    let context: [JSONMember] = output[at: "context"].members.map {
      JSONMember($0.name, [.string($0.value.stringValue ?? $0.value.text())])
    }
    return result.merging([
      "principalId": .string(output[text: "principalId"] ?? output[at: "principalId"].text()),
      "policy": .string(output[at: "policyDocument"].text()), "authorization": .object(context),
    ])
  }

  private static func definition(of method: JSONValue, in resource: JSONValue, _ request: GatewayRequest) throws -> APIDefinition {
    var draft: JSONValue = request.draft.omitting(["policy", "endpointConfiguration", "disableExecuteApiEndpoint"])
    let open: JSONValue = method.omitting(["authorizationType", "apiKeyRequired"])
    draft[at: "_resources"] = .object(draft[at: "_resources"].members.map { JSONMember($0.name, $0.value.omitting(["resourceMethods"])) })
    draft[at: "_resources"][at: resource.string("id")][at: "resourceMethods"][at: method.string("httpMethod")] = open
    return RestDefinition(draft, upstreams: try AccountOperations.upstreams(request)).used
  }

  private static func log(_ test: TestInvocation, _ outcome: TestInvocation.Outcome, at time: WallTime) -> String {
    func map(_ pairs: [(name: String, value: String)], masksSecrets: Bool = false) -> String {
      "{" + pairs.map { "\($0.name)=\(masksSecrets && SecretName.matches($0.name) ? "****" : $0.value)" }.joined(separator: ", ") + "}"
    }
    func text(_ body: [UInt8]) -> String {
      String(decoding: body.prefix(lineBytesMax), as: UTF8.self) + (body.count > lineBytesMax ? " [TRUNCATED]" : "")
    }
    var lines: [String] = [
      "Starting execution for request: \(outcome.requestID)",
      "HTTP Method: \(test.method), Resource Path: \(test.target.prefix { $0 != "?" })",
      "Method request path: \(map(outcome.pathParameters))", "Method request query string: \(map(outcome.query))",
      "Method request headers: \(map(test.request.fields, masksSecrets: true))",
      "Method request body before transformations: \(text(test.request.body))",
    ]
    if let (uri, message) = outcome.sent {
      lines += [
        "Endpoint request URI: \(uri)", "Endpoint request headers: \(map(message.fields, masksSecrets: true))",
        "Endpoint request body after transformations: \(text(message.body))", "Sending request to \(uri)",
      ]
    }
    if let (status, milliseconds, message) = outcome.received {
      lines += [
        "Received response. Status: \(status), Integration latency: \(milliseconds) ms",
        "Endpoint response headers: \(map(message.fields))",
        "Endpoint response body before transformations: \(text(message.body))",
      ]
    }
    lines +=
      outcome.failure.map { [$0] } ?? [
        "Method response body after transformations: \(text(outcome.response.body))",
        "Method response headers: \(map(outcome.response.fields))",
        "Successfully completed execution",
      ]
    lines.append("Method completed with status: \(outcome.status)")
    // From `Sun, 06 Nov 1994 08:49:37 GMT` to Java's `Sun Nov 06 08:49:37 UTC 1994`.
    let date: [Substring] = time.imfFixdate.split(separator: " ")
    let prefix: String = "\(date[0].prefix(3)) \(date[2]) \(date[1]) \(date[4]) UTC \(date[3]) : "
    return "Execution log for request \(outcome.requestID)\n" + lines.map { prefix + $0 + "\n" }.joined()
  }
}
