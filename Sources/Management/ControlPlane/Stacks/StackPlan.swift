// What an uploaded template asks for: its expansion, its resources, and the reasons why it cannot be deployed.
import APIModel
import AWSWire
import CloudFormation
import Dispatch
import Runtime

/// What the CloudFormation service needs from its node.
public struct StackEnvironment: Sendable {
  let dispatcher: ControlDispatcher
  let lambda: LambdaService
  let parse: @Sendable (_ bytes: [UInt8], _ name: String) throws -> DefinitionDocument
  let operations: DispatchGroup
  /// Returns why the gateway cannot write an access log format.
  public var checkLogFormat: @Sendable (String) -> String? = { _ in nil }
  /// Returns why this node can run no function of a runtime.
  public var checkRuntime: @Sendable (String) -> String? = { _ in nil }
  /// Gives an operation the permissions of the key that began it. Set it wherever the service is a `GuardedService`.
  public var deployers: (any DeployerHost)?
  /// The endpoints and credentials for companion stacks. Nil while the node starts or stops.
  public var services: @Sendable () -> ServiceDirectory? = { nil }
  public var rollouts: (any RolloutHost)?
  public var firewall: (any FirewallHost)?

  /// - Parameters:
  ///   - operations: each stack operation is in this group while it runs.
  ///   - parse: reads JSON or YAML, and opens no file.
  public init(
    dispatcher: ControlDispatcher, lambda: LambdaService, operations: DispatchGroup,
    parse: @escaping @Sendable (_ bytes: [UInt8], _ name: String) throws -> DefinitionDocument
  ) { (self.dispatcher, self.lambda, self.operations, self.parse) = (dispatcher, lambda, operations, parse) }
}

struct StackPlan {
  struct Resource {
    let logicalID: String
    let type: String
    let properties: JSONValue
    var physicalID: String
    /// Whether it exists elsewhere and a tag has bound it.
    var isBound: Bool = false
    var isInCompanion: Bool = false
    /// The template's `DeletionPolicy` and `UpdateReplacePolicy`.
    var policies: StackOutline.Policies = StackOutline.Policies()
    var isOnlyRecorded: Bool = false
  }

  /// A stack tag `existing:NAME` gives the value of `Ref` or `Fn::GetAtt` for something that is not created here.
  static let bindingPrefix: String = "existing:"
  private static let problemsShownMax: Int = 200
  static let providedTypes: Set<String> = Set(
    ["Function", "Api", "HttpApi", "WebSocketApi", "LayerVersion", "CapacityProvider", "Application"].map { "AWS::Serverless::" + $0 }
      + ["Function", "LayerVersion", "CapacityProvider", "Permission"].map { "AWS::Lambda::" + $0 }
      + ["Role", "Policy", "RolePolicy", "ManagedPolicy"].map { "AWS::IAM::" + $0 } + ["AWS::CloudFormation::Stack", "AWS::CDK::Metadata"])

  /// Tools such as `sam logs` look for the types that SAM's resources have after the transform.
  private static let transformedTypes: [String: String] = [
    "AWS::Serverless::Function": "AWS::Lambda::Function", "AWS::Serverless::LayerVersion": "AWS::Lambda::LayerVersion",
    "AWS::Serverless::Api": "AWS::ApiGateway::RestApi", "AWS::Serverless::HttpApi": "AWS::ApiGatewayV2::Api",
    "AWS::Serverless::WebSocketApi": "AWS::ApiGatewayV2::Api",
  ]

  let definition: StackDefinition
  let companion: CompanionPlan
  /// The values that the expansion used. Generated ones must be stored, so that they stay the same.
  let values: [String: String]
  /// The ids that the expansion used.
  let physicalIDs: [String: String]
  private(set) var resources: [Resource] = []
  /// The exports of other stacks that the expansion used.
  let imports: [String: String]
  private var indices: [String: Int] = [:]
  private(set) var problems: [String] = []

