// Infers whether an OpenAPI document describes a REST API or an HTTP API.
import Runtime

extension APIDefinition.Kind {
  /// HTTP if the document has the mark of AWS's exports or uses a feature that only HTTP APIs have. Otherwise REST.
  public init(inferredFrom root: JSONValue) {
    self = root[AWSExtension.importExportVersion] != nil || (root["swagger"] == nil && Self.usesHTTPFeatures(root)) ? .http : .rest
  }

  private static func usesHTTPFeatures(_ root: JSONValue) -> Bool {
    func values(_ object: JSONValue?) -> [JSONValue] { object?.objectValue?.map(\.value) ?? [] }
    func type(_ object: JSONValue) -> String { object["type"]?.stringValue?.lowercased() ?? "" }
    let authorizers = values(root["components"]?["securitySchemes"]).compactMap { $0[AWSExtension.authorizer] }
    let integrations =
      values(root["paths"]).flatMap(values).compactMap { $0[AWSExtension.integration] }
      + values(root["components"]?[AWSExtension.integrations])
    let sources = authorizers.compactMap { ($0["identitySource"]?[0] ?? $0["identitySource"])?.stringValue }
    if root["paths"]?["/$default"] != nil || root["paths"]?["$default"] != nil { return true }
    if sources.contains(where: { $0.hasPrefix("$") }) { return true }
    // A REST API's JWT authorizer has a list of issuers, or names its header as REST APIs do.
    if authorizers.contains(where: { type($0) == "jwt" && $0["jwtConfiguration"]?["issuers"] == nil }),
      !sources.contains(where: { $0.hasPrefix("method.request.") })
    {
      return true
    }
    if integrations.contains(where: { type($0) == "aws_proxy" && $0["integrationSubtype"] != nil }) { return true }
    // REST documents carry a payload version by mistake, so it counts only where nothing points to REST.
    let restOnly = [AWSExtension.requestValidators, AWSExtension.gatewayResponses, AWSExtension.binaryMediaTypes, AWSExtension.policy]
    if restOnly.contains(where: { root[$0] != nil }) || integrations.contains(where: { ["aws", "http", "mock"].contains(type($0)) })
      || authorizers.contains(where: { $0["authorizerPayloadFormatVersion"] == nil })
    {
      return false
    }
    // A titled document with only HTTP proxies is valid as either kind, and REST is the default.
    return integrations.contains { $0["payloadFormatVersion"] != nil && (type($0) == "aws_proxy" || root["info"]?["title"] == nil) }
  }
}
