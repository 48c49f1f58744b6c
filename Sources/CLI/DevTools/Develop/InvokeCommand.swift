// `tidegate invoke`: calls one function with one event, in a running `tidegate dev` or without a node.
import APIModel
import AWSWire
import Builds
import Catalog
import CloudFormation
import Commands
import Config
import Foundation
import Functions
import Gateway
import Node
import Runtime

public struct InvokeCommand {
  /// The function's name or logical id.
  public var name: String
  /// At most one of `configuration` and `template` is set. Without either, the current folder is searched.
  public var configuration: String?
  public var template: String?
  /// The event as JSON, or the file that holds it (`-` for standard input). Without either, the event is `{}`.
  public var payload: String?
  public var eventFile: String?
  public var tenantID: String?
  public var debugs: Bool = false
  public var debugPort: UInt16?
  public var project: ProjectOptions = ProjectOptions()

  public init(name: String) { self.name = name }

  private enum Target {
    case local(FunctionDefinition, blockers: [String])
    case remote(FunctionReference)
  }

  /// The functions that can be called, and the region and account that they believe they run in.
  private struct Catalog {
    var targets: [(names: [String], target: Target)] = []
    var region: String
    var account: String
    var aws: LocalAWS?
    /// The last of the `names` of each function that a program such as `serverless.ts` declares.
    var fromPrograms: Set<String> = []

    mutating func add(_ stack: Configuration.Stack, by expander: inout StackExpander) throws(CompileFault) {
      let expanded: ExpandedStack
      do throws(DefinitionFileFault) { expanded = try expander.expand(stack) } catch {
        throw CompileFault(faults: [error.description])
      }
      try add(expanded, named: stack.name)
    }

    mutating func add(_ expanded: ExpandedStack, named stack: String) throws(CompileFault) {
      let errors: [String] = expanded.definition.findings.filter(\.stopsDevelopment).map(\.description)
      if !errors.isEmpty { throw CompileFault(faults: errors) }
      for function in expanded.definition.functions {
        let names: [String] = [function.logicalID, function.definition.name, "\(stack)/\(function.logicalID)"]
        targets.append((names, .local(function.definition, blockers: function.commandLineBlockers)))
      }
    }
  }

  /// Prints the result on standard output and the function's log on standard error.
  ///
  /// - Returns: 0 if the function succeeded, otherwise 1.
  public func run() -> Int32 {
    signal(SIGPIPE, SIG_IGN)
    do throws(CompileFault) {
      var request: FunctionRequest = FunctionRequest(payload: try event())
      request.tenantID = tenantID
      guard tenantID == nil || TenantID.isValid(tenantID) else {
        throw CompileFault(faults: ["--tenant-id has 1 to 256 letters, digits, spaces and characters of ._:/=+-@"])
      }
      guard let folder = TemporaryFolder(prefix: "tidegate-invoke") else {
        throw CompileFault(faults: ["cannot create a temporary folder"])
      }
      let file: String? = configuration ?? (template == nil && access("tidegate.yaml", F_OK) == 0 ? "tidegate.yaml" : nil)
      if !debugs, file == nil, template == nil, project == ProjectOptions(), let dev = RunningDev.find(orOnly: false),
        ProjectOptions.conventionalFile == nil || dev.folders.contains(BuildFiles.absolute("."))
      {
        return try call(in: dev, request)
      }
      let catalog: Catalog = if let file { try catalog(of: file) } else { try projectCatalog(in: folder) }
      defer { withExtendedLifetime(folder) { catalog.aws?.server.stop() } }
      return try report(try call(try find(in: catalog), request, catalog, in: folder))
    } catch {
      for fault in error.faults { NodeCommands.complain("tidegate: \(fault)") }
      return 1
    }
  }

