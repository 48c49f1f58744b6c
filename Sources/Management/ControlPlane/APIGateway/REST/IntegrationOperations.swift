// The integration of a REST API's method, and its integration responses.
import APIModel
import Runtime

enum IntegrationOperations {
  private static let path: String = MethodOperations.path + "/integration"

  static let all: [GatewayOperation] = [
    .init("PutIntegration", "PUT \(path)", 201, [], put),
    .init("GetIntegration", "GET \(path)") { try integration($0).json },
    .init("UpdateIntegration", "PATCH \(path)") { request in
      let patches: [Patch] = try request.patches()
      return try store(rules.applying(patches, to: integration(request)), request)
    },
    .init("DeleteIntegration", "DELETE \(path)", 204) { request in
      _ = try integration(request)
      request.method?.integration = nil
      return .null
    },
    .init("PutIntegrationResponse", "PUT \(path)/responses/{status}", 201, [], putResponse),
    .init("GetIntegrationResponse", "GET \(path)/responses/{status}") { try response($0).json },
    .init("UpdateIntegrationResponse", "PATCH \(path)/responses/{status}") { request in
      let patches: [Patch] = try request.patches()
      var changed: ResponseRecord = try responseRules.applying(patches, to: response(request))
      // Unlike other texts, an empty pattern is kept.
      if patches.last(where: { $0.path == "/selectionPattern" })?.value == "" { changed.selectionPattern = "" }
      return try store(response: changed, request)
    },
    .init("DeleteIntegrationResponse", "DELETE \(path)/responses/{status}", 204) { request in
      _ = try request.resource()
      if request.method == nil { throw ControlError.notFound(missing) }
      _ = try response(request)
      request.method?.integration?.responses[request["status"]] = nil
      return .null
    },
  ]

  static let types: [String] = ["HTTP", "MOCK", "AWS_PROXY", "HTTP_PROXY", "AWS"]
  static let contentHandlings: [String] = ["CONVERT_TO_BINARY", "CONVERT_TO_TEXT"]
  static let missing: String = "Invalid Integration identifier specified"
  private static let rules: PatchRules = PatchRules(fields: [
    "/cacheKeyParameters": .list, "/cacheNamespace": .text, "/connectionId": .text, "/connectionType": .text, "/contentHandling": .text,
    "/credentials": .text, "/httpMethod": .text, "/passthroughBehavior": .text, "/requestParameters": .parameters,
    "/requestTemplates": .byContentType, "/timeoutInMillis": .integer, "/tlsConfig/insecureSkipVerification": .flag, "/uri": .text,
    "/responseTransferMode": .text, "/integrationTarget": .text,
  ])
  private static let responseRules: PatchRules = PatchRules(fields: [
    "/contentHandling": .text, "/selectionPattern": .text, "/responseParameters": .parameters, "/responseTemplates": .byContentType,
  ])

  private static func integration(_ request: GatewayRequest) throws -> IntegrationRecord {
    guard let integration = try request.requireMethod().integration else { throw ControlError.notFound(missing) }
    return integration
  }

  private static func put(_ request: GatewayRequest) throws -> JSONValue {
    var input: JSONValue = try request.body.input(
      texts: [
        "type", "httpMethod", "uri", "connectionType", "connectionId", "credentials", "passthroughBehavior", "cacheNamespace",
        "contentHandling", "responseTransferMode", "integrationTarget",
      ], numbers: ["timeoutInMillis"], lists: ["cacheKeyParameters"], maps: ["requestParameters", "requestTemplates"],
      objects: ["tlsConfig"])
    let type: String = try request.required("type")
    try request.checkEnum("type", types)
    try request.checkEnum("connectionType", ["INTERNET", "VPC_LINK"])
    try request.checkEnum("contentHandling", contentHandlings)
    try request.requireMethod()
    if type == "MOCK" { input = input.omitting(["httpMethod", "uri"]) }
    if type.hasPrefix("HTTP") { input = input.filled(with: ["connectionType": "INTERNET"]) }
    let defaults: JSONValue = [
      "passthroughBehavior": "WHEN_NO_MATCH", "timeoutInMillis": 29_000, "cacheNamespace": .string(request["resource"]),
      "cacheKeyParameters": [],
    ]
    input = input.droppingEmpty(["credentials", "cacheNamespace", "passthroughBehavior"]).filled(with: defaults)
    return try store(IntegrationRecord(json: input), request)
  }

