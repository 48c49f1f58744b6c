// The events that proxy integrations send.
import Runtime
import Testing

@testable import Gateway

@Suite struct ProxyEventTests {
  @Test func aRESTEventHasTheLastValueAndAllValues() throws {
    let event = try FunctionSample().event("/a%20b?x=1&y=a+b&x=2", ["X-Tag: 1", "x-tag: 2", "authorization: t", "Content-MD5: m"])
    #expect(event["queryStringParameters"] == ["x": "2", "y": "a b"])
    #expect(event["multiValueQueryStringParameters"] == ["x": ["1", "2"], "y": ["a b"]])
    #expect(event["headers"]?["X-Tag"] == "2" && event["multiValueHeaders"]?["X-Tag"] == ["1", "2"])
    #expect(event["headers"]?["Authorization"] == "t" && event["headers"]?["Content-MD5"] == nil)
    #expect(event["path"] == "/a%20b" && event["pathParameters"] == ["rest": "a%20b"] && event["requestContext"]?["path"] == "/dev/a%20b")
    #expect(event["body"] == JSONValue.null && event["stageVariables"] == JSONValue.null && event["version"] == nil)
  }

  @Test func version2JoinsValuesAndListsCookies() throws {
    let sample = try FunctionSample("2.0", stage: "prod", variables: ["v": "1"])
    let event = try sample.event("/a%20b?x=1&x=%32", ["X-Tag: 1", "x-tag: 2", "Cookie: a=1; b=2", "Cookie: c=3"])
    #expect(event["rawPath"] == "/prod/a b" && event["rawQueryString"] == "x=1&x=%32" && event["routeKey"] == "ANY /{rest+}")
    #expect(event["queryStringParameters"] == ["x": "1,2"] && event["cookies"] == ["a=1", "b=2", "c=3"])
    #expect(event["headers"]?["x-tag"] == "1,2" && event["headers"]?["cookie"] == nil && event["headers"]?["content-length"] == "0")
    #expect(event["stageVariables"] == ["v": "1"] && event["body"] == nil && event["requestContext"]?["timeEpoch"] == 1_767_225_600_000)
  }

  @Test func version1OfAnHTTPAPIDecodesParametersButNotThePath() throws {
    let event = try FunctionSample("1.0").event("/a%20b", ["X-Tag: 1", "cookie: a=1"])
    #expect(event["version"] == "1.0" && event["path"] == "/a%20b" && event["pathParameters"] == ["rest": "a b"])
    #expect(event["requestContext"]?["path"] == "/a b" && event["requestContext"]?["resourceId"] == "ANY /{rest+}")
    #expect(event["headers"]?["x-tag"] == "1" && event["headers"]?["Cookie"] == "a=1")
  }

  @Test(
    arguments: [
      ("application/json; charset=utf-8", [0x22, 0xC3, 0xA9, 0x0A], "\"é\n", false),
      ("application/x-www-form-urlencoded", [0x61], "YQ==", true),
      ("text/plain", [0xFF], "/w==", true),
    ] as [(String, [UInt8], String, Bool)])
  func anHTTPAPIEncodesWhatIsNotText(_ type: String, _ body: [UInt8], _ expected: String, _ isEncoded: Bool) throws {
    let event = try FunctionSample("2.0").event("/a", ["Content-Type: \(type)"], body: body)
    #expect(event["body"] == .string(expected) && event["isBase64Encoded"] == .bool(isEncoded))
  }

  @Test func aRESTAPIEncodesItsBinaryTypes() throws {
    let sample = try FunctionSample(root: #""x-amazon-apigateway-binary-media-types":["image/*"]"#)
    #expect(try sample.event("/a", ["Content-Type: image/png"], body: [0xFF])["body"] == "/w==")
    #expect(try sample.event("/a", ["Content-Type: text/plain"], body: [0xFF])["body"] == "\u{FFFD}")
  }

  @Test(arguments: [nil, "1.0", "2.0"]) func aClientsTextStaysText(_ version: String?) throws {
    let event = try FunctionSample(version).event("/a?%22%7D=%5C%00%FF", [#"X-Tag: "},"body":"x\"#])
    #expect(event["queryStringParameters"] == ["\"}": "\\\u{0}\u{FFFD}"])
    #expect(event["body"]?.stringValue == nil)
  }

  @Test func manyParametersAreGrouped() throws {
    let query = (0..<100).map { "k\($0 % 50)=\($0)" }.joined(separator: "&")
    let lists = try FunctionSample().event("/a?\(query)")["multiValueQueryStringParameters"]
    #expect(lists?.objectValue?.count == 50 && lists?["k7"] == ["7", "57"])
  }

  @Test func parameterMappingChangesTheEventOfAnHTTPAPI() throws {
    let mapping = #""requestParameters":{"overwrite:header.x-a":"$context.stage","remove:querystring.s":"''","overwrite:path":"/b"}"#
    let event = try FunctionSample("2.0", mapping).event("/a?s=1&t=2", ["X-A: client"])
    #expect(event["headers"]?["x-a"] == "$default" && event["rawQueryString"] == "t=2" && event["rawPath"] == "/b")
  }

  @Test func stageVariablesChooseTheQualifier() throws {
    let uri = "arn:aws:lambda:us-east-1:000000000000:function:hello:${stageVariables.alias}"
    #expect(try FunctionSample("2.0", uri: uri, variables: ["alias": "live"]).call().qualifier == "live")
    #expect(try FunctionSample("2.0", uri: uri).invocation().begin().answer?.status == 500)
  }
}
