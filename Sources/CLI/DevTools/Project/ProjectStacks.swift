// Expands a project's templates, creates their data resources, and gives each template the values that it lacks.
import APIModel
import Builds
import CloudFormation
import Config
import Foundation
import Functions
import Node
import Runtime

/// Values reach the node through each stack's `values`, below those of the user. Confined to one thread.
final class ProjectStacks {
  /// The longest chain of resources that depend on each other.
  private static let passesMax: Int = 32

  let aws: LocalAWS?
  private(set) var stacks: [ProjectStack] = []
  private(set) var outcomes: [LocalResources.Outcome] = []
  private(set) var warnings: [String] = []
  private(set) var builds: [ProjectBuilder.Outcome] = []
  private var options: DevOptions
  private let resources: LocalResources?
  private let report: (String) -> Void
  private var builtRecipes: [BuildRecipe] = []
  private var fillsParameters: Bool = false
  /// Whether the undeclared topics and buses exist. Their subscriptions and rules wait for that.
  private var hasAllSources: Bool = false
  private var programFiles: [String] = []
  private var hasRunSetup: Bool = false
  /// Of the files from which `stacks` got their settings.
  private var fingerprints: [String] = []

  init(_ options: DevOptions, aws: LocalAWS?, report: @escaping (String) -> Void) {
    (self.options, self.aws, self.report) = (options, aws, report)
    resources = aws.flatMap { $0.target.createsResources ? LocalResources($0) : nil }
  }

  var files: [String] {
    let settings: [String?] = stacks.flatMap { [$0.sam.file, $0.sam.variablesFile] } + [options.project.variablesFile]
    return stacks.flatMap(\.definition.files) + settings.compactMap { $0 } + programFiles
  }

  /// A key for each usage plan. It is an additional one, so that no key of the template or of the user is printed.
  var keys: [(plan: PlanProperties, value: String)] {
    stacks.flatMap { stack in
      stack.definition.plans.compactMap { plan in stack.settings.values[plan.name + ".Key"].map { (plan, $0) } }
    }
  }

  /// Reads the templates again. The server is called only if one of `files` has changed.
  /// - Parameter newer: has the current results of a Compose file and of the templates that are programs.
  func read(_ templates: [String], newer: DevOptions? = nil) throws {
    if let newer, !newer.hasSameReadings(as: options) {
      options.project.evaluations = newer.project.evaluations
      options.project.composeVariables = newer.project.composeVariables
      options.services = newer.services
      fingerprints = []
    }
    var current: [String] { templates + [String(aws?.server.hasFailed == true)] + files.map { BuildFiles.fingerprint($0) } }
    guard current != fingerprints else { return try build() }
    (stacks, outcomes, warnings, fingerprints) = ([], [], [], [])
    hasAllSources = aws?.target != .local
    for file in templates { stacks.append(try ProjectStack(file, options: options.project, takenNames: stacks.map(\.settings.name))) }
    try evaluateReferences()
    let before: [String] = current
    var overrides: VariableOverrides = try variableOverrides()
    try distributeOptions()
    var links: StackLinks = StackLinks(stacks)
    if stacks.count > 1 { stacks = try links.renamed() }
    // The node refuses such an edit, so it must not change any resource.
    guard !hasErrors else { return }
    try build()
    let unresolved: [ProjectStack] = stacks
    fillsParameters = options.isLoopback && resources != nil
    try resolve()
    // A template may not accept a placeholder. Without it, only the routes that need the parameter fail.
    for keepsOtherPlaceholders in [true, false] where hasErrors {
      stacks = zip(unresolved, stacks).map { $0.refusingPlaceholders(thatBreak: $1) }
      warnings = []
      fillsParameters = fillsParameters && keepsOtherPlaceholders
      try resolve()
    }
    if options.isLoopback { try findRemoteDocuments() }
    if !hasRunSetup, !options.setupCommands.isEmpty {
      runSetup()
      try resolve()
    }
    var undeclared: UndeclaredResources? = aws?.target == .local ? resources.map(UndeclaredResources.init) : nil
    try supplyPlaceholders()
    try undeclared?.connectBuckets(of: &stacks)
    undeclared?.createSources(of: stacks)
    hasAllSources = true
    if undeclared?.outcomes.isEmpty == false { try resolve() }
    try findRemoteCode()
    try joinSharedAPIs()
    if stacks.flatMap(\.definition.recipes) != builtRecipes { try build() }
    let offers: [StackOffers] = stacks.map(\.offers)
    for index in stacks.indices { try setEnvironments(of: &stacks[index], offers: offers, overrides: &overrides) }
    undeclared?.createThoseInVariables(of: stacks)
    outcomes += undeclared?.outcomes ?? []
    if !options.project.isInvocation { warnings += resources?.removeRulesAndSubscriptions(besides: outcomes) ?? [] }
    warnings += links.warnings + (undeclared?.warnings ?? []) + unresolvedComposeParameters
    var seen: Set<String> = []
    warnings = (stacks.flatMap(\.sam.warnings) + warnings + outcomes.compactMap(\.warning) + overrides.warnings).filter {
      seen.insert($0).inserted
    }
    publishOutputs()
    fingerprints = before
  }

