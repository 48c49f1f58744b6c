// Format version 2 of a revision, which carries the functions and resources of a stack.
import APIModel
import CloudFormation
import Config
import ControlPlane
import Foundation
import Runtime
import Testing

@testable import Node

@Suite struct StackRevisionTests {
  private static let fixture = URL(fileURLWithPath: #filePath + "/../../../../Vectors/formats/revision-2.bin").standardized

  @Test func theStoredFixtureOpensWholeAndKeepsItsDigest() throws {
    let bytes = Array(try Data(contentsOf: StackRevisionTests.fixture))
    let revision = try Revision(bytes)
    let part = try #require(revision.stack.flatMap(StackPart.init(text:)))
    #expect(Revision(settings: revision.settings, documents: revision.documents, stack: part.text).bytes == bytes)
    let function = try #require(part.functions.first)
    #expect(function.definition.name == "Hello" && function.definition.runtime == "nodejs20.x")
    #expect(function.definition.environment == ["GREETING": "Hello"] && function.definition.timeoutMilliseconds == 3_000)
    #expect(
      revision.archives == [SHA256Digest(hex: String(repeating: "ab", count: 32)), SHA256Digest(hex: String(repeating: "cd", count: 32))])
    let resources = try StackResources(part)
    #expect(resources.keys.map(\.name) == ["shop.partner"] && resources.keys.map(\.plans) == [["shop.basic"]])
    #expect(resources.plans.map(\.apis) == [["a1b2c3d4e5/prod"]] && resources.domains.map(\.name) == ["shop.example.com"])
  }

  @Test func aRevisionWithoutAStackKeepsVersionOne() {
    #expect(Revision(settings: "{}", documents: [[7]]).bytes == [1, 2, 0x7B, 0x7D, 1, 1, 7])
  }

  private func expand(_ resources: String) throws -> StackDefinition {
    let root: JSONValue = try JSONValue.parse("{\"Resources\": {\(resources.replacing("'", with: "\""))}}")
    let inputs = TemplateInputs(stackName: "s", read: { _ in .absent }, exists: { _ in false })
    return StackDefinition(template: DefinitionDocument(file: "t", root: root), inputs: inputs)
  }

  private func api(_ name: String, stage: String = "") -> String {
    let get = "{'get': {'x-amazon-apigateway-integration': {'type': 'mock'}}}"
    return """
      '\(name)': {'Type': 'AWS::ApiGateway::RestApi', 'Properties': {'Body': {'openapi': '3.0.1', 'paths': {'/a': \(get), '/b': \(get)}}}},
      '\(name)Stage': {'Type': 'AWS::ApiGateway::Stage', 'Properties': {\(stage) 'RestApiId': {'Ref': '\(name)'}, 'StageName': 'prod'}}
      """
  }

  @Test func aStageKeepsItsEncodingAndIsReadBackAsItsDefinition() throws {
    let stage = """
      'Variables': {'v': '$1'}, 'CacheClusterEnabled': true, 'CanarySetting': {'PercentTraffic': 10},
      'AccessLogSetting': {'Format': '$context.requestId'}, 'MethodSettings': [
        {'ResourcePath': '/*', 'HttpMethod': '*', 'ThrottlingRateLimit': 0.0015, 'LoggingLevel': 'INFO', 'CachingEnabled': true},
        {'ResourcePath': '/~1a', 'HttpMethod': 'GET', 'ThrottlingBurstLimit': 0, 'CachingEnabled': false, 'MetricsEnabled': false},
        {'ResourcePath': '/~1b', 'HttpMethod': '*', 'ThrottlingBurstLimit': 3, 'CacheTtlInSeconds': 9999, 'DataTraceEnabled': true}],
      """
    var api: StackDefinition.API = try #require(try expand(api("Api", stage: stage)).apis.first)
    api.basePath = .prepend
    let expected = """
      {'basepath': 'prepend', 'stages': {'prod': {
        'variables': {'v': '$1'}, 'canary': {'percent': 10.0}, 'access_log': '$context.requestId',
        'throttle': {'rate': '0.0015'}, 'cache': {'ttl': '300s'}, 'execution_log': 'info', 'methods': {
          'GET /a': {'throttle': {'rate': '1/d', 'burst': 1}, 'cache': {'enabled': false}, 'detailed_metrics': false},
          'GET /b': {'throttle': {'rate': '0.0015', 'burst': 3}, 'cache': {'ttl': '3600s'}, 'data_trace': true}}}}}
      """
    #expect(try api.encodedSettings == JSONValue.parse(expected.replacing("'", with: "\"")))
    let decoded = try APISettings(portable: api.encodedSettings.setting("openapi", "0").literalConfigurationText)
    #expect(decoded.stages == api.stages.map(\.definition))
  }

  @Test func aKeyWhoseValueIsMissingOrWhosePlanCoversAnotherAPIIsLeftOut() throws {
    func part(_ name: String, _ type: String, _ properties: String) -> String {
      "'\(name)': {'Type': 'AWS::ApiGateway::\(type)', 'Properties': {\(properties)}}"
    }
    let (one, two) = ("{'ApiId': {'Ref': 'One'}, 'Stage': 'prod'}", "{'ApiId': {'Ref': 'Two'}, 'Stage': 'prod'}")
    let links: [String] = [("Good", "Mine"), ("Good", "Other"), ("Unknown", "Mine"), ("Foreign", "Other")].map { key, plan in
      part(key + plan, "UsagePlanKey", "'KeyId': {'Ref': '\(key)'}, 'UsagePlanId': {'Ref': '\(plan)'}")
    }
    let limits = "'Throttle': {'RateLimit': 0.5}, 'Quota': {'Limit': 9, 'Period': 'WEEK', 'Offset': 2}"
    let parts: [String] = [
      api("One"), api("Two"), part("Mine", "UsagePlan", "'ApiStages': [\(one), \(two)], \(limits)"),
      part("Other", "UsagePlan", "'ApiStages': [\(two)]"), part("Good", "ApiKey", "'Value': 'a-key-of-twenty-characters'"),
      part("Unknown", "ApiKey", ""), part("Foreign", "ApiKey", "'Value': 'another-key-of-that-length'"),
      part("Map", "BasePathMapping", "'DomainName': 'two.example.com', 'RestApiId': {'Ref': 'Two'}"),
    ]
    let stack: StackDefinition = try expand((parts + links).joined(separator: ","))
    let settings: String = StackPart.settings(of: stack.apis[0].id, in: stack, domains: stack.domains)
    let resources = try StackResources(StackPart(stack: "s", functions: [], settings: settings))
    #expect(resources.keys.map(\.name) == ["s.Good"] && resources.keys.map(\.plans) == [["s.Mine"]])
    #expect(stack.domains.count == 1 && resources.domains.isEmpty && !settings.contains("a-key-of-twenty-characters"))
    var mine: PlanProperties = stack.plans[0]
    (mine.name, mine.stages) = ("s.Mine", [mine.stages[0]])
    #expect(resources.plans == [mine.usagePlan])
  }
}
