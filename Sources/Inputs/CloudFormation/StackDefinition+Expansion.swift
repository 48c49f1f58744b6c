// The entry point that expands a SAM or CloudFormation template into a stack definition.
import APIModel
import Runtime

extension StackDefinition {
  /// Whether a file is a template or a `serverless.yml`, rather than an OpenAPI document or a configuration.
  public static func isTemplate(_ root: JSONValue) -> Bool {
    guard root["openapi"] == nil, root["swagger"] == nil else { return false }
    return ["Resources", "AWSTemplateFormatVersion", "Transform"].contains { root[$0] != nil } || ServerlessSummary.isService(root)
  }

  /// Expands a template. Problems are findings. Relative paths, also those in `inputs`, are resolved against the template's folder.
  public init(template: DefinitionDocument, inputs: TemplateInputs) {
    self.init()
    let expansion: Expansion = Expansion(source: template, inputs: inputs)
    let stack: Stack = Stack(expansion)
    let catalog: APICatalog = APICatalog(stack)
    let keySettings: KeySettings = KeySettings(catalog)
    let domainSettings: DomainSettings = DomainSettings(catalog)
    (keys, plans, displayNames) = (keySettings.apiKeys(), keySettings.usagePlans, keySettings.displayNames)
    (domains, borrowedHosts) = (domainSettings.domains, domainSettings.borrowedHosts)
    firewall = catalog.firewall
    let roles: StackRoles = StackRoles(stack)
    let logs: LogSettings = LogSettings(stack)
    logGroups = logs.groups
    var mentions: [Node] = []
    for (_, draft) in catalog.drafts.entries where !expansion.isRefused {
      var stages: [StageProperties] = StageSettings(draft, logs: logs).stages()
      for index in stages.indices where !inputs.isUploaded {
        stages[index].webACL = firewall.webACL(api: draft.id, stage: stages[index].name)
      }
      let root: Node =
        expansion.finish(roles.resolvingPolicy(in: draft.document.tree), isStandAlone: draft.isStandAlone)
      mentions.append(root)
      guard draft.shared == nil else {
        addedRoutes.append(AddedRoutes(draft, document: root))
        continue
      }
      let source: DefinitionDocument = root.origin?.document ?? template
      apis.append(
        API(
          logicalID: draft.logicalID, name: draft.resource["Name"].knownText ?? draft.logicalID, id: draft.id, kind: draft.kind,
          document: Origin.document(from: root, source: source), stages: stages, basePath: StackDefinition.basePath(of: draft),
          webSocketRoutes: draft.webSocketRoutes))
    }
    let urls: FunctionURLs = FunctionURLs(stack, roles: roles)
    (functionURLs, apis, mentions) = (urls.urls, apis + urls.apis, mentions + urls.mentions)
    var variables: [String] = []
    for stage in apis.flatMap(\.stages) {
      variables += (stage.variables?.map(\.value) ?? []) + (stage.canary?.variables.map(\.value) ?? [])
    }
    let targets: TriggerTargets = TriggerTargets(stack: stack)
    expansion.besideRoutes(if: !apis.isEmpty || !addedRoutes.isEmpty) {
      triggers += StackMappings(targets: targets).read() + stack.notifications
      triggers += StackSchedules(targets: targets).read() + StackAsyncSettings(targets: targets).read()
    }
    let triggered: [String] = triggers.filter { $0.isEnabled && $0.asyncSettings == nil }.map(\.function)
    functions = StackFunctions.read(stack, mentions: mentions, variables: variables, triggered: triggered, roles: roles)
    serviceResources = stack.allResources.compactMap(ServiceResource.init)
    if inputs.isUploaded { outline = StackOutline(catalog, apis: apis, keySettings, domainSettings) }
    StackDefinition.reportUnused(stack)
    missingNames = expansion.missingNames.sorted()
    if !inputs.companionIDs.isEmpty { companionResources = CompanionReader.read(stack) }
    recipes = expansion.recipes
    if expansion.isRefused { self = StackDefinition() }
    findings = expansion.findings()
    if inputs.takesInventory, !expansion.isRefused { inventory = StackInventory(stack) }
    if inputs.takesOutline, !expansion.isRefused { outline = StackOutline(catalog, apis: apis, keySettings, domainSettings) }
    files = [template.file] + expansion.files
    // `dev` and deployments read more values for a resource than the expansion does.
    let ids: Set<Substring> = Set(stack.allResources.map { $0.id[...] })
    let unread: Set<String> = expansion.isRefused ? [] : Set(inputs.values.keys).subtracting(expansion.usedValues)
    unusedValues = unread.filter { !ids.contains($0.prefix { $0 != "." }) }
  }

