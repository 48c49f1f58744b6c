// The stages and deployments of HTTP and WebSocket APIs, including automatic deployment.
import APIModel
import Runtime

enum V2StageOperations {
  private static let stages: String = "/v2/apis/{api}/stages"
  private static let deployments: String = "/v2/apis/{api}/deployments"

  static let all: [GatewayOperation] = [
    .init("CreateStage", "POST \(stages)", 201) { request in
      let name: String = try request.required("stageName")
      try request.requireAPI()
      try request.checkNewStage(name)
      return try edit(newStage(name, request).merging(["tags": try request.tags()]), request)
    },
    .init("GetStages", "GET \(stages)") { request in
      try request.requireAPI()
      return try request.page(request.stages()) { $0.shownWithTags }
    },
    .init("GetStage", "GET \(stages)/{stage}") { try $0.stage($0["stage"]).shownWithTags },
    .init("UpdateStage", "PATCH \(stages)/{stage}") { try edit(try $0.stage($0["stage"]), $0) },
    .init("DeleteStage", "DELETE \(stages)/{stage}", 204) { try $0.deleteStage() },
    .init("ResetAuthorizersCache", "DELETE \(stages)/{stage}/cache/authorizers", 204) { try $0.flushStage() },
    .init("DeleteAccessLogSettings", "DELETE \(stages)/{stage}/accesslogsettings", 204) { request in
      try request.store(stage: request.stage(request["stage"]).omitting(["accessLogSettings"]))
      return .null
    },
    .init("DeleteRouteSettings", "DELETE \(stages)/{stage}/routesettings/{route}", 204) { request in
      var stage: JSONValue = try request.stage(request["stage"])
      guard stage["routeSettings"]?[request["route"]] != nil else { throw ControlError.notFound("Invalid route key specified") }
      stage[at: "routeSettings"][at: request["route"]] = .null
      try request.store(stage: stage)
      return .null
    },
    .init("CreateDeployment", "POST \(deployments)", 201, [], createDeployment),
    .init("GetDeployments", "GET \(deployments)") { request in
      try request.requireAPI()
      return try request.page(in: RecordKey.deployment(request.apiID, ""), isNewestFirst: true)
    },
    .init("GetDeployment", "GET \(deployments)/{id}") { try $0.deployment($0["id"]).shown },
    .init("UpdateDeployment", "PATCH \(deployments)/{id}") { request in
      let changed: JSONValue = try request.deployment(request["id"]).merging(request.body.input(texts: ["description"]))
      request.write(RecordKey.deployment(request.apiID, request["id"]), changed)
      return changed.shown
    },
    .init("DeleteDeployment", "DELETE \(deployments)/{id}", 204) { try $0.deleteDeployment($0["id"]) },
  ]

  /// Automatic deployments that no stage uses are deleted beyond this number.
  private static let automaticDeploymentsKept: Int = 20

  static func newStage(_ name: String, _ request: GatewayRequest) -> JSONValue {
    var settings: JSONValue = ["detailedMetricsEnabled": false]
    if request.isWebSocket { settings = settings.merging(["dataTraceEnabled": false, "loggingLevel": "OFF"]) }
    return ["stageName": .string(name), "autoDeploy": false, "defaultRouteSettings": settings, "routeSettings": [:], "stageVariables": [:]]
  }

  private static func routeSettings(_ input: JSONValue) throws -> JSONValue {
    let settings: JSONValue = try input.input(
      texts: ["loggingLevel"], flags: ["dataTraceEnabled", "detailedMetricsEnabled"],
      numbers: ["throttlingBurstLimit", "throttlingRateLimit"])
    try Constraint.oneOf(settings[text: "loggingLevel"], ["ERROR", "INFO", "OFF"], at: "loggingLevel")
    return settings
  }

