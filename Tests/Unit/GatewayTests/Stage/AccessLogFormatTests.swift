import APIModel
import Proxy
import Runtime
import Testing
import VTL

@testable import Gateway

@Suite("access logs of stages")
struct AccessLogFormatTests {
  private static let pets = """
    {"openapi":"3.0.1","info":{"title":"Pets","version":"1"},"paths":{"/pets/{id}":{"get":{"responses":{"200":{"description":"ok"}},
      "x-amazon-apigateway-integration":{"type":"http_proxy","httpMethod":"GET","uri":"http://pets.internal/pets"}}}}}
    """
  private static let outcome = RequestOutcome(status: 200, received: 3, sent: 40, milliseconds: 12, backendMilliseconds: 7)

  private static func line(of invocation: Invocation) throws -> [UInt8] {
    var line = TextBuffer(capacity: 8)
    var date = RFC3339Writer()
    let record = AccessRecord(
      time: invocation.origin.time, requestID: (0, 0), traceID: (0, 0), client: SocketAddress(ipv4: 0, port: 0),
      method: ByteView(""), host: ByteView(""),
      path: ByteView(""), route: ByteView(""), protocolText: "", status: 0, bytesIn: 0, bytesOut: 0, durationMicroseconds: 0, retries: 0)
    try #require(invocation.stage.accessLog).write(record, context: (invocation, outcome), to: &line, date: &date)
    return line.bytes
  }

  private func line(_ format: String, _ request: String = "GET /dev/pets/7", _ kind: APIDefinition.Kind = .rest) throws -> String {
    let sample = try StageSample(AccessLogFormatTests.pets, kind, accessLog: format)
    let invocation = try sample.invocation(
      request, ["User-Agent: a \"quoted\" \\ one", "X-Amzn-Trace-Id: Root=1-5759e988-bd862e3fe1be46a994272793"])
    invocation.answered(200, [MessageField("x-amzn-RequestId", "e-1"), MessageField("X-Amz-Id-2", "e-2")])
    return String(decoding: try AccessLogFormatTests.line(of: invocation), as: UTF8.self)
  }

  @Test(
    "variables are replaced, and what has no value is a hyphen",
    arguments: [
      ("$context.httpMethod $context.resourcePath $context.status.", "GET /pets/{id} 200."),
      ("$context.stage/$context.apiId $context.identity.sourceIp", "dev/a1b2c3 192.0.2.7"),
      ("$context.responseLength $context.responseLatency $context.integrationLatency $context.integration.status", "40 12 7 200"),
      ("$context.authorizer.principalId,$context.error.message,$context.identity.user", "-,-,-"),
      (#"{"agent":"$context.identity.userAgent"}"#, #"{"agent":"a \"quoted\" \\ one"}"#),
      ("$context.awsEndpointRequestId $context.integration.requestId $context.awsEndpointRequestId2", "e-1 e-1 e-2"),
      ("$context.xrayTraceId", "1-5759e988-bd862e3fe1be46a994272793"), ("$other $context", "$other $context"),
    ])
  func variables(_ format: String, _ expected: String) throws { #expect(try line(format) == expected + "\n") }

  @Test("errors of the gateway have their type and their words")
  func errors() throws {
    let sample = try StageSample(
      AccessLogFormatTests.pets, accessLog: "$context.error.responseType $context.error.messageString $context.integrationErrorMessage")
    let invocation = try sample.invocation("GET /dev/pets/7")
    _ = invocation.failed(GatewayError(.integrationTimeout))
    let line = String(decoding: try AccessLogFormatTests.line(of: invocation), as: UTF8.self)
    #expect(line == "INTEGRATION_TIMEOUT \"Endpoint request timed out\" Endpoint request timed out\n")
  }

  @Test("what templates have overridden is there too")
  func overrides() throws {
    let sample = try StageSample(
      AccessLogFormatTests.pets,
      accessLog: "$context.requestOverride.header.x-a $context.responseOverride.status $context.responseOverride.header.x-b")
    let invocation = try sample.invocation("GET /dev/pets/7")
    invocation.overrides = TemplateOverrides(request: ["header": ["x-a": "one"]], response: ["status": 418])
    #expect(String(decoding: try AccessLogFormatTests.line(of: invocation), as: UTF8.self) == "one 418 -\n")
  }

  @Test("formats with names", arguments: ["json", "clf", "xml", "csv"])
  func named(_ name: String) throws {
    let rest = try line(name)
    let http = try line(name, "GET /pets/7", .http)
    #expect(rest.contains("/pets/{id}") && http.contains("GET /pets/{id}"))
    if name == "json" { #expect(try JSONValue.parse(Array(rest.utf8))["status"]?.stringValue == "200") }
  }

  @Test(
    "faults of a format say what is wrong",
    arguments: [
      ("$context.nothing", "there is no variable `$context.nothing`"),
      ("$context.identity.sourceIpp", "there is no variable `$context.identity.sourceIpp`"),
      ("$context.status.code", "there is no variable `$context.status.code`"), ("$context.error", "there is no variable `$context.error`"),
      ("", "a format has 1 to 3072 bytes, and this one 0"),
      ("a\nb", "a format is a single line; this one has a control character"),
    ])
  func faults(_ format: String, _ message: String) {
    #expect(throws: AccessLogFormat.Fault(message: message)) { try AccessLogFormat(format) }
  }
}
