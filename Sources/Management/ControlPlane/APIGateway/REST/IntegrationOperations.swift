// The integration of a REST API's method, and its integration responses.
import APIModel
import Runtime

enum IntegrationOperations {
  private static let path: String = MethodOperations.path + "/integration"

  static let all: [GatewayOperation] = [
    .init("PutIntegration", "PUT \(path)", 201, [], put),
    .init("GetIntegration", "GET \(path)", 200, [], integration),
    .init("UpdateIntegration", "PATCH \(path)") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try integration(request)
      try rules.apply(patches, to: &changed)
      return try store(changed, request)
    },
    .init("DeleteIntegration", "DELETE \(path)", 204) { request in
      _ = try integration(request)
      request.method[at: "methodIntegration"] = .null
      return .null
    },
    .init("PutIntegrationResponse", "PUT \(path)/responses/{status}", 201, [], putResponse),
    .init("GetIntegrationResponse", "GET \(path)/responses/{status}", 200, [], response),
    .init("UpdateIntegrationResponse", "PATCH \(path)/responses/{status}") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try response(request)
      try responseRules.apply(patches, to: &changed)
      // Unlike other texts, an empty pattern is kept.
      if patches.last(where: { $0.path == "/selectionPattern" })?.value == "" { changed[text: "selectionPattern"] = "" }
      return try store(response: changed, request)
    },
    .init("DeleteIntegrationResponse", "DELETE \(path)/responses/{status}", 204) { request in
      _ = try request.resource()
      if request.method.isNull { throw ControlError.notFound(missing) }
      _ = try response(request)
      let others: JSONValue = try integration(request)[at: "integrationResponses"].omitting([request["status"]])
      request.method[at: "methodIntegration"][at: "integrationResponses"] = others.unlessEmpty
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

  private static func integration(_ request: GatewayRequest) throws -> JSONValue {
    guard let integration = try request.requireMethod()["methodIntegration"] else { throw ControlError.notFound(missing) }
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
    return try store(input.droppingEmpty(["credentials", "cacheNamespace", "passthroughBehavior"]).filled(with: defaults), request)
  }

  private static func store(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var integration: JSONValue = input
    integration[text: "passthroughBehavior"] = input[text: "passthroughBehavior"]?.uppercased() ?? "WHEN_NO_MATCH"
    try checkBackend(integration)
    guard APIDefinition.Integration.Passthrough(rawValue: integration.string("passthroughBehavior").lowercased()) != nil else {
      throw ControlError.badRequest("Invalid passthrough behavior specified. Valid options are WHEN_NO_MATCH,WHEN_NO_TEMPLATES,NEVER")
    }
    try Constraint.oneOf(integration[text: "contentHandling"], contentHandlings, at: "contentHandling")
    try Constraint.oneOf(integration[text: "connectionType"], ["INTERNET", "VPC_LINK"], at: "connectionType")
    try Constraint.oneOf(integration[text: "responseTransferMode"], ["BUFFERED", "STREAM"], at: "responseTransferMode")
    try checkTimeout(integration)
    if integration[text: "connectionType"] == "VPC_LINK" && integration.string("connectionId").isEmpty {
      throw ControlError.badRequest("ConnectionId should be set to vpcLinkId or stage variable for connection type VPC_LINK")
    }
    for entry in integration[at: "requestParameters"].texts {
      guard case .integrationRequest? = MappingTarget(entry.name) else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(entry.name)")
      }
      guard let source = MappingSource(entry.value) else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(entry.value)")
      }
      if case .methodRequest(_, _, isMultivalue: false) = source, request.method["requestParameters"]?[entry.value] == nil {
        throw Constraint.invalidMapping("Invalid mapping expression parameter specified: \(entry.value)")
      }
    }
    request.method[at: "methodIntegration"] = integration
    return integration
  }

  static func checkTimeout(_ integration: JSONValue) throws {
    let longest: Int = DefinitionLimits().timeoutMillisecondsMax
    if let timeout = integration.integer("timeoutInMillis"), !(50...longest).contains(timeout) {
      throw ControlError.badRequest("Timeout should be between 50 ms and \(longest) ms")
    }
  }

  private static func checkBackend(_ integration: JSONValue) throws {
    let (type, uri): (String, String) = (integration.string("type"), integration.string("uri"))
    guard type != "MOCK" else { return }
    guard let verb = integration[text: "httpMethod"], !verb.isEmpty else {
      throw ControlError.badRequest("Enumeration value for HttpMethod must be non-empty")
    }
    try MethodOperations.checkVerb(verb.uppercased())
    if type.hasPrefix("HTTP") { return try checkURL(uri) }
    let parts: [Substring] = uri.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
    guard parts.count == 6, parts[0] == "arn" else { throw ControlError.badRequest("Invalid ARN specified in the request") }
    if type == "AWS_PROXY" && parts[4] != "lambda" && parts[2] == "apigateway" {
      throw ControlError.badRequest(
        "Integrations of type 'AWS_PROXY' currently only supports Lambda function and Firehose stream invocations.")
    }
    guard parts[5].hasPrefix("path/") || parts[5].hasPrefix("action/") else {
      throw ControlError.badRequest("AWS ARN for integration must contain path or action")
    }
  }

  static func checkURL(_ uri: String) throws {
    guard ["http://", "https://"].contains(where: { uri.hasPrefix($0) && uri.count > $0.count }), !uri.contains(where: \.isWhitespace)
    else {
      throw ControlError.badRequest("Invalid HTTP endpoint specified for URI")
    }
  }

  private static func response(_ request: GatewayRequest) throws -> JSONValue {
    try Constraint.statusCode(request["status"])
    guard let response = try integration(request)["integrationResponses"]?[request["status"]] else {
      throw ControlError.notFound(MethodOperations.missingResponse)
    }
    return response
  }

  private static func putResponse(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["selectionPattern", "contentHandling"], maps: ["responseParameters", "responseTemplates"])
    try Constraint.statusCode(request["status"])
    try request.checkEnum("contentHandling", contentHandlings)
    _ = try integration(request)
    return try store(response: input.merging(["statusCode": .string(request["status"])]), request)
  }

  private static func store(response: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    try Constraint.oneOf(response[text: "contentHandling"], contentHandlings, at: "contentHandling")
    for entry in response[at: "responseParameters"].texts {
      guard MappingSource(entry.value) != nil else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(entry.value)")
      }
      guard let declared = request.method["methodResponses"]?[request["status"]] else {
        throw Constraint.invalidMapping("No method response exists for method.")
      }
      guard declared["responseParameters"]?[entry.name] != nil else {
        throw Constraint.invalidMapping("Invalid mapping expression parameter specified: \(entry.name)")
      }
    }
    request.method[at: "methodIntegration"][at: "integrationResponses"][at: request["status"]] = response
    return response
  }
}
