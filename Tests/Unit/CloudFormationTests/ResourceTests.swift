// Tests APIs that are made of `AWS::ApiGateway::*` and `AWS::ApiGatewayV2::*` resources, as CDK and the Serverless Framework write them.
import APIModel
import CloudFormation
import Runtime
import Testing

struct ResourceTests {
  static let owner = "'RestApiId': {'Ref': 'Api'},"

  /// A REST API with a mock at GET /pets/{id}. `method` are further properties, each followed by a comma.
  static func rest(method: String = "", _ more: String...) -> String {
    let integration =
      "'Integration': {'Type': 'MOCK', 'IntegrationResponses': [{'StatusCode': 200}, {'StatusCode': 404, 'SelectionPattern': '4.*'}]}"
    return
      ([
        resource("Api", "ApiGateway::RestApi", "'Name': 'Pets'"),
        resource("Pets", "ApiGateway::Resource", "\(owner) 'ParentId': {'Fn::GetAtt': ['Api', 'RootResourceId']}, 'PathPart': 'pets'"),
        resource("Pet", "ApiGateway::Resource", "\(owner) 'ParentId': {'Ref': 'Pets'}, 'PathPart': '{id}'"),
        resource("Get", "ApiGateway::Method", "\(owner) \(method) 'ResourceId': {'Ref': 'Pet'}, 'HttpMethod': 'GET', \(integration)"),
      ] + more).joined(separator: ",")
  }

  @Test func methodsBecomeOperations() throws {
    let method = """
      'AuthorizationType': 'CUSTOM', 'AuthorizerId': {'Ref': 'A'}, 'ApiKeyRequired': 'true', 'RequestValidatorId': {'Ref': 'V'},
      'RequestParameters': {'method.request.header.X-A': true}, 'RequestModels': {'application/json': {'Ref': 'M'}},
      'MethodResponses': [{'StatusCode': 200, 'ResponseModels': {'application/json': 'Empty'}}],
      """
    let schema = "{'$ref': {'Fn::Sub': 'https://apigateway.amazonaws.com/restapis/${Api}/models/Empty'}}"
    let authorizer =
      "'Name': 'door', 'Type': 'TOKEN', 'IdentitySource': 'method.request.header.X-Token', 'AuthorizerUri': '\(invocation("a"))'"
    let stack = try expand(
      Self.rest(
        method: method, resource("A", "ApiGateway::Authorizer", Self.owner + authorizer),
        resource("V", "ApiGateway::RequestValidator", Self.owner + "'ValidateRequestBody': 'true'"),
        resource("M", "ApiGateway::Model", Self.owner + "'Name': 'Pet', 'Schema': \(schema)")))
    let api = try stack.only
    #expect(stack.findings.map(\.message) == ["Api: the template gives the API no stage, so it is served with the stage default"])
    #expect(api.security("get", "/pets/{id}") == ["api_key", "door"])
    #expect(api.root.at("components", "securitySchemes", "door", "name") == "X-Token")
    #expect(api.root.at("components", "schemas", "Pet", "$ref") == "#/components/schemas/Empty")
    #expect(api.root.at("x-amazon-apigateway-request-validators", "V", "validateRequestBody") == true)
    #expect(api.operation("get", "/pets/{id}")?["parameters"]?[0]?["required"] == true)
    #expect(api.integration("get", "/pets/{id}")?["responses"] == value("{'default': {'statusCode': 200}, '4.*': {'statusCode': 404}}"))
    #expect(api.positions([DocumentPointer(["paths", "/pets/{id}", "get", "responses"])])[0] != nil)
  }

