// Warns about authorizers that can be enforced, but that some or all callers can never pass.
import APIModel
import Runtime

extension DefinitionImporter {
  /// The parts of `$context` that have a value when an authorizer runs.
  private static let earlyContext: Set<Substring> = [
    "accountId", "apiId", "connectedAt", "connectionId", "customDomain", "deploymentId", "domainName", "domainPrefix", "eventType",
    "extendedRequestId", "httpMethod", "identity", "isCanaryRequest", "path", "protocol", "requestId", "requestTime", "requestTimeEpoch",
    "resourceId", "resourcePath", "routeKey", "stage",
  ]

  mutating func warnIfUnusable(_ authorizer: APIDefinition.Authorizer, _ fields: Fields) {
    for arn in authorizer.providerARNs where TokenIssuer(userPool: arn) == nil && !MissingValue.occurs(in: arn) {
      let fix: String = "write arn:aws:cognito-idp:REGION:ACCOUNT:userpool/ID"
      warn(fields["providerARNs"] ?? fields.node, "\"\(Shown.text(arn))\" is not a user pool, so no token passes for it; \(fix)")
    }
    for source in authorizer.identitySources where !MissingValue.occurs(in: source) {
      let parts: [Substring] = source.drop { $0 == "$" || $0 == "{" }.split { $0 == "." || $0 == "}" }
      guard parts.count > 1, parts[0] == "context", !DefinitionImporter.earlyContext.contains(parts[1]) else { continue }
      warn(fields["identitySource"] ?? fields.node, "\(Shown.text(source)) has no value before authorization, so every request gets 401")
    }
  }
}
