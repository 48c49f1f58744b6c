// Creates, reads, updates, deletes, imports and exports HTTP and WebSocket APIs.
import APIModel
import OpenAPI
import Proxy
import Runtime

enum V2APIOperations {
  static let all: [GatewayOperation] = [
    .init("CreateApi", "POST /v2/apis", 201, .createsAPI, create),
    .init("GetApis", "GET /v2/apis") { request in
      try request.page(in: RecordKey.apis, where: { $0["protocolType"] != nil }, view: { view($0, request) })
    },
    .init("GetApi", "GET /v2/apis/{api}") { request in
      try request.requireAPI()
      return view(request.draft, request)
    },
    .init("UpdateApi", "PATCH /v2/apis/{api}") { request in
      try request.requireAPI()
      return try edit(request)
    },
    .init("DeleteApi", "DELETE /v2/apis/{api}", 204, [], RestAPIOperations.delete),
    .init("DeleteCorsConfiguration", "DELETE /v2/apis/{api}/cors", 204) { request in
      try request.requireAPI()
      request.v2.cors = nil
      return .null
    },
    .init("ImportApi", "PUT /v2/apis", 201, .createsAPI, importDocument),
    .init("ReimportApi", "PUT /v2/apis/{api}", 201) { request in
      try request.requireAPI()
      return try importDocument(request)
    },
    .init("ExportApi", "GET /v2/apis/{api}/exports/{specification}", 200, [], export),
  ]

  static let httpRouteSelection: String = "$request.method $request.path"
  static let defaults: JSONValue = [
    "apiKeySelectionExpression": "$request.header.x-api-key", "disableExecuteApiEndpoint": false, "ipAddressType": "ipv4",
  ]

  private static func view(_ draft: JSONValue, _ request: GatewayRequest) -> JSONValue {
    let api = V2APIRecord(json: draft.shown)
    let address: String = request.call.scope.address(ofAPI: api.id, isWebSocket: api.isWebSocket)
    return draft.shownWithTags.merging(["apiEndpoint": .string(address)])
  }

  private static func requireHTTP(_ request: GatewayRequest) throws {
    try request.requireAPI()
    if request.isWebSocket { throw ControlError.badRequest("Only HTTP APIs can be exported") }
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let type: String = try request.required("protocolType")
    guard type == "HTTP" || type == "WEBSOCKET" else {
      throw ControlError.badRequest("Invalid protocol specified. Must be one of [HTTP, WEBSOCKET]")
    }
    let frame: JSONValue = ["apiId": .string(request.apiID), "protocolType": .string(type), "createdDate": request.now]
    request.draft = frame.merging(defaults).merging(["tags": try request.tags()])
    if type == "HTTP" { request.v2.routeSelection = httpRouteSelection }
    return try edit(request)
  }

  private static func edit(_ request: GatewayRequest) throws -> JSONValue {
    var input: JSONValue = try request.body.input(
      texts: ["name", "description", "version", "apiKeySelectionExpression", "routeSelectionExpression", "ipAddressType"],
      flags: ["disableSchemaValidation", "disableExecuteApiEndpoint"], objects: ["corsConfiguration"])
    if let cors = V2APIRecord(json: input).cors {
      if request.isWebSocket { throw ControlError.badRequest("CORS is only supported for HTTP APIs") }
      input[at: "corsConfiguration"] = try cors.json.input(
        flags: ["allowCredentials"], numbers: ["maxAge"], lists: ["allowOrigins", "allowMethods", "allowHeaders", "exposeHeaders"])
      if cors.allowCredentials == true && cors.allowOrigins.contains("*") {
        throw ControlError.badRequest("allow-credentials is not supported if 'allow-origin' is *")
      }
      request.v2.hasCORSWithoutOrigins = nil
    }
    request.draft = request.draft.merging(input).droppingEmpty(["description", "version"])
    try RestAPIOperations.checkName(request.v2.name)
    let selection: String = request.v2.routeSelection
    if request.isWebSocket ? selection.isEmpty : selection.filter({ $0 != "{" && $0 != "}" }) != httpRouteSelection {
      throw ControlError.badRequest(
        request.isWebSocket
          ? "Invalid routeSelectionExpression" : "Only \(httpRouteSelection) is supported as the route selection expression")
    }
    if let target = request.body[text: "target"] { try quickCreate(target, request) }
    return view(request.draft, request)
  }

