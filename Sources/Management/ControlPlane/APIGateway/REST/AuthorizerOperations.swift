// The authorizers of a REST API.
import Runtime

enum AuthorizerOperations {
  static let all: [GatewayOperation] = [
    .init("CreateAuthorizer", "POST /restapis/{api}/authorizers", 201, [], create),
    .init("GetAuthorizers", "GET /restapis/{api}/authorizers") { request in
      try request.requireAPI()
      return try request.page(request.parts("_authorizers"))
    },
    .init("GetAuthorizer", "GET /restapis/{api}/authorizers/{id}", 200, [], authorizer),
    .init("UpdateAuthorizer", "PATCH /restapis/{api}/authorizers/{id}") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try authorizer(request)
      try rules.apply(patches, to: &changed)
      return try store(changed, request)
    },
    .init("DeleteAuthorizer", "DELETE /restapis/{api}/authorizers/{id}", 202) { request in
      let name: String = try authorizer(request).string("name")
      if let (path, method) = request.allMethods.first(where: { $0.method[text: "authorizerId"] == request["id"] }) {
        throw ControlError.conflict("Cannot delete authorizer '\(name)', is referenced in method: \(method.string("httpMethod"))\(path)")
      }
      request.draft[at: "_authorizers"][at: request["id"]] = .null
      return .null
    },
  ]

  static let missing: String = "Invalid Authorizer identifier specified"
  private static let types: [String] = ["TOKEN", "REQUEST", "COGNITO_USER_POOLS"]
  private static let rules: PatchRules = PatchRules(fields: [
    "/name": .text, "/type": .text, "/authType": .text, "/authorizerUri": .text, "/authorizerCredentials": .text, "/identitySource": .text,
    "/identityValidationExpression": .text, "/authorizerResultTtlInSeconds": .integer, "/providerARNs": .list,
  ])

  private static func authorizer(_ request: GatewayRequest) throws -> JSONValue {
    try request.part("_authorizers", request["id"], missing: missing)
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["name", "type", "authType", "authorizerUri", "authorizerCredentials", "identitySource", "identityValidationExpression"],
      numbers: ["authorizerResultTtlInSeconds"], lists: ["providerARNs"])
    let type: String = try request.required("type")
    try request.checkEnum("type", types)
    // AWS reports an unknown API this way.
    if request.draft.isNull { throw ControlError.concurrentModification }
    let defaults: JSONValue = [
      "id": .string(ControlCall.randomID(6)), "authType": type == "COGNITO_USER_POOLS" ? "cognito_user_pools" : "custom",
    ]
    return try store(defaults.merging(input), request)
  }

  private static func store(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    let authorizer: JSONValue = input.droppingEmpty(["providerARNs", "authorizerCredentials", "identityValidationExpression"])
    let type: String = authorizer.string("type")
    try Constraint.oneOf(type, types, at: "type")
    try checkShared(authorizer, among: request.parts("_authorizers").filter { $0["id"] != authorizer["id"] })
    if type == "COGNITO_USER_POOLS" {
      guard authorizer["providerARNs"] != nil else { throw ControlError.badRequest("ProviderARNs cannot be empty") }
    } else if !authorizer.string("authorizerUri").hasPrefix("arn:") {
      throw ControlError.badRequest("Invalid Authorizer URI: \(authorizer[text: "authorizerUri"] ?? "null"). It must be a function's ARN")
    }
    let source: String = authorizer.string("identitySource")
    if type == "REQUEST"
      ? source.isEmpty && authorizer.integer("authorizerResultTtlInSeconds") != 0 : !source.hasPrefix("method.request.header.")
    {
      throw ControlError.badRequest(
        "Invalid token source expression: \(source). The source must be a method request header, matching "
          + "'method.request.header.[a-zA-Z0-9._-]+'")
    }
    request.draft[at: "_authorizers"][at: authorizer.string("id")] = authorizer
    return authorizer
  }

  /// The rules that both versions of the API have.
  static func checkShared(_ authorizer: JSONValue, among others: [JSONValue]) throws {
    let name: String = authorizer.string("name")
    if name.isEmpty { throw ControlError.badRequest("Authorizer name must be non-empty") }
    if others.contains(where: { $0[text: "name"] == name }) {
      throw ControlError.badRequest("Authorizer name must be unique. Authorizer \(name) already exists in this RestApi.")
    }
    guard (0...3_600).contains(authorizer.integer("authorizerResultTtlInSeconds") ?? 0) else {
      throw ControlError.badRequest("Authorizer result TTL outside allowable range. TTL must be between 0 and 3600 seconds.")
    }
  }
}
