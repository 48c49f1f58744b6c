// Sloppy documents are imported and compile, lost protections are errors, and missing values keep their routes from being served.
import Runtime
import Testing

@testable import APIModel
@testable import Gateway

@Suite struct DefinitionToleranceTests {
  private static let marker: String = MissingValue.marker("X")
  private static let iam: String = #""x-amazon-apigateway-auth":{"type":"AWS_IAM"}"#
  private static let key: String = #"{"key":{"type":"apiKey","name":"x-api-key","in":"header"}}"#
  private static let validated: String =
    #""x-amazon-apigateway-request-validators":{"v":{"validateRequestBody":"yes"}},"x-amazon-apigateway-request-validator":"v""#

  /// The messages of the compiler; empty if the definition compiles.
  private func compile(_ definition: APIDefinition) -> [String] {
    let identity = StageIdentity(apiID: "a", apiName: "a", stage: "s", accountID: "0", deploymentID: "d")
    do {
      _ = try APICompiler().compile(StageDefinition(name: "s"), of: definition, identity)
      return []
    } catch { return error.faults.map(\.message) }
  }

  private func operation(_ definition: APIDefinition) throws -> APIDefinition.Operation {
    try #require(definition.resources.last?.methods.first?.operation)
  }

  private static func body(_ schema: String) -> String { #""requestBody":{"content":{"application/json":{"schema":\#(schema)}}},"# }

  @Test(arguments: BadDocument.all.filter(\.isWarning)) func whatImportsWithAWarningCompiles(_ sloppy: BadDocument) throws {
    let definition = try Sample.definition(sloppy.root.text(), sloppy.kind)
    #expect(compile(definition) == [])
  }

  @Test(arguments: [
    #""X-Amazon-Apigateway-Auth":{"type":"AWS_IAM"}"#, #""x-amazon-apigateway-Auth":{"type":"AWS_IAM"}"#,
    #""x-amazon-apigateway-authorization":{}"#, #""x-amazon-apigateway-api-key-required":true"#, #""x-amazon-apigateway-policy":{}"#,
    #""X-AMAZON-APIGATEWAY-POLICY":{}"#, #""Security":[{"key":[]}]"#, #""security":[{"key":[]}],"security":[]"#, #""security":[null]"#,
    #""responses":{"security":[{"key":[]}]}"#, #""parameters":{\#(iam)}"#, #""responses":{\#(iam)}"#,
  ])
  func aProtectionThatWouldBeLostIsAnError(_ members: String) throws {
    let result = try Sample.import(Sample.get("\(members),\(Sample.mock)", #""components":{"securitySchemes":\#(Self.key)}"#))
    #expect(result.definition == nil && result.errors.count == 1, "\(result.findings)")
  }

  @Test func aRepeatedPathMayNotOpenAnOperation() throws {
    let (closed, open) = (#""/a":{"get":{\#(Self.iam),\#(Sample.mock)}}"#, #""/a":{"get":{\#(Sample.mock)}}"#)
    #expect(try Sample.import(Sample.openAPI("\(closed),\(open)")).definition == nil)
    #expect(try operation(Sample.definition(Sample.openAPI("\(open),\(closed)"))).authorization.kind == .iam)
  }

  @Test(arguments: [#"[{"key":[]}]"#, #"{"key":[]}"#, #"["key"]"#, #"[{"key":null}]"#])
  func aSloppyRequirementAndAMisplacedSchemeStillProtect(_ security: String) throws {
    let text = Sample.get(#""security":\#(security),\#(Sample.mock)"#, #""securityDefinitions":\#(Self.key)"#)
    #expect(try operation(Sample.definition(text)).apiKeyRequired)
  }

  @Test(arguments: ["Tea", "#/definitions/Tea", "#/components/schemas/Page«Tea»", "#/x-shared/Tea"])
  func aSchemaIsFoundWhereverItsReferencePoints(_ reference: String) throws {
    let tea = #"{"type":"object","required":["sort"],"properties":{"sort":{"type":"string","required":true,"maxLength":"0x10"}}}"#
    let more = #"\#(Self.validated),"x-shared":{"Tea":\#(tea)},"components":{"schemas":{"Tea":\#(tea),"Page«Tea»":\#(tea)}}"#
    let definition = try Sample.definition(Sample.get(Self.body(#"{"$ref":"\#(reference)"}"#) + Sample.mock, more))
    let model = try #require(try operation(definition).requestModels["application/json"])
    #expect(definition.models[model]?.schema["properties"] == ["sort": ["type": "string", "maxLength": 16]])
    #expect(compile(definition) == [])
  }

  @Test func aStoredDanglingReferenceLeavesTheRestOfItsSchemaInForce() throws {
    let schema = ##"{"required":["a"],"properties":{"a":{"$ref":"#/components/schemas/Gone"}}}"##
    let definition = try Sample.definition(Sample.get(Self.body(schema) + Sample.mock, Self.validated)) { $0.isStored = true }
    #expect(definition.models.map(\.value.schema) == [["required": ["a"], "properties": ["a": [:]]]])
    #expect(compile(definition) == [])
  }

  @Test(arguments: [
    Sample.http(#""timeoutInMillis":"\#(marker)""#), Sample.http(#""tlsConfig":{"insecureSkipVerification":"\#(marker)"}"#),
    Sample.http(#""requestParameters":{"integration.request.header.a":"\#(marker)"}"#), Sample.http(#""requestTemplates":"\#(marker)""#),
    Sample.http(#""responses":{"default":{"statusCode":"\#(marker)"}}"#), Sample.get(#""x-amazon-apigateway-integration":"\#(marker)""#),
    Sample.get(#""security":"\#(marker)",\#(Sample.mock)"#), Sample.get(#""security":[{"\#(marker)":[]}],\#(Sample.mock)"#),
    Sample.get(#""x-amazon-apigateway-auth":{"type":"\#(marker)"},\#(Sample.mock)"#),
    Sample.get(#""security":[{"a":[]}],\#(Sample.mock)"#, #""components":{"securitySchemes":{"$ref":"\#(marker)"}}"#),
    Sample.get(#""security":[{"a":[]}],\#(Sample.mock)"#, #""components":{"securitySchemes":{"a":"\#(marker)"}}"#),
    Sample.get(Sample.mock, #""x-amazon-apigateway-policy":"\#(marker)""#), Sample.get(#""$ref":"\#(marker)",\#(Sample.mock)"#),
    Sample.get(body(#"{"items":{"$ref":"\#(marker)"}}"#) + Sample.mock, validated),
    Sample.get(body(#"{"maximum":"\#(marker)"}"#) + Sample.mock, validated), Sample.openAPI(#""/a":{"$ref":"\#(marker)"}"#),
    Sample.openAPI(#""/a/\#(marker)":{"get":{\#(Sample.mock)}}"#),
  ])
  func aMissingValueIsNoErrorButStopsItsRoute(_ text: String) throws {
    let definition = try Sample.definition(text)
    #expect(definition.missingValues(of: try operation(definition)) == ["X"])
    #expect(compile(definition).contains { $0.contains("\"X\" is missing") })
  }

  @Test func aMissingValueThatNoRequestDependsOnStopsNothing() throws {
    let members = #""responses":{"200":{"$ref":"\#(Self.marker)"}},"# + Self.body(#"{"$ref":"\#(Self.marker)"}"#) + Sample.mock
    #expect(compile(try Sample.definition(Sample.get(members, #""servers":"\#(Self.marker)""#))) == [])
  }

  @Test func aLambdaIntegrationWithAURLIsListedButNotServed() throws {
    let text = Sample.get(#""x-amazon-apigateway-integration":{"type":"aws_proxy","httpMethod":"POST","uri":"http://a.test/"}"#)
    #expect(compile(try Sample.definition(text)).map { $0.contains("a function's ARN") } == [true])
  }

  @Test(arguments: [
    (#""type":"aws_proxy","integrationSubtype":"SQS-SendMessage""#, APIDefinition.Kind.http),
    (#""type":"aws_proxy","payloadFormatVersion":"2.0""#, .http), (#""type":"aws_proxy""#, .rest),
    (#""type":"http_proxy","payloadFormatVersion":"1.0""#, .rest),
  ])
  func theKindOfAnAPIFollowsFromItsFeatures(_ integration: String, _ kind: APIDefinition.Kind) throws {
    let document = try Sample.document(Sample.get(#""x-amazon-apigateway-integration":{\#(integration)}"#))
    #expect(APIDefinition.Kind(inferredFrom: document.root) == kind)
  }
}
