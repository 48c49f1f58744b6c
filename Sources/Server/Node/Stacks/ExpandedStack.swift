// Expands the template of a configured stack and applies the configuration's settings to the result.
import APIModel
import Auth
import CloudFormation
import Config
import ControlPlane
import Foundation
import Runtime

public struct ExpandedStack {
  let settings: Configuration.Stack
  public internal(set) var definition: StackDefinition
  /// The values of the template's `NoEcho` parameters.
  let secrets: [String]
  /// As `ExistingStack.outputNames` has them.
  let outputNames: [String: String]

  /// - Throws: if the template cannot be read at all. All other problems are findings of the definition.
  public init(
    _ settings: Configuration.Stack, region: String, account: String, takesInventory: Bool = false, existing: ExistingStack? = nil,
    firewall: FirewallSettings = FirewallSettings()
  ) throws(DefinitionFileFault) {
    self.settings = settings
    let path: String = try TemplateFile.locate(settings.template)
    let template: DefinitionDocument = try TemplateFile.document(path, build: settings.build)
    guard StackDefinition.isTemplate(template.root) else {
      throw DefinitionFileFault(file: path, position: nil, reason: "is not a SAM or CloudFormation template: it has no `Resources`")
    }
    var inputs = TemplateInputs(stackName: settings.name)
    (inputs.region, inputs.account, inputs.parameters, inputs.values) = (region, account, settings.parameters, settings.values)
    inputs.values.merge(existing?.values ?? [:]) { given, _ in given }
    (inputs.roleARNs, outputNames) = (existing?.roles ?? [:], ExistingStack.outputNames(in: template.root))
    inputs.code = settings.functions.compactMapValues { $0.code.map { URL(fileURLWithPath: $0).path } }
    inputs.commands = settings.functions.compactMapValues(\.command)
    if let folder = settings.build { inputs.built = try BuildManifest(folder: folder).functions }
    inputs.checkPolicy = { json in
      do throws(PolicyError) { _ = try PolicyDocument(json: json, kind: .identity, name: "") } catch { return (error.path, error.message) }
      return nil
    }
    inputs.use(firewall)
    inputs.startsTriggers = settings.startsTriggers
    (inputs.takesInventory, inputs.takesOutline) = (takesInventory, !takesInventory)
    inputs.checkLogFormat = CompilerChecks.gateway.logFormat
    var definition = StackDefinition(template: template, inputs: inputs)
    definition.findings += existing?.findings(for: template.root, file: path, settings) ?? []
    for index in definition.functions.indices {
      definition.functions[index].definition.add(endpoints: existing?.endpoints ?? [:])
      if definition.functions[index].definition.role?.arn != nil { definition.functions[index].definition.role?.stack = settings.name }
      if settings.functions[definition.functions[index].logicalID]?.isWebServer == true {
        definition.functions[index].definition.isWebServer = true
      }
      guard let concurrency = settings.functions[definition.functions[index].logicalID]?.concurrency else { continue }
      definition.functions[index].definition.apply(concurrency)
    }
    let known: [String] = definition.apis.map(\.logicalID)
    for name in settings.apis.keys.sorted() where !known.contains(name) {
      let message: String = "the template has no API \(Shown.text(name)); it has \(known.joined(separator: ", "))"
      definition.findings.append(TemplateFinding(.error, file: path, position: nil, message: message))
    }
    definition.files.append(path)
    self.definition = definition
    secrets =
      StackSecrets.values(of: template.root, given: inputs.values.merging(settings.parameters) { $1 })
      + (existing?.secretNames ?? []).sorted().compactMap { inputs.values[$0] }
  }

