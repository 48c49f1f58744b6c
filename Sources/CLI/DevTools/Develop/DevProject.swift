// Reads the file that `tidegate dev` serves, and generates the node's configuration for it.
import APIModel
import Builds
import CloudFormation
import Config
import Foundation
import Gateway
import Node
import Proxy
import Runtime

/// One reading of the user's template or document.
struct DevProject {
  /// What the configuration is called in messages.
  static let configurationName: String = "tidegate dev"

  /// The files and code folders that the project consists of. It is filled as far as reading got.
  private(set) var paths: [String] = []
  /// Missing values and unsupported features. The routes that need them answer 501.
  private(set) var notices: [String] = []
  /// By the name of a missing value: the mistake in a template that leaves it undefined. No option can supply such a value.
  private(set) var mistakes: [String: String] = [:]
  private(set) var serviceResources: [ServiceResource] = []
  /// What was skipped in the siblings that have only data resources. The node does not get those templates, so it cannot report this.
  private(set) var skippedInDataStacks: [TemplateFinding] = []
  private(set) var faults: [String] = []
  private(set) var configuration: JSONValue = .null
  /// The ids of the local user pools, by logical id.
  private(set) var pools: [String: String] = [:]
  /// The attributes that each of those pools requires, by its issuer.
  private(set) var requiredAttributes: [String: [String]] = [:]
  /// The ids of the APIs whose methods require a key, but for which the project declares no usage plan. They get the plan `dev`.
  private(set) var apisWithoutPlan: [String] = []

  /// The ids of the APIs, in the order of their ports. An API that several stacks share has a port for each.
  private(set) var apis: [String] = []
  /// The same, with the `separateID` of added routes, so that they keep their port when they join or leave their API.
  private(set) var portOwners: [String] = []
  /// The REST and HTTP APIs, by id.
  private(set) var definitions: [String: APIDefinition] = [:]