  @Test func stagesKeysAndDomainsBecomeSettings() throws {
    let stage = """
      'StageName': 'v1', 'Variables': {'n': 1}, 'CacheClusterEnabled': true, 'MethodSettings': [
        {'ResourcePath': '/*', 'HttpMethod': '*', 'ThrottlingRateLimit': 0.5, 'ThrottlingBurstLimit': 7, 'LoggingLevel': 'ERROR'},
        {'ResourcePath': '/~1pets~1{id}', 'HttpMethod': 'GET', 'CachingEnabled': true, 'CacheTtlInSeconds': 60}],
      'AccessLogSetting': {'DestinationArn': {'Fn::ImportValue': 'logs'}, 'Format': '$context.requestId'}
      """
    let plan = "'ApiStages': [{'ApiId': {'Ref': 'Api'}, 'Stage': {'Ref': 'S'}, 'Throttle': {'/pets/{id}/GET': {'RateLimit': 2}}}]"
    let stack = try expand(
      Self.rest(
        resource("S", "ApiGateway::Stage", Self.owner + stage), resource("D", "ApiGateway::Deployment", Self.owner + "'StageName': 'v2'"),
        resource("Plan", "ApiGateway::UsagePlan", plan),
        resource("Key", "ApiGateway::ApiKey", "'Enabled': true, 'Value': '01234567890123456789'"),
        resource("Link", "ApiGateway::UsagePlanKey", "'KeyId': {'Ref': 'Key'}, 'UsagePlanId': {'Ref': 'Plan'}"),
        resource("Map", "ApiGateway::BasePathMapping", Self.owner + "'DomainName': 'a.test', 'Stage': 'v2'")))
    let id = stack.apis[0].id
    var first = StageDefinition(name: "v1")
    (first.variables, first.accessLog, first.execution) = (["n": "1"], "$context.requestId", ExecutionLogging(level: .error))
    first.throttles = [Throttle(units: 1, period: 2_000_000_000, burst: 7)]
    var method = StageDefinition.MethodSettings()
    (method.caching, method.execution) = (StageCaching(seconds: 60), first.execution)
    first.methodSettings = ["GET /pets/{id}": method]
    var limited = PlanProperties(name: "Plan")
    (limited.stages, limited.methods) = ([StageReference(api: id, stage: "v1")], ["GET /pets/{id}": RateProperties(rate: 2)])
    #expect(stack.findings == [])
    #expect(stack.apis[0].stages.map(\.definition) == [first, StageDefinition(name: "v2")])
    #expect(stack.plans == [limited])
    #expect(stack.keys.map { "\($0.name) \($0.value) \($0.isEnabled) \($0.plans)" } == ["Key 01234567890123456789 true [\"Plan\"]"])
    #expect(stack.domains == [DomainDefinition(name: "a.test", mappings: [.init(path: "", target: StageReference(api: id, stage: "v2"))])])
  }

  func version2(_ type: String, key: String) -> String {
    [
      resource("Api", "ApiGatewayV2::Api", "'ProtocolType': '\(type)'"),
      resource("Link", "ApiGatewayV2::VpcLink"),
      resource(
        "I", "ApiGatewayV2::Integration",
        "'IntegrationType': 'HTTP_PROXY', 'IntegrationUri': 'http://a.test', " + " 'ConnectionId': {'Ref': 'Link'}"),
      resource(
        "R", "ApiGatewayV2::Route",
        "'ApiId': {'Ref': 'Api'}, 'RouteKey': '\(key)', 'AuthorizationType': 'AWS_IAM', 'Target': {'Fn::Sub': 'integrations/${I}'}"),
    ].joined(separator: ",")
  }

  @Test func routesBecomeOperationsAndAVPCLinkNeedsAnUpstream() throws {
    #expect(try expand(version2("HTTP", key: "GET /a")).findings.missing == ["Link"])
    let api = try expand(version2("HTTP", key: "GET /a"), inputs(values: ["Link": "backend"])).only
    #expect(api.integration("get", "/a")?["connectionId"] == "backend")
    #expect(api.security("get", "/a") == ["AWS_IAM"])
  }

  @Test func webSocketRoutesBecomeOperationsByTheirKeys() throws {
    let stack = try expand(version2("WEBSOCKET", key: "$connect"))
    #expect(stack.apis[0].kind == .websocket)
    #expect(
      stack.apis[0].webSocketRoutes.map { [$0.key, $0.integrationType, $0.authorization] } == [["$connect", "HTTP_PROXY", "AWS_IAM"]])
    #expect(stack.findings.unsupported.isEmpty && stack.findings.missing == ["Link"])
    #expect(stack.apis[0].document.root["paths"]?["/$connect"]?["x-amazon-apigateway-any-method"]?["security"] == [["AWS_IAM": []]])
  }

  @Test func findsTheCodeThatToolsLeaveBesideTheTemplate() throws {
    let hash = String(repeating: "ab", count: 32)
    func lambda(_ id: String, key: String, metadata: String = "") -> String {
      "'\(id)': {'Type': 'AWS::Lambda::Function', 'Metadata': {\(metadata)}, 'Properties': {'Runtime': 'python3.12', 'Handler': 'a.b', "
        + "'Code': {'S3Bucket': {'Fn::ImportValue': 'bucket'}, 'S3Key': '\(key)'}}}"
    }
    let resources = [
      lambda("A", key: "x.zip", metadata: "'aws:asset:path': 'code-a'"), lambda("B", key: hash + ".zip"),
      lambda("C", key: "serverless/shop/dev/1/code-c.zip"),
    ]
    let files = ["app/Shop.assets.json": "{'files': {'\(hash)': {'source': {'path': 'code-b'}}}}"]
    let template = try document("{'Resources': {\(resources.joined(separator: ","))}}", file: "app/Shop.template.json")
    let stack = StackDefinition(template: template, inputs: inputs(files: files))
    #expect(stack.findings == [])
    #expect(stack.functions.map(\.definition.code) == [.path("app/code-a"), .path("app/code-b"), .path("app/code-c.zip")])
  }
}
