// What a client gets of a backend's response, by table.
import APIModel
import Testing

@testable import Gateway

@Suite struct IntegrationAnswerTests {
  struct Row: Sendable, CustomTestStringConvertible {
    let testDescription: String
    /// Of the integration.
    let members: String
    var type = "http"
    var kind = APIDefinition.Kind.rest
    var accept: [String] = []
    var status = 200
    var fields: [String] = []
    var body = ""
    let answered: Int
    /// Nil: there must be none.
    var headers: [String: String?] = [:]
    var text = ""
  }

  static let responses = #"""
    ,"responses":{"404":{"statusCode":"410"},
    "5\\d{2}":{"statusCode":"502","responseTemplates":{"application/json":"{\"was\":$input.json('$')}"}},
    "default":{"statusCode":"200","responseParameters":{"method.response.header.A":"integration.response.header.B"},
    "responseTemplates":{"text/plain":"$input.path('$.n') pets","application/json":""}}}
    """#

  static let rows: [Row] = [
    Row(
      testDescription: "a response is chosen by the whole status", members: responses, status: 404, body: "gone", answered: 410,
      text: "gone"),
    Row(
      testDescription: "a pattern, and its template", members: responses, status: 503, body: #"{"a": 1}"#, answered: 502,
      headers: ["Content-Type": "application/json"], text: #"{"was":{"a":1}}"#),
    Row(
      testDescription: "the default, its mapping, and the body as it is", members: responses, fields: ["B: 1", "C: 2"], body: #"{"n": 3}"#,
      answered: 200, headers: ["A": "1", "B": nil, "C": nil, "Content-Type": "application/json"], text: #"{"n": 3}"#),
    Row(
      testDescription: "a template by Accept", members: responses, accept: ["Accept: text/plain"], body: #"{"n": 3}"#, answered: 200,
      headers: ["Content-Type": "text/plain"], text: "3 pets"),
    Row(
      testDescription: "no response fits", members: #","responses":{"404":{"statusCode":"404"}}"#, answered: 500,
      text: #"{"message": "Internal server error"}"#),
    Row(
      testDescription: "a template may choose status and header",
      members: ##"""
        ,"responses":{"default":{"statusCode":"200",
        "responseTemplates":{"application/json":"#set($o = $context.responseOverride)#set($o.status = 418)#set($o.header.A = 'b')x"}}}
        """##, answered: 418, headers: ["A": "b"], text: "x"),
    Row(
      testDescription: "a proxy passes all, and renames what the gateway writes", members: "", type: "http_proxy", status: 201,
      fields: ["X-A: 1", "Date: then", "Connection: close", "Server: b"], body: "b", answered: 201,
      headers: ["X-A": "1", "x-amzn-Remapped-Date": "then", "Connection": nil], text: "b"),
    Row(
      testDescription: "an HTTP API passes all but the connection's fields", members: "", type: "http_proxy", kind: .http, status: 404,
      fields: ["X-A: 1", "Connection: close"], body: "b", answered: 404, headers: ["X-A": "1", "Connection": nil, "x-amzn-RequestId": nil],
      text: "b"),
    Row(
      testDescription: "an HTTP API changes a response by its status",
      members:
        #","responseParameters":{"404":{"overwrite:statuscode":"200","append:header.A":"$response.body.n","remove:header.X-A":"''"}}"#,
      type: "http_proxy", kind: .http, status: 404, fields: ["X-A: 1"], body: #"{"n": "m"}"#, answered: 200,
      headers: ["A": "m", "X-A": nil],
      text: #"{"n": "m"}"#),
  ]

  @Test(arguments: rows) func theClientGets(_ row: Row) throws {
    let declared = #""responses":{"200":{"headers":{"A":{}}},"404":{},"410":{},"502":{}},"#
    let document = Sample.get(
      #"\#(declared)"x-amazon-apigateway-integration":{"type":"\#(row.type)","httpMethod":"GET","uri":"http://b.test/"\#(row.members)}"#)
    let invocation = try StageSample(document, row.kind).invocation(row.kind == .rest ? "GET /dev/pets" : "GET /pets", row.accept)
    _ = try #require(invocation.begin().sent)
    let fields = row.fields.map { field in
      MessageField(String(field.prefix { $0 != ":" }), String(field.drop { $0 != ":" }.dropFirst(2)))
    }
    let answer = invocation.answer(toWhole: StageAnswer(status: row.status, fields: fields, body: Array(row.body.utf8)[...]))
    #expect(answer.status == row.answered)
    #expect(answer.text == row.text)
    for (name, value) in row.headers { #expect(answer[name] == value, "\(name)") }
  }

  @Test(arguments: [
    (GatewayError(.integrationTimeout), 504, #"{"message": "Endpoint request timed out"}"#, 503, #"{"message":"Service Unavailable"}"#),
    (GatewayError(.requestTooLarge), 413, #"{"message":"Request Too Large"}"#, 413, #"{"message":"Request Entity Too Large"}"#),
    (GatewayError(.throttled), 429, #"{"message":"Too Many Requests"}"#, 429, #"{"message":"Too Many Requests"}"#),
  ])
  func anErrorIsToldInTheWordsOfTheAPIsKind(_ error: GatewayError, _ rest: Int, _ restText: String, _ http: Int, _ httpText: String) throws
  {
    let answers = [
      try StageSample(Sample.get(Sample.proxy)).invocation("GET /dev/pets").failed(error),
      try StageSample(Sample.get(Sample.proxy), .http).invocation("GET /pets").failed(error),
    ]
    #expect(answers.map(\.status) == [rest, http])
    #expect(answers.map(\.text) == [restText, httpText])
    #expect(answers[0]["x-amzn-errortype"] != nil && answers[1]["x-amzn-errortype"] == nil && answers[1]["apigw-requestid"] != nil)
  }
}