  /// - Parameter earlier: the previous `portOwners`. They keep their order, so that adding an API moves none to another port.
  init(_ given: DevOptions, reader: ProjectStacks, adminToken: String, earlier: [String]) {
    var options: DevOptions = given
    let context: BuildContext = options.frameworkContext
    var generatorInputs: [String] = []
    defer { paths += generatorInputs }
    defer { paths += options.siblings + reader.files + reader.builds.flatMap(\.inputs) + context.watchedPaths }
    do {
      var generated: [GeneratedProject] = []
      for framework in options.frameworks {
        let own: BuildContext = options.frameworkContext
        defer { generatorInputs += own.watchedPaths }
        generated.append(try framework.generate(in: own, aws: reader.aws?.commandEnvironment ?? [:]))
      }
      if !generated.isEmpty { options.use(generated) }
      if let composeFile = options.services.first?.composeFile { try options.readServices(of: composeFile, in: context) }
      notices = generated.flatMap(\.notices)
      paths = [options.file ?? ""]
      let file: String = try TemplateFile.locate(options.file ?? "")
      paths = [file]
      let files: [String] = [file] + options.siblings
      try options.project.evaluatePrograms(files, in: context)
      notices += context.notices.filter { !given.printedComposeWarnings.contains($0) }
      let root: JSONValue = try options.project.document(file).root
      guard root["listeners"] == nil else {
        throw DefinitionFileFault(file: file, position: nil, reason: "is a node's configuration; serve it with `tidegate run --config`")
      }
      let isTemplate: Bool = StackDefinition.isTemplate(root)
      let usesSAM: Bool = root[at: "Resources"].members.contains { $0.value[text: "Type"]?.hasPrefix("AWS::Serverless::") == true }
      if usesSAM, generated.isEmpty, !root[at: "Transform"].text().contains(#""AWS::Serverless-2016-10-31""#) {
        notices.append("warning: \(file) has SAM's resource types; add `Transform: AWS::Serverless-2016-10-31` before you deploy")
      }
      try reader.read((isTemplate ? [file] : []) + options.siblings, newer: options)
      let documents: [Served] = isTemplate ? [] : [try document(file, options)]
      var seen: Set<String> = Set(notices)
      notices += reader.warnings.map { "warning: \($0)" } + reader.builds.flatMap(\.notices).filter { seen.insert($0).inserted }
      if reader.aws?.server.hasFailed == true { noteAbsentResources(reader) }
      let stacks: [Served] = reader.stacks.compactMap {
        stack($0, isMain: $0.settings.template == file && !reader.stacks.contains(where: \.isServed))
      }
      if reader.aws?.target.createsResources == true {
        skippedInDataStacks = reader.stacks.filter { !$0.isServed }.flatMap(\.definition.findings).filter(DevProject.namesUsefulResources)
      }
      let stages: [String] = reader.stacks.flatMap(\.definition.apis).flatMap { $0.stages.map(\.name) }
      if isTemplate, let stage = options.stage, !stages.contains(stage), !stages.isEmpty {
        faults.append("--stage \(Shown.text(stage)): no API of \(file) has this stage; the stages are \(stages.joined(separator: ", "))")
      }
      for api in reader.stacks.flatMap(\.definition.apis) where api.kind == .rest || api.kind == .http {
        definitions[api.id] = DefinitionFile.imported(api.document, api.kind == .rest ? .rest : .http, .ignore).definition
      }
      findAPIsWithoutPlan(in: reader.stacks.map(\.definition))
      let served: [String] = (documents + stacks).flatMap(\.apis)
      portOwners = earlier.filter(served.contains) + served.filter { !earlier.contains($0) }
      let added: [AddedRoutes] = reader.stacks.flatMap(\.definition.addedRoutes)
      apis = portOwners.map { id in added.first { $0.separateID == id }?.api ?? id }
      if Int(options.firstAddress.port) + apis.count - 1 > UInt16.max {
        notices.append("warning: each of the \(apis.count) APIs needs a port, and 65535 is the last; pass a lower one with --listen")
      }
      notices += addressWarnings(reader, options)
      notices += options.project.warningsAboutValues(in: reader.stacks.map(\.definition)) { name in
        let isComposeVariable: Bool = !options.services.isEmpty && name.contains(":")
        return !isTemplate || isComposeVariable || options.frameworks.contains { $0.reads(name) }
      }
      reader.aws?.server.set("variable_digests", variableDigests(reader))
      configuration = node(options, apis: apis, adminToken: adminToken).setting("functions", functions(options, aws: reader.aws))
        .setting("apis", .array(documents.map(\.entry))).setting("stacks", .array(stacks.map { withLocalURLs($0.entry, options) }))
        .setting("aws", reader.aws?.configuration).setting("issuers", issuers(reader))
      if !apisWithoutPlan.isEmpty {
        configuration[at: "usage_plans"] = ["dev": ["apis": .array(apisWithoutPlan.map { .string($0) })]]
        configuration[at: "api_keys"] = ["dev": ["value": .string(options.apiKey(named: "dev")), "plans": ["dev"]]]
      }
    } catch { faults.append("\(error)") }
  }

  /// No value can replace a resource that the local server should have created.
  private mutating func noteAbsentResources(_ reader: ProjectStacks) {
    let needed: Set<Substring> = Set(reader.stacks.flatMap(\.missingNames).map { name in name.prefix { $0 != "." } })
    for resource in reader.outcomes.filter(\.attributes.isEmpty).map(\.resource) where needed.contains(resource.logicalID[...]) {
      notices.append(
        "warning: the \(resource.label) \(Shown.text(resource.logicalID)) is not created: "
          + "the local AWS server did not start; follow the warning about that, and restart")
    }
  }

  /// Whether a finding lists skipped resources that code could miss. A role serves another stack's functions without being created.
  private static func namesUsefulResources(_ finding: TemplateFinding) -> Bool {
    finding.listsSkippedResources && !["skipped AWS::IAM::", "skipped AWS::CDK::"].contains(where: finding.message.hasPrefix)
  }

