// `TestInvokeMethod` calls a method as it is now, without a deployment and without authorization, and words the log as AWS does.
// `TestInvokeAuthorizer` calls a Lambda authorizer by itself.
import APIModel
import Runtime

enum TestInvokeOperations {
  private struct Input: JSONRecord {
    var target: String = ""
    var body: String = ""
    var headers: NamedValues<String> = [:]
    var multiValueHeaders: NamedValues<[String]> = [:]
    var stageVariables: NamedValues<String> = [:]
    var clientCertificateID: String = ""
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("pathWithQueryString", &target, omitEmpty: true)
      map("body", &body, omitEmpty: true)
      map("clientCertificateId", &clientCertificateID, omitEmpty: true)
      map.texts("headers", &headers, omitEmpty: true)
      map("multiValueHeaders", &multiValueHeaders, omitEmpty: true)
      map.texts("stageVariables", &stageVariables, omitEmpty: true)
    }

    var fields: [(name: String, value: String)] {
      let repeated: [(name: String, value: String)] = multiValueHeaders.flatMap { entry in entry.value.map { (entry.name, $0) } }
      return repeated + headers.filter { multiValueHeaders[$0.name]?.contains($0.value) != true }.map { ($0.name, $0.value) }
    }
  }

  static let all: [GatewayOperation] = [
    .init("TestInvokeMethod", "POST \(MethodOperations.path)", 200, .writesNoRecord, invoke),
    .init("TestInvokeAuthorizer", "POST /restapis/{api}/authorizers/{id}", 200, .writesNoRecord, authorize),
  ]

  private static let lineBytesMax: Int = 1_024

  private static func invoke(_ request: GatewayRequest) throws -> JSONValue {
    let body: JSONValue = try request.body.input(
      texts: ["pathWithQueryString", "body", "clientCertificateId"], maps: ["headers", "stageVariables"], objects: ["multiValueHeaders"])
    let input = Input(json: body)
    let resource: ResourceRecord = try request.resource()
    guard let method = resource.methods[request["method"]] ?? resource.methods["ANY"] else {
      throw ControlError.notFound("Invalid Method identifier specified")
    }
    guard method.integration != nil else { throw ControlError.badRequest("No integration defined for method") }
    // The backend is really called.
    request.call.auditedResource = RecordKey.api(request.apiID)
    var stage = StageDefinition(name: TestInvocation.stageName)
    stage.variables = input.stageVariables
    let given: String = input.target
    let target: String = given.isEmpty || given.hasPrefix("?") ? resource.path + given : (given.hasPrefix("/") ? "" : "/") + given
    let path: Substring = target.prefix { $0 != "?" }
    // AWS calls the method whatever the path is. A path that does not fit gives its variables no values.
    let isFitting: Bool = fits(path, resource)
    let called: ResourceRecord = isFitting || !resource.path.contains("{") ? resource : root(request)
    var test = TestInvocation(
      apiID: request.apiID, definition: try definition(of: method, in: called, request), stage: stage,
      method: request["method"] == "ANY" ? "GET" : request["method"],
      target: isFitting ? target : called.path + target.dropFirst(path.count),
      request: .init(fields: input.fields, body: Array(input.body.utf8)))
    if !input.clientCertificateID.isEmpty {
      test.clientCertificate = PEMCertificate(clientCertificate: try request.clientCertificate(input.clientCertificateID))
    }
    let start: MonotonicTime = SystemTime().monotonic()
    let outcome: TestInvocation.Outcome = try request.host.invoke(test, by: request.call.deployer)
    var values: NamedValues<[String]> = [:]
    for field in outcome.response.fields { values[field.name, default: []].append(field.value) }
    return [
      "status": JSONValue(outcome.status), "body": .string(String(decoding: outcome.response.body, as: UTF8.self)),
      "headers": .object(values.map { JSONMember($0.name, .string($0.value.joined(separator: ","))) }),
      "multiValueHeaders": .object(values.map { JSONMember($0.name, JSONValue(strings: $0.value)) }),
      "log": .string(log(test, outcome, path: path, at: request.call.time)),
      "latency": JSONValue(SystemTime().monotonic().nanoseconds(since: start) / 1_000_000),
    ]
  }

  private static func root(_ request: GatewayRequest) -> ResourceRecord {
    request.rest.resources[request.rest.rootResourceID] ?? ResourceRecord()
  }

  private static func fits(_ path: Substring, _ resource: ResourceRecord) -> Bool {
    let segments: [Substring] = path.split(separator: "/")
    let pattern: [Substring] = resource.path.split(separator: "/")
    let hasLength: Bool = resource.path.hasSuffix("+}") ? segments.count >= pattern.count : segments.count == pattern.count
    return hasLength && zip(pattern, segments).allSatisfy { $0.hasPrefix("{") || $0 == $1 }
  }

  private static func authorize(_ request: GatewayRequest) throws -> JSONValue {
    let body: JSONValue = try request.body.input(
      texts: ["pathWithQueryString", "body"], maps: ["headers", "stageVariables", "additionalContext"], objects: ["multiValueHeaders"])
    let input = Input(json: body)
    let authorizer: APIDefinition.Authorizer = try AuthorizerOperations.authorizer(request).definition
    guard authorizer.kind == .token || authorizer.kind == .request else {
      throw ControlError.badRequest("Only Lambda authorizers can be tested. Deploy the API and call its stage with a token")
    }
    request.call.auditedResource = RecordKey.api(request.apiID)
    var stage: StageDefinition = StageDefinition(name: "ESTestInvoke-stage")
    stage.variables = input.stageVariables
    let method = MethodRecord(verb: "GET", integration: IntegrationRecord(type: "AWS", verb: "POST", uri: authorizer.uri ?? ""))
    var test: TestInvocation = TestInvocation(
      apiID: request.apiID, definition: try definition(of: method, in: root(request), request), stage: stage, method: "GET",
      target: "/" + input.target.drop { $0 != "?" }, request: .init(fields: input.fields, body: []))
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

  private static func definition(of method: MethodRecord, in resource: ResourceRecord, _ request: GatewayRequest) throws -> APIDefinition {
    var open: MethodRecord = method
    open.authorizationType = nil
    open.apiKeyRequired = nil
    var draft: RestAPIRecord = request.rest
    draft.policy = nil
    draft.endpoint = .init()
    draft.disablesOwnHost = nil
    draft.resources.updateAll { $0.methods = PartTable() }
    draft.resources[resource.id]?.methods[method.verb] = open
    return RestDefinition(draft, upstreams: try AccountOperations.upstreams(request)).used
  }

  private static func log(_ test: TestInvocation, _ outcome: TestInvocation.Outcome, path: Substring, at time: WallTime) -> String {
    func map(_ pairs: [(name: String, value: String)], masksSecrets: Bool = false) -> String {
      "{" + pairs.map { "\($0.name)=\(masksSecrets && SecretName.matches($0.name) ? "****" : $0.value)" }.joined(separator: ", ") + "}"
    }
    func text(_ body: [UInt8]) -> String {
      String(decoding: body.prefix(lineBytesMax), as: UTF8.self) + (body.count > lineBytesMax ? " [TRUNCATED]" : "")
    }
    var lines: [String] = [
      "Starting execution for request: \(outcome.requestID)",
      "HTTP Method: \(test.method), Resource Path: \(path)",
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
