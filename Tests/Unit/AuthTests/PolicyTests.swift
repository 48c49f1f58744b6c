import Runtime
import Testing

@testable import Auth

@Suite struct PolicyTests {
  private static let api: String = "arn:aws:execute-api:us-east-1:111111111111:api"

  /// Single quotes stand for double quotes.
  private func policy(_ statements: String, _ kind: PolicyDocument.Kind = .identity) throws -> PolicyDocument {
    let text: String = String("{'Version': '2012-10-17', 'Statement': [\(statements)]}".map { $0 == "'" ? "\"" : $0 == "`" ? "'" : $0 })
    return try PolicyDocument(json: .string(text), kind: kind, name: "the policy", apiARN: Self.api)
  }

  private func request(
    _ path: String = "/prod/GET/pets", account: String = "111111111111", policies: [PolicyDocument] = []
  ) -> PolicyRequest {
    var context: PolicyContext = PolicyContext(now: WallTime(secondsSinceEpoch: 1_800_000_000))
    (context.sourceIP, context.userAgent) = (SocketAddress(host: "::ffff:192.0.2.7", port: 0), "Curl/8")
    let user: IAMPrincipal = IAMPrincipal(.user, name: "ann", account: account, tags: ["Team": "r*"], policies: policies)
    return PolicyRequest(
      action: PolicyRequest.invoke, resource: Self.api + path, caller: IAMIdentity(user, accessKeyID: "A"), context: context)
  }

  @Test(arguments: [
    ("*", "/prod/GET/", true), ("execute-api:/*/GET/pets", "/prod/GET/pets", true), ("execute-api:/*/GET/pets", "/prod/GET/pets/1", false),
    ("arn:aws:execute-api:*", "/x", true), ("arn:aws:execute-api:*:*:api/*/p?ts", "/prod/GET/pëts", true),
    ("execute-api:/prod/get/pets", "/prod/GET/pets", false), ("execute-api:/*ab*ab*ab", "/abab", false),
    ("arn:aws:execute-api:*:111111111111:other/*", "/prod/GET/:111111111111:other/x", false),
    ("execute-api:/*/${aws:username}", "/prod/GET/ann", true), ("execute-api:/*/${aws:PrincipalTag/team}", "/prod/GET/red", false),
    ("execute-api:/*/${aws:PrincipalTag/team}", "/prod/GET/r*", true), ("execute-api:/*/${aws:PrincipalTag/no}*", "/prod/GET/x", false),
    ("execute-api:/*/${aws:PrincipalTag/no, `x`}", "/prod/GET/x", true), ("execute-api:/prod/GET/${*}", "/prod/GET/x", false),
  ])
  func resourcesMatch(_ pattern: String, _ path: String, _ expected: Bool) throws {
    let named: PolicyDocument = try policy("{'Effect': 'Allow', 'Action': 'EXECUTE-API:Inv*', 'Resource': '\(pattern)'}")
    let others: PolicyDocument = try policy("{'Effect': 'Allow', 'NotAction': 's3:*', 'NotResource': ['\(pattern)']}")
    #expect((named.evaluate(request(path)) != .implicitDeny) == expected)
    #expect((others.evaluate(request(path)) != .implicitDeny) != expected)
  }

  @Test(arguments: [
    ("'IpAddress': {'aws:SourceIp': ['10.0.0.0/8', '192.0.2.0/24']}", true),
    ("'NotIpAddress': {'aws:sourceip': ['10.0.0.0/8', '192.0.2.7']}", false),
    ("'IpAddress': {'aws:VpcSourceIp': '0.0.0.0/0'}", false), ("'StringEquals': {'aws:UserAgent': 'curl/8'}", false),
    ("'StringEqualsIgnoreCase': {'aws:UserAgent': 'CURL/8'}", true), ("'StringEquals': {'aws:UserAgent': 'Curl*'}", false),
    ("'StringLike': {'aws:UserAgent': 'Curl*', 'aws:username': 'a?n'}", true),
    ("'StringLike': {'aws:UserAgent': '*', 'aws:username': 'b*'}", false),
    ("'StringEquals': {'aws:SourceVpce': 'v'}", false), ("'StringNotEquals': {'aws:SourceVpce': 'v'}", true),
    ("'StringEqualsIfExists': {'aws:SourceVpce': 'v'}", true), ("'ForAllValues:StringEquals': {'aws:SourceVpce': 'v'}", true),
    ("'ForAnyValue:StringNotEquals': {'aws:SourceVpce': 'v'}", false), ("'Null': {'aws:Referer': true, 'aws:UserAgent': 'false'}", true),
    ("'Bool': {'aws:SecureTransport': false}", true), ("'Bool': {'aws:MultiFactorAuthPresent': 'true'}", false),
    ("'DateLessThan': {'aws:CurrentTime': '2027-01-15T08:00:01Z'}", true),
    ("'DateLessThan': {'aws:CurrentTime': '2027-01-15T09:00+01:00'}", false),
    ("'DateGreaterThan': {'aws:CurrentTime': '2027-01-15'}", true), ("'NumericLessThanEquals': {'aws:EpochTime': 1800000000}", true),
    ("'ArnLike': {'aws:PrincipalArn': 'arn:aws:iam::*:user/a*'}", true),
    ("'StringEquals': {'aws:PrincipalAccount': '${aws:ResourceAccount}', 'aws:RequestedRegion': 'us-east-1'}", true),
  ])
  func conditionsHold(_ condition: String, _ expected: Bool) throws {
    let compiled: PolicyDocument = try policy("{'Effect': 'Allow', 'Action': '*', 'Resource': '*', 'Condition': {\(condition)}}")
    #expect((compiled.evaluate(request()) != .implicitDeny) == expected)
  }