  private static func needsKey(_ definition: APIDefinition?) -> Bool {
    (definition?.resources ?? []).flatMap(\.methods).contains(where: \.operation.apiKeyRequired)
  }

  private mutating func findAPIsWithoutPlan(in stacks: [StackDefinition]) {
    let covered: Set<String> = Set(stacks.flatMap(\.plans).flatMap(\.stages).map(\.api))
    for api in stacks.flatMap(\.apis) where api.kind == .rest && !covered.contains(api.id) {
      guard DevProject.needsKey(definitions[api.id]) else { continue }
      apisWithoutPlan.append(api.id)
      notices.append("warning: \(Shown.text(api.logicalID)) needs a usage plan for its API keys, so `dev` adds one; add yours to deploy")
    }
  }

  /// An entry of `stacks` or `apis`, and the ids of its APIs.
  private typealias Served = (entry: JSONValue, apis: [String])

  /// Nil for a sibling that has only data resources.
  private mutating func stack(_ stack: ProjectStack, isMain: Bool) -> Served? {
    let settings: Configuration.Stack = stack.settings
    serviceResources += stack.definition.serviceResources
    guard isMain || stack.isServed || stack.definition.findings.contains(where: { $0.kind == .error }) else { return nil }
    for function in stack.definition.functions.map(\.definition) {
      for case .path(let path) in (function.code.map { [$0] } ?? []) + function.layers { paths.append(path) }
    }
    faults += stack.errorsUnseenByNode
    mistakes.merge(stack.inventory.mistakes) { $1 }
    for finding in stack.definition.findings {
      if case .missing(let name, _) = finding.kind, let warning = warning(aboutInvalidResourceOf: name) {
        mistakes[name] = warning
      } else if case .missing(let name, _) = finding.kind, let bucket = UndeclaredResources.invalidBucket(ofQueue: name, in: stack) {
        notices.append(
          "warning: a trigger is not started, because \"\(Shown.text(bucket))\" is not a valid bucket name; "
            + "change it to one such as my-bucket")
      } else if let notice = DevProject.notice(finding) {
        notices.append(notice + RefusalAdvice.exampleIssuer(for: finding, in: stack))
      }
    }
    for domain in stack.definition.domains where domain.trustStore != nil {
      notices.append("warning: the domain \(Shown.text(domain.name)) has mutual TLS, but the local ports ask for no certificate")
    }
    if stack.inventory.withholdsTriggers {
      notices.append("warning: no trigger of \(settings.name) is started, because it would consume the events at AWS")
    }
    let functions: [JSONMember] = settings.functions.sorted { $0.key < $1.key }.map { id, function in
      let entry: JSONValue = JSONValue.object([]).setting("code", function.code.map { .string($0) })
      return JSONMember(id, entry.setting("command", function.command.map { .array($0.map { .string($0) }) }))
    }
    if stack.inventory.resources.contains(where: \.logicalID.isEmpty) {
      notices.append("warning: a resource in \(BuildFiles.shown(settings.template)) has an empty logical id; name it before you deploy")
    }
    let values: [String: String] = settings.values.filter { !$0.key.isEmpty }
    let entry: JSONValue = [
      "template": .string(settings.template), "name": .string(settings.name), "parameters": JSONValue(texts: settings.parameters),
      "values": JSONValue(texts: values), "functions": .object(functions), "triggers": .bool(settings.startsTriggers),
    ]
    return (entry.setting("build", settings.build.map { .string($0) }), stack.listenerAPIs)
  }

  /// - Parameter value: such as `Orders` or `Orders.Arn`.
  private func warning(aboutInvalidResourceOf value: String) -> String? {
    let id: Substring = value.prefix { $0 != "." }
    return notices.first { $0.contains(" \(id) is not created: ") }
  }

