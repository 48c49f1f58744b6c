// The part of a stack's plan that concerns its companion: which resources go there, and why they cannot.
import APIModel
import CloudFormation
import Runtime

/// Planning calls nothing outside the cluster.
struct CompanionPlan {
  /// The resources of the user's template that go to the companion.
  private(set) var ids: Set<String> = []
  /// The roles and policies that are created both there and on the gateway.
  private(set) var identities: Set<String> = []
  /// The same for the functions that the companion's resources call, with their layers and permissions.
  private(set) var copies: Set<String> = []
  /// The `AuxiliaryResources` that nothing creates, each with the reason or with advice.
  private(set) var omitted: [String: String] = [:]
  /// What the template gets for those.
  private(set) var omittedValues: [String: String] = [:]
  /// The first step of the update, which still has the removed resources.
  private(set) var template: CompanionTemplate = CompanionTemplate()
  /// For all values that the companion supplies. They apply until the stack has the real ones, and are never stored.
  private(set) var standIns: [String: String] = [:]
  private(set) var problems: [String] = []
  private let bindings: [String: String]
  private let outline: StackOutline
  /// The attributes that the template asks for, by logical id.
  private var attributes: [String: [String]] = [:]

  init(selectingFrom definition: StackDefinition, bindings: [String: String], _ context: StackContext) throws {
    self.bindings = bindings
    outline = definition.outline
    for name in definition.missingNames {
      if let dot = name.lastIndex(of: ".") { attributes[String(name[..<dot]), default: []].append(String(name[dot...].dropFirst())) }
    }
    let hasCompanion: Bool = context.call.deployer.companion != nil && !context.isArtifactStack
    let operational: OperationalServices = OperationalServices(outline)
    let remoteGroups: Set<String> = hasCompanion ? scheduleGroups(context) : []
    let deployed: Set<String> = try CompanionState(of: context.stack).wanted
    for entry in definition.outline.resources where !isBound(entry.logicalID) {
      // The node itself runs the rules that are schedules, and the alarms of rollouts.
      let isLocal: Bool =
        !remoteGroups.contains(entry.logicalID) && context.provisioner(of: entry.type, properties: entry.properties) != nil
      if isLocal, entry.type == "AWS::Events::Rule" || !CompanionPlan.takes(entry.type) { continue }
      // At AWS, an alarm on the nodes' metrics would never get data.
      let lacksData: Bool = entry.type.hasSuffix("::Alarm") && AuxiliaryResources.exportAdvice(entry.type, entry.properties) != nil
      let lacksRole: Bool =
        entry.type == "AWS::Serverless::StateMachine" && context.roles == nil && !FunctionProperties(json: entry.properties).hasRole
      let isTaken: Bool = CompanionPlan.takes(entry.type) || AuxiliaryResources.monitoringTypes.contains(entry.type)
      let isListed: Bool = context.call.deployer.companion?.lists(entry.type) == true
      // Recording a deployed resource whose type is no longer listed would remove it from AWS.
      let mustExist: Bool = entry.isConnected || !isTaken && deployed.contains(entry.logicalID)
      if hasCompanion, isTaken || isListed, !lacksData, !lacksRole {
        ids.insert(entry.logicalID)
      } else if context.roles != nil, entry.type.hasPrefix("AWS::IAM::"), StackPlan.providedTypes.contains(entry.type) {
        identities.insert(entry.logicalID)
      } else if let layer = RepositoryLayer(entry, region: context.call.scope.region) {
        let output: String = "\(entry.logicalID).\(RepositoryLayer.attribute)"
        omit(entry.logicalID, entry.type, bindings[output] == nil ? layer.warning : "a tag names its layer", context)
        omittedValues[output] = bindings[output] ?? layer.reference
      } else if let advice = AuxiliaryResources.advice(for: entry.type) ?? operational.warnings[entry.logicalID], !mustExist {
        omit(entry.logicalID, entry.type, advice, context)
      } else if hasCompanion, Deployer.Companion.canTake(entry.type) {
        // It refuses the stack. Planning it anyway finds the obstacles that would remain once its type is listed.
        ids.insert(entry.logicalID)
        problems.append(
          CompanionPlan.refusal(of: entry.logicalID, entry.type, context.call.deployer, tags: attributeTags(of: entry.logicalID)))
      }
    }
  }

