// One attempt to create, update or delete a stack. If a step fails, the earlier ones are undone.
import APIModel
import CloudFormation
import Runtime

/// Confined to its own thread. An attempt repeats the steps of the stored phase, so each step must recognize what it has done before.
final class StackOperation {
  private static let warningsMax: Int = 100
  /// Of one phase. Only attempts that could be stored count, so an operation outlasts any time without a leader.
  private static let attemptsMax: Int = 12

  let client: StackClient
  let journal: StackJournal
  /// The stack and its template record before the operation.
  let before: StackRecord
  let previous: JSONValue
  /// The resource that a failure is reported for.
  var current: StackPlan.Resource?
  /// The warnings of each API's document, by logical id.
  var importWarnings: [String: [String]] = [:]
  private let request: StackRequest?
  private var warnings: [String] = []
  /// What the new template needs. The rest of what the stack owns is deleted at the end.
  private var needed: Set<OwnedResource> = []
  /// As `StackRetention.claims`, for `needed`.
  private var claims: [String: String] = [:]
  private var latest: StackPlan?

  var stack: StackRecord {
    get { journal.stack }
    set { journal.stack = newValue }
  }

  private var verb: String { stack.status.hasPrefix("UPDATE") ? "UPDATE" : "CREATE" }

  init(_ order: StackOrder, _ journal: StackJournal, _ environment: StackEnvironment) throws {
    (self.journal, before, request) = (journal, order.before, order.request)
    client = StackClient(environment: environment, call: order.call(on: journal.deployerRecords))
    previous = try journal.records.read(StackRecord.templatePrefix + journal.stack.name) ?? .null
  }

  /// - Throws: if the operation has not ended, and needs another attempt.
  func run() throws {
    stack.attempts += 1
    try journal.save()
    let (isRollingBack, isDeployed): (Bool, Bool) = (stack.status.contains("ROLLBACK"), stack.steps["obsolete"] != nil)
    guard stack.attempts <= StackOperation.attemptsMax else {
      let cause: String = stack.steps[text: "interruption"] ?? "Its node stopped."
      let reason: String = "The operation was interrupted \(StackOperation.attemptsMax) times: \(cause)"
      if request == nil || isRollingBack || isDeployed { return try journal.finish(stack.failedStatus, reason: reason) }
      return try fail(reason)
    }
    guard let request else { return try delete() }
    if isRollingBack { try rollBack() } else if isDeployed { try cleanUp() } else { try deploy(request) }
  }

  // MARK: for the steps

  /// Records that the template needs something. Create that through the `journal`.
  func own(_ resource: OwnedResource) throws {
    claim(resource)
    stack.add(resource)
    try journal.save()
  }

  /// Creates or changes a record that belongs to the stack.
  func write(_ key: String, _ change: (JSONValue?) throws -> JSONValue) throws {
    try journal.write(key, change)
    claim(OwnedResource(.record, key))
  }

  private func claim(_ resource: OwnedResource) {
    // The policies of a companion's resource do not retain its local copy.
    if needed.insert(resource).inserted, current?.isInCompanion != true { claims[resource.text] = current?.logicalID }
  }

  /// Adds a warning about the current resource to the events of a successful operation.
  func warn(_ message: String) { warnings.append((current.map { "\($0.logicalID): " } ?? "") + message) }

  func hasChanged(_ resource: StackPlan.Resource, in plan: StackPlan) -> Bool {
    before.json.isTrue("is_uncertain")
      || before.json[at: "resources"][at: resource.logicalID][text: "fingerprint"] != plan.fingerprint(resource)
  }

  /// - Parameter earlier: it is returned if no id or value has been added since its expansion.
  private func plan(_ request: StackRequest, _ template: DefinitionDocument, after earlier: StackPlan? = nil) throws -> StackPlan {
    current = nil
    if let earlier, earlier.values == stack.values, earlier.physicalIDs == stack.physicalIDs { return earlier }
    let plan = try StackPlan(request, template: template, for: stack, client.environment, client.call)
    stack.values = plan.values
    let secrets: [String] = StackSecrets.values(of: template.root, given: request.parameters)
    stack.json[at: StackSecrets.member] = JSONValue(strings: secrets).unlessEmpty
    stack.steps[at: "imports"] = JSONValue(strings: plan.definition.outline.imports)
    stack.steps[at: "exports"] = JSONValue(strings: plan.definition.outline.exports.keys.sorted())
    latest = plan
    try journal.save()
    try plan.requireDeployable()
    try StackExports(client: client).requireChangeable(stack, to: plan)
    try StackExports(client: client).requireUnchanged(importsOf: plan, by: stack)
    return plan
  }