  /// Supplies the variables of the form `${file(settings.js):key}`.
  private func evaluateReferences() throws(DefinitionFileFault) {
    let context: BuildContext = BuildContext(root: BuildFiles.absolute("."), sessionFolder: options.dataFolder, progress: report)
    for (index, stack) in stacks.enumerated() {
      for name in stack.inventory.programVariables.sorted() {
        do {
          guard let value = try options.project.evaluate(variable: name, of: stack.settings.template, in: context) else { continue }
          stacks[index].settings.values[name] = value
        } catch { warnings.append("\(error)") }
      }
      if stacks[index].settings != stack.settings { try stacks[index].expand() }
    }
    warnings += context.notices.map { String($0.trimmingPrefix("warning: ")) }
    programFiles = context.watchedPaths
  }

  /// A mistake in the file of `--env-vars` is an error. One in the file that samconfig.toml names is a warning.
  private func variableOverrides() throws(FunctionError) -> VariableOverrides {
    if options.project.variablesFile == nil, let file = stacks.first?.sam.variablesFile {
      do throws(FunctionError) { return try VariableOverrides(file: file) } catch {
        warnings.append("env_vars is ignored, so functions get the template's values: \(error)")
      }
    }
    return try VariableOverrides(file: options.project.variablesFile)
  }

  private func joinSharedAPIs() throws(DefinitionFileFault) {
    var shared: SharedAPIs = SharedAPIs(stacks)
    defer { warnings += shared.warnings }
    guard try shared.describe(to: &stacks) else { return }
    try resolve()
    try shared.moveRoutes(in: &stacks)
    try resolve()
  }

  private func findRemoteDocuments() throws(DefinitionFileFault) {
    for index in stacks.indices {
      let found: [String] = try stacks[index].findRemoteDocuments()
      warnings += found
      if !found.isEmpty, !hasErrors { try resolve() }
    }
  }

  private func findRemoteCode() throws(DefinitionFileFault) {
    let origin: String? = options.frameworks.first { $0.kind == .cdk }.map { $0.folder + "/cdk.json" }
    for index in stacks.indices { warnings += try stacks[index].findRemoteCode(origin: origin) }
    let context: BuildContext = options.frameworkContext
    warnings += stacks.flatMap { $0.warningsAboutReplacedCode(in: context) }
  }

