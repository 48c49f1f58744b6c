// The state of `tidegate dev` in the serving process: it supplies the configuration and prints what is served.
import APIModel
import Builds
import CloudFormation
import Config
import Foundation
import Functions
import Gateway
import Logs
import Node
import Proxy
import Runtime

/// Confined to the main thread.
final class DevSession: DevelopmentSession {
  private let options: DevOptions
  private let watcher: ProjectWatcher
  private let output: FunctionLog
  private let authorizers: AuthorizerService
  private let tokens: TestTokenIssuer
  private let adminToken: String = (0..<2).map { _ in String(UInt64.random(in: (1 << 60)...(.max)), radix: 36) }.joined()
  private let reader: ProjectStacks
  private let resources: DevData
  var data: any DevelopmentData { resources }
  var failedInstallations: [FailedInstallation] { reader.builds.compactMap(\.failedInstallation) }
  private let lambda: LambdaRelay
  private let debugger: FunctionDebugger
  /// The last reading without errors.
  private var project: DevProject?
  private var apis: [String] { project?.apis ?? [] }
  /// What was printed last, so that an edit to code does not print all routes again.
  private var summary: [String] = []
  private var lastFaults: [String] = []
  private let loading: DispatchQueue = DispatchQueue(label: "custom resources")
  /// The custom resources that were started last, so that an edit to code does not repeat one that has failed.
  private var loaded: [JSONValue] = []

  init(
    _ options: DevOptions, aws: LocalAWS?, debugger: FunctionDebugger, output: FunctionLog, authorizers: AuthorizerService,
    reload: @escaping @Sendable () -> Void
  ) {
    (self.authorizers, tokens) = (authorizers, TestTokenIssuer(service: authorizers, server: aws?.server))
    reader = ProjectStacks(options, aws: aws, report: DevCommand.report)
    resources = DevData(aws)
    lambda = LambdaRelay(adminPort: options.adminPort, secret: adminToken, region: options.project.region)
    self.options = options
    self.output = output
    self.debugger = debugger
    watcher = ProjectWatcher(top: BuildFiles.repository(of: options.startFolder) ?? options.startFolder, reload: reload)
  }

  /// Reads the project, starts to watch its files, and returns the configuration that serves it.
  func configuration() throws(CompileFault) -> [UInt8] {
    followStartFolder()
    let project = DevProject(options, reader: reader, adminToken: adminToken, earlier: self.project?.portOwners ?? [])
    watcher.watch(project.paths)
    guard project.faults.isEmpty else { throw CompileFault(faults: project.faults) }
    if let wanted = options.debugged { debugger.select(function: try name(ofDebugged: wanted)) }
    self.project = project
    return Array(project.configuration.literalConfigurationText.utf8)
  }

  /// The user may replace the project's folder, for example with a new clone. This process would stay in the old one.
  private func followStartFolder() {
    watcher.watchReplacement(of: options.startFolder)
    _ = chdir(options.startFolder)
  }

  private func name(ofDebugged wanted: String) throws(CompileFault) -> String {
    if options.functions[wanted] != nil { return wanted }
    let functions: [StackDefinition.Function] = reader.stacks.flatMap(\.definition.functions)
    if let match = functions.first(where: { $0.definition.name == wanted }) ?? functions.first(where: { $0.logicalID == wanted }) {
      return match.definition.name
    }
    let names: [String] = Dictionary(grouping: functions, by: \.logicalID).flatMap { $1.count == 1 ? [$0] : $1.map(\.definition.name) }
    let known: String = Set(names + options.functions.keys).sorted().joined(separator: ", ")
    throw CompileFault(faults: ["--debug: there is no function \(Shown.text(wanted))" + (known.isEmpty ? "" : "; choose one of \(known)")])
  }

