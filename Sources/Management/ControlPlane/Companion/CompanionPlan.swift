// The part of a stack's plan that concerns its companion: which resources go there, and why they cannot.
import APIModel
import CloudFormation
import Runtime

/// Planning calls nothing outside the cluster.
struct CompanionPlan {
  /// The resources of the user's template that go to the companion.
  let ids: Set<String>
  /// The first step of the update, which still has the removed resources.
  private(set) var template: CompanionTemplate = CompanionTemplate()
  /// For all values that the companion supplies. They apply until the stack has the real ones, and are never stored.
  private(set) var standIns: [String: String] = [:]
  private(set) var problems: [String] = []
  private let bindings: [String: String]

  init(selectingFrom outline: StackOutline, bindings: [String: String], _ context: StackContext) {
    self.bindings = bindings
    let entries: [StackOutline.Entry] = context.call.deployer.companion == nil || context.isArtifactStack ? [] : outline.resources
    let selected: [StackOutline.Entry] = entries.filter { entry in
      // The node itself runs the rules that are schedules.
      CompanionPlan.takes(entry.type) && bindings[entry.logicalID] == nil && bindings[entry.logicalID + ".Arn"] == nil
        && (entry.type != "AWS::Events::Rule" || context.provisioner(of: entry.type, properties: entry.properties) == nil)
    }
    ids = Set(selected.map(\.logicalID))
  }

  /// SAM's state machine needs a generated role, and a companion has no roles.
  private static func takes(_ type: String) -> Bool { DataResourceKind(type) != nil && type != "AWS::Serverless::StateMachine" }

  /// Completes the refusal of a resource that nothing creates.
  static func advice(for type: String, _ deployer: Deployer) -> String {
    takes(type) && deployer.companion == nil ? ", or have an operator add `companion` under `admin.permissions.\(deployer.keyID)`" : ""
  }

  /// Whether the companion supplies a value such as `Table` or `Table.Arn`.
  func supplies(_ name: String) -> Bool { ids.contains(name) || name.lastIndex(of: ".").map { ids.contains(String(name[..<$0])) } == true }

  /// - Parameter inputs: with the values of everything that the cluster creates.
  mutating func expand(_ document: DefinitionDocument, _ inputs: TemplateInputs, _ request: StackRequest, _ context: StackContext) throws {
    let state: CompanionState = try CompanionState(of: context.stack)
    if state.id != nil, context.call.deployer.companion == nil { problems.append(context.call.deployer.companionRefusal.message) }
    if !ids.isEmpty {
      var inputs: TemplateInputs = inputs
      (inputs.companionIDs, inputs.values) = (ids, inputs.values.filter { !supplies($0.key) || bindings[$0.key] != nil })
      inputs.secrets = StackSecrets.values(of: document.root, given: request.parameters)
      for (name, arn) in bindings where name.hasSuffix(".Arn") { inputs.roleARNs[String(name.dropLast(4))] = arn }
      let definition: StackDefinition = StackDefinition(template: document, inputs: inputs)
      template.resources = definition.companionResources
      if template.ids != ids { problems += definition.findings.map(\.description) + ["the data resources cannot be read"] }
    }
    for resource in template.resources { add(resource, state, context) }
    template.tags = request.tags.filter { !$0.key.hasPrefix(StackPlan.bindingPrefix) }
    template.tags["tidegate:stack"] = context.stack.id
    template = template.keeping(state.template, bound: state.template.ids.filter { bindings[$0] ?? bindings[$0 + ".Arn"] != nil })
    let body: JSONValue = template.body
    let (bytes, outputs): (Int, Int) = (body.serialized().count, body[at: "Outputs"].members.count)
    if bytes > CompanionTemplate.bytesMax || outputs > CompanionTemplate.outputsMax {
      problems.append(
        "the data resources need a template of \(bytes) bytes with \(outputs) outputs; the limits are \(CompanionTemplate.bytesMax) and "
          + "\(CompanionTemplate.outputsMax); move some to another stack")
    }
  }

  private mutating func add(_ resource: CompanionResource, _ state: CompanionState, _ context: StackContext) {
    let (id, deployer): (String, Deployer) = (resource.logicalID, context.call.deployer)
    let tag: String = "the stack tag \(StackPlan.bindingPrefix)\(id)"
    problems += resource.problems.map { "\(id) cannot be created in the companion stack: \($0); change it, or bind it with \(tag)=NAME" }
    if state.replaced[id] == resource.propertiesDigest, let old = context.stack.values[id] {
      problems.append("a failed update has replaced \(id), so this template would make an empty one; keep the data with \(tag)=\(old)")
    }
    let given: JSONValue = resource.givenName
    let start: String = given.scalarText ?? given[at: "Fn::Join"].elements.last?.elements.first?.stringValue ?? ""
    if !given.isNull, !deployer.isInScope(String(start.trimmingPrefix(resource.plainType == "KMS::Alias" ? "alias/" : "/"))) {
      problems.append(deployer.refusal(outOfScope: "the name \(start) of \(id)").message)
    }
    let isFIFO: Bool = resource.properties[at: "FifoQueue"].or(resource.properties[at: "FifoTopic"]).scalarText == "true"
    let name: String = given.stringValue ?? CompanionResource.remoteName(id).lowercased() + (isFIFO ? ".fifo" : "")
    for (value, attribute) in [(id, nil)] + resource.outputs {
      standIns[value] = PhysicalResource.standIn(type: resource.type, name: name, attribute: attribute, at: .init(ofARN: context.stack.id))
    }
  }

  /// Nil if the companion does not take the resource.
  func resource(_ entry: StackOutline.Entry) -> StackPlan.Resource? {
    guard ids.contains(entry.logicalID), let found = template.resources.first(where: { $0.logicalID == entry.logicalID }) else {
      return nil
    }
    var result: StackPlan.Resource = StackPlan.Resource(
      logicalID: entry.logicalID, type: found.type, properties: entry.properties, physicalID: entry.reference)
    result.policies.deletion = found.isTriggerQueue ? "Retain" : found.effective(found.deletionPolicy)
    result.policies.updateReplace = found.effective(found.replacePolicy)
    result.isInCompanion = true
    return result
  }
}

extension Deployer {
  var companionRefusal: ControlError {
    refusal(
      "may not change a stack that has a companion stack. An operator can allow it with `companion` under `admin.permissions.\(keyID)`.")
  }
}