  /// A warning for each of the user's `values` that none of these stacks uses.
  public static func warnings(about values: [String: String], in stacks: [StackDefinition]) -> [String] {
    values.keys.filter { name in stacks.allSatisfy { $0.unusedValues.contains(name) } }.sorted().map {
      "the value \(Shown.text($0)) has no effect here, because nothing that is served reads it; check its name"
    }
  }

  /// How the base path of the API's own document is imported.
  private static func basePath(of draft: APIDraft) -> DefinitionImportOptions.BasePath {
    let mode: String? = draft.resource["Parameters"]["basepath"].or(draft.resource["BasePath"]).text
    return mode.flatMap(DefinitionImportOptions.BasePath.init) ?? .ignore
  }

  /// One VPC has about ten types of these.
  private static func isNetworkPart(_ type: String) -> Bool {
    let starts: [String] = ["VPC", "Subnet", "Route", "EIP", "NatGateway", "InternetGateway", "SecurityGroup"]
    return starts.contains { type.hasPrefix("AWS::EC2::" + $0) }
  }

  /// Lists skipped resources, one warning for each type, and checks the names in the user's inputs.
  private static func reportUnused(_ stack: Stack) {
    let expansion: Expansion = stack.expansion
    var skipped: OrderedMap<[Resource]> = OrderedMap()
    for resource in stack.allResources where !resource.isUsed {
      let condition: String = resource.written["Condition"].text.map { " " + Shown.text($0) } ?? ""
      let reason: String = resource.existence.isFalse ? "its condition\(condition) is false" : "it is not part of an API here"
      let group: String = "\(isNetworkPart(resource.type) ? "network resources of AWS::EC2" : Shown.text(resource.type)), because \(reason)"
      skipped.set(group, (skipped[group] ?? []) + [resource])
    }
    for (group, resources) in skipped.entries {
      let topic: TemplateFinding.Topic = resources[0].existence.isFalse ? .disabledResources : .unusedResources(resources.map(\.id))
      let ids: String = resources.map { Shown.text($0.id) }.joined(separator: ", ")
      let step: String = PropertyAudit.intendedType(of: resources[0].type).map { "; did you mean \($0)?" } ?? ""
      expansion.warn(at: resources[0].origin, "skipped \(group): \(ids)\(step)", topic: topic)
    }
    for template in stack.templates { template.checkGivenParameters() }
    for name in expansion.inputs.parameters.keys.sorted() {
      guard !stack.templates.contains(where: { template in name.after(template.prefix).map(template.declares) ?? false }) else { continue }
      expansion.report(.error, at: nil, "the template has no parameter \(Shown.text(name)); remove it from `parameters`")
    }
    let ids: Set<String> = Set(stack.allResources.map(\.id))
    for name in Set(expansion.inputs.code.keys).union(expansion.inputs.commands.keys).sorted() where !ids.contains(name) {
      let known: [String] = stack.allResources.filter(\.isFunction).prefix(20).map { Shown.text($0.id) }
      let choice: String = known.isEmpty ? "" : ", or write a logical id such as \(known.joined(separator: ", "))"
      expansion.report(.error, at: nil, "the template has no function or layer \(Shown.text(name)); remove it from `functions`\(choice)")
    }
  }
}