  /// Gives a name to each queue, topic, bucket or table that is imported from a stack outside the project.
  private func supplyPlaceholders() throws(DefinitionFileFault) {
    let offers: [StackOffers] = stacks.map(\.offers)
    var hasNews: Bool = false
    for (index, stack) in stacks.enumerated() {
      for (name, source) in stack.needs.sorted(by: <) where !stack.declares(source) && StackOffers.find(source, among: offers).isEmpty {
        // `LocalValues` has the plain names for these.
        let isStored: Bool = ["env:", "ssm", "secretsmanager:"].contains(where: source.hasPrefix)
        let isMistake: Bool = ["self:", "file("].contains(where: source.hasPrefix)
        let isBucketQueue: Bool = stack.inventory.outsideNotifications.contains { $0.valueName == name }
        guard !isMistake, !isBucketQueue, stack.inventory.unsetOptions[name] == nil,
          let value = placeholder(for: name, allowsName: !isStored)
        else { continue }
        warnings += stack.undeclaredReference(name)
        warnAboutAbsent(name, "it is \"\(value)\"; set it with --value")
        stacks[index].settings.values[name] = value
      }
      if stacks[index].settings != stack.settings { try stacks[index].expand() }
      let absent: [String: String] = fillsParameters && aws?.target == .local ? LocalValues.absentSettings(of: index, in: stacks) : [:]
      for (name, value) in stacks[index].adopt(absent) {
        warnAboutAbsent(name, "it is \"\(value)\"; set it with --value\(stack.fileAdvice(for: name))")
      }
      for (name, value) in LocalValues.absentLayers(of: stack) where fillsParameters {
        stacks[index].settings.values[name] = value
        guard stack.settings.values[value] == nil else { continue }
        warnAboutAbsent(name, "functions run without that layer; give its folder with --value")
      }
      if stacks[index].settings != stack.settings { try stacks[index].expand() }
      stacks[index].settings.values.merge(stacks[index].misplacedLayers.filter { BuildFiles.exists($0.value) }) { $1 }
      guard stacks[index].settings != stack.settings else { continue }
      try stacks[index].expand()
      hasNews = true
    }
    if hasNews { try resolve() }
  }

  /// The name is not shortened, because the user has to type it.
  private func warnAboutAbsent(_ name: String, _ effect: String) {
    warnings.append("\(TerminalText.singleLine(name)) has no value, so \(effect)")
  }

  private func placeholder(for name: String, allowsName: Bool) -> String? {
    guard fillsParameters, aws?.target == .local else { return nil }
    return NamedResource.placeholder(for: name, region: options.project.region, allowsName: allowsName)
  }

  private func localized(_ value: JSONValue) -> JSONValue {
    aws?.target == .local ? UndeclaredResources.localized(value, region: options.project.region) : value
  }

  /// The layers of other templates that the stack uses.
  private func sharedLayers(of stack: ProjectStack) -> [(String, String)] {
    stack.definition.recipes.flatMap(\.remoteLayers).flatMap { arn -> [(String, String)] in
      guard let layer = stacks.map(\.inventory.layers).compactMap({ $0[arn] ?? $0[StackInventory.layerKey(arn)] }).first else { return [] }
      return [(arn, BuildFiles.absolute(layer.path)), (arn + ".LogicalId", layer.id), (arn + ".Metadata", layer.metadata.text())]
    }
  }

  private func composeValues(of stack: ProjectStack) -> [(String, String)] {
    var outputs: [String: String] = [:]
    for (service, other) in zip(options.services, stacks) {
      for (name, value) in other.inventory.outputs where !MissingValue.occurs(in: value) { outputs["\(service.name).\(name)"] = value }
    }
    return options.services.first { $0.file == stack.settings.template }?.values(options: options.project, outputs: outputs) ?? []
  }

  private var unresolvedComposeParameters: [String] {
    zip(options.services, stacks).flatMap { service, stack in
      service.effectiveParameters(options.project).sorted(by: <).filter { stack.settings.values["param:" + $0.key] == nil }.map {
        "\(Shown.text(service.name)): cannot resolve \(Shown.text($0.value)); pass `--parameter \(Shown.text($0.key))=...`"
      }
    }
  }

  private func build() throws {
    let builder: ProjectBuilder = ProjectBuilder(sessionFolder: options.dataFolder, progress: report)
    builtRecipes = stacks.flatMap(\.definition.recipes)
    builds = stacks.map { builder.build($0.definition.recipes, stack: $0.settings.name) }
    for index in stacks.indices {
      stacks[index].settings.build = builds[index].folder
      if let folder = builds[index].folder { try options.project.copyEvaluation(of: stacks[index].settings.template, to: folder) }
      try stacks[index].expand()
    }
  }

  private var hasErrors: Bool { stacks.contains { $0.definition.findings.contains(where: \.stopsDevelopment) } }

  /// An option goes to the stacks that declare its name. If none does, the first reports it.
  private func distributeOptions() throws(DefinitionFileFault) {
    for (index, stack) in stacks.enumerated() {
      func belongs(_ name: String) -> Bool { stack.declares(name) || (index == 0 && !stacks.contains { $0.declares(name) }) }
      var settings: Configuration.Stack = stack.settings
      settings.parameters = settings.parameters.filter { belongs($0.key) }
      settings.functions = settings.functions.filter { belongs($0.key) }
      settings.values.merge(composeValues(of: stack)) { given, _ in given }
      guard settings != stack.settings else { continue }
      stacks[index].settings = settings
      try stacks[index].expand()
    }
  }