  /// The logical ids of the groups that have a schedule which only AWS can run.
  private func scheduleGroups(_ context: StackContext) -> Set<String> {
    let schedules: [StackOutline.Entry] = outline.resources.filter {
      $0.type == "AWS::Scheduler::Schedule" && !isBound($0.logicalID) && context.provisioner(of: $0.type, properties: $0.properties) == nil
    }
    let names: Set<String> = Set(schedules.flatMap { $0.properties.picking(["GroupName"]).textMap.values })
    return Set(outline.resources.filter { $0.type == "AWS::Scheduler::ScheduleGroup" && names.contains($0.reference) }.map(\.logicalID))
  }

  func isBound(_ id: String) -> Bool { bindings[id] ?? bindings[id + ".Arn"] != nil }

  private static func takes(_ type: String) -> Bool { DataResourceKind(type) != nil }

  private mutating func omit(_ id: String, _ type: String, _ reason: String, _ context: StackContext) {
    ids.remove(id)
    omitted[id] = reason
    let name: String = "\(AuxiliaryResources.standInPrefix)\(id)-"
    let location: PhysicalResource.Location = .init(ofARN: context.stack.id)
    omittedValues[id] = PhysicalResource.standIn(type: type, name: name, attribute: nil, at: location)
    for attribute in attributes[id, default: []] + ["Arn", "Name"] {
      let value: String = PhysicalResource.standIn(type: type, name: name, attribute: attribute, at: location)
      // IAM refuses a policy whose resource is no ARN.
      let service: String = type.dropFirst("AWS::".count).prefix { $0 != ":" }.lowercased()
      let arn: String = "arn:\(location.partition):\(service):\(location.region):\(location.account):\(name)"
      omittedValues["\(id).\(attribute)"] = attribute.hasSuffix("Arn") && value == name ? arn : value
    }
  }

  /// Continues the advice to bind a resource, because each attribute that the template reads needs a tag of its own.
  func attributeTags(of id: String) -> String {
    let names: [String] = attributes.filter { $0.key == id || $0.key.hasPrefix(id + ".") }.flatMap { key, all in all.map { "\(key).\($0)" }
    }
    return Set(names).sorted().map { " and \(StackPlan.bindingPrefix)\(Shown.text($0))=VALUE" }.joined()
  }

  /// For a resource that nothing creates.
  static func refusal(of id: String, _ type: String, _ deployer: Deployer, tags: String = "") -> String {
    "\(id) (\(type)) is not provided here; " + StackPlan.bindingAdvice(id) + tags + advice(for: type, deployer)
  }

  private static func advice(for type: String, _ deployer: Deployer) -> String {
    if type == "AWS::Serverless::Application" {
      return
        "; if it provides a layer, publish that layer to this gateway and use its ARN, since one at AWS also needs `fetch` in `layers` "
        + "and lambda:GetLayerVersion for the node; "
        + "Powertools for Python needs only its exact ApplicationId and a matching SemanticVersion, such as 2.30.0"
    }
    let isCalled: Bool = SAMServiceEvents.types.contains { type == "AWS::Serverless::Function::\($0)Event" }
    guard takes(type) ? deployer.companion == nil : isCalled || Deployer.Companion.canTake(type) else { return "" }
    let setting: String = takes(type) ? "`companion`" : isCalled ? "`companion.code_bucket`" : "the type to `companion.types`"
    let action: String = CompanionPreflight.creations[type].map { ", including \($0)" } ?? ""
    let access: String = takes(type) || isCalled ? "" : " and allow `companion.role` to manage such resources" + action
    let policy: String = type.hasPrefix(CompanionPreflight.cloudFront) ? " and set AllowCloudFront in iam.yaml" : access
    return ", or have an operator add \(setting) under `admin.permissions.\(deployer.keyID)`" + policy
  }

  /// Whether the companion supplies a value such as `Table` or `Table.Arn`.
  func supplies(_ name: String) -> Bool { ids.contains(name) || CompanionResource.readings(of: name).contains { ids.contains($0.id) } }