  /// Several templates can have a function with the logical id that `--debug` names.
  private var debuggingWarnings: [String] {
    let functions: [StackDefinition.Function] = reader.stacks.flatMap(\.definition.functions)
    let names: [String] = functions.filter { $0.logicalID == options.debugged }.map(\.definition.name)
    guard names.count > 1, !functions.contains(where: { $0.definition.name == options.debugged }) else { return [] }
    let others: String = names.dropFirst().map { Shown.text($0) }.joined(separator: " or ")
    return ["warning: --debug applies to \(Shown.text(names[0])); for another function with that logical id, pass \(others)"]
  }

  func beginReload() -> () -> Void {
    let edits: UInt64 = watcher.beginReload()
    return { [watcher, output] in
      guard let name = watcher.endReload(edits) else { return }
      output.write(
        "warning: \(Shown.text(name)) keeps changing while the project is built, so the next build waits for a request or an edit; "
          + "if the build writes that file, write it only when its content changes, or outside the project")
    }
  }

  /// The snapshot with its application wrapped in a `DevApplication`.
  func wrapping(_ snapshot: Snapshot, of compiled: CompiledConfiguration) -> Snapshot {
    tokens.serve(compiled.deployments.apis.flatMap(\.stages).map(\.plan), of: project)
    reader.aws?.server.set("apis", .object(apis.enumerated().map { JSONMember($1, .string("http://" + options.localAddress(ofAPI: $0))) }))
    if let project { RunningDev(options).store(project.configuration) }
    // An edit to an authorizer's code must apply to the next request.
    authorizers.dropResults()
    let stages: [StagePlan] = compiled.deployments.apis.flatMap(\.stages).map(\.plan)
    let gate = DevGate(options, stages: compiled.configuration.listeners.map { each in stages.filter { $0.identity.apiID == each.api } })
    let basePaths: [[String: String]] = compiled.deployments.apis.map { compiled.deployments.basePaths(of: $0, rootStage: options.stage) }
    let advice: RefusalAdvice = RefusalAdvice(
      region: options.project.region, operations: stages.flatMap(\.operations),
      stages: stages.filter { $0.kind == .rest }.map(\.identity.stage).filter { $0 != options.stage }, notices: project?.notices ?? [],
      mistakes: project?.mistakes ?? [:],
      basePaths: basePaths.count == 1 ? basePaths[0] : [:], addressParameters: reader.stacks.flatMap(\.addressParameters),
      policyWarnings: Set(stages.flatMap(\.restrictions.policyWarnings)).sorted(),
      definitions: project?.definitions ?? [:], reworded: options.rewording)
    return Snapshot(
      application: DevApplication(
        snapshot.application, gate: gate, watcher: watcher, log: output, tokens: tokens, lambda: lambda, advice: advice),
      upstreams: snapshot.upstreams,
      listeners: snapshot.listeners, limits: snapshot.limits, forwarding: snapshot.forwarding, revision: snapshot.revision)
  }

  func reportServing(_ compiled: CompiledConfiguration) {
    let custom: CustomResources = CustomResources(reader, values: options.project.values, hasSetup: !options.setupCommands.isEmpty)
    resources.use(reader.outcomes, custom: custom)
    let isStart: Bool = summary.isEmpty
    defer { load(custom, isStart: isStart) }
    let services = ServiceListing(
      declared: project?.serviceResources ?? [], directory: compiled.deployments.services, region: options.project.region)
    let addsPlan: Bool = project?.apisWithoutPlan.isEmpty == false
    // The key of a plan without stages opens nothing, and would be mistaken for that of the added plan.
    var keys: [String] = reader.keys.filter { !addsPlan || !$0.plan.stages.isEmpty }.map {
      "Usage plan \($0.plan.name): x-api-key: \($0.value)"
    }
    if addsPlan { keys.append("Usage plan dev: x-api-key: \(options.apiKey(named: "dev"))") }
    let sections: [[String]] = [
      warnings(compiled), custom.warnings + debuggingWarnings, project?.notices ?? [], routes(compiled), functions(compiled),
      schedules(compiled),
      keys.isEmpty ? [] : [""] + keys,
      services.lines(compiled.deployments.apis, local: reader),
      poolUsers(compiled.deployments.apis.flatMap(\.stages).map(\.plan)),
    ]
    let lines: [String] = RepeatedWarnings.merged(sections.joined().map(options.rewording))
    defer { (summary, lastFaults) = (lines, []) }
    if lines == summary {
      if !lastFaults.isEmpty { output.write("The errors are fixed; serving the current files.") }
      return
    }
    for line in lines + [""] { output.write(line) }
    guard isStart else { return }
    RunningDev(options).publish()
    output.write("Web page: http://127.0.0.1:\(options.adminPort)/ui?view=requests#token=\(adminToken)")
    for (index, api) in apis.enumerated() where compiled.listedAPIs.contains(api) && apis.firstIndex(of: api) == index {
      output.write("Portal: http://\(options.localAddress(ofAPI: index))\(DevelopmentMode.portalPath)")
    }
  }

