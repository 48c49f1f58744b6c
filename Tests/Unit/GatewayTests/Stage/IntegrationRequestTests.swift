// What a backend gets for a request, by table: the head as it goes out, and the body.
import APIModel
import Testing

@testable import Gateway

@Suite struct IntegrationRequestTests {
  struct Row: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let document: String
    var kind = APIDefinition.Kind.rest
    let request: String
    var fields: [String] = []
    var body = ""
    /// Lines that the head has to have, the first one first.
    let lines: [String]
    /// Field names that it must not have.
    var absent: [String] = []
    var sent = ""
  }

  private static func http(_ members: String, _ operation: String = "", type: String = "http", uri: String = "http://b.test/a") -> String {
    let integration = #""x-amazon-apigateway-integration":{"type":"\#(type)","httpMethod":"POST","uri":"\#(uri)"\#(members)}"#
    return Sample.openAPI(#""/pets/{id}":{"post":{\#(operation)\#(integration)}}"#)
  }

  private static let id =
    #""parameters":[{"name":"id","in":"path","required":true},{"name":"X-A","in":"header"},{"name":"q","in":"query"}],"#

  static let rows: [Row] = [
    Row(
      testDescription: "an http integration sends what it maps", document: http(""), request: "POST /dev/pets/7?q=1",
      fields: ["X-A: 1", "Content-Type: application/json"], body: "{}",
      lines: [
        "POST /a HTTP/1.1", "Host: b.test", "x-amzn-apigateway-api-id: a1b2c3", "Content-Type: application/json", "Content-Length: 2",
      ], absent: ["X-A", "X-Forwarded-For"], sent: "{}"),
    Row(
      testDescription: "mappings fill path, query and header",
      document: http(
        #"""
        ,"requestParameters":{"integration.request.path.n":"method.request.path.id",
        "integration.request.querystring.p":"method.request.querystring.q",
        "integration.request.header.B":"method.request.header.X-A","integration.request.header.C":"'c'",
        "integration.request.header.D":"context.stage"}
        """#, id, uri: "http://b.test/a/{n}"),
      request: "POST /dev/pets/a%20b?q=x%26y", fields: ["X-A: 1"], body: "",
      lines: ["POST /a/a%20b?p=x%26y HTTP/1.1", "B: 1", "C: c", "D: dev", "Content-Length: 0"]),
    Row(
      testDescription: "a template makes the body, and overrides go with it",
      document: http(
        ##"""
        ,"requestTemplates":{"application/json":"#set($context.requestOverride.header.X = 'y'){\"n\":$input.json('$.a')}"}
        """##), request: "POST /dev/pets/7", body: #"{"a": [1, 2]}"#, lines: ["POST /a HTTP/1.1", "X: y", "Content-Length: 11"],
      sent: #"{"n":[1,2]}"#),
    Row(
      testDescription: "a proxy passes the client's fields and tells of the client", document: http("", type: "http_proxy"),
      request: "POST /dev/pets/7?b=2&a=1&a=0", fields: ["X-A: 1", "X-Forwarded-For: 198.51.100.9", "Connection: X-B", "X-B: 2"],
      body: "text",
      lines: [
        "POST /a?b=2&a=1&a=0 HTTP/1.1", "X-A: 1", "X-Forwarded-For: 198.51.100.9, 192.0.2.7", "X-Forwarded-Port: 8443",
        "X-Forwarded-Proto: https", "Content-Length: 4",
      ], sent: "text"),
    Row(
      testDescription: "an HTTP API passes all but the connection's fields",
      document: http("", type: "http_proxy", uri: "http://b.test/a/{id}"), kind: .http, request: "POST /pets/7?q=1",
      fields: ["X-A: 1", "Connection: close", "Keep-Alive: 5"], body: "text",
      lines: [
        "POST /a/7?q=1 HTTP/1.1", "Host: b.test", "X-A: 1", #"Forwarded: for=192.0.2.7;host="api.test";proto=https"#, "Content-Length: 4",
      ],
      absent: ["Connection", "Keep-Alive"], sent: "text"),
    Row(
      testDescription: "an HTTP API changes header, query and path",
      document: http(
        #"""
        ,"requestParameters":{"append:header.A":"$request.querystring.q","remove:header.X-A":"''",
        "overwrite:querystring.r":"$request.path.id",
        "overwrite:path":"/x/$request.path.id/y"}
        """#, type: "http_proxy"), kind: .http, request: "POST /pets/7?q=1", fields: ["X-A: 1"],
      lines: ["POST /x/7/y?q=1&r=7 HTTP/1.1", "A: 1"], absent: ["X-A"]),
  ]

  @Test(arguments: rows) func theBackendGets(_ row: Row) throws {
    let step = try StageSample(row.document, row.kind).invocation(row.request, row.fields, body: row.body).begin()
    let sent = try #require(step.sent, "\(step)")
    #expect(sent.lines.first == row.lines.first)
    let lines = Set(sent.lines.map { $0.lowercased() })
    for line in row.lines { #expect(lines.contains(line.lowercased()), "\(line) is not among \(sent.lines)") }
    let names = Set(sent.lines.dropFirst().map { $0.prefix { $0 != ":" }.lowercased() })
    for name in row.absent { #expect(!names.contains(name.lowercased()), "\(name) is among \(sent.lines)") }
    #expect(sent.text == row.sent)
  }

  @Test func whatAMappingBringsCannotEndTheRequestLine() throws {
    let document = Self.http(
      #","requestParameters":{"integration.request.path.n":"method.request.header.X-A"}"#, Self.id, uri: "http://b.test/{n}/x")
    let sent = try StageSample(document).invocation("POST /dev/pets/7", ["X-A: a HTTP/1.1#b"]).begin().sent
    #expect(sent?.lines.first?.split(separator: " ").count == 3)
    #expect(sent?.lines.first?.hasSuffix("/x HTTP/1.1") == true)
  }

  @Test(arguments: [
    ("/a/../b", true), ("/a/..", true), ("/./a", true), ("/a/%2e%2E/b", true), ("/a/.%2e", true), ("/a/...", false), ("/a/.b", false),
    ("/a..b/c", false), ("/a/%2e%2e%2e", false), ("/a%2f..%2fb", true), ("/a%2Fb", false),
  ])
  func whatLeavesItsRouteIsNoPathForABackend(_ path: String, _ isRefused: Bool) throws {
    for kind in [APIDefinition.Kind.rest, .http] {
      let any = #"{"x-amazon-apigateway-any-method":{\#(Sample.proxy)}}"#
      let sample = try StageSample(Sample.openAPI(#""/{proxy+}":\#(any)"#), kind)
      let step = try sample.invocation("GET \(kind == .rest ? "/dev" : "")\(path)").begin()
      #expect(step.answer?.status == (isRefused ? 400 : nil))
    }
  }

  static let refusals: [(request: String, fields: [String], body: String, status: Int, text: String)] = [
    ("POST /dev/pets/7", [], "{}", 400, #"{"message":"Missing required request parameters: [q]"}"#),
    ("POST /dev/pets/7?q=%20", [], "{}", 400, #"{"message":"Missing required request parameters: [q]"}"#),
    ("POST /dev/pets/7?q=1", [], "", 400, #"{"message":"Invalid request body"}"#),
    ("POST /dev/pets/7?q=1", [], #"{"n": "one"}"#, 400, #"{"message":"Invalid request body"}"#),
    ("POST /dev/pets/7?q=1", ["Content-Type: a/b"], #"{"n": "one"}"#, 415, #"{"message":"Unsupported Media Type"}"#),
    ("GET /dev/pets/7?q=1", [], "", 403, #"{"message":"Missing Authentication Token"}"#),
  ]

  @Test(arguments: refusals)
  func theGatewayRefuses(_ row: (request: String, fields: [String], body: String, status: Int, text: String)) throws {
    let document = Sample.openAPI(
      #"""
      "/pets/{id}":{"post":{"parameters":[{"name":"id","in":"path","required":true},{"name":"q","in":"query","required":true}],
      "requestBody":{"content":{"application/json":{"schema":{"$ref":"#/components/schemas/N"}}}},
      "x-amazon-apigateway-integration":{"type":"http","httpMethod":"POST","uri":"http://b.test/","passthroughBehavior":"never",
      "requestTemplates":{"application/json":"$input.body"}}}}
      """#,
      #"""
      "x-amazon-apigateway-request-validators":{"v":{"validateRequestBody":true,"validateRequestParameters":true}},
      "x-amazon-apigateway-request-validator":"v","components":{"schemas":{"N":{"type":"object","properties":{"n":{"type":"number"}}}}}
      """#)
    let answer = try #require(try StageSample(document).invocation(row.request, row.fields, body: row.body).begin().answer)
    #expect(answer.status == row.status)
    #expect(answer.text == row.text)
    #expect(answer["x-amzn-errortype"] != nil && answer["x-amzn-requestid"] == "00000000-0000-0001-0000-000000000002")
  }
}
