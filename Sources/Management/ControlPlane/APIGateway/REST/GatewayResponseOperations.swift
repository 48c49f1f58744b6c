// The gateway responses of a REST API. Each type always exists, as a default or as the API's own.
import APIModel
import Runtime

enum GatewayResponseOperations {
  private static let path: String = "/restapis/{api}/gatewayresponses"

  static let all: [GatewayOperation] = [
    .init("GetGatewayResponses", "GET \(path)") { request in
      try request.requireAPI()
      return try request.page(APIDefinition.GatewayResponse.types.names.map { effective($0, request) })
    },
    .init("GetGatewayResponse", "GET \(path)/{type}") { response(try type($0), $0) },
    .init("PutGatewayResponse", "PUT \(path)/{type}", 201) { request in
      let input: JSONValue = try request.body.input(texts: ["statusCode"], maps: ["responseParameters", "responseTemplates"])
      return try store(input, as: try type(request), request)
    },
    .init("UpdateGatewayResponse", "PATCH \(path)/{type}") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = response(try type(request), request)
      for patch in patches {
        if patch.path == "/statusCode" && patch.op != "replace" { throw patch.invalidPath }
        try rules.apply(patch, to: &changed)
      }
      return try store(changed, as: request["type"], request)
    },
    .init("DeleteGatewayResponse", "DELETE \(path)/{type}", 202) { request in
      _ = try request.rest.gatewayResponses.require(try type(request), missing: "Gateway response type not defined on api")
      request.rest.gatewayResponses[request["type"]] = nil
      return .null
    },
  ]

  /// In the order of AWS's validation error.
  private static let types: [String] = [
    "REQUEST_TOO_LARGE", "RESOURCE_NOT_FOUND", "AUTHORIZER_CONFIGURATION_ERROR", "MISSING_AUTHENTICATION_TOKEN", "BAD_REQUEST_BODY",
    "INVALID_SIGNATURE", "INVALID_API_KEY", "BAD_REQUEST_PARAMETERS", "AUTHORIZER_FAILURE", "UNAUTHORIZED", "INTEGRATION_TIMEOUT",
    "ACCESS_DENIED", "DEFAULT_4XX", "DEFAULT_5XX", "WAF_FILTERED", "QUOTA_EXCEEDED", "THROTTLED", "API_CONFIGURATION_ERROR",
    "UNSUPPORTED_MEDIA_TYPE", "INTEGRATION_FAILURE", "EXPIRED_TOKEN",
  ]
  private static let rules: PatchRules = PatchRules(fields: [
    "/statusCode": .text, "/responseParameters": .parameters, "/responseTemplates": .byContentType,
  ])

  private static func type(_ request: GatewayRequest) throws -> String {
    try Constraint.oneOf(request["type"], types, at: "responseType")
    try request.requireAPI()
    return request["type"]
  }

  /// The API's own response as it was given. AWS fills in defaults here too, which makes Terraform plan a change for ever.
  private static func response(_ type: String, _ request: GatewayRequest) -> JSONValue {
    request.rest.gatewayResponses[type]?.json ?? effective(type, request)
  }

  /// With the default status and template. A type without a response of its own has that of DEFAULT_4XX or DEFAULT_5XX.
  private static func effective(_ type: String, _ request: GatewayRequest) -> JSONValue {
    let status: Int? = APIDefinition.GatewayResponse.types[type] ?? nil
    let own: ResponseRecord? = request.rest.gatewayResponses[type]
    let inherited: ResponseRecord? = status.flatMap { request.rest.gatewayResponses[$0 < 500 ? "DEFAULT_4XX" : "DEFAULT_5XX"] }
    var shown: ResponseRecord = own ?? inherited ?? record([:], type: type)
    shown.statusCode = shown.statusCode ?? status.map { String($0) }
    if shown.templates.isEmpty { shown.templates = ["application/json": "{\"message\":$context.error.messageString}"] }
    return shown.json.merging(["responseType": .string(type), "defaultResponse": .bool(own == nil)])
  }

  static func record(_ input: JSONValue, type: String) -> ResponseRecord {
    let frame: JSONValue = ["responseType": .string(type), "responseParameters": [:], "responseTemplates": [:]]
    return ResponseRecord(json: frame.merging(input).merging(["defaultResponse": false]))
  }

  private static func store(_ input: JSONValue, as type: String, _ request: GatewayRequest) throws -> JSONValue {
    let changed: ResponseRecord = record(input, type: type)
    if let status = changed.statusCode { try Constraint.statusCode(status, at: request.place("statusCode")) }
    for entry in changed.parameters {
      guard MappingTarget(gatewayResponse: entry.name) != nil else {
        throw Constraint.invalidMapping("Invalid mapping expression parameter specified: \(entry.name)")
      }
      guard MappingSource(entry.value) != nil else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(entry.value)")
      }
    }
    request.rest.gatewayResponses[type] = changed
    return effective(type, request)
  }
}
