// The authorizers of a REST API.
import APIModel
import Runtime

enum AuthorizerOperations {
  static let all: [GatewayOperation] = [
    .init("CreateAuthorizer", "POST /restapis/{api}/authorizers", 201, [], create),
    .init("GetAuthorizers", "GET /restapis/{api}/authorizers") { request in
      try request.requireAPI()
      return try request.page(request.rest.authorizers.encoded)
    },
    .init("GetAuthorizer", "GET /restapis/{api}/authorizers/{id}") { try authorizer($0).json },
    .init("UpdateAuthorizer", "PATCH /restapis/{api}/authorizers/{id}") { request in
      let patches: [Patch] = try request.patches()
      var changed: AuthorizerRecord = try authorizer(request)
      for patch in patches {
        if patch.path == "/jwtConfiguration" {
          changed.jwt = try JWTRules.configuration(patch)
        } else {
          changed = try rules.applying([patch], to: changed)
        }
      }
      return try store(changed, request)
    },
    .init("DeleteAuthorizer", "DELETE /restapis/{api}/authorizers/{id}", 202) { request in
      let name: String = try authorizer(request).name
      if let (path, method) = request.rest.methods.first(where: { $0.method.authorizerID == request["id"] }) {
        throw ControlError.conflict("Cannot delete authorizer '\(name)', is referenced in method: \(method.verb)\(path)")
      }
      request.rest.authorizers[request["id"]] = nil
      return .null
    },
  ]

  private static let types: [String] = ["TOKEN", "REQUEST", "COGNITO_USER_POOLS", "JWT"]
  private static let rules: PatchRules = PatchRules(fields: [
    "/name": .text, "/type": .text, "/authType": .text, "/authorizerUri": .text, "/authorizerCredentials": .text, "/identitySource": .text,
    "/identityValidationExpression": .text, "/authorizerResultTtlInSeconds": .integer, "/providerARNs": .list,
    "/jwtConfiguration/defaultAlgorithms": .list,
  ])

  static func authorizer(_ request: GatewayRequest) throws -> AuthorizerRecord {
    try request.rest.authorizers.require(request["id"], missing: "Invalid Authorizer identifier specified")
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["name", "type", "authType", "authorizerUri", "authorizerCredentials", "identitySource", "identityValidationExpression"],
      numbers: ["authorizerResultTtlInSeconds"], lists: ["providerARNs"], objects: ["jwtConfiguration"])
    _ = try request.required("type")
    try request.checkEnum("type", types)
    // AWS reports an unknown API this way.
    if !request.hasAPI { throw ControlError.concurrentModification }
    var authorizer = AuthorizerRecord(json: input)
    try JWTRules.checkTypes(authorizer.jwt.json)
    authorizer.id = ControlCall.randomID(6)
    authorizer.authType = authorizer.authType ?? (authorizer.kind == .cognitoUserPools ? "cognito_user_pools" : "custom")
    return try store(authorizer, request)
  }

  private static func store(_ input: AuthorizerRecord, _ request: GatewayRequest) throws -> JSONValue {
    let authorizer = AuthorizerRecord(
      json: input.json.droppingEmpty(["providerARNs", "authorizerCredentials", "identityValidationExpression"]))
    try Constraint.oneOf(authorizer.type, types, at: "type")
    let isTaken: Bool = request.rest.authorizers.all(having: authorizer.name).contains {
      $0.name == authorizer.name && $0.id != authorizer.id
    }
    try checkShared(name: authorizer.name, isTaken: isTaken, ttlSeconds: authorizer.ttlSeconds)
    switch authorizer.kind {
    case .jwt: try JWTRules.check(authorizer)
    case .cognitoUserPools: if authorizer.providerARNs.isEmpty { throw ControlError.badRequest("ProviderARNs cannot be empty") }
    case .token, .request, nil:
      guard authorizer.uri?.hasPrefix("arn:") == true else {
        throw ControlError.badRequest("Invalid Authorizer URI: \(authorizer.uri ?? "null"). It must be a function's ARN")
      }
    }
    if authorizer.kind != .jwt && !authorizer.jwt.issuers.isEmpty {
      throw ControlError.badRequest("jwtConfiguration is only supported for JWT authorizers")
    }
    let source: String = authorizer.identitySource
    let hasSource: Bool =
      authorizer.kind == .request ? !source.isEmpty || authorizer.ttlSeconds == 0 : source.hasPrefix("method.request.header.")
    guard hasSource else {
      throw ControlError.badRequest(
        "Invalid token source expression: \(source). The source must be a method request header, matching "
          + "'method.request.header.[a-zA-Z0-9._-]+'")
    }
    request.rest.authorizers[authorizer.id] = authorizer
    return authorizer.json
  }

  /// The rules that both versions of the API have.
  static func checkShared(name: String, isTaken: Bool, ttlSeconds: Int?) throws {
    if name.isEmpty { throw ControlError.badRequest("Authorizer name must be non-empty") }
    if isTaken {
      throw ControlError.badRequest("Authorizer name must be unique. Authorizer \(name) already exists in this RestApi.")
    }
    guard (0...3_600).contains(ttlSeconds ?? 0) else {
      throw ControlError.badRequest("Authorizer result TTL outside allowable range. TTL must be between 0 and 3600 seconds.")
    }
  }
}