  private static func store(_ input: IntegrationRecord, _ request: GatewayRequest) throws -> JSONValue {
    var integration: IntegrationRecord = input
    integration.passthrough = input.passthrough?.uppercased() ?? "WHEN_NO_MATCH"
    try checkBackend(integration)
    guard APIDefinition.Integration.Passthrough(rawValue: integration.passthrough?.lowercased() ?? "") != nil else {
      throw ControlError.badRequest("Invalid passthrough behavior specified. Valid options are WHEN_NO_MATCH,WHEN_NO_TEMPLATES,NEVER")
    }
    try Constraint.oneOf(integration.contentHandling, contentHandlings, at: "contentHandling")
    try Constraint.oneOf(integration.connectionType, ["INTERNET", "VPC_LINK"], at: "connectionType")
    try Constraint.oneOf(integration.transferMode, ["BUFFERED", "STREAM"], at: "responseTransferMode")
    try checkTimeout(integration)
    if integration.usesVPCLink && (integration.connectionID ?? "").isEmpty {
      throw ControlError.badRequest("ConnectionId should be set to vpcLinkId or stage variable for connection type VPC_LINK")
    }
    let declared: NamedValues<Bool> = try request.requireMethod().parameters
    for entry in integration.parameters {
      guard case .integrationRequest? = MappingTarget(entry.name) else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(entry.name)")
      }
      guard let source = MappingSource(entry.value) else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(entry.value)")
      }
      if case .methodRequest(_, _, isMultivalue: false) = source, declared[entry.value] == nil {
        throw Constraint.invalidMapping("Invalid mapping expression parameter specified: \(entry.value)")
      }
    }
    request.method?.integration = integration
    return integration.json
  }

  static func checkTimeout(_ integration: IntegrationRecord) throws {
    let longest: Int = DefinitionLimits().timeoutMillisecondsMax
    if let timeout = integration.timeoutMilliseconds, !(50...longest).contains(timeout) {
      throw ControlError.badRequest("Timeout should be between 50 ms and \(longest) ms")
    }
  }

  private static func checkBackend(_ integration: IntegrationRecord) throws {
    let uri: String = integration.uri ?? ""
    guard integration.kind != .mock else { return }
    guard let verb = integration.verb, !verb.isEmpty else {
      throw ControlError.badRequest("Enumeration value for HttpMethod must be non-empty")
    }
    try MethodOperations.checkVerb(verb.uppercased())
    if integration.kind?.isHTTP == true { return try checkURL(uri) }
    let parts: [Substring] = uri.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
    guard parts.count == 6, parts[0] == "arn" else { throw ControlError.badRequest("Invalid ARN specified in the request") }
    guard parts[5].hasPrefix("path/") || parts[5].hasPrefix("action/") else {
      throw ControlError.badRequest("AWS ARN for integration must contain path or action")
    }
    let isFunction: Bool = parts[4] == "lambda" && (uri.contains("/functions/") || uri.contains("${"))
    if integration.kind == .awsProxy && parts[2] == "apigateway" && !isFunction {
      throw ControlError.badRequest(
        "Integrations of type 'AWS_PROXY' currently only supports Lambda function and Firehose stream invocations.")
    }
  }

  static func checkURL(_ uri: String) throws {
    guard ["http://", "https://"].contains(where: { uri.hasPrefix($0) && uri.count > $0.count }), !uri.contains(where: \.isWhitespace)
    else {
      throw ControlError.badRequest("Invalid HTTP endpoint specified for URI")
    }
  }

  private static func response(_ request: GatewayRequest) throws -> ResponseRecord {
    try Constraint.statusCode(request["status"])
    return try integration(request).responses.require(request["status"], missing: MethodOperations.missingResponse)
  }

  private static func putResponse(_ request: GatewayRequest) throws -> JSONValue {
    var input: JSONValue = try request.body.input(
      texts: ["selectionPattern", "contentHandling"], maps: ["responseParameters", "responseTemplates"])
    try Constraint.statusCode(request["status"])
    try request.checkEnum("contentHandling", contentHandlings)
    _ = try integration(request)
    // AWS stores an empty template as null.
    if let templates = input[at: "responseTemplates"].objectValue {
      input[at: "responseTemplates"] = .object(templates.map { JSONMember($0.name, $0.value.unlessEmpty) })
    }
    return try store(response: ResponseRecord(json: input.merging(["statusCode": .string(request["status"])])), request)
  }

  private static func store(response: ResponseRecord, _ request: GatewayRequest) throws -> JSONValue {
    try Constraint.oneOf(response.contentHandling, contentHandlings, at: "contentHandling")
    let declared: MethodRecord.Response? = request.method?.responses[request["status"]]
    for entry in response.parameters {
      guard MappingSource(entry.value) != nil else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(entry.value)")
      }
      guard let declared else {
        throw Constraint.invalidMapping("No method response exists for method.")
      }
      guard declared.parameters[entry.name] != nil else {
        throw Constraint.invalidMapping("Invalid mapping expression parameter specified: \(entry.name)")
      }
    }
    request.method?.integration?.responses[request["status"]] = response
    return response.json
  }
}
