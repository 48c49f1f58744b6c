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
      request.draft[at: "corsConfiguration"] = .null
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
    let address: String = request.call.scope.address(ofAPI: draft.string("apiId"), isWebSocket: draft[text: "protocolType"] == "WEBSOCKET")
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
    if type == "HTTP" { request.draft[text: "routeSelectionExpression"] = httpRouteSelection }
    return try edit(request)
  }

  private static func edit(_ request: GatewayRequest) throws -> JSONValue {
    var input: JSONValue = try request.body.input(
      texts: ["name", "description", "version", "apiKeySelectionExpression", "routeSelectionExpression", "ipAddressType"],
      flags: ["disableSchemaValidation", "disableExecuteApiEndpoint"], objects: ["corsConfiguration"])
    if let cors = input["corsConfiguration"] {
      if request.isWebSocket { throw ControlError.badRequest("CORS is only supported for HTTP APIs") }
      input[at: "corsConfiguration"] = try cors.input(
        flags: ["allowCredentials"], numbers: ["maxAge"], lists: ["allowOrigins", "allowMethods", "allowHeaders", "exposeHeaders"])
      if cors.isTrue("allowCredentials") && cors[at: "allowOrigins"].strings.contains("*") {
        throw ControlError.badRequest("allow-credentials is not supported if 'allow-origin' is *")
      }
    }
    if input["corsConfiguration"] != nil { request.draft[at: "_corsWithoutOrigins"] = .null }
    request.draft = request.draft.merging(input).droppingEmpty(["description", "version"])
    try RestAPIOperations.checkName(request.draft.string("name"))
    let selection: String = request.draft.string("routeSelectionExpression")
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
    func managed(_ table: String) -> String {
      request.draft[at: table].members.first { $0.value.isTrue("apiGatewayManaged") }?.name ?? ControlCall.randomID(7)
    }
    let (integrationID, routeID): (String, String) = (managed("_integrations"), managed("_routes"))
    let isFunction: Bool = target.hasPrefix("arn:")
    var integration: JSONValue = [
      "integrationId": .string(integrationID), "apiGatewayManaged": true, "integrationType": isFunction ? "AWS_PROXY" : "HTTP_PROXY",
      "integrationUri": .string(target), "integrationMethod": isFunction ? "POST" : "ANY",
      "payloadFormatVersion": isFunction ? "2.0" : "1.0",
    ]
    integration[text: "credentialsArn"] = request.body[text: "credentialsArn"]
    request.draft[at: "_integrations"][at: integrationID] = try V2PartRules.integration(integration, request)
    let route: JSONValue = [
      "routeId": .string(routeID), "apiGatewayManaged": true, "target": "integrations/\(integrationID)",
      "routeKey": request.body["routeKey"] ?? request.draft[at: "_routes"][at: routeID]["routeKey"] ?? "$default",
    ]
    request.draft[at: "_routes"][at: routeID] = try V2PartRules.route(request.draft[at: "_routes"][at: routeID].merging(route), request)
    guard try request.records.bytes(RecordKey.stage(request.apiID, "$default")) == nil else { return }
    try request.store(stage: V2StageOperations.newStage("$default", request).merging(["autoDeploy": true, "apiGatewayManaged": true]))
  }

  private static func importDocument(_ request: GatewayRequest) throws -> JSONValue {
    let upload = try UploadedDocument(Array(try request.required("body").utf8), kind: request.isWebSocket ? .rest : .http, request)
    let before: JSONValue = request.draft
    let added: JSONValue =
      request.isWebSocket ? WebSocketDraft.draft(of: upload, id: request.apiID) : V2Draft.draft(of: upload.definition, id: request.apiID)
    let unstated: [String] =
      ["createdDate", "_created", "ipAddressType"] + (upload.statesDefaultEndpoint ? [] : ["disableExecuteApiEndpoint"])
    request.draft = added.merging(["createdDate": request.now]).merging(before.picking(unstated))
    request.draft[at: "tags"] = before[at: "tags"].merging(added[at: "tags"]).unlessEmpty
    try RestAPIOperations.checkName(request.draft.string("name"))
    try RestAPIOperations.checkPolicy(of: request.draft[at: "_rest"], request)
    try upload.requireKept(in: V2Definition(request.draft, upstreams: [:]).document)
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
      try stage.map { try request.deployedDefinition(request.stage($0).string("deploymentId"), kind: .http) }
      ?? V2Definition(request.draft, upstreams: [:]).definition
    let document: JSONValue = definition.exported(
      DefinitionExportOptions(
        format: .oas30, extensions: request.call.parameter("includeExtensions") == "false" ? [] : .apigateway,
        server: .init(host: request.awsHost, stage: stage == "$default" ? "" : stage ?? ""), version: request.draft[text: "createdDate"]))
    try GatewayRequest.checkSize(of: document, limit: DefinitionLimits().expandedBytesMax, "An exported API")
    request.rawResponse = LocalResponse(
      status: 200, fields: [("Content-Type", "application/octet-stream")],
      body: type == "YAML" ? try request.host.yaml(document) : document.serialized(.pretty))
    return .null
  }
}

extension GatewayRequest {
  var isWebSocket: Bool { draft[text: "protocolType"] == "WEBSOCKET" }
}
