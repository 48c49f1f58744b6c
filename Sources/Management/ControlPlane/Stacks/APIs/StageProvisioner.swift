// Creates and updates a stack's stages of one API, and moves each to the deployment that the template names.
import APIModel
import CloudFormation
import Runtime

/// A stage's record has what each stack declared for it last. Only a difference from that changes the stage, so an update leaves alone
/// what another stack or a management call has deployed to it. Stages that the template does not declare, such as Zappa's, stay too.
struct StageProvisioner {
  let operation: StackOperation
  let api: APIOutline
  let plan: StackPlan

  private var client: StackClient { operation.client }
  private var deployments: DeploymentProvisioner { DeploymentProvisioner(operation: operation, api: api) }
  private var resource: StackPlan.Resource? { api.logicalID.flatMap { plan[$0] } }

  func apply() throws {
    let hasChanged: Bool = hasNewRoutes || resource.map { operation.hasChanged($0, in: plan) } == true
    for stage in api.stages { try apply(stage, apiHasChanged: hasChanged) }
    operation.current = resource ?? api.parts.first.flatMap { plan[$0] }
    guard hasNewRoutes else { return }
    let stored: [StageRecord] = try client.call.store.readAll(prefix: RecordKey.stage(api.id, ""), as: StageRecord.self)
    let automatic: [String] = stored.filter { $0.autoDeploy }.map { $0.name }
    for name in automatic where !api.stages.contains(where: { $0.settings.name == name && $0.isAutomatic }) {
      try client.gateway("PATCH", api.path) { try StageProvisioner.deployAutomatically(name, $0) }
    }
    let stale: [String] = stored.map { $0.name }.filter { !automatic.contains($0) }
    guard !stale.isEmpty, !stored.contains(where: { deployments.isFresh($0.json) }) else { return }
    operation.warn(
      "the API \(api.id) has changed without a new Deployment, so these stages serve it as before: \(stale.joined(separator: ", ")); "
        + "add a Deployment with a new logical id, and let the stage serve it")
  }

  private var hasNewRoutes: Bool { operation.stack.hasEdited(api: api.id) }

  private func apply(_ stage: APIOutline.Stage, apiHasChanged: Bool) throws {
    operation.current = plan[stage.logicalID]
    let name: String = stage.settings.name
    if let id = stage.settings.clientCertificateID, try stage.settings.storedCertificateID(in: client.call.store) == nil {
      operation.warn("the stage presents no client certificate, because this cluster has none with the id \(Shown.text(id))")
    }
    let owned: OwnedResource = OwnedResource(.gateway, "\(api.path)/stages/\(StackClient.segment(name))")
    let old: StageRecord? = try client.call.store.read(RecordKey.stage(api.id, name), as: StageRecord.self)
    let isImplied: Bool = operation.current?.type.hasSuffix("::Deployment") == true
    let isOwn: Bool =
      api.logicalID != nil || old == nil || operation.stack.owned.contains(owned) || old?.isShared == true
    var bare: StageProperties = StageProperties(name: name)
    (bare.variables, bare.canary) = ([:], stage.settings.canary)
    let hasSettings: Bool = !isImplied || stage.settings != bare || api.logicalID != nil && !stage.deploymentIDs.isEmpty
    guard isOwn || !hasSettings else {
      throw ControlError.conflict("The stage \(name) exists outside this stack. A Deployment can name it, but cannot change its settings.")
    }
    let target: String? = try deployment(for: stage, old: old, isImplied: isImplied, apiHasChanged: apiHasChanged)
    // The deployment and all settings change in one write, so that no request is served without them.
    let write: () throws -> Void = {
      try client.gateway(old == nil ? "POST" : "PATCH", old == nil ? api.path + "/stages" : owned.name) { request in
        try request.requireAPI()
        var before: StageRecord = request.isV2 ? V2StageOperations.newStage(name, request) : StageOperations.newStage(name)
        if old == nil { try request.checkNewStage(name) } else { before = try request.stage(name) }
        var record: StageRecord = try updated(
          before, stage, to: target, hasSettings: hasSettings, isStale: old == nil || apiHasChanged, request)
        if old == nil { record.webACL = plan.definition.firewall.webACL(api: api.id, stage: name) }
        if old == nil, isImplied, api.logicalID == nil { record.isShared = true }
        if request.isV2, !isImplied { record.autoDeploy = stage.isAutomatic }
        if stage.isAutomatic, apiHasChanged || !before.autoDeploy {
          record.deploymentID = nil
          try request.store(stage: record)
          try StageProvisioner.deployAutomatically(name, request)
        } else if record != before {
          if request.isV2 { try request.store(stage: record) } else { try StageOperations.store(record, request) }
        }
      }
    }
    if let old {
      try operation.journal.change(undo: UndoStep(.stage, owned.name, old: old.json), write)
    } else {
      try operation.journal.create(owned, write)
    }
    if isOwn { try operation.own(owned) }
  }

