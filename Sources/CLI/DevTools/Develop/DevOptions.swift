// The command-line options of `tidegate dev` and `tidegate invoke`.
import APIModel
import Builds
import CloudFormation
import Commands
import Config
import Foundation
import Functions
import Node
import Proxy
import Runtime

public struct DevOptions: Codable, LocalAWSOptions, Sendable {
  /// A template or an OpenAPI document. Nil searches for one.
  public var file: String?
  public var listen: String = "127.0.0.1:3000"
  /// The stage that is served at the root.
  public var stage: String?
  /// `rest` or `http`, for a document that does not say which it is.
  public var flavour: String?
  /// Stage variables, for a document.
  public var variables: [String: String] = [:]
  /// By name: `FOLDER/MODULE.HANDLER`.
  public var functions: [String: String] = [:]
  public var resets: Bool = false
  public var firesSchedules: Bool = false
  public var servesMCP: Bool = false
  public var servesAll: Bool = false
  public var setupCommands: [String] = []
  /// Host names that requests may name, besides IP addresses and loopback names.
  public var allowedHosts: [String] = []
  /// Origins of web pages that may send requests, besides those on loopback and in the API's CORS settings.
  public var allowedOrigins: [String] = []
  /// The logical id or the name of the function to debug.
  public var debugged: String?
  public var debugPort: UInt16?
  public var project: ProjectOptions = ProjectOptions()

  // The command fills these in before it starts the serving process.
  public var dataFolder: String = ""
  /// The absolute path of the folder in which the command was started.
  var startFolder: String = ""
  var adminPort: UInt16 = 0
  /// The templates that are served together with `file`.
  var siblings: [String] = []
  /// The programs that the search has found beside another application. One that cannot be served is skipped.
  var optionalPrograms: [String] = []
  /// Those of a Compose file, in the order of `file` and `siblings`.
  var services: [ComposedService] = []
  var printedComposeWarnings: [String] = []
  /// The absolute path that identifies the project's stored data.
  public var projectFolder: String = ""
  /// Why the local AWS server could not be installed.
  public var serverFailure: String?
  /// The projects that generate `file` and `siblings`.
  var frameworks: [FrameworkProject] = []
  var onlyGenerates: Bool = false
  private var keySeed: UInt64 = .random(in: 0...(.max))

  public init() {}

  /// Finds the project's files and its region.
  mutating func locate(command: String = "tidegate dev") throws(FunctionError) {
    if let url = project.awsEndpoint {
      if let refusal = TextForm.serviceURL.refusal(of: url) { throw FunctionError("--aws-endpoint \(Shown.text(url)): \(refusal.reason)") }
      if project.callsAWS { throw FunctionError("pass either --aws or --aws-endpoint, not both") }
      if AWSTarget.isAtAWS(URL(string: url)?.host ?? "") {
        throw FunctionError("--aws-endpoint creates resources; to call AWS, pass --aws")
      }
    }
    let given: DevOptions = self
    var search: ProjectSearch = ProjectSearch(
      options: project, command: command, servesSeveral: command == "tidegate dev", choosesAll: servesAll,
      givenNames: Array(functions.keys) + project.values.keys + variables.keys.map { "stageVariables." + $0 }, takesSample: takesSamples)
    search.addsPrograms = search.servesSeveral && isLoopback && AWSTarget(project) == .local
    var found: [String] = try search.files(named: file)
    if found.count > 1, found[0] != file { optionalPrograms = found.filter(TemplateFile.isProgram) }
    let isSearched: Bool = found[0] != file
    project.takesSamples = takesSamples
    if project.resourceFiles.isEmpty, setupCommands.isEmpty, AWSTarget(project) == .local {
      for file in search.tableTemplates(for: found) {
        NodeCommands.complain("Creating the resources of \(ExternalCommand([file]))")
        found.append(file)
      }
    }
    var seen: Set<String> = [BuildFiles.absolute(found[0])]
    (file, siblings) = (found[0], (found + project.resourceFiles).filter { seen.insert(BuildFiles.absolute($0)).inserted })
    let main: String = (try? TemplateFile.locate(found[0])) ?? found[0]
    // The local data of services that are served together must not depend on which of them sorts first.
    let hasSeveralServices: Bool = optionalPrograms.count > 1 && TemplateFile.isProgram(main)
    projectFolder = hasSeveralServices ? BuildFiles.absolute(given.file ?? ".") : BuildFiles.parent(BuildFiles.absolute(main))
    let unresolved: DevOptions = self
    do { try resolveFramework(isSearched: isSearched) } catch {
      // The CDK would ignore a value such as `chalice:stage`.
      let wantsChalice: Bool = project.values.keys.contains { $0.hasPrefix("chalice:") }
      if isSearched, !wantsChalice, let wrapper = search.cdkApplication(wrapping: main) {
        NodeCommands.complain("warning: Chalice cannot load the project alone, so \(Shown.text(wrapper)) is served: \(error)")
        self = given
        file = wrapper
        return try locate(command: command)
      }
      guard !optionalPrograms.isEmpty else { throw error }
      self = unresolved
      serveOnlyPrograms(after: error)
    }
    try resolvePrograms()
    resolveService()
    project.givenRegion = project.givenRegion ?? SAMConfiguration(for: main, options: project).region
  }

  var needsLocalServer: Bool {
    AWSTarget(project).createsResources
      && ([file ?? ""] + siblings).contains { file in
        (try? ProjectStack(file, options: project))?.inventory.resources.contains { DataResource($0, stack: "") != nil } == true
      }
  }

  var firstAddress: HostPort { (try? HostPort.parse(listen, portMin: 0)) ?? HostPort(host: "127.0.0.1", port: 3000) }
  var isLoopback: Bool { SocketAddress(host: firstAddress.host, port: 0)?.isLoopback == true }

  /// Whether the node may need this port later. Until it listens, the kernel considers the port free.
  public func willListen(on port: UInt16) -> Bool { port == adminPort || port &- firstAddress.port < 32 }

  /// Where programs on this machine reach an API.
  func localAddress(ofAPI index: Int) -> String {
    let host: String = ["0.0.0.0": "127.0.0.1", "::": "::1"][firstAddress.host] ?? firstAddress.host
    return HostPort(host: host, port: firstAddress.port &+ UInt16(clamping: index)).description
  }

  /// A value for an API key. On loopback it is the same at each start; elsewhere it must not be predictable.
  func apiKey(named name: String) -> String {
    String(SHA256Hasher().digest("\(isLoopback ? 0 : keySeed) \(projectFolder) \(name)").description.prefix(32))
  }
}