  private func load(_ custom: CustomResources, isStart: Bool) {
    guard isStart || custom.requests != loaded else { return }
    loaded = custom.requests
    loading.async { [output, reworded = options.rewording] in
      custom.run { output.write(reworded($0)) }
      if isStart { output.write("Ready. Edits apply to the next request. Press Ctrl-C to stop.") }
    }
  }

  var inputWarnings: [String] {
    var seen: Set<String> = Set(summary)
    let warnings: [String] = reader.stacks.flatMap(\.sam.warnings) + reader.warnings
    return warnings.map { options.rewording("warning: " + $0) }.filter { seen.insert($0).inserted }
  }

  func reportRefused(_ faults: [String]) {
    guard faults != lastFaults else { return }
    lastFaults = faults
    for warning in inputWarnings { output.write(warning) }
    for fault in faults { output.write("error: \(addingSteps(to: fault))") }
    output.write("The edit was not applied; still serving the previous version.")
    let sources: [String] = options.frameworks.map(\.file) + options.services.prefix(1).map(\.composeFile)
    let served: [String] = sources.isEmpty ? [options.file ?? ""] + options.siblings : sources
    if let absent = served.first(where: { !BuildFiles.exists($0) }) {
      output.write("If you meant to move or remove \(Shown.text(BuildFiles.shown(absent))), restart `tidegate dev`.")
    }
  }