  @Test(arguments: [
    ("'Effect': 'Permit', 'Action': '*', 'Resource': '*'", "Effect"), ("'Effect': 'Allow', 'Effect': 'Deny'", "Effect"),
    ("'Effect': 'Deny', 'Action': '*', 'Resource': '*', 'Conditions': {}", "Conditions"), ("'Effect': 'Deny', 'Action': '*'", "0"),
    ("'Effect': 'Deny', 'Action': '*', 'Resource': '${aws:nothing}'", "Resource"),
    ("'Effect': 'Deny', 'Action': '*', 'Resource': '*', 'Principal': '*'", "Principal"),
    ("'Effect': 'Deny', 'Action': '*', 'Resource': '*', 'Condition': {'DateLessThan': {'aws:CurrentTime': 'soon'}}", "aws:CurrentTime"),
  ])
  func whatCannotBeEnforcedIsRefusedWithItsPlace(_ members: String, _ place: String) {
    #expect(#expect(throws: PolicyError.self) { try policy("{\(members)}") }?.path.last == place)
  }

  @Test(arguments: [
    ("*", false), ("execute-api:/*", false), ("arn:aws:execute-api:*", false), ("arn:aws:execute-api:us-*:*:a?i/prod/*", false),
    ("arn:aws:execute-api:${aws:RequestedRegion}:*:api/*", false), ("arn:aws:lambda:*:222222222222:*", false),
    ("arn:aws:execute-api:*:222222222222:*', 'execute-api:/other/*", true), ("arn:aws:execute-api:*:222222222222:*", true),
    ("arn:aws:execute-api:eu-*:*", true), ("arn:aws:execute-api:*:*:api2/*", true), ("arn:aws-cn:execute-api:*:*:*", true),
    ("arn:aws:apigateway:*::/restapis/api/*", true), ("arn:aws:execute-api:*:*:api", true), ("arn:aws:execute-api:*:*:api*", false),
    ("execute-api:/prod", true), ("execute-api:/prod/", true), ("execute-api:/prod*", false), ("execute-api:/prod/GET/", false),
    ("execute-api:/$default", true), ("execute-api:/$default/*", false), ("execute-api:/${aws:username}", false),
  ])
  func aStatementAboutAnotherAPICausesAWarning(_ resources: String, _ expected: Bool) throws {
    let denial: PolicyDocument = try policy("{'Effect': 'Deny', 'Principal': '*', 'Action': '*', 'Resource': ['\(resources)']}", .resource)
    #expect(denial.warnings.count == (expected ? 1 : 0))
    if expected { #expect(denial.evaluate(request()) == .implicitDeny) }
  }

  @Test func anAllowMayNameSeveralAPIsAndAForeignExceptionIsCalledOne() throws {
    let (start, other): (String, String) = ("{'Effect': 'Allow', 'Principal': '*', 'Action': '*'", "'arn:aws:execute-api:*:*:api2/*'")
    #expect(try policy("\(start), 'Resource': [\(other), 'execute-api:/*']}", .resource).warnings.isEmpty)
    #expect(try policy("\(start), 'NotResource': \(other)}", .resource).warnings.first?.contains(" excepts ") == true)
  }

  @Test func statementsAboutOtherServicesMayUseTheirKeys() throws {
    let other: String = "{'Effect': 'Deny', 'Action': 's3:*', 'Resource': '*', 'Condition': {'StringLike': {'s3:prefix': 'a'}}}"
    #expect(try policy(other).evaluate(request()) == .implicitDeny)
  }

  /// The tables of API Gateway's developer guide. Rows are the caller's policy and columns the resource policy: allow, neither, deny.
  @Test(arguments: [("111111111111", "AAD AID DDD"), ("222222222222", "AID IID DDD")])
  func policiesCombineAsAtAWS(_ account: String, _ table: String) throws {
    func silentOr(_ effect: String?, _ kind: PolicyDocument.Kind) throws -> PolicyDocument {
      try policy(
        effect.map { "{'Effect': '\($0)', 'Action': '*', 'Resource': '*'\(kind == .resource ? ", 'Principal': '*'" : "")}" } ?? "", kind)
    }
    let effects: [String?] = ["Allow", nil, "Deny"]
    let rows: [String] = try effects.map { own in
      try effects.map { shared in
        let asked: PolicyRequest = request(account: account, policies: [try silentOr(own, .identity)])
        let decision: AccessDecision = AccessDecision(asked, caller: .iam, resourcePolicy: try silentOr(shared, .resource))
        return decision.isAllowed ? "A" : decision.isExplicitDeny ? "D" : "I"
      }.joined()
    }
    #expect(rows.joined(separator: " ") == table)
  }

  @Test(arguments: [
    ("'Principal': {'AWS': 'arn:aws:iam::111111111111:user/ann'}", true), ("'Principal': {'AWS': 'arn:aws:iam::111111111111:root'}", false),
    ("'Principal': {'AWS': '*'}", true), ("'Principal': {'Service': 'events.amazonaws.com'}", false),
    ("'NotPrincipal': {'AWS': 'arn:aws:iam::111111111111:user/ann'}", false), ("'NotPrincipal': {'AWS': '222222222222'}", true),
  ])
  func aResourcePolicyAloneAdmitsOnlyCallersThatItNames(_ principal: String, _ expected: Bool) throws {
    let shared: PolicyDocument = try policy("{'Effect': 'Allow', 'Action': '*', 'Resource': '*', \(principal)}", .resource)
    #expect(AccessDecision(request(), caller: .iam, resourcePolicy: shared).isAllowed == expected)
  }

  @Test func aTokenNeedsTheResourcePolicysAllow() throws {
    let silent: PolicyDocument = try policy("", .resource)
    #expect(!AccessDecision(request(), caller: .token, resourcePolicy: silent).isAllowed)
    #expect(AccessDecision(request(), caller: .token, resourcePolicy: nil).isAllowed)
    #expect(AccessDecision(request(), caller: .authorizer(nil), resourcePolicy: silent).isAllowed)
  }

  @Test func bothMatchersAgreeWithTheDefinition() {
    func matches(_ pattern: Substring, _ text: Substring) -> Bool {
      guard let first = pattern.first else { return text.isEmpty }
      if first == "*" { return matches(pattern.dropFirst(), text) || (!text.isEmpty && matches(pattern, text.dropFirst())) }
      return !text.isEmpty && (first == "?" || first == text.first) && matches(pattern.dropFirst(), text.dropFirst())
    }
    func words(_ letters: String) -> [String] {
      (0..<4).reduce([""]) { all, _ in [""] + all.flatMap { word in letters.map { word + String($0) } } }
    }
    for pattern in words("aé*?") {
      #expect(words("aé").filter { WildcardPattern(pattern).matches($0) != matches(pattern[...], $0[...]) } == [], "\(pattern)")
    }
  }

  @Test func aSessionTokenOpensOnlyUnchangedAndUnderAKnownKey() throws {
    let keys: [SHA256Digest] = ["1", "2"].compactMap { SHA256Digest(hex: String(repeating: $0, count: 64)) }
    let session = SessionIssuer.Session(
      principalARN: "arn", name: "s", issued: WallTime(nanoseconds: 1), expiration: WallTime(nanoseconds: 2))
    let issued = try #require(SessionIssuer(keys: [keys[1]]).issue(session))
    let token: String = try #require(issued.sessionToken)
    #expect(SessionIssuer(keys: keys).open(token).map { $0.session == session && $0.credentials == issued } == true)
    #expect(SessionIssuer(keys: [keys[0]]).open(token) == nil)
    let bytes: [UInt8] = try #require(Base64Text.decode(token))
    for index in bytes.indices {
      var changed: [UInt8] = bytes
      changed[index] ^= 1
      #expect(SessionIssuer(keys: keys).open(Base64Text.string(changed)) == nil)
    }
  }
}