  private func call(in dev: RunningDev, _ request: FunctionRequest) throws(CompileFault) -> Int32 {
    let functions: String = "http://\(dev.address)\(LambdaRelay.path)/2015-03-31/functions"
    let client: HTTPClient = HTTPClient()
    defer { client.shutdown() }
    var target: Target? = try? find(in: try catalog(of: dev.configuration))
    if case .local(_, let blockers)? = target, !blockers.isEmpty { target = nil }
    if target == nil {
      // `dev` may still be building the edit that fixes this. It holds any request until then.
      _ = try? client.sendAndWait(HTTPClient.Request(method: "GET", url: functions, timeout: .seconds(910)))
      target = try find(in: try catalog(of: dev.configuration))
    }
    guard case .local(let function, let blockers)? = target else { return 1 }
    guard blockers.isEmpty else { throw CompileFault(faults: ["the function \(name) cannot run: \(blockers.joined(separator: "; "))"]) }
    NodeCommands.complain("Calling \(function.name) in the `tidegate dev` at \(dev.address), which prints its log.")
    let url: String = "\(functions)/\(function.name)/invocations"
    do throws(AWSFailure) {
      let response: HTTPClient.Response = try client.sendAndWait(
        HTTPClient.Request(
          method: "POST", url: url, fields: tenantID.map { [(TenantID.header, $0)] } ?? [], body: request.payload, timeout: .seconds(910),
          bodyBytesMax: 8 << 20))
      guard response.status == 200 else { throw AWSFailure(String(decoding: response.body, as: UTF8.self)) }
      Terminal.output.write(data: response.body + [0x0A])
      return response.field("x-amz-function-error") == nil ? 0 : 1
    } catch { throw CompileFault(faults: ["cannot call \(name): \(error)"]) }
  }

  /// The functions of the project, with the same resources and data as under `tidegate dev`.
  private func projectCatalog(in folder: TemporaryFolder) throws(CompileFault) -> Catalog {
    var options: DevOptions = DevOptions()
    (options.file, options.project, options.dataFolder) = (template, project, folder.path)
    options.project.isInvocation = true
    do {
      try options.locate(command: "tidegate invoke \(Shown.text(name)) --template")
      ProjectBuilder(sessionFolder: folder.path) { _ in }.extendSearchPath()
      let aws: LocalAWS? = try LocalAWS(options, lambdaURL: nil) { NodeCommands.complain($0) }
      let reader: ProjectStacks = ProjectStacks(options, aws: aws) { NodeCommands.complain($0) }
      try reader.read([try TemplateFile.locate(options.file ?? "")] + options.siblings)
      for notice in reader.builds.flatMap(\.notices) { NodeCommands.complain(notice) }
      for warning in reader.warnings { NodeCommands.complain(options.rewording("warning: \(warning)")) }
      var catalog: Catalog = Catalog(region: options.project.region, account: ExecuteAPISettings().account, aws: aws)
      for stack in reader.stacks { try catalog.add(stack.expanded, named: stack.settings.name) }
      return catalog
    } catch {
      throw CompileFault(faults: ((error as? CompileFault)?.faults ?? ["\(error)"]).map(options.rewording))
    }
  }

  private func catalog(of file: String) throws(CompileFault) -> Catalog {
    guard project.variablesFile == nil, project.configurationEnvironment == nil, project.awsEndpoint == nil, project.resourceFiles.isEmpty
    else {
      throw CompileFault(faults: ["--env-vars, --config-env, --resources and --aws-endpoint do not apply to \(file); pass --template"])
    }
    let result: ConfigurationResult = Configuration.load(path: file, checks: .gateway)
    guard let loaded = result.configuration else { throw CompileFault(faults: result.faults.map(\.description)) }
    var catalog = Catalog(region: loaded.executeAPI.region, account: loaded.executeAPI.account)
    for function in loaded.functions.local { catalog.targets.append(([function.name], .local(function, blockers: []))) }
    for (name, reference) in loaded.functions.remote { catalog.targets.append(([name], .remote(reference))) }
    // A function of the configuration can be called even while a stack is broken.
    if catalog.targets.contains(where: { $0.names == [name] }) { return catalog }
    let services: ServiceDirectory = ServiceDirectory(
      environment: ProcessInfo.processInfo.environment, defaultRegion: catalog.region, endpoints: loaded.executeAPI.endpoints
    ) { _ in }
    defer { services.shutdown() }
    var expander: StackExpander = StackExpander(loaded, directory: services)
    for var stack in loaded.stacks {
      stack.parameters.merge(project.parameters) { _, given in given }
      stack.values.merge(project.values) { _, given in given }
      let earlier: Int = catalog.targets.count
      try catalog.add(stack, by: &expander)
      if TemplateFile.isProgram(stack.template) { catalog.fromPrograms.formUnion(catalog.targets[earlier...].compactMap(\.names.last)) }
    }
    return catalog
  }

