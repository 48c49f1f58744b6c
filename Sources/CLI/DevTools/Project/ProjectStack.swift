// One template of a project, with the settings that it is expanded with.
import APIModel
import Builds
import CloudFormation
import Config
import Foundation
import Node
import Runtime

struct ProjectStack {
  /// Each trial of a made-up value expands the whole template.
  private static let trialsMax: Int = 64

  /// Call `expand` after a change.
  var settings: Configuration.Stack
  private(set) var expanded: ExpandedStack
  private(set) var sam: SAMConfiguration
  /// Parameters that get no placeholder, because it caused an error.
  private(set) var refusedParameters: Set<String> = []
  private let options: ProjectOptions

  var definition: StackDefinition { expanded.definition }
  var inventory: StackInventory { definition.inventory }
  var knownOutputs: [String: String] { inventory.outputs.filter { !MissingValue.occurs(in: $0.value) } }
  var functionNames: [String] { definition.functions.map(\.definition.name) }
  /// False for a template that has only data resources.
  var isServed: Bool { !listenerAPIs.isEmpty || !definition.functions.isEmpty || definition.firewall.concernsOtherStack }

  /// Whether `tidegate token` could mean one of its authorizers or user pools.
  var takesTokens: Bool {
    let documents: [String] = definition.apis.map { $0.document.root.text().lowercased() }
    return documents.contains { $0.contains("jwtconfiguration") || $0.contains("cognito_user_pools") }
      || inventory.resources.contains { $0.type == "AWS::Cognito::UserPool" }
  }

  /// An id for each of the stack's ports. Added routes take a port, so that later APIs have the same ports as in 0.3.0.
  var listenerAPIs: [String] {
    let own: [String] = definition.apis.filter { !$0.isFunctionURL }.map(\.id)
    return own + definition.addedRoutes.map(\.separateID) + definition.apis.filter(\.isFunctionURL).map(\.id)
  }

  /// Applies the options that concern this template, and below them its samconfig.toml.
  /// - Parameter takenNames: those of the project's other stacks.
  init(_ file: String, options: ProjectOptions, takenNames: [String] = []) throws(DefinitionFileFault) {
    self.options = options
    sam = SAMConfiguration(for: file, options: options)
    let given: Configuration.Stack = options.stack(template: file)
    let names: [String] = [sam.stackName.map(Configuration.Stack.plainName) ?? given.name, given.name]
    settings = given
    // At AWS, a poller would take the messages of the deployed application.
    settings.startsTriggers = AWSTarget(options) != .aws
    settings.name = names.first { !takenNames.contains($0) } ?? "\(given.name.prefix(60))-\(takenNames.count + 1)"
    expanded = try ExpandedStack(settings, region: options.region, account: ExecuteAPISettings().account, takesInventory: true)
    sam.checkParameters(against: expanded.definition.inventory.parameters.map(\.name))
    let before: Configuration.Stack = settings
    // They are `values`, so that one which the template does not allow cannot prevent the start.
    for parameter in inventory.parameters where !ProjectStack.isStored(parameter) && settings.values[parameter.name] == nil {
      settings.values[parameter.name] = sam.parameters[parameter.name]
    }
    if settings != before { try expand() }
  }

  mutating func expand() throws(DefinitionFileFault) {
    expanded = try ExpandedStack(settings, region: options.region, account: ExecuteAPISettings().account, takesInventory: true)
  }

  /// After an error, functions get no local settings, because the node will refuse the template. It must not serve them without.
  var errorsUnseenByNode: [String] {
    let errors: [TemplateFinding] = definition.findings.filter(\.stopsDevelopment)
    guard !errors.isEmpty,
      let served = try? ExpandedStack(settings, region: options.region, account: ExecuteAPISettings().account, takesInventory: false)
    else { return [] }
    return served.definition.findings.contains(where: \.stopsDevelopment) ? [] : errors.map(\.commandLineDescription)
  }

  /// Sets a value of a shared API. A web ACL that `dev` has waived for lack of its stage may be enforceable then.
  mutating func share(_ name: String, _ value: String) throws(DefinitionFileFault) {
    settings.values[name] = value
    for waiver in definition.firewall.waivers { settings.values[waiver] = options.values[waiver] }
    try expand()
  }

  /// Whether a parameter or a resource has this name, or a nested stack may have it.
  func declares(_ name: String) -> Bool {
    inventory.parameters.contains { $0.name == name } || inventory.resources.contains { $0.logicalID == name.prefix { $0 != "." } }
  }

  func restrictsValues(ofParameter name: String) -> Bool {
    inventory.parameters.contains { $0.name == name && $0.value["AllowedValues"] != nil }
  }

