// Tests intrinsic functions, parameters, conditions and macros through the environment of a function.
import APIModel
import CloudFormation
import Runtime
import Testing

struct IntrinsicFunctionTests {
  static let sections = """
    'Parameters': {'Env': {'Type': 'String', 'Default': 'dev', 'AllowedValues': ['dev', 'prod']}, 'Open': {'Type': 'String'},
      'Zones': {'Type': 'CommaDelimitedList', 'Default': 'a, b'},
      'Stored': {'Type': 'AWS::SSM::Parameter::Value<String>', 'Default': '/x'}},
    'Mappings': {'Sizes': {'dev': {'n': 3}}},
    'Conditions': {'Dev': {'Fn::Equals': [{'Ref': 'Env'}, 'dev']}, 'Unknown': {'Fn::Equals': [{'Ref': 'Open'}, 'x']},
      'Either': {'Fn::Or': [{'Condition': 'Unknown'}, {'Condition': 'Dev'}]}, 'Loop': {'Fn::Not': [{'Condition': 'Loop'}]},
      'Both': {'Fn::And': [{'Condition': 'Unknown'}, {'Fn::Not': [{'Condition': 'Dev'}]}]}},
    """

  func stack(_ expression: String, _ given: TemplateInputs = inputs()) throws -> StackDefinition {
    let resources = [
      function("F", "'Environment': {'Variables': {'V': \(expression)}},", events: event("get", "/")),
      resource("Named", "DynamoDB::Table", "'TableName': {'Fn::Sub': 'orders-${Env}'}"), resource("Table", "DynamoDB::Table"),
    ]
    return try expand(resources.joined(separator: ","), sections: Self.sections, given)
  }