  /// - Parameter template: the parsed template of `request`.
  /// - Parameter stack: gives the name, and the ids and values of what exists already.
  init(
    _ request: StackRequest, template: DefinitionDocument, for stack: StackRecord, _ environment: StackEnvironment, _ call: ControlCall
  ) throws {
    let interruption: Locked<ControlError?> = Locked(nil)
    var inputs: TemplateInputs = StackPlan.inputs(stack, environment, call) { error in interruption.withLock { $0 = error } }
    inputs.parameters = request.parameters
    let bindings: [String: String] = StackPlan.bindings(of: request)
    inputs.boundIDs = Set(bindings.keys)
    let given: [String: String] = bindings.merging(["AWS::StackId": stack.id]) { $1 }
    let shared = try StackRecord.sharedValues(in: call.store, besides: stack.name)
    inputs.exports = shared.exports
    inputs.stackOutputs = shared.outputs
    inputs.values = stack.values.merging(given) { $1 }
    let context: StackContext = StackContext(
      stack: stack, environment: environment, call: call, isArtifactStack: ArtifactProvisioner.isArtifactStack(stack.name, template.root))
    inputs.companionRoles = context.roles
    inputs.copiesFunctions = context.copiesFunctions
    // The first expansion shows which names have to be generated. On most updates, the stack has them all.
    let first: StackDefinition = StackDefinition(template: template, inputs: inputs)
    var companion: CompanionPlan = try CompanionPlan(selectingFrom: first, bindings: bindings, context)
    values = stack.values.merging(StackPlan.generatedValues(first, companion, context).filter { !companion.supplies($0.key) }) { $1 }
    inputs.values = values.merging(given) { $1 }
    try companion.expand(template, inputs, request, context)
    (self.companion, problems) = (companion, companion.problems)
    let standIns: [String: String] = companion.standIns.filter { inputs.values[$0.key] == nil }.merging(companion.omittedValues) { $1 }
    inputs.values.merge(standIns) { $1 }
    let alarms: [String] = first.outline.resources.filter { $0.type == DeploymentPreference.alarmType }.map(\.logicalID)
    inputs.companionAlarmIDs = companion.ids.intersection(alarms)
    let hasSameInputs: Bool = values == stack.values && standIns.isEmpty && inputs.companionAlarmIDs.isEmpty
    definition = hasSameInputs ? first : StackDefinition(template: template, inputs: inputs)
    physicalIDs = stack.physicalIDs
    imports = Dictionary(definition.outline.imports.map { ($0, shared.exports[$0] ?? "") }) { $1 }
    if let error = interruption.withLock({ $0 }) { throw error }
    for entry in definition.outline.resources where !LogRetentionProvisioner.replaces(entry) { add(entry, bindings: bindings, context) }
    indices = Dictionary(resources.enumerated().map { ($1.logicalID, $0) }) { first, _ in first }
    for api in definition.apis where bindings[api.logicalID] != nil {
      problems.append("\(api.logicalID): an API cannot be bound; remove the resource, and give its parts the id of the existing API")
    }
    // Another stack would import the value in the place of its owner's.
    for name in definition.outline.exports.keys.sorted() where !call.deployer.isInScope(name) {
      problems.append(call.deployer.refusal(outOfScope: "the export name \(name)").message)
    }
    let machines: [String] = AuxiliaryResources.neededStateMachines(in: self)
    problems += machines
    addFindings(standIns: standIns)
  }

  private mutating func addFindings(standIns: [String: String]) {
    // What is missing because of an unbound resource would only repeat the cause.
    let unbound: Set<Substring> = Set(definition.outline.resources.filter { self[$0.logicalID] == nil }.map { $0.logicalID[...] })
    let hasCause: Bool = !problems.isEmpty
    for finding in definition.findings where finding.kind != .warning {
      if hasCause, case .missing(let name, _) = finding.kind {
        if unbound.contains(name[...]) || unbound.contains(name[..<(name.lastIndex(of: ".") ?? name.endIndex)]) { continue }
      }
      problems.append(StackPlan.explain(finding, standIns: standIns))
    }
    for resource in resources where resource.isFunction && function(resource)?.blockers.isEmpty != true {
      let warning: String? = definition.findings.first { $0.topic == .skippedFunction(logicalID: resource.logicalID) }?.message
      guard warning != nil || problems.isEmpty else { continue }
      problems.append(warning ?? "\(resource.logicalID) cannot run: \(function(resource)?.blockers.first ?? "its settings are incomplete")")
    }
  }

  static func bindingAdvice(_ id: String) -> String { "create it elsewhere and bind it with the stack tag \(bindingPrefix)\(id)=NAME" }

  static func isBuiltIn(_ type: String) -> Bool { type.hasPrefix("AWS::ApiGateway") || providedTypes.contains(type) }

