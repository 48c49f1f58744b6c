// The methods of a REST API's resources, and their method responses.
import APIModel
import Runtime

enum MethodOperations {
  static let path: String = "/restapis/{api}/resources/{resource}/methods/{method}"

  static let all: [GatewayOperation] = [
    .init("PutMethod", "PUT \(path)", 201, [], put),
    .init("GetMethod", "GET \(path)") { try $0.requireMethod() },
    .init("UpdateMethod", "PATCH \(path)", 200, [], update),
    .init("DeleteMethod", "DELETE \(path)", 204) { request in
      try request.requireMethod()
      request.method = .null
      return .null
    },
    .init("PutMethodResponse", "PUT \(path)/responses/{status}", 201, [], putResponse),
    .init("GetMethodResponse", "GET \(path)/responses/{status}", 200, [], response),
    .init("UpdateMethodResponse", "PATCH \(path)/responses/{status}", 201) { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try response(request)
      try PatchRules(fields: ["/responseParameters": .flagMap, "/responseModels": .byContentType]).apply(patches, to: &changed)
      return try store(response: changed, request)
    },
    .init("DeleteMethodResponse", "DELETE \(path)/responses/{status}", 204) { request in
      _ = try response(request)
      request.method[at: "methodResponses"] = request.method[at: "methodResponses"].omitting([request["status"]]).unlessEmpty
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
    let method: JSONValue = try checked(input.filled(with: ["httpMethod": .string(request["method"]), "apiKeyRequired": false]), request)
    guard request.method.isNull else { throw ControlError.conflict("Method already exists for this resource") }
    request.method = method
    return method
  }

  private static func update(_ request: GatewayRequest) throws -> JSONValue {
    let patches: [Patch] = try request.patches()
    var method: JSONValue = try request.requireMethod()
    try rules.apply(patches, to: &method)
    request.method = try checked(method, request)
    return request.method
  }

  private static func checked(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var method: JSONValue = input.droppingEmpty(["authorizationScopes", "requestValidatorId", "authorizerId"])
    let type: String = method.string("authorizationType").uppercased()
    guard ["NONE", "AWS_IAM", "CUSTOM", "COGNITO_USER_POOLS"].contains(type) else {
      throw ControlError.badRequest("Invalid authorization type specified. Valid options are NONE,AWS_IAM,CUSTOM,COGNITO_USER_POOLS")
    }
    method[text: "authorizationType"] = type
    if type == "NONE" || type == "AWS_IAM" {
      method[text: "authorizerId"] = nil
    } else if request.draft["_authorizers"]?[method.string("authorizerId")] == nil {
      throw ControlError.badRequest(
        "Invalid authorizer ID specified. Setting the authorization type to CUSTOM or COGNITO_USER_POOLS requires a valid authorizer.")
    }
    var names: Set<String> = []
    for parameter in method[at: "requestParameters"].members {
      guard case .methodRequest(_, let name, let isMultivalue)? = MappingSource(parameter.name) else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(parameter.name)")
      }
      guard isMultivalue || names.insert(name).inserted else {
        throw ControlError.badRequest("Parameter names must be unique across querystring, header and path")
      }
    }
    if let validator = method[text: "requestValidatorId"], request.draft["_validators"]?[validator] == nil {
      throw ControlError.badRequest(ModelOperations.missingValidator)
    }
    try checkModels(method[at: "requestModels"], request)
    return method
  }

  /// `Empty` and `Error` can be named even in an imported API, which does not have them.
  private static func checkModels(_ models: JSONValue, _ request: GatewayRequest) throws {
    for name in models.texts.map(\.value) where request.draft["_models"]?[name] == nil && !ModelOperations.defaults.contains(name: name) {
      throw ControlError.badRequest("Invalid model identifier specified: \(name)")
    }
  }

  private static func response(_ request: GatewayRequest) throws -> JSONValue {
    try Constraint.statusCode(request["status"])
    guard let response = try request.requireMethod()["methodResponses"]?[request["status"]] else {
      throw ControlError.notFound(missingResponse)
    }
    return response
  }

  private static func putResponse(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(maps: ["responseModels"], flagMaps: ["responseParameters"])
    try Constraint.statusCode(request["status"])
    guard try request.requireMethod()["methodResponses"]?[request["status"]] == nil else {
      throw ControlError.conflict("Response already exists for this resource")
    }
    return try store(response: input.merging(["statusCode": .string(request["status"])]), request)
  }

  private static func store(response: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    for parameter in response[at: "responseParameters"].members {
      guard case .methodResponseHeader? = MappingTarget(parameter.name) else {
        throw Constraint.invalidMapping("Invalid mapping expression specified: \(parameter.name)")
      }
    }
    try checkModels(response[at: "responseModels"], request)
    request.method[at: "methodResponses"][at: request["status"]] = response
    return response
  }
}
