// The deployments of a REST API. Edits to the API take effect only through one.
import APIModel
import OpenAPI
import Runtime

enum DeploymentOperations {
  private static let path: String = "/restapis/{api}/deployments"

  static let all: [GatewayOperation] = [
    .init("CreateDeployment", "POST \(path)", 201, [], create),
    .init("GetDeployments", "GET \(path)") { request in
      try request.requireAPI()
      return try request.page(in: RecordKey.deployment(request.apiID, ""), isNewestFirst: true)
    },
    .init("GetDeployment", "GET \(path)/{id}") { request in
      var deployment: JSONValue = try request.deployment(request["id"]).shown
      if request.call.parameter("embed") == "apisummary" { deployment[at: "apiSummary"] = try summary(request) }
      return deployment
    },
    .init("UpdateDeployment", "PATCH \(path)/{id}") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try request.deployment(request["id"])
      try PatchRules(fields: ["/description": .text], listsPaths: true).apply(patches, to: &changed)
      request.write(RecordKey.deployment(request.apiID, request["id"]), changed)
      return changed.shown
    },
    .init("DeleteDeployment", "DELETE \(path)/{id}", 202) { try $0.deleteDeployment($0["id"]) },
  ]

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["stageName", "stageDescription", "description", "cacheClusterSize"], flags: ["cacheClusterEnabled", "tracingEnabled"],
      maps: ["variables"], objects: ["canarySettings"])
    try request.requireAPI()
    let name: String = input.string("stageName")
    var stage: JSONValue = name.isEmpty ? JSONValue.null : try request.records.read(RecordKey.stage(request.apiID, name)) ?? JSONValue.null
    if input["canarySettings"] != nil && stage.isNull {
      throw ControlError.badRequest(
        "Invalid deployment content specified."
          + (name.isEmpty
            ? "Non null and non empty stageName must be provided for canary deployment. "
              + "Provided value is \(input[text: "stageName"] ?? "null")"
            : "Stage \(name) must already be created before making a canary release deployment"))
    }
    let methods: [JSONValue] = request.allMethods.map(\.method)
    if methods.isEmpty { throw ControlError.badRequest("The REST API doesn't contain any methods") }
    if methods.contains(where: { $0["methodIntegration"] == nil }) { throw ControlError.badRequest("No integration defined for method") }
    if request.draft[at: "endpointConfiguration"][at: "types"].strings == ["PRIVATE"] && request.draft["policy"] == nil {
      throw ControlError.badRequest("Private REST API doesn't have a resource policy attached to it")
    }

    let id: String = ControlCall.randomID(6)
    let definition: APIDefinition = RestDefinition(request.draft, upstreams: try AccountOperations.upstreams(request)).used
    let record: JSONValue = JSONValue.object([JSONMember("id", .string(id))]).merging(
      input.picking(["description"]).droppingEmpty(["description"]))
    try request.createDeployment(id, record: record, document: definition.exported(DefinitionExportOptions(format: .oas30)), kind: .rest)
    guard !name.isEmpty else { return try request.deployment(id).shown }

    if stage.isNull {
      try request.checkNewStage(name)
      stage = StageOperations.newStage(name)
    }
    if let canary = input["canarySettings"] {
      stage[at: "canarySettings"] = try StageOperations.canary(canary).merging(["deploymentId": .string(id)])
    } else {
      stage[text: "deploymentId"] = id
    }
    stage = stage.merging(input.picking(["cacheClusterEnabled", "cacheClusterSize", "tracingEnabled"]))
    stage[text: "description"] = input[at: "stageDescription"].unlessEmpty.stringValue ?? stage[text: "description"]
    stage[at: "variables"] = stage[at: "variables"].merging(input[at: "variables"])
    try StageOperations.store(stage, request)
    return try request.deployment(id).shown
  }

  private static func summary(_ request: GatewayRequest) throws -> JSONValue {
    let resources: [APIDefinition.Resource] = try request.deployedDefinition(request["id"], kind: .rest).resources
    return .object(
      resources.filter { !$0.methods.isEmpty }.map { resource in
        let methods: [JSONMember] = resource.methods.map { method in
          let operation: APIDefinition.Operation = method.operation
          return JSONMember(
            method.method.text,
            ["authorizationType": .string(operation.authorization.kind.rawValue), "apiKeyRequired": .bool(operation.apiKeyRequired)])
        }
        return JSONMember(resource.path, .object(methods))
      })
  }
}