  // MARK: deploying

  /// Everything that can be refused comes before the steps that clients notice. Each new id or ARN needs another expansion.
  private func deploy(_ request: StackRequest) throws {
    let (functions, apis): (FunctionProvisioner, APIProvisioner) = (FunctionProvisioner(operation: self), APIProvisioner(operation: self))
    var plan: StackPlan
    let template: DefinitionDocument
    do {
      // This must be derived before any id changes.
      stack.json[at: StackRetention.member] = try StackRetention(of: stack, client).json
      template = try request.document(client.environment)
      plan = try self.plan(request, template)
      try apis.createAPIs(plan)
      try functions.createSupport(plan)
      plan = try self.plan(request, template, after: plan)
      try CompanionSteps(operation: self).deploy(plan)
      plan = try provision(.beforeFunctions, request, template, after: plan)
      let versions: [FunctionProvisioner.Checked] = try functions.check(&plan) { try self.plan(request, template, after: $0) }
      try apis.importDocuments(plan)
      try functions.install(versions, plan)
      let imported: StackPlan = plan
      plan = try self.plan(request, template, after: plan)
      try apis.importDocuments(plan, replacing: imported)
      plan = try provision(.afterFunctions, request, template, after: plan)
      for api in plan.definition.outline.apis { try DeploymentProvisioner(operation: self, api: api).createDeclared(plan) }
      plan = try self.plan(request, template, after: plan)
      for api in plan.definition.outline.apis { try StageProvisioner(operation: self, api: api, plan: plan).apply() }
      try AccountProvisioner(operation: self).apply(plan)
      plan = try provision(.afterStages, request, template, after: plan)
      try removeParts(ofRetained: stack.owned.filter { !needed.contains($0) }, StackRetention(of: stack, client), next: plan)
      // A stack may have begun to import a value meanwhile.
      try StackExports(client: client).requireChangeable(stack, to: plan)
    } catch { return try fail(permanentReason(error)) }
    try commit(plan, request, template)
    try cleanUp()
  }

  private func provision(
    _ phase: StackPhase, _ request: StackRequest, _ template: DefinitionDocument, after earlier: StackPlan
  ) throws -> StackPlan {
    var plan: StackPlan = try self.plan(request, template, after: earlier)
    for provisioner in StackContext.provisioners {
      try provisioner.init(operation: self).apply(plan, in: phase)
      plan = try self.plan(request, template, after: plan)
    }
    return plan
  }

