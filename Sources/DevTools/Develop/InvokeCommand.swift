// `tidegate invoke`: calls one function with one event, without a running node.
import AWSWire
import APIModel
import Catalog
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

    mutating func add(_ stack: Configuration.Stack) throws(CompileFault) {
      let expanded: ExpandedStack
      do throws(DefinitionFileFault) { expanded = try ExpandedStack(stack, region: region, account: account) } catch {
        throw CompileFault(faults: [error.description])
      }
      let errors: [String] = expanded.definition.findings.filter { $0.kind == .error }.map(\.description)
      if !errors.isEmpty { throw CompileFault(faults: errors) }
      for function in expanded.definition.functions {
        let names: [String] = [function.logicalID, function.definition.name, "\(stack.name)/\(function.logicalID)"]
        targets.append((names, .local(function.definition, blockers: function.blockers.map(DevelopmentMode.naming))))
      }
    }
  }

  /// Prints the result on standard output and the function's log on standard error.
  ///
  /// - Returns: 0 if the function succeeded, otherwise 1.
  public func run() -> Int32 {
    signal(SIGPIPE, SIG_IGN)
    do throws(CompileFault) {
      let catalog: Catalog = try catalog()
      let target: Target = try find(in: catalog)
      return try report(try call(target, FunctionRequest(payload: try event()), catalog))
    } catch {
      for fault in error.faults { NodeCommands.complain("tidegate: \(fault)") }
      return 1
    }
  }

  private func catalog() throws(CompileFault) -> Catalog {
    let file: String? = configuration ?? (template == nil && access("tidegate.yaml", F_OK) == 0 ? "tidegate.yaml" : nil)
    guard let file else {
      guard let path = template ?? ProjectOptions.conventionalFile else {
        throw CompileFault(faults: ["found no tidegate.yaml and no template in this folder; pass --config or --template"])
      }
      var catalog = Catalog(region: project.region, account: ExecuteAPISettings().account)
      try catalog.add(project.stack(template: path))
      return catalog
    }
    let result: ConfigurationResult = Configuration.load(path: file, checks: .gateway)
    guard let loaded = result.configuration else { throw CompileFault(faults: result.faults.map(\.description)) }
    var catalog = Catalog(region: loaded.executeAPI.region, account: loaded.executeAPI.account)
    for function in loaded.functions.local { catalog.targets.append(([function.name], .local(function, blockers: []))) }
    for (name, reference) in loaded.functions.remote { catalog.targets.append(([name], .remote(reference))) }
    // A function of the configuration can be called even while a stack is broken.
    if catalog.targets.contains(where: { $0.names == [name] }) { return catalog }
    for var stack in loaded.stacks {
      stack.parameters.merge(project.parameters) { _, given in given }
      stack.values.merge(project.values) { _, given in given }
      try catalog.add(stack)
    }
    return catalog
  }

  private func find(in catalog: Catalog) throws(CompileFault) -> Target {
    let matches = catalog.targets.filter { $0.names.contains(name) }
    if matches.count == 1 { return matches[0].target }
    if matches.count > 1 {
      let choices: String = matches.compactMap(\.names.last).joined(separator: " or ")
      throw CompileFault(faults: ["several stacks have a function \(Shown.text(name)); write \(choices)"])
    }
    let known: String = catalog.targets.map { $0.names[0] }.sorted().joined(separator: ", ")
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

  private func call(_ target: Target, _ request: FunctionRequest, _ catalog: Catalog) throws(CompileFault) -> [FunctionEvent] {
    guard let folder = TemporaryFolder(prefix: "tidegate-invoke") else { throw CompileFault(faults: ["cannot create a temporary folder"]) }
    let service = FunctionService(development: .init(environment: project.environment))
    let store = CodeStore(folder: folder.path + "/code")
    var options = FunctionHostOptions(isolation: .none, stateFolder: folder.path + "/host")
    (options.region, options.account) = (catalog.region, catalog.account)
    options.log = { _, line in NodeCommands.complain(line) }
    service.start(options, store: store, uploads: folder.path + "/uploads") { NodeCommands.complain("warning: \($0)") }
    defer { withExtendedLifetime(folder) { service.stop() } }
    switch target {
    case .remote(let reference): return (service.invoker(atAWS: reference) as? RemoteFunction)?.invokeAndWait(request) ?? []
    case .local(let definition, let blockers):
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
      FileHandle.standardOutput.write(Data(result.payload + [0x0A]))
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