  /// AWS's "quick create": one integration, one route and a `$default` stage that deploys itself.
  private static func quickCreate(_ target: String, _ request: GatewayRequest) throws {
    if request.isWebSocket { throw ControlError.badRequest("A target is only supported for HTTP APIs") }
    let isFunction: Bool = target.hasPrefix("arn:")
    let integration = V2IntegrationRecord(
      id: request.v2.integrations.all.first { $0.isManaged == true }?.id ?? ControlCall.randomID(7),
      type: isFunction ? "AWS_PROXY" : "HTTP_PROXY", uri: target, verb: isFunction ? "POST" : "ANY",
      credentials: request.body[text: "credentialsArn"], payloadFormatVersion: isFunction ? "2.0" : "1.0", isManaged: true)
    request.v2.integrations[integration.id] = try V2PartRules.integration(integration.json, request)
    var route: RouteRecord =
      request.v2.routes.all.first { $0.isManaged == true } ?? RouteRecord(id: ControlCall.randomID(7), key: "$default", isManaged: true)
    route.integrationID = integration.id
    route.key = try request.body.input(texts: ["routeKey"])[text: "routeKey"] ?? route.key
    request.v2.routes[route.id] = try V2PartRules.route(route.json, request)
    guard try request.records.bytes(RecordKey.stage(request.apiID, "$default")) == nil else { return }
    var stage: StageRecord = V2StageOperations.newStage("$default", request)
    stage.autoDeploy = true
    stage.isManaged = true
    try request.store(stage: stage)
  }

  private static func importDocument(_ request: GatewayRequest) throws -> JSONValue {
    let upload = try UploadedDocument(Array(try request.required("body").utf8), kind: request.isWebSocket ? .rest : .http, request)
    let before: V2APIRecord = request.v2
    let added: V2APIRecord =
      request.isWebSocket ? WebSocketDraft.draft(of: upload, id: request.apiID) : V2Draft.draft(of: upload.definition, id: request.apiID)
    let unstated: [String] =
      ["createdDate", "_created", "ipAddressType"] + (upload.statesDefaultEndpoint ? [] : ["disableExecuteApiEndpoint"])
    request.draft = added.json.merging(["createdDate": request.now]).merging(request.draft.picking(unstated))
    request.v2.tags = before.tags
    request.v2.tags.merge(added.tags)
    try RestAPIOperations.checkName(request.v2.name)
    try RestAPIOperations.checkPolicy(of: request.v2.rest, request)
    try upload.requireKept(in: V2Definition(request.v2, upstreams: [:]).document)
    return view(request.draft, request).merging(["warnings": JSONValue(strings: upload.warnings).unlessEmpty])
  }

  private static func export(_ request: GatewayRequest) throws -> JSONValue {
    try requireHTTP(request)
    let type: String = request.call.parameter("outputType") ?? ""
    guard request["specification"] == "OAS30", type == "JSON" || type == "YAML" else {
      throw ControlError.badRequest("The specification must be OAS30, and the output type JSON or YAML")
    }
    let stage: String? = request.call.parameter("stageName")
    let definition: APIDefinition =
      try stage.map { try request.deployedDefinition(request.stage($0).deploymentID ?? "", kind: .http) }
      ?? V2Definition(request.v2, upstreams: [:]).definition
    let document: JSONValue = definition.exported(
      DefinitionExportOptions(
        format: .oas30, extensions: request.call.parameter("includeExtensions") == "false" ? [] : .apigateway,
        server: .init(host: request.awsHost, stage: stage == "$default" ? "" : stage ?? ""), version: request.v2.createdDate))
    try GatewayRequest.checkSize(of: document, limit: DefinitionLimits().expandedBytesMax, "An exported API")
    request.rawResponse = LocalResponse(
      status: 200, fields: [("Content-Type", "application/octet-stream")],
      body: type == "YAML" ? try request.host.yaml(document) : document.serialized(.pretty))
    return .null
  }
}

extension GatewayRequest {
  var isWebSocket: Bool { v2.isWebSocket }
}
