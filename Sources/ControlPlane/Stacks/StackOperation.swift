// Creates, updates or deletes one stack in the background. If a step fails, the earlier ones are undone.
import APIModel
import CloudFormation
import Dispatch
import Runtime

/// Confined to its own thread. The stack's `IN_PROGRESS` status keeps other operations away.
final class StackOperation {
  private static let warningsMax: Int = 10

  let client: StackClient
  var stack: StackRecord
  /// The stack and its template record before the operation.
  let before: StackRecord
  let previous: JSONValue
  /// The resource that a failure is reported for.
  var current: StackPlan.Resource?
  /// The warnings of each API's document, by logical id.
  var importWarnings: [String: [String]] = [:]
  /// What the new template needs. The rest of what the stack owns is deleted at the end.
  private var needed: Set<OwnedResource> = []
  private var undoSteps: [() throws -> Void] = []
  private var cleanupSteps: [() throws -> Void] = []

  private init(_ stack: StackRecord, _ client: StackClient) throws {
    (self.stack, before, self.client) = (stack, stack, client)
    previous = try client.call.store.read(StackRecord.templatePrefix + stack.name) ?? .null
  }

  /// - Parameter request: nil deletes the stack.
  static func start(_ request: StackRequest?, on stack: StackRecord, _ environment: StackEnvironment, _ call: ControlCall) {
    let (json, signed, keyID, scope, store) = (stack.json, call.request, call.keyID, call.scope, call.store)
    DispatchQueue(label: "stack").async(group: environment.operations) {
      let client = StackClient(environment: environment, call: ControlCall(signed, keyID: keyID, scope: scope, store: store))
      // If the store fails, nothing can be recorded. The stack then shows as stalled.
      guard let operation = try? StackOperation(StackRecord(json: json), client) else { return }
      if let request { try? operation.deploy(request) } else { try? operation.delete() }
    }
  }

  // MARK: for the steps

  /// Records that the template needs something. Call it right after creating that.
  func own(_ resource: OwnedResource) throws {
    needed.insert(resource)
    guard !stack.owned.contains(resource) else { return }
    stack.owned.append(resource)
    try save()
  }

  func onFailure(_ undo: @escaping () throws -> Void) { undoSteps.append(undo) }

  /// `cleanup` may fail without harm.
  func onSuccess(_ cleanup: @escaping () throws -> Void) { cleanupSteps.append(cleanup) }

