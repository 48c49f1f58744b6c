// Turns the stacks of a configuration into one revision for each API, so that they are deployed like OpenAPI documents.
import APIModel
import AWSWire
import Catalog
import CloudFormation
import Config
import Functions
import Gateway
import Runtime

/// The APIs of all stacks of a configuration. Their function code is in the code store.
public struct FiledStacks: Sendable {
  private(set) var apis: [FiledAPI] = []
  /// One for each stack that cannot be deployed. None of its APIs is in `apis`.
  private(set) var refusals: [FiledAPI.Refusal] = []
  private(set) var refusedWithTriggers: Set<ResourceOrigin> = []
  private(set) var warnings: [DeploymentWarning] = []
  /// The ids of those that are WebSocket APIs.
  private(set) var webSocketAPIs: [String] = []
  /// All functions of the stacks, whether or not an API calls them.
  public private(set) var functions: [CatalogEntry<CatalogFunction>] = []
  public private(set) var triggers: [CatalogEntry<FunctionTrigger>] = []
  private(set) var domains: StackDomains = StackDomains()
  /// For `/stacks`. A view has one event for each finding, in the same order.
  private(set) var views: [(json: JSONValue, findings: [TemplateFinding])] = []
  private(set) var logGroups: [LogGroupDefinition] = []
  private(set) var remainders: [StackRemainder] = []

  var archives: Set<SHA256Digest> { Set(functions.flatMap(\.value.current.archives)) }
  var roles: [ExecutionRole] { functions.compactMap(\.value.current.definition.role) }

  /// - Parameter isTolerant: missing values and unsupported features refuse only the routes that need them, not the stack.
  /// - Parameter isServed: false if the configuration is only checked, so that nothing is stored.
  init(_ configuration: Configuration, packager: FunctionPackager, isTolerant: Bool, services: ServiceDirectory, isServed: Bool) {
    var expander: StackExpander = StackExpander(configuration, directory: services)
    var expanded: [Result<ExpandedStack, DefinitionFileFault>] = []
    for settings in configuration.stacks {
      do throws(DefinitionFileFault) { expanded.append(.success(try expander.expand(settings))) } catch {
        expanded.append(.failure(error))
      }
      domains.add(settings.name, (try? expanded[expanded.count - 1].get())?.definition, isTolerant: isTolerant)
    }
    if isServed { expander.save() }
    let associations: StackAssociations = StackAssociations(applyingTo: &expanded, isTolerant: isTolerant)
    warnings = (expander.warnings + associations.warnings).map(DeploymentWarning.text)
    // A stack that only adds a web ACL must not change the hosts of the API that it protects.
    let stackCount: Int = expanded.count { result in
      guard case .success(let stack) = result else { return true }
      return !stack.definition.firewall.concernsOtherStack || !FiledStacks.servesNothing(stack.definition)
    }
    for (index, settings) in configuration.stacks.enumerated() {
      let place: String = "stacks[\(index)]"
      do throws(CompileFault) {
        let stack: ExpandedStack
        switch expanded[index] {
        case .success(let result): stack = result
        case .failure(let error): throw CompileFault(faults: [configuration.places.fault(error, "\(place).template")])
        }
        try check(stack, isTolerant: isTolerant && !stack.definition.firewall.failsOtherStack)
        try associations.check(stack: index)
        let unused: [String] = StackDefinition.warnings(about: settings.values, in: [stack.definition])
        if !isTolerant { warnings += (stack.addressWarnings + unused).map { .text("\(place): \($0)") } }
        let hosts: [DomainDefinition] = try domains.domains(of: stack.definition, file: settings.template)
        let isOnly: Bool =
          configuration.apis.allSatisfy(\.isFunctionURL) && stackCount == 1
          && !StackDomains.hasUnmappedDomain(stack.definition)
        let packaged: [String: PackagedFunction] = try FiledStacks.package(stack, by: packager, isTolerant: isTolerant)
        apis += try stack.definition.apis.map { api throws(CompileFault) in
          let functions: [PackagedFunction] = stack.functions(of: api).compactMap { packaged[$0.logicalID] }
          let takesAllHosts: Bool = isOnly && stack.isOnly(api)
          return try FiledStacks.file(api, of: stack, functions: functions, domains: hosts, takesAllHosts: takesAllHosts, at: place)
        }
        triggers += stack.definition.triggers.map { CatalogEntry(id: $0.id, origin: .stack(settings.name), value: $0) }
        logGroups += stack.definition.logGroups
        remainders.append(StackRemainder(settings.name, stack.definition, domains: hosts))
        webSocketAPIs += stack.definition.apis.filter { $0.kind == .websocket }.map(\.id)
        functions += packaged.sorted { $0.key < $1.key }.map {
          CatalogEntry(id: $1.definition.name, origin: .stack(settings.name), value: CatalogFunction($1))
        }
      } catch {
        if settings.startsTriggers { refusedWithTriggers.insert(.stack(settings.name)) }
        refusals.append(FiledAPI.Refusal(path: FiledStacks.origin(settings), id: nil, fault: error.description))
      }
      let stack: ExpandedStack? = try? expanded[index].get()
      let refusal: String? = refusals.last { $0.path == FiledStacks.origin(settings) }?.fault
      let view: JSONValue = StackViews.filed(settings.name, template: settings.template, stack?.definition, refusal: refusal)
      views.append((StackViews.masked(view, by: SecretMask(stack?.secrets ?? [])), stack?.definition.findings ?? []))
    }
  }

