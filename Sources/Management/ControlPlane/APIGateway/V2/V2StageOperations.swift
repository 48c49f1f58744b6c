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
      return try edit(StageRecord(json: newStage(name, request).json.merging(["tags": try request.tags()])), request)
    },
    .init("GetStages", "GET \(stages)") { request in
      try request.requireAPI()
      return try request.page(request.list(RecordKey.stage(request.apiID, ""))) { $0.shownWithTags }
    },
    .init("GetStage", "GET \(stages)/{stage}") { try $0.stage($0["stage"]).json.shownWithTags },
    .init("UpdateStage", "PATCH \(stages)/{stage}") { try edit(try $0.stage($0["stage"]), $0) },
    .init("DeleteStage", "DELETE \(stages)/{stage}", 204) { try $0.deleteStage() },
    .init("ResetAuthorizersCache", "DELETE \(stages)/{stage}/cache/authorizers", 204) { try $0.flushStage() },
    .init("DeleteAccessLogSettings", "DELETE \(stages)/{stage}/accesslogsettings", 204) { request in
      var stage: StageRecord = try request.stage(request["stage"])
      stage.accessLog = .init()
      try request.store(stage: stage)
      return .null
    },
    .init("DeleteRouteSettings", "DELETE \(stages)/{stage}/routesettings/{route}", 204) { request in
      var stage: StageRecord = try request.stage(request["stage"])
      guard stage.routeSettings[request["route"]] != nil else { throw ControlError.notFound("Invalid route key specified") }
      stage.routeSettings[request["route"]] = nil
      try request.store(stage: stage)
      return .null
    },
    .init("CreateDeployment", "POST \(deployments)", 201, [], createDeployment),
    .init("GetDeployments", "GET \(deployments)") { request in
      try request.requireAPI()
      return try request.page(in: RecordKey.deployment(request.apiID, ""), isNewestFirst: true)
    },
    .init("GetDeployment", "GET \(deployments)/{id}") { try $0.deployment($0["id"]).json.shown },
    .init("UpdateDeployment", "PATCH \(deployments)/{id}") { request in
      let changed: JSONValue = try request.deployment(request["id"]).json.merging(request.body.input(texts: ["description"]))
      request.write(RecordKey.deployment(request.apiID, request["id"]), changed)
      return changed.shown
    },
    .init("DeleteDeployment", "DELETE \(deployments)/{id}", 204) { try $0.deleteDeployment($0["id"]) },
  ]

  /// Automatic deployments that no stage uses are deleted beyond this number.
  private static let automaticDeploymentsKept: Int = 20

  static func newStage(_ name: String, _ request: GatewayRequest) -> StageRecord {
    var settings: JSONValue = ["detailedMetricsEnabled": false]
    if request.isWebSocket { settings = settings.merging(["dataTraceEnabled": false, "loggingLevel": "OFF"]) }
    return StageRecord(json: [
      "stageName": .string(name), "autoDeploy": false, "defaultRouteSettings": settings, "routeSettings": [:], "stageVariables": [:],
    ])
  }

  private static func merging(_ input: StageRecord.Settings, into stored: StageRecord.Settings?) throws -> StageRecord.Settings {
    let settings: JSONValue = try input.json.input(
      texts: ["loggingLevel"], flags: ["dataTraceEnabled", "detailedMetricsEnabled"],
      numbers: ["throttlingBurstLimit", "throttlingRateLimit"])
    try Constraint.oneOf(input.logLevel, ["ERROR", "INFO", "OFF"], at: "loggingLevel")
    return StageRecord.Settings(json: stored.json.merging(settings))
  }

  private static func edit(_ before: StageRecord, _ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["description", "deploymentId", "clientCertificateId"], flags: ["autoDeploy"], maps: ["stageVariables"],
      objects: ["accessLogSettings", "defaultRouteSettings", "routeSettings"])
    let given = StageRecord(json: input)
    let replaced: [String] = ["description", "deploymentId", "autoDeploy", "clientCertificateId"]
    var stage = StageRecord(json: before.json.merging(input.picking(replaced)).droppingEmpty(replaced))
    if let id = stage.deploymentID, id != before.deploymentID {
      if stage.autoDeploy { throw ControlError.badRequest("A deployment cannot be specified for a stage with autoDeploy") }
      _ = try request.deployment(id)
    }
    if let log = input["accessLogSettings"] { stage.accessLog = .init(json: try log.input(texts: ["destinationArn", "format"])) }
    stage.defaultRouteSettings = try merging(given.defaultRouteSettings, into: stage.defaultRouteSettings)
    for (key, settings) in given.routeSettings.entries {
      guard request.v2.route(key: key) != nil else {
        throw ControlError.notFound("Unable to find Route by key \(key) within the provided RouteSettings")
      }
      stage.routeSettings[key] = try merging(settings, into: stage.routeSettings[key])
    }
    // An empty value removes a variable.
    stage.v2Variables.merge(given.v2Variables)
    stage.v2Variables = NamedValues(stage.v2Variables.filter { !$0.value.isEmpty }.map { ($0.name, $0.value) })
    try request.store(stage: stage)
    if stage.autoDeploy && !before.autoDeploy { try autoDeploy(request, only: stage.name) }
    return try request.stage(stage.name).json.shownWithTags
  }

  /// - Returns: the new deployment's id.
  private static func deploy(_ request: GatewayRequest, description: String?, isAutomatic: Bool) throws -> String {
    let id: String = ControlCall.randomID(6)
    let record = DeploymentRecord(v2ID: id, status: "DEPLOYED", isAutomatic: isAutomatic, description: description)
    let definition = try V2Definition(request.v2, upstreams: AccountOperations.upstreams(request))
    try request.createDeployment(id, record: record, document: definition.document, kind: request.isWebSocket ? .rest : .http)
    return id
  }

  private static func createDeployment(_ request: GatewayRequest) throws -> JSONValue {
    let input = StageRecord(json: try request.body.input(texts: ["description", "stageName"]))
    try request.requireAPI()
    guard request.v2.routes.all.contains(where: { $0.target != nil }) else {
      throw ControlError.badRequest("Unable to deploy API because no valid routes exist in this API")
    }
    let id: String = try deploy(request, description: input.description, isAutomatic: false)
    let name: String = input.name
    if !name.isEmpty {
      guard var stage = try request.records.read(RecordKey.stage(request.apiID, name), as: StageRecord.self) else {
        throw ControlError.badRequest("Stage \(name) does not exist. StageName specified on a CreateDeployment request must exist.")
      }
      stage.deploymentID = id
      try request.store(stage: stage)
    }
    return try request.deployment(id).json.shown
  }

  /// Deploys the API to its stages that have `autoDeploy`. If that fails, they keep their deployment and record the reason, as at AWS.
  static func autoDeploy(_ request: GatewayRequest, only name: String? = nil) throws {
    let stages: [StageRecord] = try request.stages().filter { $0.autoDeploy && (name == nil || $0.name == name) }
    guard !stages.isEmpty else { return }
    guard !request.v2.routes.isEmpty else {
      for var stage in stages where stage.deploymentID != nil {
        stage.deploymentID = nil
        try request.store(stage: stage)
      }
      return
    }
    var outcome: (deploymentID: String?, status: String)
    do {
      let id: String = try deploy(
        request, description: "Automatic deployment triggered by changes to the Api configuration", isAutomatic: true)
      outcome = (id, "Successfully deployed stage with deployment ID '\(id)'")
    } catch let error as ControlError where error.status == 400 {
      outcome = (nil, "Deployment attempt failed: \(error.message)")
    }
    for var stage in stages {
      stage.deploymentID = outcome.deploymentID ?? stage.deploymentID
      stage.deploymentStatus = outcome.status
      try request.store(stage: stage)
    }
    let used: Set<String> = Set(try request.stages().compactMap { $0.deploymentID })
    let all: [DeploymentRecord] = try request.list(RecordKey.deployment(request.apiID, "")).map(DeploymentRecord.init(json:))
    let unused: [String] = all.filter { $0.isAutomatic == true }.compactMap { $0.v2ID }.filter { !used.contains($0) }
    for id in unused.dropLast(automaticDeploymentsKept) { _ = try request.deleteDeployment(id) }
  }
}
