// Checks the JWT authorizers of REST APIs (API Gateway API reference, "JwtConfigurationInput").
import APIModel
import Runtime

enum JWTRules {
  private static let algorithms: [String] = ["RS256", "RS384", "RS512", "ES256", "ES384", "ES512"]
  private static let reservedClaims: [String] = ["iss", "aud", "exp", "nbf", "iat", "scope", "scp"]

  /// The value of a patch is the whole configuration, as JSON text.
  static func configuration(_ patch: Patch) throws -> JWTRecord {
    if patch.op == "remove" { return JWTRecord() }
    guard ["add", "replace"].contains(patch.op) else { throw Patch.invalidOperation(["add", "remove", "replace"]) }
    guard let json = try? JSONValue.parse(patch.value ?? "") else { throw invalid("it is not valid JSON") }
    try checkTypes(json)
    return JWTRecord(json: json)
  }

  /// A misspelled member, or one of the wrong type, would be a rule that is not enforced.
  static func checkTypes(_ configuration: JSONValue) throws {
    @discardableResult
    func check(_ object: JSONValue, texts: [String] = [], flags: [String] = [], lists: [String], nested: String = "") throws -> [JSONValue]
    {
      guard object.objectValue != nil, object.duplicateName == nil else { throw invalid("expected an object that has each member once") }
      let known: [String] = texts + flags + lists + [nested]
      if let extra = object.omitting(known).members.first { throw invalid("\(Shown.text(extra.name)) is not a known member") }
      _ = try object.input(texts: texts, flags: flags, lists: lists)
      for name in lists where object[at: name].elements.contains(.null) { throw invalid("\(name) cannot contain null") }
      guard let elements = object[at: nested].or([]).arrayValue else { throw invalid("\(nested) must be a list") }
      return elements
    }
    for issuer in try check(configuration, lists: ["defaultAlgorithms"], nested: "issuers") {
      for claim in try check(issuer, texts: ["issuer"], lists: ["audiences"], nested: "additionalClaims") {
        try check(claim, texts: ["claimName", "format"], flags: ["required"], lists: ["expectedValues"])
      }
    }
  }

  static func check(_ authorizer: AuthorizerRecord) throws {
    let unsupported: KeyValuePairs<String, Bool> = [
      "authorizerUri": authorizer.uri != nil, "authorizerCredentials": authorizer.credentials != nil,
      "providerARNs": !authorizer.providerARNs.isEmpty, "identityValidationExpression": authorizer.validation != nil,
      "authorizerResultTtlInSeconds": (authorizer.ttlSeconds ?? 0) != 0,
    ]
    for (name, isSet) in unsupported where isSet { throw ControlError.badRequest("\(name) is not supported for JWT authorizers") }
    if authorizer.identitySources.count > 1 { throw ControlError.badRequest("The identitySource of a JWT authorizer must be one header") }
    let jwt: JWTRecord = authorizer.jwt
    // An imported document may name one issuer, as for an HTTP API.
    if jwt.issuer == nil && (jwt.issuers.isEmpty || jwt.algorithms.isEmpty) { throw invalid("issuers and defaultAlgorithms are required") }
    for name in jwt.algorithms { try Constraint.oneOf(name, algorithms, at: "jwtConfiguration.defaultAlgorithms") }
    guard Set(jwt.issuers.map { $0.url }).count == jwt.issuers.count else { throw invalid("issuer URLs must be unique") }
    for issuer in jwt.issuers { try check(issuer) }
  }

  private static func check(_ issuer: JWTRecord.Issuer) throws {
    let name: String = "the issuer '\(Shown.text(issuer.url))'"
    guard (try? IntegrationOperations.checkURL(issuer.url)) != nil, !issuer.url.contains(where: { "@?#".contains($0) }) else {
      throw invalid("\(name) must be a URL without user, query or fragment")
    }
    if issuer.audiences.isEmpty || issuer.audiences.contains("") { throw invalid("\(name) needs audiences, and none can be empty") }
    var seen: Set<String> = []
    for claim in issuer.claims {
      try Constraint.oneOf(claim.format ?? "", ["SINGLE_STRING"], at: "jwtConfiguration.issuers.additionalClaims.format")
      guard !claim.name.isEmpty, !reservedClaims.contains(claim.name), seen.insert(claim.name).inserted else {
        throw invalid("the claim name '\(Shown.text(claim.name))' of \(name) is empty, reserved or repeated")
      }
      if claim.values.contains("") { throw invalid("the claim '\(Shown.text(claim.name))' of \(name) expects an empty value") }
    }
  }

  private static func invalid(_ reason: String) -> ControlError { .badRequest("Invalid jwtConfiguration: \(reason)") }
}