  private static func bindings(of request: StackRequest) -> [String: String] {
    Dictionary(request.tags.filter { $0.key.hasPrefix(bindingPrefix) }.map { (String($0.key.dropFirst(bindingPrefix.count)), $0.value) }) {
      $1
    }
  }

  /// The outline of the template that a stack was deployed with. Nil if that can have neither imports nor policies.
  static func appliedOutline(of stack: StackRecord, _ client: StackClient) throws -> StackOutline? {
    let store: RecordStore = client.call.store.unguarded
    guard let request = try store.read(StackRecord.templatePrefix + stack.name).map(StackRequest.init(json:)),
      ["ImportValue", "tionPolicy", "ReplacePolicy", "Location", "TemplateURL"].contains(where: { request.template.contains($0) })
    else { return nil }
    let interruption: Locked<ControlError?> = Locked(nil)
    var inputs: TemplateInputs = inputs(stack, client.environment, client.call) { error in interruption.withLock { $0 = error } }
    (inputs.parameters, inputs.values) = (request.parameters, stack.values.merging(bindings(of: request)) { $1 })
    inputs.exports = try StackRecord.sharedValues(in: store, besides: stack.name).exports
    let outline: StackOutline = StackDefinition(template: try request.document(client.environment), inputs: inputs).outline
    if let error = interruption.withLock({ $0 }) { throw error }
    return outline
  }

  subscript(logicalID: String) -> Resource? { indices[logicalID].map { resources[$0] } }

  /// Whether the text is free of values that are missing, or that only the companion's deployment supplies.
  func isKnown(_ text: String) -> Bool { !MissingValue.occurs(in: text) && !companion.standIns.values.contains { text.contains($0) } }

  func parts(of api: APIOutline) -> JSONValue { .array(api.parts.compactMap { self[$0].flatMap { APIPart($0) }?.json }) }

  /// With the parts that the stack shares with others.
  func document(of api: StackDefinition.API) -> JSONValue {
    var document: JSONValue = api.document.root
    for outline in definition.outline.apis where outline.id == api.id {
      document[at: SharedAPI.partsExtension] = parts(of: outline).unlessEmpty
    }
    return document
  }

  func requireDeployable(besides others: [String] = []) throws {
    let all: [String] = problems + others
    if all.isEmpty { return }
    if all.count == 1 { throw ControlError.validation(all[0]) }
    let shown: [String] = all.prefix(StackPlan.problemsShownMax).enumerated().map { "(\($0 + 1)) \($1)" }
    throw ControlError.validation("\(all.count) obstacles: " + shown.joined(separator: " ") + (shown.count < all.count ? " …" : ""))
  }

  func resources(ofType type: String) -> [Resource] { resources.filter { $0.type == type && !$0.isBound && !$0.isInCompanion } }

  func function(_ resource: Resource) -> StackDefinition.Function? { definition.functions.first { $0.logicalID == resource.logicalID } }

  /// Changes whenever the resource has to be updated.
  func fingerprint(_ resource: Resource) -> String {
    let api: StackDefinition.API? = definition.apis.first { $0.logicalID == resource.logicalID }
    let parts: JSONValue = [
      .string(resource.type), .string(resource.physicalID), resource.properties, api.map(document(of:)) ?? JSONValue.null,
      .object(definition.outline.stages[resource.logicalID] ?? []),
    ]
    return parts.digest
  }

  /// AWS's host names of the stack's APIs are replaced by the addresses at which they are served.
  private func served(_ text: String, _ scope: AccountScope) -> String {
    definition.outline.apis.reduce(text) { value, api in
      let host: String = "\(api.id).execute-api.\(scope.region).amazonaws.com"
      return value.replacing("https://" + host, with: scope.address(ofAPI: api.id))
        .replacing("wss://" + host, with: scope.address(ofAPI: api.id, isWebSocket: true))
    }
  }

  func exports(_ scope: AccountScope) -> [String: String] { definition.outline.exports.mapValues { served($0, scope) } }

  func outputs(_ scope: AccountScope) -> [StackOutput] {
    definition.outline.outputs.map {
      StackOutput(name: $0.name, value: served($0.value, scope), description: $0.description, exportName: $0.exportName)
    }
  }