  private static func edit(_ before: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["description", "deploymentId", "clientCertificateId"], flags: ["autoDeploy"], maps: ["stageVariables"],
      objects: ["accessLogSettings", "defaultRouteSettings", "routeSettings"])
    try StageOperations.refuseClientCertificate(input)
    var stage: JSONValue = before.merging(input.picking(["description", "deploymentId", "autoDeploy"])).droppingEmpty([
      "description", "deploymentId",
    ])
    if let id = stage[text: "deploymentId"], stage["deploymentId"] != before["deploymentId"] {
      if stage.isTrue("autoDeploy") { throw ControlError.badRequest("A deployment cannot be specified for a stage with autoDeploy") }
      _ = try request.deployment(id)
    }
    if let log = input["accessLogSettings"] {
      stage[at: "accessLogSettings"] = try log.input(texts: ["destinationArn", "format"]).unlessEmpty
    }
    stage[at: "defaultRouteSettings"] = stage[at: "defaultRouteSettings"].merging(try routeSettings(input[at: "defaultRouteSettings"]))
    for member in input[at: "routeSettings"].members {
      guard request.parts("_routes").contains(where: { $0[text: "routeKey"] == member.name }) else {
        throw ControlError.notFound("Unable to find Route by key \(member.name) within the provided RouteSettings")
      }
      stage[at: "routeSettings"][at: member.name] = stage[at: "routeSettings"][at: member.name].merging(try routeSettings(member.value))
    }
    // An empty value removes a variable.
    stage[at: "stageVariables"] = .object(
      stage[at: "stageVariables"].merging(input[at: "stageVariables"]).members.filter { $0.value != "" })
    try request.store(stage: stage)
    if stage.isTrue("autoDeploy") && !before.isTrue("autoDeploy") { try autoDeploy(request, only: stage.string("stageName")) }
    return try request.stage(stage.string("stageName")).shownWithTags
  }

  /// - Returns: the new deployment's id.
  private static func deploy(_ request: GatewayRequest, description: String?, isAutomatic: Bool) throws -> String {
    let id: String = ControlCall.randomID(6)
    var record: JSONValue = ["deploymentId": .string(id), "deploymentStatus": "DEPLOYED", "autoDeployed": .bool(isAutomatic)]
    record[text: "description"] = description
    let definition = try V2Definition(request.draft, upstreams: AccountOperations.upstreams(request))
    try request.createDeployment(id, record: record, document: definition.document, kind: request.isWebSocket ? .rest : .http)
    return id
  }

  private static func createDeployment(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(texts: ["description", "stageName"])
    try request.requireAPI()
    guard request.parts("_routes").contains(where: { $0["target"] != nil }) else {
      throw ControlError.badRequest("Unable to deploy API because no valid routes exist in this API")
    }
    let id: String = try deploy(request, description: input[text: "description"], isAutomatic: false)
    if let name = input[at: "stageName"].unlessEmpty.stringValue {
      guard let stage = try request.records.read(RecordKey.stage(request.apiID, name)) else {
        throw ControlError.badRequest("Stage \(name) does not exist. StageName specified on a CreateDeployment request must exist.")
      }
      try request.store(stage: stage.merging(["deploymentId": .string(id)]))
    }
    return try request.deployment(id).shown
  }

  /// Deploys the API to its stages that have `autoDeploy`. If that fails, they keep their deployment and record the reason, as at AWS.
  static func autoDeploy(_ request: GatewayRequest, only name: String? = nil) throws {
    let stages: [JSONValue] = try request.stages().filter { $0.isTrue("autoDeploy") && (name == nil || $0[text: "stageName"] == name) }
    guard !stages.isEmpty else { return }
    guard !request.parts("_routes").isEmpty else {
      for stage in stages where stage["deploymentId"] != nil { try request.store(stage: stage.omitting(["deploymentId"])) }
      return
    }
    var outcome: JSONValue = [:]
    do {
      let id: String = try deploy(
        request, description: "Automatic deployment triggered by changes to the Api configuration", isAutomatic: true)
      outcome = ["deploymentId": .string(id), "lastDeploymentStatusMessage": "Successfully deployed stage with deployment ID '\(id)'"]
    } catch let error as ControlError where error.status == 400 {
      outcome = ["lastDeploymentStatusMessage": "Deployment attempt failed: \(error.message)"]
    }
    for stage in stages { try request.store(stage: stage.merging(outcome)) }
    let used: Set<String> = Set(try request.stages().map { $0.string("deploymentId") })
    let unused: [String] = try request.list(RecordKey.deployment(request.apiID, "")).filter { $0.isTrue("autoDeployed") }
      .map { $0.string("deploymentId") }.filter { !used.contains($0) }
    for id in unused.dropLast(automaticDeploymentsKept) { _ = try request.deleteDeployment(id) }
  }
}