  /// A warning if the stack names no build, although `tidegate build` has left packages or code for its functions beside the template.
  var unusedBuild: TemplateFinding? {
    guard settings.build == nil, let path = try? TemplateFile.locate(settings.template) else { return nil }
    let folder: String = URL(fileURLWithPath: path).deletingLastPathComponent().path + BuildManifest.defaultFolder
    guard let manifest = try? BuildManifest(folder: folder) else { return nil }
    let affected: String? = definition.functions.map(\.logicalID).first { id in
      guard let built = manifest.functions[id], settings.functions[id]?.code == nil else { return false }
      return built.code != nil || !built.packages.isEmpty || !built.layers.isEmpty
    }
    guard let affected else { return nil }
    let message: String =
      "the stack has no `build`, so \(Shown.text(affected)) runs without the packages and code from `tidegate build`; "
      + "add `build: \(JSONValue.string(folder).text())`, or delete that folder if it is not needed"
    return TemplateFinding(.warning, file: path, position: nil, message: message)
  }

  /// For variables that hold the AWS host name of one of the stack's APIs. A node redirects only those of WebSocket APIs.
  var addressWarnings: [String] {
    let hosts: [String] = definition.apis.filter { $0.kind != .websocket }.map { "\($0.id).execute-api." }
    let variables = definition.functions.flatMap(\.definition.environment).filter { _, value in
      value.contains(".amazonaws.com") && hosts.contains { value.contains($0) }
    }
    return Set(variables.map(\.key)).sorted().map {
      "the variable \(Shown.text($0)) has this stack's API at amazonaws.com, which does not lead to the cluster; "
        + "set it to one of the API's `hosts` or domains"
    }
  }

  /// Whether the stack has no other API. Adding a function URL changes neither the name nor the hosts of an API.
  func isOnly(_ api: StackDefinition.API) -> Bool { definition.apis.count { api.isFunctionURL || !$0.isFunctionURL } == 1 }

  /// The name of an API in logs and metrics. An API without a usable name of its own is named after the stack, as SAM does.
  func name(of api: StackDefinition.API) -> String {
    if let name = settings.apis[api.logicalID]?.name { return name }
    let isUsable: Bool =
      api.name != api.logicalID && !MissingValue.occurs(in: api.name) && definition.apis.count { $0.name == api.name } == 1
    let derived: String = isOnly(api) ? settings.name : "\(settings.name.prefix(30))-\(api.logicalID.suffix(33))"
    return Configuration.Stack.plainName(isUsable ? api.name : derived)
  }

  /// The functions whose names appear in the API's document or in its stage variables.
  public func functions(of api: StackDefinition.API) -> [StackDefinition.Function] {
    var words: Set<Substring> = []
    func collect(_ value: JSONValue) {
      switch value {
      case .string(let text): words.formUnion(text.split { !($0.isLetter || $0.isNumber || "-_.".contains($0)) })
      case .array(let items): items.forEach(collect)
      case .object(let members): for member in members { collect(member.value) }
      case .null, .bool, .number: break
      }
    }
    collect(api.document.root)
    collect(api.encodedSettings)
    // A name can also be assembled from a stage variable and other text, such as `orders-${stageVariables.env}`.
    let isDynamic: Bool = words.contains { $0.hasPrefix("stageVariables.") }
    return definition.functions.filter { isDynamic || words.contains($0.definition.name[...]) }
  }
}

extension TemplateInputs {
  /// Lets a document name a configured function directly, where a bare name would otherwise count as a missing value.
  public mutating func addFunctionNames(_ names: some Sequence<String>) {
    // The key is one that no placeholder has, so that `${orders}` in a mapping template stays as it is.
    for name in names { values["function \(name)"] = name }
  }
}

extension TemplateFinding {
  /// - Parameter isTolerant: missing values and unsupported features refuse only the routes that need them.
  func refusesDeployment(isTolerant: Bool) -> Bool { isTolerant ? stopsDevelopment : kind != .warning }

  /// The finding with the configuration line that resolves it.
  public var explanation: String {
    guard case .missing(_, let line?) = kind, cause == nil else { return description }
    return "\(description); add `\(line)`"
  }
}