  private mutating func add(_ entry: StackOutline.Entry, bindings: [String: String], _ context: StackContext) {
    func bind(_ id: String, _ type: String, _ properties: JSONValue) {
      guard let existing = bindings[id] ?? bindings[id + ".Arn"] else {
        return problems.append(CompanionPlan.refusal(of: id, type, context.call.deployer, tags: companion.attributeTags(of: id)))
      }
      resources.append(Resource(logicalID: id, type: type, properties: properties, physicalID: existing, isBound: true))
    }
    if let resource = companion.resource(entry) { return resources.append(resource) }
    let isGatewayPart: Bool =
      entry.type.hasPrefix("AWS::ApiGateway") && !["VpcLink", "ClientCertificate"].contains(where: entry.type.hasSuffix)
    let isProvided: Bool =
      isGatewayPart || StackPlan.providedTypes.contains(entry.type) || entry.isConnected || companion.omitted[entry.logicalID] != nil
      || context.provisioner(of: entry.type, properties: entry.properties) != nil
    guard bindings[entry.logicalID] == nil, !entry.isFromRepository || companion.omitted[entry.logicalID] != nil, isProvided else {
      return bind(entry.logicalID, entry.type, entry.properties)
    }
    let physicalID: String = MissingValue.occurs(in: entry.reference) ? entry.logicalID : entry.reference
    let type: String = StackPlan.transformedTypes[entry.type] ?? entry.type
    resources.append(
      Resource(logicalID: entry.logicalID, type: type, properties: entry.properties, physicalID: physicalID, policies: entry.policies))
    let isIdle: Bool =
      !entry.isUsed && !companion.identities.contains(entry.logicalID)
      && (isGatewayPart || type.hasPrefix("AWS::IAM::") && type.hasSuffix("Policy"))
    // Permissions are enforced only for function URLs.
    let isUnenforced: Bool =
      type == "AWS::Lambda::Permission" && entry.properties.picking(["FunctionUrlAuthType", "InvokedViaFunctionUrl"]).members.isEmpty
      && FunctionPartProperties(json: entry.properties).action != "lambda:InvokeFunctionUrl"
    resources[resources.count - 1].isOnlyRecorded =
      isUnenforced && !companion.copies.contains(entry.logicalID) || type.hasSuffix("::CapacityProvider")
      || isIdle && context.provisioner(of: entry.type, properties: entry.properties) == nil
    if [entry.policies.deletion, entry.policies.updateReplace].contains("Snapshot") {
      problems.append("\(entry.logicalID): \(entry.type) has no snapshots; use the policy Retain or Delete")
    }
    guard entry.type == "AWS::Serverless::Function" else { return }
    let function: FunctionProperties = FunctionProperties(json: entry.properties)
    if !function.hasRole, context.roles == nil, let role = values[entry.logicalID + "Role"] {
      resources.append(
        Resource(
          logicalID: entry.logicalID + "Role", type: "AWS::IAM::Role", properties: entry.properties.picking(["Policies"]), physicalID: role,
          policies: entry.policies))
    }
    for event in function.events {
      guard let kind = event.value[text: "Type"], kind != "Api", kind != "HttpApi" else { continue }
      let (id, type): (String, String) = (entry.logicalID + event.name, "AWS::Serverless::Function::\(kind)Event")
      if bindings[id] == nil, context.copiesFunctions, SAMServiceEvents.types.contains(kind) { continue }
      if bindings[id] == nil, context.provisioner(of: type, properties: event.value) != nil {
        resources.append(Resource(logicalID: id, type: type, properties: event.value, physicalID: id, policies: entry.policies))
      } else {
        bind(id, type, event.value)
      }
    }
  }

