// Creates and updates a stack's stages of one API, and moves each to the deployment that the template names.
import APIModel
import CloudFormation
import Runtime

/// A stage's record has what each stack declared for it last. Only a difference from that changes the stage, so an update leaves alone
/// what another stack or a management call has deployed to it. Stages that the template does not declare, such as Zappa's, stay too.
struct StageProvisioner {
  /// Marks a stage that a deployment has created in an API outside its stack. All stacks that deploy to the stage own it.
  static let sharedMember: String = "_shared"
  private static let declaredMember: String = "_declared"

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
    let stored: [JSONValue] = try client.call.store.readAll(prefix: RecordKey.stage(api.id, ""))
    let automatic: [String] = stored.filter { $0.isTrue("autoDeploy") }.map { $0.string("stageName") }
    for name in automatic where !api.stages.contains(where: { $0.settings.name == name && $0.isAutomatic }) {
      try client.gateway("PATCH", api.path) { try StageProvisioner.deployAutomatically(name, $0) }
    }
    let stale: [String] = stored.map { $0.string("stageName") }.filter { !automatic.contains($0) }
    guard !stale.isEmpty, !stored.contains(where: deployments.isFresh) else { return }
    operation.warn(
      "the API \(api.id) has changed without a new Deployment, so these stages serve it as before: \(stale.joined(separator: ", ")); "
        + "add a Deployment with a new logical id, and let the stage serve it")
  }

  private var hasNewRoutes: Bool { operation.stack.hasEdited(api: api.id) }

  private func apply(_ stage: APIOutline.Stage, apiHasChanged: Bool) throws {
    operation.current = plan[stage.logicalID]
    let name: String = stage.settings.name
    let owned: OwnedResource = OwnedResource(.gateway, "\(api.path)/stages/\(StackClient.segment(name))")
    let old: JSONValue? = try client.call.store.read(RecordKey.stage(api.id, name))
    let isImplied: Bool = operation.current?.type.hasSuffix("::Deployment") == true
    let isOwn: Bool =
      api.logicalID != nil || old == nil || operation.stack.owned.contains(owned) || old?.isTrue(StageProvisioner.sharedMember) == true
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
        var before: JSONValue = request.isV2 ? V2StageOperations.newStage(name, request) : StageOperations.newStage(name)
        if old == nil { try request.checkNewStage(name) } else { before = try request.stage(name) }
        var record: JSONValue = try updated(
          before, stage, to: target, hasSettings: hasSettings, isStale: old == nil || apiHasChanged, request)
        if old == nil { record[text: "webAclArn"] = plan.definition.firewall.webACL(api: api.id, stage: name) }
        if old == nil, isImplied, api.logicalID == nil { record[at: StageProvisioner.sharedMember] = true }
        if request.isV2, !isImplied { record[at: "autoDeploy"] = .bool(stage.isAutomatic) }
        if stage.isAutomatic, apiHasChanged || !before.isTrue("autoDeploy") {
          try request.store(stage: record.omitting(["deploymentId"]))
          try StageProvisioner.deployAutomatically(name, request)
        } else if record != before {
          if request.isV2 { try request.store(stage: record) } else { try StageOperations.store(record, request) }
        }
      }
    }
    if let old {
      try operation.journal.change(undo: UndoStep(.stage, owned.name, old: old), write)
    } else {
      try operation.journal.create(owned, write)
    }
    if isOwn { try operation.own(owned) }
  }

  /// Nil if the stage is not moved.
  private func deployment(for stage: APIOutline.Stage, old: JSONValue?, isImplied: Bool, apiHasChanged: Bool) throws -> String? {
    if stage.isAutomatic { return nil }
    let current: String? = old?[text: "deploymentId"]
    let declared: [String]? = old?[at: StageProvisioner.declaredMember][operation.stack.name]?[at: "deployments"].strings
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
    _ before: JSONValue, _ stage: APIOutline.Stage, to target: String?, hasSettings: Bool, isStale: Bool, _ request: GatewayRequest
  ) throws -> JSONValue {
    let earlier: JSONValue = before[at: StageProvisioner.declaredMember][at: operation.stack.name]
    var (record, settings): (JSONValue, JSONValue) = (before, [:])
    try stage.settings.write(to: &settings, request)
    var declared: JSONValue = ["deployments": JSONValue(strings: stage.deploymentIDs), "settings": .string(settings.digest)]
    declared[text: "canary"] = stage.canary.isNull ? nil : stage.canary.digest
    record[at: StageProvisioner.declaredMember][at: operation.stack.name] = declared
    if let target {
      _ = try request.deployment(target)
      record[text: "deploymentId"] = target
    }
    let isRewritten: Bool = hasSettings && (earlier.isNull ? isStale : earlier["settings"] != declared["settings"])
    if isRewritten { try stage.settings.write(to: &record, request) }
    if api.isREST, isRewritten || hasSettings && target != nil || earlier["canary"] != declared["canary"] {
      record[at: "canarySettings"] =
        stage.canary.isNull ? JSONValue.null : try StageOperations.canary(PropertyInput.converted(stage.canary))
    }
    return record
  }

  /// The management API only notes a failure in the stage.
  private static func deployAutomatically(_ name: String, _ request: GatewayRequest) throws {
    let before: JSONValue? = try request.stage(name)["deploymentId"]
    try V2StageOperations.autoDeploy(request, only: name)
    let after: JSONValue = try request.stage(name)
    guard after["deploymentId"] == before, !request.parts("_routes").isEmpty else { return }
    throw ControlError.badRequest(after.string("lastDeploymentStatusMessage"))
  }
}
