// The gateway responses of a REST API. Each type always exists, as a default or as the API's own.
import APIModel
import Runtime

enum GatewayResponseOperations {
  private static let path: String = "/restapis/{api}/gatewayresponses"

  static let all: [GatewayOperation] = [
    .init("GetGatewayResponses", "GET \(path)") { request in
      try request.requireAPI()
      return try request.page(APIDefinition.GatewayResponse.types.names.map { response($0, request) })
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
      _ = try request.part("_gatewayResponses", try type(request), missing: "Gateway response type not defined on api")
      request.draft[at: "_gatewayResponses"][at: request["type"]] = .null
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

  private static func response(_ type: String, _ request: GatewayRequest) -> JSONValue {
    if let own = request.draft["_gatewayResponses"]?[type] { return own }
    var response: JSONValue = [
      "responseType": .string(type), "defaultResponse": true, "responseParameters": [:],
      "responseTemplates": ["application/json": "{\"message\":$context.error.messageString}"],
    ]
    response[text: "statusCode"] = APIDefinition.GatewayResponse.types[type]?.map { String($0) }
    return response
  }

  static func record(_ input: JSONValue, type: String) -> JSONValue {
    let frame: JSONValue = ["responseType": .string(type), "responseParameters": [:], "responseTemplates": [:]]
    return frame.merging(input).merging(["defaultResponse": false])
  }

  private static func store(_ input: JSONValue, as type: String, _ request: GatewayRequest) throws -> JSONValue {
    if let status = input[text: "statusCode"] { try Constraint.statusCode(status, at: request.place("statusCode")) }
    for entry in input[at: "responseParameters"].texts {
      guard MappingTarget(gatewayResponse: entry.name) != nil else {
        throw Constraint.invalidMapping("Invalid mapping expression parameter specified: \(entry.name)")
      }
      guard MappingSource(entry.value) != nil else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(entry.value)")
      }
    }
    request.draft[at: "_gatewayResponses"][at: type] = record(input, type: type)
    return response(type, request)
  }
}
