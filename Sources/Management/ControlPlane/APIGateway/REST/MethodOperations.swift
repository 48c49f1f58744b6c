// The methods of a REST API's resources, and their method responses.
import APIModel
import Runtime

enum MethodOperations {
  static let path: String = "/restapis/{api}/resources/{resource}/methods/{method}"

  static let all: [GatewayOperation] = [
    .init("PutMethod", "PUT \(path)", 201, [], put),
    .init("GetMethod", "GET \(path)") { try $0.requireMethod().json },
    .init("UpdateMethod", "PATCH \(path)", 200, [], update),
    .init("DeleteMethod", "DELETE \(path)", 204) { request in
      try request.requireMethod()
      request.method = nil
      return .null
    },
    .init("PutMethodResponse", "PUT \(path)/responses/{status}", 201, [], putResponse),
    .init("GetMethodResponse", "GET \(path)/responses/{status}") { try response($0).json },
    .init("UpdateMethodResponse", "PATCH \(path)/responses/{status}", 201) { request in
      let patches: [Patch] = try request.patches()
      let rules = PatchRules(fields: ["/responseParameters": .flagMap, "/responseModels": .byContentType])
      return try store(response: rules.applying(patches, to: response(request)), request)
    },
    .init("DeleteMethodResponse", "DELETE \(path)/responses/{status}", 204) { request in
      _ = try response(request)
      request.method?.responses[request["status"]] = nil
      return .null
    },
  ]

  static let verbs: [String] = ["GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS", "HEAD", "ANY"]
  static let missingResponse: String = "Invalid Response status code specified"
  private static let rules: PatchRules = PatchRules(fields: [
    "/authorizationScopes": .list, "/authorizationType": .text, "/authorizerId": .text, "/apiKeyRequired": .flag, "/operationName": .text,
    "/requestParameters": .flagMap, "/requestModels": .byContentType, "/requestValidatorId": .text,
  ])

  static func checkVerb(_ verb: String) throws {
    guard verbs.contains(verb) else {
      throw ControlError.badRequest("Invalid HttpMethod specified. Valid options are \(verbs.joined(separator: ","))")
    }
  }

  private static func put(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["authorizationType", "authorizerId", "operationName", "requestValidatorId"], flags: ["apiKeyRequired"],
      lists: ["authorizationScopes"], maps: ["requestModels"], flagMaps: ["requestParameters"])
    _ = try request.required("authorizationType")
    _ = try request.resource()
    try checkVerb(request["method"])
    let method: MethodRecord = try checked(
      input.filled(with: ["httpMethod": .string(request["method"]), "apiKeyRequired": false]), request)
    guard request.method == nil else { throw ControlError.conflict("Method already exists for this resource") }
    request.method = method
    return method.json
  }

  private static func update(_ request: GatewayRequest) throws -> JSONValue {
    let patches: [Patch] = try request.patches()
    request.method = try checked(rules.applying(patches, to: request.requireMethod()).json, request)
    return request.method.json
  }

  private static func checked(_ input: JSONValue, _ request: GatewayRequest) throws -> MethodRecord {
    var method = MethodRecord(json: input.droppingEmpty(["authorizationScopes", "requestValidatorId", "authorizerId"]))
    method.authorizationType = method.authorizationType?.uppercased() ?? ""
    guard let kind = method.authorization else {
      throw ControlError.badRequest("Invalid authorization type specified. Valid options are NONE,AWS_IAM,CUSTOM,COGNITO_USER_POOLS,JWT")
    }
    let authorizer: AuthorizerRecord? = method.authorizerID.flatMap { request.rest.authorizers[$0] }
    if kind == .none || kind == .iam {
      method.authorizerID = nil
    } else if kind == .jwt && authorizer?.kind != .jwt {
      throw ControlError.badRequest("Invalid authorizer ID specified. Setting the authorization type to JWT requires a JWT authorizer.")
    } else if authorizer == nil {
      throw ControlError.badRequest(
        "Invalid authorizer ID specified. Setting the authorization type to CUSTOM or COGNITO_USER_POOLS requires a valid authorizer.")
    }
    var names: Set<String> = []
    for parameter in method.parameters {
      guard case .methodRequest(_, let name, let isMultivalue)? = MappingSource(parameter.name) else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(parameter.name)")
      }
      guard isMultivalue || names.insert(name).inserted else {
        throw ControlError.badRequest("Parameter names must be unique across querystring, header and path")
      }
    }
    if let validator = method.validatorID, request.rest.validators[validator] == nil {
      throw ControlError.badRequest(ModelOperations.missingValidator)
    }
    try checkModels(method.models, request)
    return method
  }

  /// `Empty` and `Error` can be named even in an imported API, which does not have them.
  private static func checkModels(_ models: NamedValues<String>, _ request: GatewayRequest) throws {
    for name in models.map(\.value) where request.rest.models[name] == nil && !ModelOperations.defaults.contains(name: name) {
      throw ControlError.badRequest("Invalid model identifier specified: \(name)")
    }
  }

  private static func response(_ request: GatewayRequest) throws -> MethodRecord.Response {
    try Constraint.statusCode(request["status"])
    return try request.requireMethod().responses.require(request["status"], missing: missingResponse)
  }

  private static func putResponse(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(maps: ["responseModels"], flagMaps: ["responseParameters"])
    try Constraint.statusCode(request["status"])
    guard try request.requireMethod().responses[request["status"]] == nil else {
      throw ControlError.conflict("Response already exists for this resource")
    }
    return try store(response: .init(json: input.merging(["statusCode": .string(request["status"])])), request)
  }

  private static func store(response: MethodRecord.Response, _ request: GatewayRequest) throws -> JSONValue {
    for parameter in response.parameters {
      guard case .methodResponseHeader? = MappingTarget(parameter.name) else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(parameter.name)")
      }
    }
    try checkModels(response.models, request)
    request.method?.responses[request["status"]] = response
    return response.json
  }
}
