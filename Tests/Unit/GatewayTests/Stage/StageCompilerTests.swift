// Definitions that cannot be deployed: every fault at once, each where its document says it.
import APIModel
import Testing

@testable import Gateway

@Suite struct StageCompilerTests {
  private func faults(_ document: String, _ kind: APIDefinition.Kind = .rest) throws -> [DefinitionFinding] {
    let definition = try Sample.definition(document, kind)
    let stage = StageDefinition(name: "dev")
    do throws(StageCompileFaults) {
      _ = try APICompiler(pools: ["stock"]).compile(stage, of: definition, StageSample.identity("dev"))
      return []
    } catch { return error.placed(in: try Sample.document(document)) }
  }

  private static let get = "/paths/~1pets/get"
  private static let integration = get + "/x-amazon-apigateway-integration"

  @Test(arguments: [
    (Sample.get(#""responses":{}"#), get, "no x-amazon-apigateway-integration"),
    (Sample.http(##""requestTemplates":{"application/json":"#if(1)"}"##), integration + "/requestTemplates/application~1json", "#end"),
    (
      Sample.http(#""requestParameters":{"integration.request.header.a":"method.request.body.b["}"#),
      integration + "/requestParameters/integration.request.header.a", "column"
    ),
    (Sample.http(#""responses":{"(":{"statusCode":"200"}}"#), integration + "/responses/(", "not a regular expression"),
    (
      Sample.http(##""responses":{"default":{"statusCode":"200","responseTemplates":{"a/b":"#foreach"}}}"##, #""responses":{"200":{}}"#),
      integration + "/responses/default/responseTemplates/a~1b", "does not compile"
    ),
    (Sample.http(#""connectionType":"VPC_LINK","connectionId":"stick""#), integration + "/connectionId", "did you mean \"stock\"?"),
    (
      Sample.get(#""x-amazon-apigateway-integration":{"type":"http","httpMethod":"GET","uri":"http://a.test:0/"}"#), integration + "/uri",
      "not an address"
    ),
  ])
  func aFaultIsToldAtItsPlace(_ document: String, _ pointer: String, _ words: String) throws {
    let faults = try faults(document)
    try #require(faults.count == 1, "\(faults)")
    #expect(faults[0].pointer.description == pointer)
    #expect(faults[0].message.contains(words), "\(faults[0])")
    #expect(faults[0].position != nil)
  }

  @Test func allFaultsAreToldInTheOrderOfTheText() throws {
    let broken = ##"{"get":{"x-amazon-apigateway-integration":{"type":"mock","requestTemplates":{"a/b":"#end"}}}}"##
    let faults = try faults(Sample.openAPI(#""/b":\#(broken),"/a":\#(broken),"/c":{"get":{}}"#))
    #expect(faults.map { $0.pointer.tokens[1] } == ["/b", "/a", "/c"])
  }

  @Test func aModelThatSeveralOperationsUseIsToldOnce() throws {
    let body = ##""requestBody":{"content":{"application/json":{"schema":{"$ref":"#/components/schemas/Pet"}}}},\##(Sample.mock)"##
    let text = Sample.openAPI(
      #""/a":{"post":{\#(body)}},"/b":{"post":{\#(body)}}"#,
      #"""
      "x-amazon-apigateway-request-validators":{"v":{"validateRequestBody":true}},"x-amazon-apigateway-request-validator":"v",
      "components":{"schemas":{"Pet":{"type":"object","properties":{"age":{"minimum":"whole"}}}}}
      """#)
    #expect(try faults(text).map(\.pointer.description) == ["/components/schemas/Pet/properties/age/minimum"])
  }

  @Test func whatStageVariablesSpoilFailsRequestsAndNotTheDeployment() throws {
    let text = Sample.get(
      #""x-amazon-apigateway-integration":{"type":"http_proxy","httpMethod":"GET","uri":"http://${stageVariables.host}/pets"}"#)
    let lost = try StageSample(text).invocation("GET /dev/pets").begin().answer
    #expect(lost?.status == 500 && lost?.text == #"{"message": "Internal server error"}"#)
    let found = try StageSample(text, variables: ["host": "pets.test"]).invocation("GET /dev/pets").begin().sent
    #expect(found?.lines.prefix(2) == ["GET /pets HTTP/1.1", "Host: pets.test"])
  }

  @Test func backendsAreNamedOnce() throws {
    let text = Sample.openAPI(#""/a":{"get":{\#(Sample.proxy)}},"/b":{"get":{\#(Sample.proxy)}},"/c":{"get":{\#(Sample.mock)}}"#)
    let plan = try StageSample(text).plan
    #expect(plan.backends.map(\.name) == ["http://backend.test:80"])
    #expect(plan.operations.map(\.integration?.backend) == [0, 0, nil])
  }

  @Test func aBackendsNameTellsHowItsCertificateIsJudged() throws {
    let text = Sample.get(
      #"""
      "x-amazon-apigateway-integration":{"type":"http_proxy","httpMethod":"GET","uri":"https://[::1]:8443/a",
      "tlsConfig":{"insecureSkipVerification":true,"serverNameToVerify":"pets.test"}}
      """#)
    #expect(try StageSample(text).plan.backends.map(\.name) == ["https://[::1]:8443 as pets.test unverified"])
  }
}