  /// A resource can be created once those that it refers to exist, so this repeats until no value is added.
  private func resolve() throws(DefinitionFileFault) {
    var asksServer: Bool = false
    for _ in 0..<ProjectStacks.passesMax {
      var hasNews: Bool = false
      outcomes = []
      for index in stacks.indices {
        let stack: ProjectStack = stacks[index]
        let found: [(String, String)] = create(in: stack) + supply(stack, asksServer: asksServer)
        stacks[index].settings.values.merge(found) { known, _ in known }
        guard stacks[index].settings != stack.settings else { continue }
        try stacks[index].expand()
        hasNews = true
      }
      if asksServer, !hasNews { return }
      asksServer = !hasNews
    }
  }

  private func create(in stack: ProjectStack) -> [(String, String)] {
    guard let resources else { return [] }
    var local: LocalValues = LocalValues(stack, replacing: options.isLoopback ? ["env:"] : [], fillsOptions: options.services.isEmpty)
    defer { warnings += local.warnings(for: "resources", where: LocalValues.isSetting) }
    var values: [(String, String)] = []
    for var entry in stack.inventory.resources where entry.functionName == nil {
      if !hasAllSources, let source = NamedResource(sourceOf: entry), !UndeclaredResources.isDeclared(source, in: stacks) { continue }
      entry.properties = localized(local.filling(entry.properties))
      guard var resource = DataResource(entry, stack: stack.settings.name, givenName: options.project.values[entry.logicalID]) else {
        continue
      }
      resource.mistakes = stack.inventory.mistakes
      let isAdded: Bool = options.hasAddedPrograms && options.optionalPrograms.contains(stack.settings.template)
      let outcome: LocalResources.Outcome = resources.apply(resource, isAdded: isAdded)
      outcomes.append(outcome)
      values += outcome.values
    }
    return values
  }

  private func supply(_ stack: ProjectStack, asksServer: Bool) -> [(String, String)] {
    var links: StackLinks = StackLinks(stacks)
    let linked: [String: String?] = links.values(for: stack)
    warnings += links.warnings
    let local: LocalValues = LocalValues(stack)
    var values: [(String, String)] = sharedLayers(of: stack) + composeValues(of: stack) + linked.compactMapValues { $0 }.map { ($0, $1) }
    for (name, source) in stack.needs.sorted(by: <) where stack.settings.values[name] == nil && !linked.keys.contains(name) {
      let setting: String = stack.inventory.unsetOptions[name] ?? name
      if fillsParameters, let value = LocalValues.deploymentSetting(setting, region: options.project.region) {
        warnings.append("\(Shown.text(setting)) has no value, so it is \"\(value)\"; set it with --value" + stack.fileAdvice(for: setting))
        values.append((setting, value))
      } else if fillsParameters, let host = local.siteHost(name), stack.missingNames.contains(name) {
        warnings.append("\(Shown.text(name)) exists only at AWS, so it is \"\(Shown.text(host))\"; set it with --value")
        values.append((name, host))
      } else if fillsParameters, stack.isEmptyEnvironment(name) {
        values.append((name, ""))
      } else if stack.isAPIKey(name) {
        values.append((name, options.apiKey(named: "\(stack.settings.name) \(name)")))
      } else if aws?.assumesAnyRole == true, let value = stack.inventory.derivedValues[name] {
        values.append((name, value))
      } else if fillsParameters, !stack.refusedParameters.contains(name),
        let value = local.value(ofParameter: name, address: placeholder(for: name, allowsName: false))
      {
        values.append((name, value))
        // The CDK 1 names the upload of an asset so, and the asset is read from its folder.
        guard !name.hasPrefix("AssetParameters") else { continue }
        warnings.append("the parameter \(Shown.text(name)) has no value, so it is \"\(Shown.text(value))\"; set it with --parameter")
      } else if asksServer, let value = resources?.lookUp(source) {
        values.append((name, value))
      }
    }
    // An HTTP API's stage is part of the path that the code sees, so the code needs the stage that SAM would deploy.
    for api in stack.definition.apis where options.isLoopback && api.logicalID.hasSuffix("ServerlessHttpApi") && options.stage == nil {
      if api.stages.first?.name != "$default" { values.append((api.logicalID + SAMImplicitStage.setting, "true")) }
    }
    if options.isLoopback { values += stack.definition.firewall.waivers.map { ($0, "ignore") } }
    return values + stack.definition.plans.map { ($0.name + ".Key", options.apiKey(named: "\(stack.settings.name) \($0.name)")) }
  }