  /// What the ledger records as the source of a stack's APIs. Several stacks can share a template.
  private static func origin(_ stack: Configuration.Stack) -> String { "\(stack.template)#\(stack.name)" }

  private static func servesNothing(_ stack: StackDefinition) -> Bool {
    [stack.apis.count, stack.addedRoutes.count, stack.functions.count, stack.keys.count, stack.plans.count, stack.domains.count].max() == 0
  }

  private mutating func check(_ stack: ExpandedStack, isTolerant: Bool) throws(CompileFault) {
    let findings: [TemplateFinding] = stack.definition.findings
    let fatal: [TemplateFinding] = findings.filter { $0.refusesDeployment(isTolerant: isTolerant) }
    if !fatal.isEmpty { throw CompileFault(faults: fatal.map(\.explanation)) }
    if !isTolerant, let added = stack.definition.addedRoutes.first {
      let name: String = Shown.text(SharedAPI.valueName(of: added.api))
      throw CompileFault(faults: ["\(stack.settings.template): the value \(name) is reserved for `tidegate dev`; remove it"])
    }
    if FiledStacks.servesNothing(stack.definition), !stack.definition.firewall.concernsOtherStack {
      let fault: String =
        "\(stack.settings.template): the template has no API and no function, API key, usage plan or domain; "
        + "add one, or name another template"
      throw CompileFault(faults: [fault] + findings.map(\.description))
    }
    warnings += findings.filter { $0.kind == .warning }.map(DeploymentWarning.finding)
    if let finding = stack.unusedBuild { warnings.append(.finding(finding)) }
  }

  /// A function that cannot run refuses the routes that call it, or the stack if that has nothing but functions.
  /// - Returns: the functions by logical id.
  private static func package(
    _ stack: ExpandedStack, by packager: FunctionPackager, isTolerant: Bool
  ) throws(CompileFault) -> [String: PackagedFunction] {
    var (packaged, faults): ([String: PackagedFunction], [String]) = ([:], [])
    for function in stack.definition.functions {
      let result: PackagedFunction = packager.package(
        function.definition, blockers: isTolerant ? function.commandLineBlockers : function.blockers)
      packaged[function.logicalID] = result
      faults += result.blockers.map { "\(stack.settings.template): the function \(function.logicalID) cannot run: \($0)" }
    }
    if stack.definition.apis.isEmpty && stack.definition.domains.isEmpty && !isTolerant && !faults.isEmpty {
      throw CompileFault(faults: faults)
    }
    return packaged
  }

  private static func file(
    _ api: StackDefinition.API, of stack: ExpandedStack, functions: [PackagedFunction], domains: [DomainDefinition], takesAllHosts: Bool,
    at place: String
  ) throws(CompileFault) -> FiledAPI {
    let name: String = stack.name(of: api)
    let hosts: [String]? = stack.settings.apis[api.logicalID]?.hosts ?? (takesAllHosts ? ["*"] : nil)
    let settings: JSONValue = api.encodedSettings.setting("name", .string(name)).setting("id", .string(api.id))
      .setting("websocket", api.kind == .websocket ? stack.settings.apis[api.logicalID]?.webSocket : .none)
      .setting("fallback", stack.settings.apis[api.logicalID]?.fallback)
      .merging(["mcp": stack.settings.apis[api.logicalID]?.mcp ?? JSONValue.null])
      .setting("web_acl", stack.settings.webACL.map(JSONValue.string))
      .setting("protocol", .string(api.kind.rawValue)).setting("openapi", "0").setting(
        "hosts", hosts.map { .array($0.map { .string($0) }) })
    var part = StackPart(
      stack: stack.settings.name, functions: functions, settings: StackPart.settings(of: api.id, in: stack.definition, domains: domains))
    let plans: Set<String> = Set(stack.definition.plans.filter { $0.stages.contains { $0.api == api.id } }.map(\.name))
    let carried: Set<String> = plans.union(stack.definition.keys.filter { !plans.isDisjoint(with: $0.plans) }.map(\.name))
    part.displayNames = stack.definition.displayNames.filter { carried.contains($0.key) }
    part.stagePlans = StackPart.stagePlans(of: api.id, in: stack.definition)
    for stage in api.stages where stage.accessLogFormat != nil {
      part.accessLogGroups[stage.name] = stage.accessLogDestination.flatMap(LogGroupDefinition.name(inARN:))
    }
    let bytes: [UInt8] = api.document.root.serialized()
    if !stack.secrets.isEmpty {
      let texts: [JSONValue] = [api.document.root, api.encodedSettings]
      part.secrets = stack.secrets.filter { secret in texts.contains { SecretMask([secret]).json($0) != SecretMask().json($0) } }
    }
    let revision = Revision(settings: settings.literalConfigurationText, documents: [bytes], stack: part.text)
    let stored: [UInt8] = revision.bytes
    guard bytes.count <= DefinitionDocument.bytesMax, stored.count <= Revision.bytesMax else {
      throw CompileFault(faults: [
        "\(api.document.file): the API \(api.logicalID) expands to \(bytes.count) bytes; the limit is \(DefinitionDocument.bytesMax)"
      ])
    }
    let source = APISource(id: api.id, digest: RevisionDigest(of: stored), files: [api.document.file], documents: [api.document]) {
      revision
    }
    return FiledAPI(id: api.id, name: name, path: origin(stack.settings), source: source)
  }
}
