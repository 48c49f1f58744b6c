// Tests that a route is blocked whenever something that may protect it cannot be read or enforced.
import APIModel
import CloudFormation
import Runtime
import Testing

struct ProtectionTests {
  static let sections = "'Parameters': {'P': {'Type': 'String'}}, 'Conditions': {'C': {'Fn::Equals': [{'Ref': 'P'}, 'x']}},"
  static let absent = "'Fn::Transform': {'Name': 'AWS::Include', 'Parameters': {'Location': 'absent.json'}}"

  @Test(arguments: [
    "'Auth': {'Fn::If': ['C', {'Ref': 'AWS::NoValue'}, {'DefaultAuthorizer': 'AWS_IAM'}]}", "'Auth': {'DefaultAuthorizer': {'Ref': 'P'}}",
    "'Auth': {'ApiKeyRequired': {'Fn::If': ['C', true, false]}}", "'Auth': {\(absent)}", absent, "'Auth': {'DefaultAuthorizer': 'Nobody'}",
    "'Auth': {'DefaultAuthoriser': 'AWS_IAM'}", "'auth': {'DefaultAuthorizer': 'AWS_IAM'}", "'Auth': 'AWS_IAM'", "'Auth': {'Ref': 'P'}",
    "'Auth': {'ResourcePolicy': {'IpRangeWhitelist': [{'Ref': 'P'}]}}", "'Auth': {'ResourcePolicy': {'IpWhitelist': ['10.0.0.1']}}",
    "'Auth': {'ResourcePolicy': {'CustomStatements': {'Fn::If': ['C', [], [{'Effect': 'Deny'}]]}}}", "'Policy': {'Ref': 'P'}",
    "'Domain': {'DomainName': 'a.test', 'MutualTlsAuthentication': {'TruststoreUri': {'Ref': 'P'}}}",
  ])
  func anAPIIsBlocked(property: String) throws {
    let resources = [
      resource("Api", "Serverless::Api", "'StageName': 'v1', \(property)"),
      function("F", events: event("get", "/a", "'RestApiId': {'Ref': 'Api'},")),
    ]
    let stack = try expand(resources.joined(separator: ","), sections: Self.sections)
    #expect(try stack.only.blocks("get", "/a"))
    #expect(stack.findings.problems.count == 1)
  }

  @Test(arguments: [
    "'Auth': {'Fn::If': ['C', {'Authorizer': 'NONE'}, {'Authorizer': 'AWS_IAM'}]},", "'Auth': {'Authorizer': 'Nobody'},", absent + ",",
    "'Auth': {'ApiKeyRequired': {'Ref': 'P'}},", "'Auht': {'Authorizer': 'AWS_IAM'},", "'Auth': {'Authoriser': 'AWS_IAM'},",
  ])
  func anEventBlocksOnlyItsOwnRoute(property: String) throws {
    let stack = try expand(function("F", events: event("get", "/a", property) + "," + event("get", "/b")), sections: Self.sections)
    #expect(try stack.only.blocks("get", "/a") && !stack.only.blocks("get", "/b"))
    #expect(stack.findings.problems.count == 1)
  }

  @Test(arguments: [
    "'AuthorizationType': {'Fn::If': ['C', 'NONE', 'AWS_IAM']},", "'AuthorizationType': 'CUSTOM',", "'AuthorizationType': 'IAM',",
    "'AuthorizationType': 'CUSTOM', 'AuthorizerId': 'abc123',", "'ApiKeyRequired': {'Ref': 'P'},", "'AuthorisationType': 'AWS_IAM',",
  ])
  func aMethodIsBlocked(property: String) throws {
    let stack = try expand(ResourceTests.rest(method: property), sections: Self.sections)
    #expect(try stack.only.blocks("get", "/pets/{id}"))
    #expect(stack.findings.problems.count == 1)
  }

  @Test(arguments: [
    absent, "'Other': {\(absent)}",
    resource("Inner", "CloudFormation::Stack", "'TemplateURL': 'https://a.test/t', 'Parameters': {'A': {'Ref': 'Api'}}"),
    "'Fn::Transform': {'Name': 'AddAuth'}", resource("W", "WAFv2::WebACLAssociation", "'ResourceArn': {'Ref': 'P'}"),
  ])
  func anUnreadableResourceBlocksTheAPI(entry: String) throws {
    let stack = try expand(ResourceTests.rest(entry), sections: Self.sections)
    #expect(try stack.only.blocks("get", "/pets/{id}"))
    #expect(stack.findings.problems.count == 1)
  }

  @Test func theRoutesOfAnUndefinedAPIAreListedAndBlocked() throws {
    let stack = try expand(function("F", events: event("get", "/a", "'RestApiId': {'Ref': 'Api'}, 'Auth': {'Authorizer': 'A'},")))
    #expect(stack.findings.missing == ["Api"] && stack.findings.errors == [])
    #expect(try stack.only.blocks("get", "/a") && stack.only.security("get", "/a") == ["A"])
  }

  @Test func aWebACLBlocksItsAPIUntilTheUserWaivesIt() throws {
    let arn = "{'Fn::Sub': 'arn:aws:apigateway:${AWS::Region}::/restapis/${Api}/stages/v1'}"
    let resources = ResourceTests.rest(resource("Waf", "WAFv2::WebACLAssociation", "'ResourceArn': \(arn)"))
    #expect(try expand(resources).only.blocks("get", "/pets/{id}"))
    #expect(try expand(resources).findings.unsupported.count == 1)
    let waived = try expand(resources, inputs(values: ["Waf": "ignore"]))
    #expect(try !waived.only.blocks("get", "/pets/{id}") && waived.findings.problems == [])
  }

  @Test(arguments: ["x", "y", nil])
  func aConditionalRouteIsServedAbsentOrBlocked(parameter: String?) throws {
    let conditional = function("G", events: event("get", "/b")).replacing("'G': {", with: "'G': {'Condition': 'C',")
    let given = inputs(parameters: parameter.map { ["P": $0] } ?? [:])
    let api = try expand(function("F", events: event("get", "/a")) + "," + conditional, sections: Self.sections, given).only
    #expect((api.operation("get", "/b") != nil) == (parameter != "y"))
    #expect(api.blocks("get", "/b") == (parameter == nil))
    #expect(!api.blocks("get", "/a"))
  }
}