  private func setEnvironments(of stack: inout ProjectStack, offers: [StackOffers], overrides: inout VariableOverrides) throws {
    // By now, neither a template nor the server has these.
    let stored: [String] = aws?.server.hasFailed == false ? ["ssm:", "ssm-secure:", "secretsmanager:"] : []
    let invented: Set<String> = LocalValues(stack).inventedParameters(among: stack.settings.values)
    let outside: [String] = stack.missingNames.filter { stack.isOutside($0) && StackOffers.find($0, among: offers).isEmpty }
    var local: LocalValues = LocalValues(stack, replacing: ["env:"] + stored + outside)
    for entry in stack.inventory.resources where entry.functionName != nil {
      let key: String = entry.logicalID + ".Environment"
      var changes: [String: String] = overrides.variables(of: entry).merging(options.project.environment) { $1 }
      if let given = stack.settings.values[key] {
        guard let members = (try? JSONValue.parse(given))?.objectValue else { continue }
        for member in members { changes[member.name] = member.value.stringValue ?? member.value.text() }
      }
      var function: FunctionDefinition = FunctionDefinition(name: entry.logicalID)
      function.runtime = entry.runtime
      for variable in entry.properties.objectValue ?? [] where changes[variable.name] == nil {
        let value: JSONValue = localized(resources != nil && options.isLoopback ? local.filling(variable.value) : variable.value)
        function.environment[variable.name] = value.stringValue
        let isInvented: Bool = NamedResource(variable: variable.name, value: "name") == nil && invented.contains(value.stringValue ?? "")
        if isInvented
          || MissingValue.names(in: variable.value.stringValue ?? "").contains(where: { stack.inventory.derivedValues[$0] == nil })
        {
          changes["TIDEGATE_PLACEHOLDERS", default: ""] += variable.name + " "
        }
        // `DevProject` replaces the URL, because it assigns the ports.
        let hasFunctionURL: Bool = value.stringValue?.contains(".lambda-url.") == true
        if value != variable.value || hasFunctionURL { changes[variable.name] = value.stringValue }
      }
      function.environment.merge(changes) { $1 }
      changes.merge(aws?.environment(for: function) ?? RedirectHooks.hintVariables(in: RedirectHooks.folder(of: options))) { $1 }
      stack.settings.values[key] = JSONValue(texts: changes.merging(stack.hintVariables(of: entry.logicalID)) { $1 }).text()
    }
    warnings += local.warnings(for: "functions")
    try stack.expand()
  }

  /// The commands also get the functions' variables, which hold the names of the resources.
  func runSetup() {
    hasRunSetup = true
    // The serving process leaves Ctrl-C to the master, whose request to stop it would read only after the commands.
    signal(SIGINT) { _ in _exit(0) }
    defer { signal(SIGINT, SIG_IGN) }
    let declared: [(String, String)] = stacks.flatMap(\.definition.functions).flatMap(\.definition.environment).map { ($0.key, $0.value) }
    let variables: [String: String] = Dictionary(declared.filter { getenv($0.0) == nil && !MissingValue.occurs(in: $0.1) }) { first, _ in
      first
    }
    .merging(aws?.commandEnvironment ?? [:]) { $1 }.merging(options.project.environment) { $1 }
    let context: BuildContext = BuildContext(root: BuildFiles.absolute("."), sessionFolder: options.dataFolder, progress: report)
    publishOutputs()
    for text in options.setupCommands { SetupCommand(text, variables: variables).run(in: context) }
  }

  private func publishOutputs() {
    aws?.server.set("outputs", .object(stacks.map { JSONMember($0.settings.name, JSONValue(texts: $0.knownOutputs)) }))
  }
}