  /// Tells the hints in a function that it runs without one of its layers, or from a zip file.
  func hintVariables(of logicalID: String) -> [String: String] {
    var variables: [String: String] = [:]
    if definition.findings.contains(where: { $0.topic == .absentLayer(function: logicalID) }) { variables["TIDEGATE_LACKS_LAYER"] = "1" }
    let code: String = settings.functions[logicalID]?.code ?? definition.recipes.first { $0.logicalID == logicalID }?.code?.path ?? ""
    if code.hasSuffix(".zip"), BuildFiles.exists(code) { variables["TIDEGATE_ZIP"] = BuildFiles.shown(BuildFiles.absolute(code)) }
    return variables
  }

  /// The end of the warning about a value such as `file(env.yml):dev`. Empty unless that file is absent.
  func fileAdvice(for name: String) -> String {
    guard name.hasPrefix("file(") else { return "" }
    let file: String = String(name.trimmingPrefix("file(").prefix { $0 != ")" })
    let path: String = BuildFiles.absolute(file, in: BuildFiles.parent(BuildFiles.absolute(settings.template)))
    return BuildFiles.exists(path) ? "" : ", or create the absent file \(Shown.text(BuildFiles.shown(path)))"
  }

  /// Whether a function's `environment` refers to a key of its `serverless.yml` that is present but has no value.
  func isEmptyEnvironment(_ name: String) -> Bool {
    guard name.hasPrefix("self:"), let root = try? options.document(settings.template).root else { return false }
    let path: [String] = name.dropFirst("self:".count).components(separatedBy: ".")
    let parent: JSONValue = path.dropLast().reduce(root) { $0[at: $1] }
    let owners: [JSONValue] = [root[at: "provider"]] + root[at: "functions"].members.map(\.value)
    let references: [String] = owners.compactMap { $0[at: "environment"].stringValue?.components(separatedBy: "${").dropFirst().first }
    return references.contains { (name + "}").hasPrefix($0) } && parent.members.contains { $0.name == path.last && $0.value == .null }
  }

  func isAPIKey(_ name: String) -> Bool {
    guard let entry = inventory.resources.first(where: { $0.logicalID + ".Value" == name }) else {
      return name.hasSuffix("ApiKey.Value")
    }
    return entry.type == "AWS::ApiGateway::ApiKey"
  }

  /// What `StackOffers` calls a value of `needs`. Nil for a resource of this stack, and for its stage.
  func offerName(of source: String) -> String? {
    if inventory.parameters.contains(where: { $0.name == source }) {
      return LocalValues.isStage(source) ? nil : "output:" + source.lowercased()
    }
    return declares(source) ? nil : source
  }

  var tableNames: [String] {
    inventory.resources.filter { $0.type.hasSuffix("Table") }.compactMap { DataResource($0, stack: settings.name)?.name }
  }

  var tablesInVariables: [String] {
    let variables: [JSONMember] = inventory.resources.filter { $0.functionName != nil }.flatMap(\.properties.members)
    return variables.compactMap { NamedResource(variable: $0.name, value: $0.value.stringValue ?? "") }.filter { $0.kind == .table }
      .map(\.name)
  }

  /// Whether a function's variables or its Python code have this string.
  func mentions(_ name: String) -> Bool {
    let pattern: String = "[\"']\(NSRegularExpression.escapedPattern(for: name))[\"']"
    let texts: [String] = inventory.resources.map { $0.properties.text() } + definition.recipes.compactMap(\.inlineCode)
    let folders: Set<String> = Set(definition.recipes.map { $0.code?.path ?? "." })
    return texts.contains { $0.range(of: pattern, options: .regularExpression) != nil }
      || folders.contains { Builds.SourceText(below: $0).contains(pattern) }
  }

  /// Finds the documents that the template expects in a bucket, paths that it spells differently, and the samples of absent files.
  /// - Returns: a warning for each.
  mutating func findRemoteDocuments() throws(DefinitionFileFault) -> [String] {
    var found: [String: String] = inventory.remoteDocuments.isEmpty ? [:] : RemoteCodeSearch(self, origin: nil).documents
    for file in definition.files where missingNames.contains(where: { $0.contains(BuildFiles.name(file) + ")") }) {
      found["sample:" + file] = usableSample(of: file)
    }
    for file in definition.files { found["sample:" + file] = SampleFiles.respelled(file) ?? found["sample:" + file] }
    for source in definition.recipes.flatMap({ $0.layers + [$0.code].compactMap { $0 } }) {
      found[source.id + ".Source"] = SampleFiles.respelled(source.path)
    }
    found = found.filter { settings.values[$0.key] == nil }
    guard !found.isEmpty else { return [] }
    settings.values.merge(found) { $1 }
    try expand()
    let warnings: [String] = found.sorted(by: <).map {
      let file: String = Shown.text(BuildFiles.shown($0.value))
      guard let name = MissingValue.names(in: $0.key).first, $0.key.hasSuffix("/" + MissingValue.marker(name)) else {
        return "\(Shown.text($0.key)) is taken from \(file); choose another file with --value"
      }
      return "\(Shown.text(name)) has no value, so \(file) is the API's definition; choose another file with --parameter"
    }
    return try warnings + findRemoteDocuments()
  }