  /// Creates or changes a record that belongs to the stack.
  func write(_ key: String, _ change: (JSONValue?) throws -> JSONValue) throws {
    let (store, isOwned): (RecordStore, Bool) = (client.call.store, stack.owned.contains(OwnedResource(.record, key)))
    let (old, new): (JSONValue?, JSONValue) = try store.change(key) { transaction in
      let old: JSONValue? = try transaction.read(key)
      guard isOwned || old == nil else {
        throw ControlError.conflict("The \(key.replacing("/", with: " ")) exists already, outside this stack.")
      }
      let new: JSONValue = try change(old)
      if new != old { transaction.write(key, new) }
      return (old, new)
    }
    if let old, old != new { onFailure { try store.change(key) { $0.write(key, old) } } }
    try own(OwnedResource(.record, key))
  }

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
    if secrets != stack.json[at: StackSecrets.member].strings {
      stack.json[at: StackSecrets.member] = JSONValue(strings: secrets)
      try save()
    }
    try plan.requireDeployable()
    return plan
  }

  func save() throws {
    stack.json[at: "progress"] = JSONValue(SystemTime().wall().secondsSinceEpoch)
    try client.call.store.change(stack.key) { $0.write(stack.key, stack.json) }
  }

  // MARK: deploying

  /// Everything that can be refused comes before the steps that clients notice. Each new id or ARN needs another expansion.
  private func deploy(_ request: StackRequest) throws {
    let verb: String = stack.status.hasPrefix("CREATE") ? "CREATE" : "UPDATE"
    let (functions, apis): (FunctionProvisioner, APIProvisioner) = (FunctionProvisioner(operation: self), APIProvisioner(operation: self))
    // The steps refer to this operation.
    defer { (undoSteps, cleanupSteps) = ([], []) }
    var plan: StackPlan
    let template: DefinitionDocument
    do {
      template = try request.document(client.environment)
      plan = try self.plan(request, template)
      try apis.createAPIs(plan)
      try functions.createSupport(plan)
      plan = try self.plan(request, template, after: plan)
      let versions: [FunctionProvisioner.Checked] = try functions.check(plan)
      try apis.importDocuments(plan)
      try functions.install(versions, plan)
      let imported: StackPlan = plan
      plan = try self.plan(request, template, after: plan)
      try apis.importDocuments(plan, replacing: imported)
      try functions.createAliases(plan)
      try apis.deployStages(plan)
      try AccountProvisioner(operation: self).apply(plan)
      plan = try self.plan(request, template, after: plan)
    } catch { return try rollBack(verb, after: error) }
    for cleanup in cleanupSteps { try? cleanup() }
    try complete(verb, plan, request, template)
  }

  private func complete(_ verb: String, _ plan: StackPlan, _ request: StackRequest, _ template: DefinitionDocument) throws {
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
        status: old.value[text: "ResourceStatus"] == "IMPORT_COMPLETE" ? "DELETE_SKIPPED" : "DELETE_COMPLETE")
      stack.values = stack.values.filter { $0.key != old.name && !$0.key.hasPrefix(old.name + ".") }
    }
    reportWarnings(of: plan, status: verb + "_IN_PROGRESS")
    let leftovers: String? = deleteOwned { !needed.contains($0) }
    stack.json = stack.json.omitting(["Description"]).merging(request.view(of: template)).merging([
      "Outputs": plan.outputs(client.call.scope)
    ])
    stack.setStatus(verb + "_COMPLETE", reason: leftovers.map { "Some removed resources could not be deleted: \($0)" })
    let documents: JSONValue = .object(plan.definition.apis.map { JSONMember($0.logicalID, .string($0.document.root.text())) })
    try client.call.store.change(stack.key) { transaction in
      transaction.write(stack.key, stack.json)
      transaction.write(StackRecord.templatePrefix + stack.name, request.json.merging(["documents": documents]))
    }
  }

  /// Events are what deployment tools print. A skipped resource is bound or provided, and has an event of its own.
  private func reportWarnings(of plan: StackPlan, status: String) {
    var warnings: [String] = plan.definition.findings.filter { $0.kind == .warning && !$0.message.hasPrefix("skipped ") }.map(\.message)
    for api in plan.definition.apis { warnings += (importWarnings[api.logicalID] ?? []).map { "\(api.logicalID): \($0)" } }
    let rest: Int = warnings.count - StackOperation.warningsMax
    for text in Array(warnings.prefix(StackOperation.warningsMax)) + (rest > 0 ? ["\(rest) more; `tidegate import` lists them"] : []) {
      let secrets: [String] = stack.json[at: StackSecrets.member].strings.filter { !$0.isEmpty }
      let reason: String = "Warning: " + secrets.reduce(text) { $0.replacing(Shown.text($1), with: "****").replacing($1, with: "****") }
      stack.addEvent(stack.name, type: "AWS::CloudFormation::Stack", physicalID: stack.id, status: status, reason: reason)
    }
  }

  private func rollBack(_ verb: String, after error: any Error) throws {
    let reason: String = (current.map { "\($0.logicalID): " } ?? "") + StackOperation.message(error)
    if let current {
      let isNew: Bool = before.json[at: "resources"][current.logicalID] == nil
      stack.addEvent(
        current.logicalID, type: current.type, physicalID: current.physicalID, status: isNew ? "CREATE_FAILED" : "UPDATE_FAILED",
        reason: reason)
    }
    let status: String = verb == "CREATE" ? "ROLLBACK" : "UPDATE_ROLLBACK"
    stack.setStatus(status + "_IN_PROGRESS", reason: reason)
    try? save()
    var failure: String?
    for undo in undoSteps.reversed() { do { try undo() } catch { failure = StackOperation.message(error) } }
    let earlier: Set<OwnedResource> = Set(before.owned)
    failure = deleteOwned { !earlier.contains($0) } ?? failure
    (stack.values, stack.physicalIDs) = (before.values, before.physicalIDs)
    stack.setStatus(
      status + (failure == nil ? "_COMPLETE" : "_FAILED"), reason: reason + (failure.map { "; the rollback failed too: \($0)" } ?? ""))
    try save()
  }

  // MARK: deleting

  private func delete() throws {
    if let failure = deleteOwned(where: { _ in true }) {
      stack.setStatus("DELETE_FAILED", reason: failure)
      return try save()
    }
    try client.call.store.change(stack.key) { transaction in
      for key in [stack.key, StackRecord.templatePrefix + stack.name] + transaction.keys(prefix: ChangeSetCalls.prefix + stack.name + "/") {
        transaction.delete(key)
      }
    }
    try BlobStore(client.call.store).collectGarbage()
  }

  /// Deletes the newest first. What cannot be deleted stays with the stack, and the last reason is returned.
  private func deleteOwned(where isDoomed: (OwnedResource) -> Bool) -> String? {
    var (failure, remaining): (String?, [OwnedResource]) = (nil, [])
    for resource in stack.owned.reversed() {
      do { if isDoomed(resource) { try resource.delete(client) } else { remaining.append(resource) } } catch {
        failure = "\(resource.name): \(StackOperation.message(error))"
        remaining.append(resource)
      }
    }
    stack.owned = remaining.reversed()
    return failure
  }

  private static func message(_ error: any Error) -> String { (error as? ControlError)?.message ?? "\(error)" }
}
