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
  private let options: DevOptions
  private let resources: LocalResources?
  private let report: (String) -> Void
  private var builtRecipes: [BuildRecipe] = []
  private var fillsParameters: Bool = false
  private var hasRunSetup: Bool = false
  /// Of the files from which `stacks` got their settings.
  private var fingerprints: [String] = []

  init(_ options: DevOptions, aws: LocalAWS?, report: @escaping (String) -> Void) {
    (self.options, self.aws, self.report) = (options, aws, report)
    resources = aws.flatMap { $0.target.createsResources ? LocalResources($0) : nil }
  }

  var files: [String] { stacks.flatMap(\.definition.files) + (stacks.map(\.sam.file) + [options.project.variablesFile]).compactMap { $0 } }

  /// A key for each usage plan. It is an additional one, so that no key of the template or of the user is printed.
  var keys: [(plan: String, value: String)] {
    stacks.flatMap { stack in
      stack.definition.plans.compactMap { plan in stack.settings.values[plan.name + ".Key"].map { (plan.name, $0) } }
    }
  }

  /// Reads the templates again. The server is called only if one of `files` has changed.
  func read(_ templates: [String]) throws {
    var current: [String] { templates + [String(aws?.server.hasFailed == true)] + files.map { BuildFiles.fingerprint($0) } }
    guard current != fingerprints else { return try build() }
    (stacks, outcomes, warnings, fingerprints) = ([], [], [], [])
    var overrides: VariableOverrides = try VariableOverrides(file: options.project.variablesFile)
    for file in templates { stacks.append(try ProjectStack(file, options: options.project, takenNames: stacks.map(\.settings.name))) }
    let before: [String] = current
    try distributeOptions()
    // The node refuses such an edit, so it must not change any resource.
    guard !hasErrors else { return }
    try build()
    let unresolved: [ProjectStack] = stacks
    fillsParameters = options.isLoopback && resources != nil
    try resolve()
    if hasErrors {
      // The template may not accept a placeholder. Without it, only the routes that need the parameter fail.
      (stacks, warnings, fillsParameters) = (unresolved, [], false)
      try resolve()
    }
    if !hasRunSetup, !options.setupCommands.isEmpty {
      runSetup()
      try resolve()
    }
    if stacks.flatMap(\.definition.recipes) != builtRecipes { try build() }
    for index in stacks.indices { try setEnvironments(of: &stacks[index], overrides: &overrides) }
    var seen: Set<String> = []
    warnings = (stacks.flatMap(\.sam.warnings) + warnings + outcomes.compactMap(\.warning) + overrides.warnings).filter {
      seen.insert($0).inserted
    }
    fingerprints = before
  }

  private func build() throws(DefinitionFileFault) {
    let builder: ProjectBuilder = ProjectBuilder(sessionFolder: options.dataFolder, progress: report)
    builtRecipes = stacks.flatMap(\.definition.recipes)
    builds = stacks.map { builder.build($0.definition.recipes, stack: $0.settings.name) }
    for index in stacks.indices {
      stacks[index].settings.build = builds[index].folder
      try stacks[index].expand()
    }
  }

  private var hasErrors: Bool { stacks.contains { $0.definition.findings.contains { $0.kind == .error } } }

  /// An option goes to the stacks that declare its name. If none does, the first reports it.
  private func distributeOptions() throws(DefinitionFileFault) {
    for (index, stack) in stacks.enumerated() {
      func belongs(_ name: String) -> Bool { stack.declares(name) || (index == 0 && !stacks.contains { $0.declares(name) }) }
      var settings: Configuration.Stack = stack.settings
      settings.parameters = settings.parameters.filter { belongs($0.key) }
      settings.functions = settings.functions.filter { belongs($0.key) }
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
    var local: LocalValues = LocalValues(stack, replacing: options.isLoopback ? ["env:"] : [])
    defer { warnings += local.warnings(for: "resources") { $0.hasPrefix("env:") } }
    var values: [(String, String)] = []
    for var entry in stack.inventory.resources where entry.functionName == nil {
      entry.properties = local.filling(entry.properties)
      guard let resource = DataResource(entry, stack: stack.settings.name, givenName: options.project.values[entry.logicalID]) else {
        continue
      }
      let outcome: LocalResources.Outcome = resources.apply(resource)
      outcomes.append(outcome)
      values += outcome.values
    }
    return values
  }

  private func supply(_ stack: ProjectStack, asksServer: Bool) -> [(String, String)] {
    let offers: [StackOffers] = stacks.map(\.offers)
    let local: LocalValues = LocalValues(stack)
    var values: [(String, String)] = []
    for (name, source) in stack.needs.sorted(by: <) where stack.settings.values[name] == nil {
      let own: Int? = stacks.firstIndex { $0.settings.name == stack.settings.name }
      if !stack.declares(source), let offer = StackOffers.find(source, among: offers, for: own).first {
        var provider: LocalValues = LocalValues(stacks[offer.index])
        if let value = provider.filling(.string(offer.value)).stringValue, !MissingValue.occurs(in: value) { values.append((name, value)) }
      } else if fillsParameters, let value = LocalValues.deploymentSetting(name, region: options.project.region) {
        warnings.append("\(Shown.text(name)) has no value, so it is \"\(value)\"; set it with --value")
        values.append((name, value))
      } else if isAPIKey(name, of: stack) {
        values.append((name, options.apiKey(named: "\(stack.settings.name) \(name)")))
      } else if aws?.assumesAnyRole == true, let value = stack.inventory.derivedValues[name] {
        values.append((name, value))
      } else if fillsParameters, let value = local.value(ofParameter: name) {
        warnings.append("the parameter \(Shown.text(name)) has no value, so it is \"\(Shown.text(value))\"; set it with --parameter")
        values.append((name, value))
      } else if asksServer, let value = resources?.lookUp(source) {
        values.append((name, value))
      }
    }
    if options.isLoopback { values += stack.definition.firewall.waivers.map { ($0, "ignore") } }
    return values + stack.definition.plans.map { ($0.name + ".Key", options.apiKey(named: "\(stack.settings.name) \($0.name)")) }
  }

  private func isAPIKey(_ name: String, of stack: ProjectStack) -> Bool {
    guard let entry = stack.inventory.resources.first(where: { $0.logicalID + ".Value" == name }) else {
      return name.hasSuffix("ApiKey.Value")
    }
    return entry.type == "AWS::ApiGateway::ApiKey"
  }

  private func setEnvironments(of stack: inout ProjectStack, overrides: inout VariableOverrides) throws(DefinitionFileFault) {
    // By now, neither a template nor the server has these.
    let stored: [String] = aws?.server.hasFailed == false ? ["ssm:", "ssm-secure:", "secretsmanager:"] : []
    var local: LocalValues = LocalValues(stack, replacing: ["env:"] + stored)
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
        let value: JSONValue = resources != nil && options.isLoopback ? local.filling(variable.value) : variable.value
        function.environment[variable.name] = value.stringValue
        if value != variable.value { changes[variable.name] = value.stringValue }
      }
      function.environment.merge(changes) { $1 }
      changes.merge(aws?.environment(for: function) ?? [:]) { $1 }
      stack.settings.values[key] = JSONValue(texts: changes).text()
    }
    warnings += local.warnings(for: "functions")
    try stack.expand()
  }

  /// The commands also get the functions' variables, which hold the names of the resources.
  private func runSetup() {
    hasRunSetup = true
    // The serving process leaves Ctrl-C to the master, whose request to stop it would read only after the commands.
    signal(SIGINT) { _ in _exit(0) }
    defer { signal(SIGINT, SIG_IGN) }
    let declared: [(String, String)] = stacks.flatMap(\.definition.functions).flatMap(\.definition.environment).map { ($0.key, $0.value) }
    let variables: [String: String] = Dictionary(declared.filter { getenv($0.0) == nil && !MissingValue.occurs(in: $0.1) }) { first, _ in
      first
    }
    .merging(aws?.commandEnvironment ?? [:]) { $1 }.merging(options.project.environment) { $1 }
    for text in options.setupCommands {
      let command: ExternalCommand = ExternalCommand(["/bin/sh", "-c", text], adding: variables)
      report("$ \(command)")
      do throws(FunctionError) { try command.run { report("  " + $0) } } catch { report("warning: the set-up command failed: \(error)") }
    }
  }
}
