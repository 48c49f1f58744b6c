// Creates the deployments of one API for a stack. A deployment is a snapshot that later updates leave as it is.
import CloudFormation
import Runtime

struct DeploymentProvisioner {
  let operation: StackOperation
  let api: APIOutline

  private var client: StackClient { operation.client }
  private var collection: String { api.path + "/deployments" }

  /// Marks the deployments that no resource stands for. One of them is deleted when its stage moves on.
  static func implicitDescription(ofStack name: String) -> String { "Stack \(name)" }

  func createDeclared(_ plan: StackPlan) throws {
    for resource in api.deployments.compactMap({ plan[$0] }) {
      operation.current = resource
      let (name, collection): (String, String) = (resource.logicalID, collection)
      let description: String = resource.asGatewayPart.description ?? ""
      // As at AWS, other canary settings replace the deployment.
      let canary: String? = resource.properties["DeploymentCanarySettings"]?.digest
      if canary == nil { try adoptUnrecorded(resource) }
      let known: OwnedResource = OwnedResource(.gateway, "\(collection)/\(operation.stack.physicalIDs[name] ?? "")")
      let isCurrent: Bool = operation.stack.owned.contains(known) && operation.stack.values[name + ".Canary"] == canary
      if isCurrent, let stored = try client.find(known.name).map(DeploymentRecord.init(json:)) {
        if stored.description ?? "" != description { try describe(known.name, as: description, stored) }
      } else {
        try create(description) { stack, id in
          stack.physicalIDs[name] = id
          stack.values[name + ".Canary"] = canary
          stack.add(OwnedResource(.gateway, "\(collection)/\(id)"))
        }
      }
      try operation.own(OwnedResource(.gateway, "\(collection)/\(operation.stack.physicalIDs[name] ?? "")"))
    }
  }

  /// For the stages that name no deployment. An operation creates one for all of them and for all its attempts.
  func implicit() throws -> String {
    if let id = operation.stack.steps?.implicitDeployments[api.id], try client.find("\(collection)/\(id)") != nil { return id }
    try create(DeploymentProvisioner.implicitDescription(ofStack: operation.stack.name)) { [api = api.id] stack, id in
      stack.steps?.implicitDeployments[api] = id
    }
    return operation.stack.steps?.implicitDeployments[api.id] ?? ""
  }

  /// Whether a stage or its canary serves a snapshot that this operation has taken.
  func isFresh(_ stage: JSONValue) -> Bool {
    StageRecord(json: stage).deploymentIDs.contains { operation.stack.steps?.snapshots[api.id]?[$0] == true }
  }

  private func create(_ description: String, note: @escaping @Sendable (inout StackRecord, String) -> Void) throws {
    try operation.journal.create(under: RecordKey.deployment(api.id, "")) {
      try client.gateway("POST", collection, ["description": description.json.unlessEmpty])
    } note: { [api = api.id] stack, record in
      let deployment: DeploymentRecord = DeploymentRecord(json: record)
      let id: String = deployment.id ?? deployment.v2ID ?? ""
      stack.steps?.snapshots[api, default: [:]][id] = true
      note(&stack, id)
    }
  }

  private func describe(_ path: String, as description: String, _ stored: DeploymentRecord) throws {
    func body(_ text: String) -> JSONValue {
      api.isREST ? ["patchOperations": [StackClient.patch("replace", "/description", text)]] : ["description": .string(text)]
    }
    try operation.journal.change(undo: UndoStep(.patch, path, old: body(stored.description ?? ""))) {
      try client.gateway("PATCH", path, body(description))
    }
  }

  /// Release 0.2.0 gave all stages one deployment and stored no id for the resource. It stands for what its stage serves.
  private func adoptUnrecorded(_ resource: StackPlan.Resource) throws {
    let earlier: StackResource? = operation.before.resources[resource.logicalID]
    guard operation.stack.physicalIDs[resource.logicalID] == nil, earlier?.type == resource.type else { return }
    let stages: [StageRecord] = try client.call.store.readAll(prefix: RecordKey.stage(api.id, ""), as: StageRecord.self)
    let naming: [String] = api.stages.filter { $0.deploymentIDs.contains(resource.physicalID) }.map(\.settings.name)
    let served: [String] = (naming + api.stages.map(\.settings.name)).compactMap { name in
      stages.first { $0.name == name }?.deploymentID
    }
    guard let id = served.first else { return }
    operation.stack.physicalIDs[resource.logicalID] = id
    try operation.own(OwnedResource(.gateway, "\(collection)/\(id)"))
  }
}

extension APIOutline {
  /// In the management API.
  var path: String { (isREST ? "/restapis/" : "/v2/apis/") + StackClient.segment(id) }
}

extension JSONValue {
  /// Shows whether a value has changed, without storing it.
  var digest: String { String(StableHash.hash(text()), radix: 16) }
}