  /// After this, the operation is no longer rolled back.
  private func commit(_ plan: StackPlan, _ request: StackRequest, _ template: DefinitionDocument) throws {
    let earlier: StackRetention = try StackRetention(of: stack, client)
    var resources: [JSONMember] = []
    for resource in plan.resources {
      var entry: JSONValue = before.json[at: "resources"][at: resource.logicalID]
      if hasChanged(resource, in: plan) {
        let status: String = resource.isBound ? "IMPORT_COMPLETE" : entry.isNull ? "CREATE_COMPLETE" : "UPDATE_COMPLETE"
        let reason: String? = resource.isBound ? "Bound to an existing resource; not created or checked here." : nil
        stack.addEvent(resource.logicalID, type: resource.type, physicalID: resource.physicalID, status: status, reason: reason)
        entry = stack.json[at: "events"].elements[0].omitting(["EventId"]).merging(["fingerprint": .string(plan.fingerprint(resource))])
      }
      resources.append(JSONMember(resource.logicalID, entry))
    }
    (stack.json[at: "resources"], stack.json[at: "is_uncertain"]) = (.object(resources), .null)
    for old in before.json[at: "resources"].members where stack.json[at: "resources"][old.name] == nil {
      let (type, physicalID): (String, String) = (old.value[text: "ResourceType"] ?? "", old.value[text: "PhysicalResourceId"] ?? "")
      stack.addEvent(
        old.name, type: type, physicalID: physicalID,
        status: old.value[text: "ResourceStatus"] == "IMPORT_COMPLETE" || earlier.keeps(removed: old.name, next: plan)
          ? "DELETE_SKIPPED" : "DELETE_COMPLETE")
      stack.values = stack.values.filter { $0.key != old.name && !$0.key.hasPrefix(old.name + ".") }
      stack.physicalIDs = stack.physicalIDs.filter { $0.key != old.name && !$0.key.hasPrefix(old.name + ".") }
    }
    for resource in stack.owned where !needed.contains(resource) && earlier.keeps(resource, next: plan) { stack.remove(resource) }
    stack.json[at: StackRetention.member] = StackRetention(plan, claims: claims).json
    stack.json[at: "imports"] = stack.steps[at: "imports"]
    stack.json[at: "exports"] = JSONValue(textMap: plan.exports(client.call.scope))
    stack.json[at: "exports_written"] = JSONValue(textMap: plan.definition.outline.exports)
    warnings += StackWarnings(plan: plan, request: request, template: template.root).all
    reportWarnings(of: plan, status: verb + "_IN_PROGRESS")
    stack.steps = ["obsolete": JSONValue(strings: stack.owned.filter { !needed.contains($0) }.map(\.text))]
    stack.json = stack.json.omitting(["Description"]).merging(request.view(of: template)).merging([
      "Outputs": plan.outputs(client.call.scope)
    ])
    let documents: JSONValue = .object(plan.definition.apis.map { JSONMember($0.logicalID, .string(plan.document(of: $0).text())) })
    try journal.save { $0.write(StackRecord.templatePrefix + stack.name, request.json.merging(["documents": documents])) }
  }

  private func cleanUp() throws {
    for step in try UndoStep.all(ofStack: stack.name, in: journal.records) {
      // Another stage may still use the deployment.
      do { try step.deleteReplacedDeployment(ofStack: stack.name, client) } catch { _ = try permanentReason(error) }
    }
    let obsolete: Set<String> = Set(stack.steps[at: "obsolete"].strings)
    var leftovers: String? = try deleteOwned { obsolete.contains($0.text) }
    do { try CompanionSteps(operation: self).cleanUp() } catch { leftovers = try permanentReason(error) }
    try journal.finish(verb + "_COMPLETE", reason: leftovers.map { "Some removed resources could not be deleted: \($0)" })
  }

  /// Events are what deployment tools print. A skipped resource is bound or provided, and has an event of its own.
  private func reportWarnings(of plan: StackPlan, status: String) {
    var warnings: [String] = self.warnings
    warnings += plan.definition.findings.filter { $0.kind == .warning && !$0.message.hasPrefix("skipped ") }.map(\.message)
    for api in plan.definition.apis { warnings += (importWarnings[api.logicalID] ?? []).map { "\(api.logicalID): \($0)" } }
    let rest: Int = warnings.count - StackOperation.warningsMax
    for text in Array(warnings.prefix(StackOperation.warningsMax)) + (rest > 0 ? ["\(rest) more; `tidegate import` lists them"] : []) {
      let secrets: [String] = stack.json[at: StackSecrets.member].strings.filter { !$0.isEmpty }
      let reason: String = "Warning: " + secrets.reduce(text) { $0.replacing(Shown.text($1), with: "****").replacing($1, with: "****") }
      stack.addEvent(stack.name, type: "AWS::CloudFormation::Stack", physicalID: stack.id, status: status, reason: reason)
    }
  }

  // MARK: rolling back

  private var rollbackStatus: String { verb == "CREATE" ? "ROLLBACK" : "UPDATE_ROLLBACK" }