  /// Finds the source of code that is in a bucket or a placeholder.
  /// - Parameter origin: the project's file that the template was generated from.
  /// - Returns: a warning for each.
  mutating func findRemoteCode(origin: String?) throws(DefinitionFileFault) -> [String] {
    guard !inventory.remoteCode.isEmpty else { return [] }
    let remoteCode: [String: StackInventory.RemoteCode] = inventory.remoteCode
    let sources: [String: String] = RemoteCodeSearch(self, origin: origin).sources
    for (id, folder) in sources { settings.values[id + ".Source"] = folder }
    try expand()
    // The builder reports what takes the place of an absent folder.
    return sources.filter { BuildFiles.exists($0.value) }.sorted(by: <).map { id, folder in
      let state: String = remoteCode[id]?.isStub == true ? "a placeholder" : "in a bucket"
      let shown: String = Shown.text(BuildFiles.shown(folder))
      return "the code of \(Shown.text(id)) is \(state), so it is taken from \(shown); choose another folder with --code"
    }
  }

  /// For inline code that the project replaces after the deployment. Only running its script would show with what.
  func warningsAboutReplacedCode(in context: BuildContext) -> [String] {
    let inline: Set<String> = Set(definition.recipes.filter { $0.inlineCode != nil }.map(\.logicalID))
    return inventory.resources.filter { inline.contains($0.logicalID) }.compactMap { entry in
      guard let name = entry.functionName, let script = context.scriptsByUpdatedFunction[name] else { return nil }
      let id: String = Shown.text(entry.logicalID)
      return "\(id) runs its inline code, which \(Shown.text(BuildFiles.shown(script))) replaces; for that code, pass --code \(id)=FOLDER"
    }
  }

  /// Takes and returns the made-up values that change no API and cause no other problem.
  mutating func adopt(_ values: [String: String]) -> [(key: String, value: String)] {
    let inAPIs: Set<String> = Set(values.isEmpty ? [] : definition.apis.flatMap { MissingValue.names(in: $0.document.root.text()) })
    var groups: [ArraySlice<(key: String, value: String)>] = [values.filter { !inAPIs.contains($0.key) }.sorted(by: <)[...]]
    // The values that are left stay missing.
    for _ in 0..<ProjectStack.trialsMax where !groups.isEmpty {
      let group: ArraySlice<(key: String, value: String)> = groups.removeFirst()
      if !group.isEmpty, !adoptAll(group), group.count > 1 { groups += [group.prefix(group.count / 2), group.dropFirst(group.count / 2)] }
    }
    return values.filter { settings.values[$0.key] == $0.value }.sorted(by: <)
  }

  private mutating func adoptAll(_ values: ArraySlice<(key: String, value: String)>) -> Bool {
    var trial: ProjectStack = self
    for (name, value) in values { trial.settings.values[name] = value }
    let isValid: Bool = (try? trial.expand()) != nil && !trial.definition.findings.contains(where: \.stopsDevelopment)
    let keepsAPIs: Bool = trial.definition.apis.map(\.document.root) == definition.apis.map(\.document.root)
    guard isValid, keepsAPIs, Set(trial.needs.keys).isSubset(of: needs.keys) else { return false }
    self = trial
    return true
  }

  /// - Parameter filled: this stack after its parameters got placeholders.
  func refusingPlaceholders(thatBreak filled: ProjectStack) -> ProjectStack {
    func errorCount(_ stack: ProjectStack) -> Int { stack.definition.findings.count(where: \.stopsDevelopment) }
    guard errorCount(filled) > 0 else { return self }
    let added: [String] = inventory.plainParameters.filter { settings.values[$0] != filled.settings.values[$0] }.sorted()
    var result: ProjectStack = self
    for name in added.prefix(ProjectStack.trialsMax) {
      var trial: ProjectStack = filled
      trial.settings.values[name] = nil
      if (try? trial.expand()) != nil, errorCount(trial) < errorCount(filled) { result.refusedParameters.insert(name) }
    }
    return result
  }

