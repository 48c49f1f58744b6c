// Routes that cannot be served: they fail a strict compilation, and respond with 501 in a tolerant stage.
import APIModel
import Testing

@testable import Gateway

@Suite struct RouteAvailabilityTests {
  private static let marker: String = MissingValue.marker("Table.Arn")

  /// `GET /good` is a mock. `GET /bad` starts as an HTTP proxy and is then changed.
  private func definition(_ change: (inout APIDefinition.Operation) -> Void) throws -> APIDefinition {
    var definition = try Sample.definition(Sample.openAPI(#""/bad":{"get":{\#(Sample.proxy)}},"/good":{"get":{\#(Sample.mock)}}"#))
    let index = try #require(definition.resources.firstIndex { $0.path == "/bad" })
    change(&definition.resources[index].methods[0].operation)
    return definition
  }

  private func compile(_ definition: APIDefinition, isTolerant: Bool) throws(StageCompileFaults) -> StagePlan {
    var (stage, compiler) = (StageDefinition(name: "dev"), APICompiler(pools: []))
    stage.variables["table"] = RouteAvailabilityTests.marker
    compiler.isTolerant = isTolerant
    return try compiler.compile(stage, of: definition, StageSample.identity("dev"))
  }

  private func expectUnavailable(_ definition: APIDefinition, _ words: String) throws {
    let plan = try compile(definition, isTolerant: true)
    #expect(plan.operations.map(\.summary.path) == ["/bad", "/good"])
    #expect(plan.operations.map { $0.summary.unavailableReason?.contains(words) } == [true, nil], "\(plan.operations.map(\.summary))")
    let request = try StageSample.request("GET /dev/bad")
    let response = Invocation(plan, plan.operations[0], request, path: request.path, pathParameters: [], origin: StageSample.origin).begin()
    #expect(response.answer?.status == 501 && response.answer?.text.contains(words) == true)
    let errors = #expect(throws: StageCompileFaults.self) { try compile(definition, isTolerant: false) }
    #expect(errors?.faults.map { $0.message.contains(words) && $0.pointer.tokens.starts(with: ["paths", "/bad", "get"]) } == [true])
  }

  @Test(
    arguments: [
      (.awsProxy, "arn:aws:lambda:us-east-1:000000000000:function:absent", "no function"),
      (.aws, "arn:aws:apigateway:us-east-1:sqs:queue/1", "SERVICE:action/NAME"), (.awsProxy, "arn:aws:s3:::b", "not a valid function"),
      (.httpProxy, "http://a.test/\(marker)", "Table.Arn"), (.httpProxy, "http://a.test/${stageVariables.table}", "Table.Arn"),
    ] as [(APIDefinition.Integration.Kind, String, String)])
  func anUnusableURIBlocksItsRoute(_ kind: APIDefinition.Integration.Kind, _ uri: String, _ words: String) throws {
    let definition = try definition {
      $0.integration?.kind = kind
      $0.integration?.uri = uri
      if kind == .awsProxy { $0.integration?.kind = .aws }
    }
    try expectUnavailable(definition, words)
  }

  @Test func templatesUpstreamsAndAbsentIntegrationsBlockTheirRoute() throws {
    try expectUnavailable(try definition { $0.integration?.requestTemplates["a/b"] = "#if(" }, "does not compile")
    try expectUnavailable(try definition { $0.integration?.requestTemplates["a/b"] = RouteAvailabilityTests.marker }, "Table.Arn")
    try expectUnavailable(try definition { $0.integration?.connection = .vpcLink("link") }, "no upstream")
    try expectUnavailable(try definition { $0.integration = nil }, "no x-amazon-apigateway-integration")
  }

  @Test(arguments: [.jwt, .custom] as [APIDefinition.Authorization.Kind])
  func aRouteWithoutItsAuthorizerIsNotServed(_ kind: APIDefinition.Authorization.Kind) throws {
    try expectUnavailable(try definition { $0.authorization.kind = kind }, "there is no authorizer")
  }

  @Test func aMissingValueOfAnAuthorizerBlocksItsRoute() throws {
    var definition = try definition { ($0.authorization.kind, $0.authorization.authorizer) = (.jwt, "users") }
    var authorizer = APIDefinition.Authorizer(kind: .jwt)
    (authorizer.issuer, authorizer.audience) = ("https://id.test", [RouteAvailabilityTests.marker])
    definition.authorizers["users"] = authorizer
    try expectUnavailable(definition, "Table.Arn")
  }

  @Test func anInvalidPolicyOrAMissingSharedValueBlocksAllRoutes() throws {
    var (guarded, incomplete) = (try definition { _ in }, try definition { _ in })
    guarded.policy = ["Statement": [["Effect": "Perhaps"]]]
    incomplete.binaryMediaTypes = [RouteAvailabilityTests.marker]
    for definition in [guarded, incomplete] {
      #expect(try compile(definition, isTolerant: true).operations.allSatisfy { $0.summary.unavailableReason != nil })
    }
  }

  @Test(
    arguments: [
      ("hello", "hello"), ("arn:aws:apigateway:r:lambda:path//2015-03-31/functions/hello:1/invocations", "hello:1"),
      ("arn:aws:apigateway:r:lambda:path/2015-03-31/functions/hello/invocations?Qualifier=live", "hello:live"),
      ("arn:aws:apigateway:r:lambda:path/2021-11-15/functions/1%3Afunction%3Af/response-streaming-invocations", "1:function:f"),
      ("arn:aws:apigateway:r:lambda:path/2015-03-31/functions/hello/configuration", nil),
    ] as [(String, String?)])
  func aURINamesItsFunction(_ uri: String, _ expected: String?) { #expect(FunctionURI(uri)?.reference?.description == expected) }
}
