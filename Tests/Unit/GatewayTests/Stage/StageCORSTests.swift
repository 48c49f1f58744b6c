// CORS of HTTP APIs: who is allowed what, in preflights and in responses.
import Testing

@testable import Gateway

@Suite struct StageCORSTests {
  private static func sample(_ cors: String) throws -> StageSample {
    try StageSample(Sample.get(Sample.proxy, #""x-amazon-apigateway-cors":{\#(cors)}"#), .http)
  }

  private static let named = #"""
    "allowOrigins":["https://a.test","http://*"],"allowMethods":["GET","POST"],"allowHeaders":["X-A","X-B"],"exposeHeaders":["X-C"],
    "maxAge":60
    """#

  struct Row: Sendable, CustomTestStringConvertible {
    let cors: String
    let origin: String
    /// Nil: the origin is not allowed.
    let allowed: String?
    var credentials: String?
    var vary: String?

    var testDescription: String { "\(origin) by \(cors)" }
  }

  @Test(arguments: [
    Row(cors: named, origin: "https://a.test", allowed: "https://a.test", vary: "Origin"),
    Row(cors: named, origin: "http://any.test:8080", allowed: "http://any.test:8080", vary: "Origin"),
    Row(cors: named, origin: "https://b.test", allowed: nil),
    Row(cors: named, origin: "https://a.test.evil.test", allowed: nil),
    Row(cors: #""allowOrigins":["*"]"#, origin: "https://b.test", allowed: "*"),
    Row(
      cors: #""allowOrigins":["https://a.test"],"allowCredentials":true"#, origin: "https://a.test", allowed: "https://a.test",
      credentials: "true", vary: "Origin"),
  ])
  func anOriginIsAllowedOrNot(_ row: Row) throws {
    let sample = try Self.sample(row.cors)
    let preflight = try #require(
      try sample.invocation("OPTIONS /nowhere", ["Origin: \(row.origin)", "Access-Control-Request-Method: GET"]).begin().answer)
    #expect(preflight.status == 204 && preflight.body.isEmpty)
    let invocation = try sample.invocation("GET /pets", ["Origin: \(row.origin)"])
    let own = [MessageField("Access-Control-Allow-Origin", "https://backend.test"), MessageField("Access-Control-Allow-Methods", "PUT")]
    let answer = invocation.answer(toWhole: StageAnswer(status: 200, fields: own, body: []))
    for response in [preflight, answer] {
      #expect(response["access-control-allow-origin"] == row.allowed)
      #expect(response["access-control-allow-credentials"] == row.credentials)
      #expect(response["vary"] == row.vary)
    }
    #expect(answer["access-control-allow-methods"] == nil)
  }

  @Test func aPreflightTellsMethodsHeadersAndAge() throws {
    let ask = ["Origin: https://a.test", "Access-Control-Request-Method: GET"]
    let answer = try #require(try Self.sample(Self.named).invocation("OPTIONS /pets", ask).begin().answer)
    #expect(answer["access-control-allow-methods"] == "GET,POST")
    #expect(answer["access-control-allow-headers"] == "X-A,X-B")
    #expect(answer["access-control-max-age"] == "60")
    #expect(answer["access-control-expose-headers"] == nil || answer["access-control-expose-headers"] == "X-C")
  }

  @Test(arguments: [
    ("OPTIONS /pets", ["Origin: https://a.test"]), ("OPTIONS /pets", ["Access-Control-Request-Method: GET"]),
    ("GET /nowhere", ["Origin: https://a.test", "Access-Control-Request-Method: GET"]),
  ])
  func whatIsNoPreflightNeedsARoute(_ line: String, _ fields: [String]) throws {
    let answer = try #require(try Self.sample(Self.named).invocation(line, fields).begin().answer)
    #expect(answer.status == 404 && answer.text == #"{"message":"Not Found"}"#)
  }

  @Test func errorsOfTheGatewayCanBeReadByAllowedPages() throws {
    let answer = try Self.sample(Self.named).invocation("GET /nowhere", ["Origin: https://a.test"]).begin().answer
    #expect(answer?["access-control-allow-origin"] == "https://a.test" && answer?["access-control-expose-headers"] == "X-C")
  }

  @Test func withoutCORSABackendsFieldsPass() throws {
    let invocation = try StageSample(Sample.get(Sample.proxy), .http).invocation("GET /pets", ["Origin: https://a.test"])
    let answer = invocation.answer(
      toWhole: StageAnswer(status: 200, fields: [MessageField("Access-Control-Allow-Origin", "https://a.test")], body: []))
    #expect(answer["access-control-allow-origin"] == "https://a.test")
  }
}