  /// Replaces the function URLs in a stack's variables with their local addresses.
  private func withLocalURLs(_ entry: JSONValue, _ options: DevOptions) -> JSONValue {
    let values: [JSONMember] = entry[at: "values"].members.map { member in
      guard member.name.hasSuffix(".Environment"), var text = member.value.stringValue else { return member }
      for (index, api) in apis.enumerated() {
        let url: String = "https://\(api).lambda-url.\(options.project.region).on.aws"
        text = text.replacingOccurrences(of: url, with: "http://" + options.localAddress(ofAPI: index))
      }
      return JSONMember(member.name, .string(text))
    }
    return entry.setting("values", .object(values))
  }

  /// These show the table that a key in the code belongs to. The values themselves may be secrets.
  private func variableDigests(_ reader: ProjectStacks) -> JSONValue {
    let variables = reader.stacks.flatMap(\.definition.functions).flatMap(\.definition.environment)
    let digests: [(String, Set<String>)] = variables.map { ($0.key, [SHA256Hasher().digest($0.value).description]) }
    return .object(Dictionary(digests) { $0.union($1) }.map { JSONMember($0.key, .array($0.value.map { .string($0) })) })
  }

  /// For the variables with a served API's host at AWS, in the functions whose connections `LocalAWS` does not redirect.
  private func addressWarnings(_ reader: ProjectStacks, _ options: DevOptions) -> [String] {
    let functions: [FunctionDefinition] = reader.stacks.flatMap(\.definition.functions).map(\.definition).filter {
      reader.aws == nil || ![.python, .node, .go, .custom].contains(LambdaRuntime($0.runtime)?.family)
    }
    // The node replaces the hosts of these.
    let sockets: [String] = reader.stacks.flatMap(\.definition.apis).filter { $0.kind == .websocket }.map(\.id)
    return apis.enumerated().filter { !sockets.contains($0.element) }.flatMap { index, api -> [String] in
      let names: [String] = functions.flatMap(\.environment).filter { $0.value.contains(api + ".execute-api.") }.map { Shown.text($0.key) }
      return Set(names).sorted().map {
        "warning: the variable \($0) has the API's address at amazonaws.com, which does not lead here; "
          + "pass `--env \($0)=http://\(options.localAddress(ofAPI: index))/...` with the path from the list of routes"
      }
    }
  }

  /// Makes authorizers fetch the keys of local user pools from the local server.
  private mutating func issuers(_ reader: ProjectStacks) -> JSONValue {
    var members: [JSONMember] = []
    for outcome in reader.outcomes {
      guard let issuer = outcome.attributes["ProviderURL"], let id = outcome.attributes["Ref"], let aws = reader.aws else { continue }
      pools[outcome.resource.logicalID] = id
      requiredAttributes[issuer] = outcome.resource.requiredAttributes
      members.append(JSONMember(issuer, ["address": .string("\(aws.server.plain.url)/\(id)")]))
    }
    return .object(members)
  }

  private mutating func document(_ file: String, _ options: DevOptions) throws(DefinitionFileFault) -> Served {
    var inputs = TemplateInputs(stackName: "dev")
    (inputs.region, inputs.values) = (options.project.region, options.project.values)
    inputs.addFunctionNames(options.functions.keys)
    let loaded: LoadedDocument = try DefinitionFile.loadForServing(file, inputs: inputs)
    paths += loaded.files
    notices = loaded.findings.compactMap(DevProject.notice)
    let flavour: APISettings.Flavour? = options.flavour.flatMap(APISettings.Flavour.init)
    let definition: APIDefinition? = DefinitionFile.imported(loaded.document, bytes: [], flavour, .ignore).imported.definition
    definitions["dev"] = definition
    let isHTTP: Bool = definition?.kind == .http
    if DevProject.needsKey(definition) { apisWithoutPlan.append("dev") }
    let stage = JSONMember(options.stage ?? (isHTTP ? "$default" : "dev"), ["variables": JSONValue(texts: options.variables)])
    let entry: JSONValue = [
      "openapi": .string(file), "id": "dev", "values": JSONValue(texts: options.project.values), "stages": .object([stage]),
    ]
    return (entry.setting("protocol", options.flavour.map { .string($0) }), ["dev"])
  }

