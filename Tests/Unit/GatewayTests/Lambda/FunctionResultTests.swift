// What clients get for the results of functions.
import Runtime
import Testing

@testable import Gateway

@Suite struct FunctionResultTests {
  /// The statuses are those of a REST API and of payload formats 1.0 and 2.0.
  @Test(arguments: [
    ("{}", [200, 500, 200]), (#"{"statusCode":"201"}"#, [201, 201, 201]), (#"{"statusCode":200,"extra":1}"#, [502, 200, 200]),
    (#""text""#, [502, 500, 200]), ("null", [502, 500, 200]), (#"{"statusCode":0}"#, [502, 500, 500]),
    (#"{"statusCode":200.5}"#, [502, 500, 500]), (#"{"statusCode":101}"#, [502, 500, 500]), (#"{"statusCode":200"#, [502, 500, 500]),
    ("", [502, 500, 500]), (#"{"statusCode":200,"body":{}}"#, [502, 500, 500]), (#"{"errorMessage":"x"}"#, [502, 500, 500]),
    (#"{"statusCode":200,"headers":null,"body":null}"#, [200, 200, 200]), (#"{"statusCode":200,"cookies":{}}"#, [502, 200, 500]),
    (#"{"statusCode":200,"multiValueHeaders":{"a":"b"}}"#, [502, 500, 200]), (#"{"statusCode":200,"headers":{"a":[]}}"#, [502, 500, 500]),
    (#"{"statusCode":200,"headers":{"a\r\nb":"c"}}"#, [502, 500, 500]),
    (#"{"statusCode":200,"isBase64Encoded":true,"body":"!"}"#, [200, 500, 500]),
  ])
  func eachFormatHasItsOwnRules(_ result: String, _ statuses: [Int]) throws {
    #expect(try [nil, "1.0", "2.0"].map { try FunctionSample($0).response(result).status } == statuses)
  }

  @Test func aFailedFunctionRevealsNothing() throws {
    #expect(try FunctionSample().response(#"{"statusCode":200}"#, isError: true).text == #"{"message": "Internal server error"}"#)
    #expect(try FunctionSample("2.0").response(#"{"errorMessage":"x"}"#, isError: true).text == #"{"message":"Internal Server Error"}"#)
  }

  @Test(arguments: [(#"{"a": 1}"#, #"{"a": 1}"#), (#""say \"hi\"""#, #"say "hi""#), ("[1]", "[1]"), ("42", "42")])
  func version2InfersAResponse(_ result: String, _ body: String) throws {
    let response = try FunctionSample("2.0").response(result)
    #expect(response.text == body && response["content-type"] == "application/json")
  }

  @Test func headersOfBothMapsAreMerged() throws {
    let result = #"{"statusCode":200,"body":"x","headers":{"a":"1","b":true,"c":"3"},"multiValueHeaders":{"A":["2"],"c":[3,4]}}"#
    let (rest, http) = (try FunctionSample().response(result), try FunctionSample("1.0").response(result))
    #expect(rest["a"] == "2, 1" && rest["b"] == "true" && rest["c"] == "3, 4" && rest["content-type"] == "application/json")
    #expect(http["a"] == "1, 2" && http["content-type"] == "text/plain; charset=utf-8")
  }

  @Test(arguments: [nil, "1.0", "2.0"]) func aResultCannotAddLinesOrFraming(_ version: String?) throws {
    let headers = #"{"a":"1\r\nSet-Cookie: s\u0000","Content-Length":"99","Transfer-Encoding":"chunked","Connection":"close"}"#
    let response = try FunctionSample(version).response(#"{"statusCode":200,"headers":\#(headers)}"#)
    #expect(response["a"] == "1  Set-Cookie: s ")
    #expect(response["content-length"] == nil && response["transfer-encoding"] == nil && response["connection"] == nil)
    #expect(response["x-amzn-remapped-content-length"] == (version == nil ? "99" : nil))
  }

  @Test func tooManyHeadersAreMalformed() throws {
    let values = (0...ProxyResult.headersMax).map(String.init).joined(separator: ",")
    #expect(try FunctionSample().response(#"{"multiValueHeaders":{"a":[\#(values)]}}"#).status == 502)
    #expect(try FunctionSample().response(#"{"headers":{"a":"\#(String(repeating: "x", count: 40_000))"}}"#).status == 502)
  }

  @Test func aRESTAPIDecodesBase64ForClientsThatAcceptABinaryType() throws {
    let sample = try FunctionSample(root: #""x-amazon-apigateway-binary-media-types":["image/png"]"#)
    let result = #"{"body":"aGk=","isBase64Encoded":true}"#
    #expect(try sample.response(result, ["Accept: image/png"]).text == "hi")
    #expect(try sample.response(result, ["Accept: text/html, image/png"]).text == "aGk=")
    #expect(try sample.response(#"{"body":"!","isBase64Encoded":true}"#, ["Accept: image/png"]).status == 500)
  }

  @Test func anHTTPAPIAppliesCORSAndResponseMappings() throws {
    let sample = try FunctionSample(
      "2.0", #""responseParameters":{"404":{"overwrite:statuscode":"410","append:header.x-why":"$response.body.why"}}"#,
      root: #""x-amazon-apigateway-cors":{"allowOrigins":["https://a.test"]}"#)
    let result = #"{"statusCode":404,"body":"{\"why\":\"gone\"}","cookies":["a=1","b=2"],"headers":{"Access-Control-Allow-Origin":"*"}}"#
    let response = try sample.response(result, ["Origin: https://a.test"])
    #expect(response.status == 410 && response["x-why"] == "gone" && response["set-cookie"] == "a=1, b=2")
    #expect(response["access-control-allow-origin"] == "https://a.test")
  }

  @Test func patternsOfANonProxyIntegrationMatchTheErrorMessage() throws {
    let missing = #"{"statusCode":"404","responseTemplates":{"application/json":"$input.path('$.errorMessage')"}}"#
    let sample = try FunctionSample(type: "aws", #""responses":{"default":{"statusCode":"200"},"no .*":\#(missing)}"#)
    let failed = try sample.response(#"{"errorMessage":"no pet"}"#, isError: true)
    #expect(failed.status == 404 && failed.text == "no pet")
    #expect(try sample.response(#"{"errorMessage":"no pet"}"#).status == 200)
    #expect(try sample.response(#"{"errorMessage":"other"}"#, isError: true).status == 200)
  }

  @Test func aNonProxyEventMustBeJSON() throws {
    let sample = try FunctionSample(type: "aws", #""requestParameters":{"integration.request.header.X-Amz-Invocation-Type":"'Event'"}"#)
    #expect(try sample.event() == [:] && sample.call().mode == .event)
    #expect(try sample.invocation(body: Array("a=1".utf8)).begin().answer?.status == 400)
  }

  @Test(arguments: 0...14) func aPreludeMayBeSplitAnywhere(_ split: Int) {
    let stream = Array("{}".utf8) + [UInt8](repeating: 0, count: 9) + Array("abc".utf8)
    var prelude = StreamPrelude()
    var (progress, rest) = (prelude.add(Array(stream[..<split])), Array(stream[split...]))
    if progress == .incomplete { (progress, rest) = (prelude.add(rest), []) }
    #expect(progress == .complete(metadata: Array("{}".utf8)[...], payload: stream[10...].dropLast(rest.count)))
  }

  @Test func aPreludeHasALimit() {
    var prelude = StreamPrelude()
    #expect(prelude.add([UInt8](repeating: 0x20, count: StreamPrelude.bytesMax) + [UInt8](repeating: 0, count: 8)) == .tooLong)
  }
}