  var authorizerURIs: [String] {
    let texts: [String] = definition.apis.map { $0.document.root.text() } + inventory.authorizers.values.map { $0.text() }
    return texts.flatMap { $0.replacing("AuthorizerUri", with: "authorizerUri").components(separatedBy: #"authorizerUri":""#).dropFirst() }
      .map { uri in String(uri.prefix { $0 != "\"" }) }
  }

  /// The layers' folders from `--value` that are not beside the template, taken from the current folder, by their missing names.
  var misplacedLayers: [String: String] {
    let folders: [(String, String)] = missingNames(because: "the layer ").map { ($0, settings.values[$0] ?? $0) }
    return Dictionary(folders.filter { !$0.1.isEmpty && options.values.values.contains($0.1) }) { $1 }.mapValues { BuildFiles.absolute($0) }
  }

  /// The parameters that hold an IP address of a resource policy.
  var addressParameters: [String] {
    let policies: String = definition.apis.map { $0.document.root[at: "x-amazon-apigateway-policy"].text() }.joined()
    return inventory.parameters.filter {
      let value: String = settings.parameters[$0.name] ?? settings.values[$0.name] ?? $0.value[text: "Default"] ?? ""
      return value.range(of: #"^\d+(\.\d+){3}"#, options: .regularExpression).map { policies.contains("\"" + value[$0]) } ?? false
    }.map(\.name)
  }

  /// A sample must not decide an access rule, or name resources in the user's account.
  private func usableSample(of file: String) -> String? {
    guard AWSTarget(options).createsResources, let sample = SampleFiles.sample(of: file) else { return nil }
    var trial: ProjectOptions = options
    trial.values.merge(settings.values) { $1 }
    let rules: [JSONValue]? = trial.service(in: settings.template)?.accessRules
    trial.values["sample:" + file] = sample
    return trial.service(in: settings.template)?.accessRules == rules ? sample : nil
  }

  /// The names without a value that an API or a needed function lacks.
  var missingNames: [String] { missingNames(because: nil) }

  func missingNames(because reason: String?) -> [String] {
    definition.findings.compactMap { finding in
      guard case .missing(let name, _) = finding.kind, reason.map(finding.message.contains) != false else { return nil }
      return name
    }
  }

  /// The place and the correction, if the template refers to this name without declaring it. A placeholder would hide that mistake.
  func undeclaredReference(_ name: String) -> [String] {
    definition.findings.filter { $0.message.hasPrefix("\(Shown.text(name)) is neither a parameter") }.prefix(1)
      .map(\.descriptionWithoutAdvice)
  }

  /// Whether an uncommitted file, a plug-in or another stack would have the value.
  func isOutside(_ name: String) -> Bool {
    let hasSource: Bool = ["file(", "cf:", "cf.", "cf(", "s3:", "output:", "git:"].contains(where: name.hasPrefix)
    return inventory.importNames.contains(name) || hasSource && !inventory.programVariables.contains(name)
  }

  /// The names without a value, each with the name under which another stack would offer it.
  var needs: [String: String] {
    var names: [String] = inventory.resources.flatMap { $0.doubts + MissingValue.names(in: $0.properties.text()) }
    names += missingNames
    var result: [String: String] = Dictionary(names.map { ($0, $0) }) { $1 }
    for name in names where name.hasPrefix("ssm:") && name.count(where: { $0 == ":" }) == 2 {
      result[name] = name.split(separator: ":").dropLast().joined(separator: ":")
    }
    for parameter in inventory.parameters where result[parameter.name] != nil && ProjectStack.isStored(parameter) {
      result[parameter.name] = "ssm:" + (sam.parameters[parameter.name] ?? parameter.value["Default"]?.stringValue ?? "")
    }
    return result
  }

  /// The functions that its APIs call by name and that it does not declare.
  var outsideFunctions: Set<String> {
    let arns: [String] = definition.apis.flatMap { $0.document.root.text().components(separatedBy: ":function:").dropFirst() }
    return Set(arns.map { arn in String(arn.prefix { !":/\"".contains($0) }) }).subtracting(functionNames)
  }

  /// The parameters for a function or table whose default only stands for another template's output.
  var blankLinks: [String] {
    // Beside a table, a blank name usually selects that table.
    let kinds: String = inventory.resources.contains { $0.type.hasSuffix("Table") } ? "Function|Lambda" : "Function|Lambda|Table"
    return inventory.parameters.filter { parameter in
      let isLink: Bool = parameter.name.range(of: "(\(kinds))(Arn|ARN|Name)$", options: .regularExpression) != nil
      guard isLink, inventory.outputs[parameter.name] == nil, let text = parameter.value["Default"]?.stringValue else { return false }
      return settings.parameters[parameter.name] == nil && (text.isEmpty || text.lowercased().contains("placeholder"))
    }.map(\.name)
  }

  var offers: StackOffers { StackOffers(inventory, stack: settings.name) }

  private static func isStored(_ parameter: JSONMember) -> Bool {
    parameter.value["Type"]?.stringValue?.hasPrefix("AWS::SSM::Parameter::Value") == true
  }
}