  /// The functions of `--function NAME=FOLDER/MODULE.HANDLER`. The module's file extension tells the runtime.
  private mutating func functions(_ options: DevOptions, aws: LocalAWS?) -> JSONValue {
    var members: [JSONMember] = []
    for (name, place) in options.functions.sorted(by: { $0.key < $1.key }) {
      let slash: String.Index? = place.lastIndex(of: "/")
      let folder: String = slash.map { String(place[...$0]) } ?? "./"
      let handler = String(slash.map { place[$0...].dropFirst() } ?? place[...])
      let module: String = folder + handler.prefix { $0 != "." }
      let runtimes: [(suffix: String, runtime: String)] = [(".js", "nodejs"), (".mjs", "nodejs"), (".cjs", "nodejs"), (".py", "python3")]
      paths.append(folder)
      guard let runtime = runtimes.first(where: { access(module + $0.suffix, F_OK) == 0 })?.runtime else {
        faults.append("--function \(Shown.text(name)): found no \(Shown.text(module)).js, .mjs, .cjs or .py; write FOLDER/MODULE.HANDLER")
        continue
      }
      var function: FunctionDefinition = FunctionDefinition(name: name)
      (function.runtime, function.environment) = (runtime, options.project.environment)
      var variables: [String: String] =
        aws?.environment(for: function) ?? RedirectHooks.hintVariables(in: RedirectHooks.folder(of: options))
      // Such a function has no role, and so no keys of its own.
      if aws?.target == .local { variables.merge(LocalAWS.testKeys) { $1 } }
      let entry: JSONValue = [
        "runtime": .string(runtime), "code": .string(folder), "handler": .string(handler), "timeout": "30s", "memory": "1GiB",
        "environment": JSONValue(texts: variables),
      ]
      members.append(JSONMember(name, entry))
    }
    return .object(members)
  }

  private func node(_ options: DevOptions, apis: [String], adminToken: String) -> JSONValue {
    let first: HostPort = options.firstAddress
    var listeners: [JSONValue] = apis.enumerated().map { index, api in
      ["address": .string(HostPort(host: first.host, port: first.port &+ UInt16(clamping: index)).description), "api": .string(api)]
    }
    let admin: JSONValue = [
      "listen": .string("127.0.0.1:\(options.adminPort)"), "token": .string(adminToken), "access_keys": ["dev": .string(adminToken)],
      "deployers": ["dev"], "permissions": ["dev": ["functions": ["*"]]],
    ]
    // Only the Lambda API can call the functions then. A node needs a listener all the same.
    if apis.isEmpty { listeners = [["address": .string(first.description)]] }
    return [
      "node": ["name": "dev", "data": .string(options.dataFolder), "workers": 1, "drain": "2s"], "listeners": .array(listeners),
      "admin": admin, "function_host": ["isolation": "none"],
      "execute_api": ["region": .string(options.project.region)], "log": ["level": "error"],
      "iam": ["users": users(region: options.project.region)],
    ]
  }

  /// The key `cognito` signs as a user of an identity pool.
  private func users(region: String) -> JSONValue {
    func user(key: JSONValue) -> JSONValue { ["policies": ["AdministratorAccess"], "access_keys": [["id": key, "secret": "test"]]] }
    let stem: String = region + ":00000000-0000-4000-8000-00000000000"
    let tags: JSONValue = ["cognito:identity-pool-id": .string(stem + "0"), "cognito:identity-id": .string(stem + "1")]
    return ["dev": user(key: "test"), "cognito": user(key: "cognito").setting("tags", tags)]
  }

  /// A finding that does not stop `tidegate dev`, with the option that resolves it.
  static func notice(_ finding: TemplateFinding) -> String? {
    let shown: String = RefusalAdvice.usingOptions(finding.commandLineDescription)
    switch finding.kind {
    case .warning: return nil
    case .error: return finding.sparesRoutes ? "warning: \(shown); the routes run without that part, but correct it before you deploy" : nil
    case .unsupported: return "not supported: \(shown)"
    case .missing: return "missing: \(shown)"
    }
  }
}