  @Test(arguments: [
    ("{'Fn::Sub': '${AWS::StackName}-${Env}-${!Literal}-${AWS::Region}'}", "shop-dev-${Literal}-us-east-1"),
    ("{'Fn::Sub': ['${a}/${F.Arn}', {'a': {'Ref': 'F'}}]}", "F/arn:aws:lambda:us-east-1:000000000000:function:F"),
    ("{'Fn::Join': ['|', {'Ref': 'Zones'}]}", "a|b"),
    ("{'Fn::Join': ['-', ['a', {'Ref': 'AWS::NoValue'}, 2]]}", "a-2"),
    ("{'Fn::Select': ['2', {'Fn::Split': ['||', 'a||||c']}]}", "c"),
    ("{'Fn::FindInMap': ['Sizes', {'Ref': 'Env'}, 'n']}", "3"),
    ("{'Fn::FindInMap': ['Sizes', 'prod', 'n', {'DefaultValue': 'none'}]}", "none"),
    ("{'Fn::If': ['Either', 'yes', {'Ref': 'Undefined'}]}", "yes"),
    ("{'Fn::If': ['Both', 'yes', 'no']}", "no"),
    ("{'Fn::If': ['Unknown', 'same', 'same']}", "same"),
    ("{'Fn::Base64': 'tide gate!'}", "dGlkZSBnYXRlIQ=="),
    ("{'Fn::Length': {'Fn::GetAZs': ''}}", "3"),
    ("{'Fn::Join': [' ', {'Fn::Cidr': ['10.1.2.3/16', 2, 9]}]}", "10.1.0.0/23 10.1.2.0/23"),
    ("{'Fn::Select': [1, {'Fn::Cidr': ['2001:db8::/56', 2, 64]}]}", "2001:db8:0:1:0:0:0:0/64"),
    ("{'Fn::ToJsonString': {'env': {'Ref': 'Env'}}}", #"{"env":"dev"}"#),
    ("{'Ref': 'Named'}", "orders-dev"),
    ("{'Ref': 'ServerlessRestApiProdStage'}", "Prod"),
    ("{'Ref': 'ServerlessRestApi.Stage'}", "Prod"),
  ])
  func evaluates(expression: String, expected: String) throws {
    let stack = try stack(expression)
    #expect(stack.findings.problems == [])
    #expect(stack.functions.first?.definition.environment["V"] == expected)
  }

  @Test(arguments: [
    ("{'Ref': 'Table'}", "Table"), ("{'Ref': 'Undefined'}", "Undefined"), ("{'Fn::GetAtt': ['Table', 'Arn']}", "Table.Arn"),
    ("{'Ref': 'Open'}", "Open"),
    ("{'Ref': 'Stored'}", "Stored"), ("{'Fn::ImportValue': {'Fn::Sub': '${Env}-url'}}", "dev-url"),
    ("{'Fn::GetAtt': 'FRole.Arn'}", "FRole.Arn"),
    ("{'Fn::Sub': '{{resolve:ssm:/${Env}/key}}'}", "ssm:/dev/key"), ("{'Fn::FindInMap': ['Sizes', 'prod', 'n']}", "Sizes.prod.n"),
    ("{'Fn::Select': [3, {'Fn::Split': [':', {'Ref': 'Open'}]}]}", "Open"),
  ])
  func reportsWhatOnlyTheUserKnowsAndTakesItByThatName(expression: String, name: String) throws {
    let without = try stack(expression)
    #expect(without.findings.missing == [name])
    #expect(without.findings.errors == [])
    #expect(without.functions[0].blockers.count == 1)
    let with = try stack(expression, inputs(values: [name: "a:b:c:given"]))
    #expect(with.findings.problems == [])
    #expect(with.functions[0].definition.environment["V"]?.hasSuffix("given") == true)
  }

  @Test(arguments: [
    ("{'Fn::GetAtt': 'F'}", "takes a resource and an attribute"), ("{'Fn::Select': [5, ['a']]}", "Fn::Select takes"),
    ("{'Fn::If': ['Loop', 'a', 'b']}", "depends on itself"), ("{'Fn::If': ['Dev', 'a']}", "Fn::If takes"),
    ("{'Fn::Cidr': ['10.0.0.0/30', 9, 8]}", "Fn::Cidr takes"), ("{'Fn::Sub': '${Zones}'}", "must be a string"),
  ])
  func reportsMistakesWithTheirPlace(expression: String, message: String) throws {
    let errors = try stack(expression).findings.filter { $0.kind == .error }
    try #require(errors.count == 1)
    #expect(errors[0].message.contains(message))
    #expect(errors[0].file == "app/template.json" && errors[0].position != nil)
  }

  @Test func checksTheUsersParameters() throws {
    let errors = try stack("'x'", inputs(parameters: ["Env": "test", "Evn": "dev"])).findings.errors
    #expect(errors == ["the parameter Env must be one of dev, prod", "the template has no parameter Evn; remove it from `parameters`"])
  }

  @Test func doesNotEvaluateWhatNoAPINeeds() throws {
    let resources = [
      function("F", "'Role': {'Ref': 'Nothing'}, 'Tags': {'a': {'Fn::ImportValue': 'x'}},", events: event("get", "/")),
      function("Worker", "'Environment': {'Variables': {'Q': {'Ref': 'Queue'}}},"),
      resource("Queue", "SQS::Queue", "'X': {'Ref': 'Nothing'}"),
    ]
    let stack = try expand(resources.joined(separator: ","))
    #expect(stack.findings.problems == [])
    #expect(stack.functions.map(\.logicalID) == ["F"])
    #expect(stack.findings.warnings.contains { $0.hasPrefix("Worker: skipped") })
    #expect(stack.findings.warnings.contains { $0.contains("AWS::SQS::Queue") && $0.hasSuffix("Queue") })
  }

  @Test func repeatsResourcesWithForEach() throws {
    let body = function("F&{N}", "'FunctionName': {'Ref': 'N'},", events: event("get", "/${N}"))
    let stack = try expand("'Fn::ForEach::All': ['N', ['a-1', 'b'], {\(body)}]")
    #expect(stack.functions.map(\.logicalID) == ["Fa1", "Fb"])
    #expect(try stack.only.integration("get", "/a-1")?["uri"]?.stringValue == invocation("a-1"))
  }
}
