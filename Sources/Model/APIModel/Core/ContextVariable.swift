// The name of a `$context` variable.
import VTL

/// A variable of the context, its name checked when the mapping was compiled (API Gateway developer guide, "Variables for data
/// transformations for REST APIs" and "Logging variables for HTTP APIs").
public struct ContextVariable: Hashable, Sendable {
  /// Without `$context.`: `identity.sourceIp`.
  public let name: String
  /// The variable as templates know it; nil for those that only logs and mappings have.
  public let key: ContextKey?

  /// - Parameter name: nil is made of one whose first part the context does not have, or with an empty part.
  public init?(_ name: String) {
    let parts = name.split(separator: ".", omittingEmptySubsequences: false)
    guard ContextVariable.roots.contains(String(parts[0])), !parts.contains(where: \.isEmpty),
      name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
    else { return nil }
    self.name = name
    key = ContextKey(rawValue: name)
  }

  private static let roots: Set<String> = [
    "accountId", "apiId", "authenticate", "authorize", "authorizer", "awsEndpointRequestId", "awsEndpointRequestId2", "connectedAt",
    "connectionId", "customDomain", "dataProcessed", "deploymentId", "domainName", "domainPrefix", "error", "eventType",
    "extendedRequestId", "httpMethod", "identity", "integration", "integrationErrorMessage", "integrationLatency", "integrationStatus",
    "isCanaryRequest", "messageId", "path", "protocol", "requestId", "requestOverride", "requestTime", "requestTimeEpoch", "resourceId",
    "resourcePath", "responseLatency", "responseLength", "responseOverride", "routeKey", "stage", "status", "waf", "wafResponseCode",
    "webaclArn", "xrayTraceId",
  ]
}