  /// - Parameter inputs: with the values of everything that the cluster creates.
  mutating func expand(_ document: DefinitionDocument, _ inputs: TemplateInputs, _ request: StackRequest, _ context: StackContext) throws {
    let state: CompanionState = try CompanionState(of: context.stack)
    if state.id != nil, context.call.deployer.companion == nil { problems.append(context.call.deployer.companionRefusal.message) }
    var inputs: TemplateInputs = inputs
    inputs.secrets = StackSecrets.values(of: document.root, given: request.parameters)
    try read(document, inputs, context)
    // What the companion already has is never dropped for a mistake.
    let dispensable: [CompanionResource] = template.resources.filter {
      !$0.problems.isEmpty && AuxiliaryResources.advice(for: $0.type) != nil && !state.wanted.contains($0.logicalID)
    }
    for resource in dispensable { omit(resource.logicalID, resource.type, resource.problems.joined(separator: ", and "), context) }
    if !dispensable.isEmpty { try read(document, inputs, context) }
    RemoteReference.addDependencies(to: &template)
    identities.formIntersection(template.ids)
    for entry in outline.resources where identities.contains(entry.logicalID) { problems += MalformedPolicies.problems(of: entry) }
    copies = Set(template.resources.filter(\.isCopy).map(\.logicalID))
    for resource in template.resources { add(resource, state, context) }
    template.tags = request.tags.filter { !$0.key.hasPrefix(StackPlan.bindingPrefix) }
    template.tags["tidegate:stack"] = context.stack.id
    template = template.keeping(state.template, bound: state.template.ids.filter { bindings[$0] ?? bindings[$0 + ".Arn"] != nil })
    let body: JSONValue = template.body
    let (bytes, outputs): (Int, Int) = (body.serialized().count, body[at: "Outputs"].members.count)
    let hasBucket: Bool = context.call.deployer.companion?.codeBucket != nil
    let bytesMax: Int = hasBucket ? CompanionTemplate.uploadedBytesMax : CompanionTemplate.bytesMax
    let hint: String = hasBucket || bytes <= bytesMax ? "" : ", or set `companion.code_bucket`"
    if bytes > bytesMax || outputs > CompanionTemplate.outputsMax {
      problems.append(
        "the data resources need a template of \(bytes) bytes with \(outputs) outputs; the limits are \(bytesMax) and "
          + "\(CompanionTemplate.outputsMax); move some to another stack\(hint)")
    }
  }

  private mutating func read(_ document: DefinitionDocument, _ given: TemplateInputs, _ context: StackContext) throws {
    template.resources = []
    guard !ids.isEmpty || !identities.isEmpty else { return }
    var inputs: TemplateInputs = given
    inputs.companionIDs = ids.union(identities)
    inputs.values = given.values.filter { !supplies($0.key) || bindings[$0.key] != nil }.merging(omittedValues) { $1 }
    for name in identities.flatMap({ [$0, $0 + ".Arn"] }) { inputs.values[name] = nil }
    for (name, arn) in bindings where name.hasSuffix(".Arn") { inputs.roleARNs[String(name.dropLast(4))] = arn }
    let definition: StackDefinition = StackDefinition(template: document, inputs: inputs)
    template.resources = try definition.companionResources.map(
      CompanionServices(outline, values: given.values.filter { bindings[$0.key] == nil }, context).adapted)
    if definition.outline.resources.isEmpty || !template.ids.isSuperset(of: ids) {
      problems += definition.findings.map(\.description) + ["the data resources cannot be read"]
    }
  }

  private mutating func add(_ resource: CompanionResource, _ state: CompanionState, _ context: StackContext) {
    let (id, deployer): (String, Deployer) = (resource.logicalID, context.call.deployer)
    let tag: String = "the stack tag \(StackPlan.bindingPrefix)\(id)"
    let refusals: [String] = resource.problems.map {
      "\(id) cannot be created in the companion stack: \($0); change it, or bind it with \(tag)=NAME" + attributeTags(of: id)
    }
    problems += refusals
    if resource.isIdentity { return }
    if state.replaced[id] == resource.propertiesDigest, let old = context.stack.values[id] {
      problems.append("a failed update has replaced \(id), so this template would make an empty one; keep the data with \(tag)=\(old)")
    }
    let given: JSONValue = resource.givenName
    let start: String = given.scalarText ?? given[at: "Fn::Join"].elements.last?.elements.first?.stringValue ?? ""
    let hasPrefix: Bool = deployer.prefixes.contains { start.hasPrefix(ServiceResourceKind.spelled($0, for: resource.type)) }
    if !given.isNull, !hasPrefix, !deployer.isInScope(String(start.trimmingPrefix(resource.plainType == "KMS::Alias" ? "alias/" : "/"))) {
      problems.append(deployer.refusal(outOfScope: "the name \(start) of \(id)").message)
    }
    if resource.isCopy { return }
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