  /// The template engine reads includes, documents and nested templates only from this cluster's S3 store.
  /// - Parameter onInterruption: receives a transient error, which the engine would blame on the template.
  private static func inputs(
    _ stack: StackRecord, _ environment: StackEnvironment, _ call: ControlCall, onInterruption: @escaping @Sendable (ControlError) -> Void
  ) -> TemplateInputs {
    let store: RecordStore = call.store
    var inputs = TemplateInputs(
      stackName: stack.name,
      read: { address in
        do {
          guard let bytes = try StackRequest.download(address, from: store) else { return .absent }
          return .document(try environment.parse(bytes, address))
        } catch {
          if let error = error as? ControlError, error.isTransient { onInterruption(error) }
          return .invalid(reason: StackOperation.message(error))
        }
      },
      exists: { address in (try? S3Service.object(at: address, in: store)) != nil }
    )
    (inputs.region, inputs.account, inputs.isUploaded, inputs.physicalIDs) = (
      call.scope.region, call.scope.account, true, stack.physicalIDs
    )
    inputs.apiAddress = call.scope.address(ofAPI:isWebSocket:)
    inputs.hasCompanion = call.deployer.companion != nil
    if inputs.hasCompanion { inputs.secretValue = { stack.values[FunctionSecrets.valuePrefix + $0] ?? "" } }
    inputs.servedText = { [hosts = ServedHosts(call)] text, isVariable in
      do { return try hosts.replacing(in: text, isVariable: isVariable) } catch {
        if let error = error as? ControlError { onInterruption(error) }
        return text
      }
    }
    inputs.registries = environment.lambda.images?.registries ?? []
    inputs.checkLogFormat = environment.checkLogFormat
    inputs.storedParameter = { name in
      // `RemoteLayers` resolves these names.
      let layer: String? = RemoteLayers.isPublicParameter(name) ? name : nil
      do { return try ParameterProvisioner.value(of: name, call) ?? layer } catch {
        if let error = error as? ControlError, error.isTransient { onInterruption(error) }
        return layer
      }
    }
    return inputs
  }

  private static func generatedValues(
    _ definition: StackDefinition, _ companion: CompanionPlan, _ context: StackContext
  ) -> [String: String] {
    let (stack, scope): (StackRecord, AccountScope) = (context.stack, context.call.scope)
    var values: [String: String] = GeneratedNames.suffixes(for: definition.outline, context)
    func name(_ id: String, _ name: String, arn: String) { (values[id], values[id + ".Arn"]) = (name, arn) }
    for entry in definition.outline.resources {
      let id: String = entry.logicalID
      values.merge(context.provisioner(of: entry.type, properties: entry.properties)?.values(of: entry, context) ?? [:]) { $1 }
      switch entry.type {
      case "AWS::IAM::Role", "AWS::Serverless::Function":
        guard !FunctionProperties(json: entry.properties).hasRole else { continue }
        let roleID: String = entry.type == "AWS::IAM::Role" ? id : id + "Role"
        if let roles = context.roles, companion.identities.contains(roleID) {
          let role: String = roles.name(of: roleID, stack: stack.name, stackID: stack.id)
          name(roleID, role, arn: roles.arn(role))
          continue
        }
        let suffix: String = values[roleID + ".NameSuffix"] ?? stack.values[roleID + ".NameSuffix"] ?? ""
        let role: String = IAMProperties(json: entry.properties).roleName ?? "\(stack.name)-\(roleID)\(suffix)"
        name(roleID, role, arn: "arn:aws:iam::\(scope.account):role/\(role)")
      // An API that is deployed already may have protections on its stage that the template does not show.
      case _ where SAMImplicitStage.applies(to: entry) && stack.resources[id] == nil: values[id + SAMImplicitStage.setting] = "true"
      case _: break
      }
    }
    for finding in definition.findings where finding.topic == .apiKeyValue {
      if case .missing(let name, _) = finding.kind { values[name] = ControlCall.randomID(40) }
    }
    return values
  }

  /// The engine's advice is about tidegate.yaml, which an uploaded template does not use.
  private static func explain(_ finding: TemplateFinding, standIns: [String: String]) -> String {
    guard case .missing(let name, let line) = finding.kind else { return finding.description }
    // No tag can name a secret that has no ARN yet.
    if let secret = standIns.filter({ (name + ":").hasPrefix("secretsmanager:\($0.value):") }).keys.min() {
      return "a dynamic reference cannot read \(secret), which is in the companion stack, except in a function's own variables"
    }
    let isValue: Bool = line?.section == .values && line?.example != .path
    return finding.descriptionWithoutAdvice + (isValue ? "; give it with the stack tag \(bindingPrefix)\(name)=VALUE" : "")
  }
}

extension StackOutline.Entry {
  var isFromRepository: Bool { properties[at: "Location"]["ApplicationId"] != nil }
  /// Whether it is a connector that has become policies.
  var isConnected: Bool { type == "AWS::Serverless::Connector" && isUsed }
}

extension StackPlan.Resource {
  var isFunction: Bool { !isBound && type == "AWS::Lambda::Function" }
}