  private func fail(_ cause: String) throws {
    let reason: String = (current.map { "\($0.logicalID): " } ?? "") + cause
    if let current {
      let isNew: Bool = before.json[at: "resources"][current.logicalID] == nil
      stack.addEvent(
        current.logicalID, type: current.type, physicalID: current.physicalID, status: isNew ? "CREATE_FAILED" : "UPDATE_FAILED",
        reason: reason)
    }
    stack.setStatus(rollbackStatus + "_IN_PROGRESS", reason: reason)
    stack.steps = [:]
    for resource in Set(stack.owned).subtracting(before.owned) where request?.options.isTrue("deletes_created") != true {
      guard let kept = claims[resource.text].flatMap({ latest?[$0] }), kept.policies.deletion == "Retain" else { continue }
      stack.remove(resource)
      stack.addEvent(kept.logicalID, type: kept.type, physicalID: kept.physicalID, status: "DELETE_SKIPPED")
    }
    try journal.save()
    try rollBack()
  }

  private func rollBack() throws {
    for step in try UndoStep.all(ofStack: stack.name, in: journal.records) {
      do { try step.take(client) } catch { stack.steps[text: "failure"] = try permanentReason(error) }
      // A later attempt must not restore what is deleted below.
      try journal.save { $0.delete(step.key(inStack: stack.name)) }
    }
    let earlier: Set<OwnedResource> = Set(before.owned)
    var failure: String? = try deleteOwned { !earlier.contains($0) } ?? stack.steps[text: "failure"]
    do { try CompanionSteps(operation: self).rollBack(isCreation: verb == "CREATE") } catch { failure = try permanentReason(error) }
    stack.values = before.values
    stack.physicalIDs = before.physicalIDs
    let reason: String = stack.json.string("StackStatusReason") + (failure.map { "; the rollback failed too: \($0)" } ?? "")
    try journal.finish(rollbackStatus + (failure == nil ? "_COMPLETE" : "_FAILED"), reason: reason)
  }

  // MARK: deleting

  private func delete() throws {
    let retention: StackRetention
    do {
      // A stack may have begun to import a value since the call was checked.
      try StackExports(client: client).requireChangeable(stack, to: nil)
      retention = try StackRetention(of: stack, client)
      try removeParts(ofRetained: stack.owned, retention, next: nil)
    } catch { return try journal.finish("DELETE_FAILED", reason: permanentReason(error)) }
    let named: [String] = stack.steps[at: "retained"].strings
    for resource in stack.owned where retention.keeps(resource, next: nil) || named.contains(retention.claims[resource.text] ?? "") {
      stack.remove(resource)
    }
    if let failure = try deleteOwned(where: { _ in true }) { return try journal.finish("DELETE_FAILED", reason: failure) }
    do { try CompanionSteps(operation: self).delete() } catch { return try journal.finish("DELETE_FAILED", reason: permanentReason(error)) }
    try journal.finish("DELETE_COMPLETE", reason: nil) { transaction in
      for key in [stack.key, StackRecord.templatePrefix + stack.name] + transaction.keys(prefix: ChangeSetCalls.prefix + stack.name + "/") {
        transaction.delete(key)
      }
    }
    try BlobStore(client.call.store).collectGarbage()
  }

  /// Deletes the newest first, and deployments after their stages.
  /// What cannot be deleted stays with the stack, and the last reason is returned.
  private func deleteOwned(where isDoomed: (OwnedResource) -> Bool) throws -> String? {
    var failure: String?
    let owned: [OwnedResource] = stack.owned
    let newestFirst: [OwnedResource] = (owned.filter(\.isDeployment) + owned.filter { !$0.isDeployment }).reversed()
    for resource in FirewallProvisioner.orderedForDeletion(newestFirst) where isDoomed(resource) {
      do { try journal.delete(resource, client) } catch let error as ControlError where error == GatewayRequest.deploymentInUse {
        // A stage keeps serving a removed deployment. The update that moves the stage deletes it.
        continue
      } catch { failure = "\(resource.name): \(try permanentReason(error))" }
    }
    return failure
  }

  /// Throws the error again if another attempt may succeed. On a stopping node, any error may be due to the stop.
  private func permanentReason(_ error: any Error) throws -> String {
    if (error as? ControlError)?.isTransient == true || journal.records.isLeaving { throw error }
    return StackOperation.message(error)
  }

  static func message(_ error: any Error) -> String { (error as? ControlError)?.message ?? "\(error)" }
}