  /// Nil if the stage is not moved.
  private func deployment(for stage: APIOutline.Stage, old: StageRecord?, isImplied: Bool, apiHasChanged: Bool) throws -> String? {
    if stage.isAutomatic { return nil }
    let current: String? = old?.deploymentID
    let declared: [String]? = old?.declarations[operation.stack.name]?.deploymentIDs
    let isOutdated: Bool = apiHasChanged || resource?.properties[at: "AlwaysDeploy"].scalarText == "true"
    guard stage.deploymentIDs.isEmpty else {
      let earlier: [String] = declared ?? [current ?? ""]
      if let added = stage.deploymentIDs.last(where: { current == nil || !earlier.contains($0) }) { return added }
      // SAM deploys each change to its stage, even if a Deployment names that stage too.
      if stage.logicalID == api.logicalID { return isOutdated ? try deployments.implicit() : nil }
      // The removal of a Deployment does not move the stage back to an older one.
      let named: String? = operation.current?.properties[text: "DeploymentId"]
      return named == stage.deploymentIDs.first && named != earlier.first ? named : nil
    }
    // Only a canary's deployment names it.
    if isImplied || stage.logicalID != api.logicalID && current != nil && stage.canary["DeploymentId"] != nil {
      if current != nil { return nil }
      throw ControlError.badRequest("Stage \(stage.settings.name) must already be created before making a canary release deployment")
    }
    if stage.logicalID != api.logicalID, operation.current?.properties["DeploymentId"] == nil {
      operation.warn("the stage names no Deployment and has no AutoDeploy; unlike at AWS, it serves the current API")
    }
    return current == nil || isOutdated || declared?.isEmpty == false ? try deployments.implicit() : nil
  }

  /// - Parameter isStale: decides for a stage without an earlier declaration whether its settings are written.
  private func updated(
    _ before: StageRecord, _ stage: APIOutline.Stage, to target: String?, hasSettings: Bool, isStale: Bool, _ request: GatewayRequest
  ) throws -> StageRecord {
    let earlier: StageRecord.Declaration? = before.declarations[operation.stack.name]
    var settings: JSONValue = [:]
    try stage.settings.write(to: &settings, request)
    var declared: StageRecord.Declaration = earlier ?? .init()
    declared.deploymentIDs = stage.deploymentIDs
    declared.settingsDigest = settings.digest
    declared.canaryDigest = stage.canary.isNull ? nil : stage.canary.digest
    var record: StageRecord = before
    record.declarations[operation.stack.name] = declared
    if let target {
      _ = try request.deployment(target)
      record.deploymentID = target
    }
    let isRewritten: Bool = hasSettings && (earlier == nil ? isStale : earlier?.settingsDigest != declared.settingsDigest)
    if isRewritten {
      var json: JSONValue = record.json
      try stage.settings.write(to: &json, request)
      record = StageRecord(json: json)
    }
    if api.isREST, isRewritten || hasSettings && target != nil || earlier?.canaryDigest != declared.canaryDigest {
      record.canary = stage.canary.isNull ? nil : try StageOperations.canary(PropertyInput.converted(stage.canary))
    }
    return record
  }

  /// The management API only notes a failure in the stage.
  private static func deployAutomatically(_ name: String, _ request: GatewayRequest) throws {
    let before: String? = try request.stage(name).deploymentID
    try V2StageOperations.autoDeploy(request, only: name)
    let after: StageRecord = try request.stage(name)
    guard after.deploymentID == before, !request.v2.routes.isEmpty else { return }
    throw ControlError.badRequest(after.deploymentStatus ?? "")
  }
}