  func addingSteps(to faults: String) -> String {
    RefusalAdvice.usingOptions(faults).components(separatedBy: "\n").map { line in
      let lacksStep: Bool = line.range(of: #"^[^;]+?:\d+:\d+: (?!skipped )[^;]*[^;?.]$"#, options: .regularExpression) != nil
      return lacksStep ? "\(line); \(inputStep(for: line) ?? "correct or remove that entry")" : line
    }.map(options.rewording).joined(separator: "\n")
  }

  /// The entry that an error points to may be right, and only have got the wrong input.
  private func inputStep(for fault: String) -> String? {
    let parts: [String] = fault.trimmingPrefix("tidegate: ").components(separatedBy: ":")
    guard let number = Int(parts[1]), number > 0, let text = BuildFiles.text(parts[0]) else { return nil }
    let entry: String = (text.components(separatedBy: "\n").dropFirst(number - 1).first ?? "").trimmingCharacters(in: .newlines)
    if entry.hasSuffix("null"), !options.frameworks.isEmpty { return "the project's code left it unset; pass its variable with --env" }
    if entry.contains("AWS::StackName") { return "set stack_name in [default.global.parameters] of samconfig.toml, or correct that entry" }
    let name: String? = reader.stacks.flatMap(\.inventory.parameters).map(\.name).first { entry.hasSuffix("!Ref " + $0) }
    return name.map { "pass `--parameter \(Shown.text($0))=...`, or correct that entry" }
  }

  /// The node does not know that the local server has the resources which it skips, nor who waived a web ACL.
  private func warnings(_ compiled: CompiledConfiguration) -> [String] {
    let skipped: [DeploymentWarning] = (project?.skippedInDataStacks ?? []).map(DeploymentWarning.finding)
    return (compiled.deployments.typedWarnings + skipped).compactMap { warning -> String? in
      guard case .finding(let finding) = warning else { return "warning: \(warning)" }
      let text: String = RefusalAdvice.usingOptions(finding.commandLineDescription)
      return resources.resolves(finding) ? nil : "warning: \(text)" + DevSession.step(after: finding)
    }
  }

  /// What to do about a skipped resource, if a request may need it.
  private static func step(after finding: TemplateFinding) -> String {
    if case .disabledResources = finding.topic { return "; if you need it, change the condition with --parameter or --region" }
    if finding.message.hasPrefix("the service is served in ") { return "; change that with --region" }
    if finding.message.hasPrefix("`stepFunctions` ") { return "; it needs serverless-step-functions under `plugins`" }
    guard case .unusedResources = finding.topic else { return "" }
    func isAny(_ types: String...) -> Bool { types.contains { finding.commandLineDescription.contains($0 + ",") } }
    if isAny("::DBInstance", "::DBCluster", "::CacheCluster", "::ReplicationGroup", "OpenSearchService::Domain", "Elasticsearch::Domain") {
      return "; run that server yourself, and pass its address with --env"
    }
    if finding.message.hasPrefix("skipped Custom::"), !isAny("::S3AutoDeleteObjects", "::LogRetention") {
      return "; if it loads data, do that with --setup"
    }
    if isAny("::UserPoolUser") { return "; create a user with `tidegate token --user NAME`" }
    if isAny("::GraphQLApi", "::LoadBalancer") { return "; call the functions behind it with `tidegate invoke`" }
    return isAny("ECS::Service", "EC2::Instance", "AppRunner::Service") ? "; start its program yourself" : ""
  }

  private func routes(_ compiled: CompiledConfiguration) -> [String] {
    var listed: Set<String?> = []
    return compiled.configuration.listeners.filter { listed.insert($0.api).inserted }.flatMap { listener -> [String] in
      guard let api = compiled.deployments.apis.first(where: { $0.stages[0].plan.identity.apiID == listener.api }) else { return [] }
      // Most applications route by path, and work only without a stage's prefix.
      let stages = api.stages.filter { $0.plan.identity.stage == "$default" } + api.stages.filter { $0.plan.identity.stage != "$default" }
      return stages.flatMap { stage -> [String] in
        let name: String = stage.plan.identity.stage
        let base: String = "http://\(listener.address)" + (name == "$default" || name == options.stage ? "" : "/\(name)")
        if stage.plan.webSocket != nil {
          let heading: String = "\(api.name) (WebSocket API, stage \(name)) at ws\(base.dropFirst("http".count))"
          return ["", heading]
            + stage.plan.operations.map { "  \($0.name)  \(target(of: $0))" }
        }
        let heading: String = "\(api.name) (\(stage.plan.kind == .rest ? "REST" : "HTTP") API, stage \(name))"
        let tools: [String] = stage.plan.tools.map { ["  MCP tools (\($0.routeKeys.count)): \(base)\($0.path)"] } ?? []
        let mapped: String? = compiled.deployments.basePaths(of: api, rootStage: options.stage)[name].map {
          "http://\(listener.address)/\($0)"
        }
        var table: [String] = self.table(stage.plan.operations, base: mapped ?? base) + tools
        if mapped != nil { table.append("  Without the custom domain's base path: \(base)/") }
        return ["", heading] + table
          + RefusalAdvice.tokenArguments(for: stage.plan.operations).map {
            "  Test token: tidegate token --address \(listener.address) \($0)"
          }
      }
    }
  }

  /// For a template without an API: its functions, and the command that calls one.
  private func functions(_ compiled: CompiledConfiguration) -> [String] {
    let functions: [PackagedFunction] = compiled.node.stacks.functions.map(\.value.current)
    guard apis.isEmpty, let first = functions.first else { return [] }
    let rows: [String] = functions.map {
      "  \($0.definition.name)" + ($0.blockers.isEmpty ? "" : "  cannot run: \($0.blockers.joined(separator: "; "))")
    }
    return ["", "Functions (the template has no API)"] + rows + [
      "  Call one: tidegate invoke \(first.definition.name)",
      "  With the AWS CLI: AWS_ACCESS_KEY_ID=dev AWS_SECRET_ACCESS_KEY=\(adminToken) aws lambda invoke --region \(options.project.region) "
        + "--endpoint-url http://127.0.0.1:\(options.adminPort) --function-name \(first.definition.name) out.json",
      "  For a route, give a function an `Api` event in SAM, or an `httpApi` event in serverless.yml.",
    ]
  }

  private func poolUsers(_ stages: [StagePlan]) -> [String] {
    let pools: [String: String] = project?.pools ?? [:]
    let needed: [TestToken] = TestToken.needed(by: stages.flatMap(\.operations))
    let groups: [String] = reader.outcomes.filter { $0.resource.label == "pool group" }.compactMap { $0.attributes["Ref"] }
    return pools.sorted { $0.key < $1.key }.flatMap { name, id -> [String] in
      let line: String =
        "  Token of a pool's user: tidegate token --user ada" + (pools.count > 1 ? " --pool \(ExternalCommand.quoted(name))" : "")
      let own: [TestToken] = needed.filter {
        (try? $0.claims(for: stages, now: SystemTime().wall()))?["iss"]?.stringValue?.hasSuffix(id) == true
      }
      let scoped: [String] = own.filter { !$0.scopes.isEmpty }.map { "\(line) \(RefusalAdvice.arguments(of: $0))" }
      return own.isEmpty || scoped.count < own.count ? [line] + scoped : scoped
    }
      + (groups.isEmpty ? [] : ["  Groups for its --group: \(groups.joined(separator: ", "))"])
  }

  private func schedules(_ compiled: CompiledConfiguration) -> [String] {
    let rows: [String] = compiled.node.stacks.triggers.map(\.value).compactMap { trigger in
      trigger.schedule.map { "  \(trigger.name)  \($0.expression)  \(trigger.function)" + (trigger.isEnabled ? "" : "  disabled") }
    }
    let advice: String = options.firesSchedules ? "" : " (fire one with `tidegate schedules run NAME`, or start with --schedules)"
    return rows.isEmpty ? [] : ["", "Schedules" + advice] + rows
  }

  private func target(of operation: OperationPlan) -> String {
    if let reason = operation.summary.unavailableReason {
      return "501: " + RefusalAdvice.usingOptions(reason, notices: project?.notices ?? [], mistakes: project?.mistakes ?? [:])
    }
    let checks: [String] = RefusalAdvice.protections(of: operation)
    return "\(operation.summary.integration)  [\(checks.isEmpty ? "open" : checks.joined(separator: ", "))]"
  }

  private func table(_ routes: [OperationPlan], base: String) -> [String] {
    let rows: [(method: String, url: String, target: String)] = routes.map { operation in
      let route: RouteSummary = operation.summary
      let path: String = route.path == "$default" ? "/*" : route.path
      return (route.method, base + path, target(of: operation))
    }
    let width: Int = min(rows.map(\.url.count).max() ?? 0, 70)
    func padded(_ text: String, _ width: Int) -> String { text + String(repeating: " ", count: max(0, width - text.count)) }
    return rows.isEmpty
      ? ["  no routes; resolve the warnings above, or add a method or a function's HTTP event to this API"]
      : rows.map { "  \(padded($0.method, 7)) \(padded($0.url, width))  \($0.target)" }
  }
}