  private func find(in catalog: Catalog) throws(CompileFault) -> Target {
    var matches = catalog.targets.filter { $0.names.contains(name) }
    if matches.isEmpty { matches = catalog.targets.filter { $0.names[0] == ServerlessSummary.logicalID(ofFunction: name) } }
    if matches.count == 1 { return matches[0].target }
    // Release 0.3.0 serves no program, so a name that was unique there keeps its meaning.
    let inTemplates = matches.filter { !catalog.fromPrograms.contains($0.names.last ?? "") }
    if inTemplates.count == 1 { return inTemplates[0].target }
    if matches.count > 1 {
      let choices: String = matches.compactMap(\.names.last).joined(separator: " or ")
      throw CompileFault(faults: ["several stacks have a function \(Shown.text(name)); write \(choices)"])
    }
    let known: String = Set(catalog.targets.map { $0.names[0] }).sorted().joined(separator: ", ")
    throw CompileFault(faults: [
      "there is no function \(Shown.text(name)); " + (known.isEmpty ? "none is declared" : "choose one of \(known)")
    ])
  }

  private func event() throws(CompileFault) -> [UInt8] {
    let bytesMax: Int = 6 << 20
    var bytes: [UInt8] = Array((payload ?? "{}").utf8)
    if eventFile == "-" {
      bytes = []
      while bytes.count <= bytesMax, let data = try? FileHandle.standardInput.read(upToCount: 1 << 20), !data.isEmpty { bytes += data }
    } else if let eventFile {
      do throws(Quantities.Refusal) { bytes = try NamedFile.read(eventFile, bytesMax: bytesMax).get() } catch {
        throw CompileFault(faults: ["\(eventFile) \(error.reason)"])
      }
    }
    if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { bytes.removeFirst(3) }
    do throws(JSONError) { _ = try JSONValue.parse(bytes, limits: JSONLimits(bytesMax: bytesMax, valuesMax: bytesMax)) } catch {
      throw CompileFault(faults: ["\(eventFile ?? "--payload"):\(error.line):\(error.column): the event is not JSON: \(error.reason)"])
    }
    return bytes
  }

  private func call(
    _ target: Target, _ request: FunctionRequest, _ catalog: Catalog, in folder: TemporaryFolder
  ) throws(CompileFault) -> [FunctionEvent] {
    let debugger: FunctionDebugger? = debugs ? FunctionDebugger(port: debugPort, waits: true) : nil
    let service = FunctionService(development: .init(debugger: debugger))
    let store = CodeStore(folder: folder.path + "/code")
    var options = FunctionHostOptions(isolation: .none, stateFolder: folder.path + "/host")
    (options.region, options.account) = (catalog.region, catalog.account)
    options.log = { _, line in NodeCommands.complain(line) }
    service.start(options, store: store, uploads: folder.path + "/uploads") { NodeCommands.complain("warning: \($0)") }
    defer { withExtendedLifetime(folder) { service.stop() } }
    switch target {
    case .remote where debugs: throw CompileFault(faults: ["--debug: the function \(name) runs at AWS"])
    case .remote(let reference): return (service.invoker(atAWS: reference) as? RemoteFunction)?.invokeAndWait(request) ?? []
    case .local(var definition, let blockers):
      if catalog.aws == nil {
        definition.environment.merge(project.environment) { $1 }
      } else {
        definition.useUnverifiableCredentials(account: catalog.account)
      }
      debugger?.select(function: definition.name)
      let function: PackagedFunction = FunctionPackager(store: store, usesWorkingCopies: true).package(definition, blockers: blockers)
      do throws(UnavailableFunction) {
        return (try service.invoker(for: function, from: .stack(name)) as? FunctionHandle)?.invokeAndWait(request) ?? []
      } catch {
        throw CompileFault(faults: ["the function \(name) cannot run: \(error)"])
      }
    }
  }

  private func report(_ events: [FunctionEvent]) throws(CompileFault) -> Int32 {
    switch events.last {
    case .completed(let result)?:
      Terminal.output.write(data: result.payload + [0x0A])
      return result.isFunctionError ? 1 : 0
    case .rejected(.throttled)?: throw CompileFault(faults: ["the call was throttled"])
    case .rejected(.payloadTooLarge)?: throw CompileFault(faults: ["the event is larger than Lambda's limit of 6 MB"])
    case .rejected(.unavailable(let reason))?: throw CompileFault(faults: ["cannot call \(name): \(reason)"])
    case .rejected(.service(let status, let type, let message))?:
      throw CompileFault(faults: ["Lambda returned \(status) \(type): \(message)"])
    case .streamBegan?, .streamData?, .streamEnded?, nil: throw CompileFault(faults: ["the call ended without a result"])
    }
  }
}
