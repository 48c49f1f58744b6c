// The command-line options of `tidegate dev` and `tidegate invoke`.
import APIModel
import CloudFormation
import Config
import Foundation
import Functions
import Node
import Proxy
import Runtime

/// Values and settings that complete a template or a document when there is no configuration file.
public struct ProjectOptions: Codable, Equatable, Sendable {
  public var parameters: [String: String] = [:]
  public var values: [String: String] = [:]
  /// By a function's logical id.
  public var code: [String: String] = [:]
  /// By a function's logical id: a shell command.
  public var commands: [String: String] = [:]
  /// Set for every function, whatever the template says.
  public var environment: [String: String] = [:]
  public var variablesFile: String?
  public var givenRegion: String?
  /// The environment of samconfig.toml.
  public var configurationEnvironment: String?
  /// Templates besides those that are found.
  public var resourceFiles: [String] = []
  public var awsEndpoint: String?
  public var callsAWS: Bool = false

  var region: String { givenRegion ?? "us-east-1" }

  public init() {}

  /// The files that are looked for in the current folder when none is named.
  static let conventionalFiles: [String] =
    [
      "template.yaml", "template.yml", "template.json", "cdk.out", ".serverless/cloudformation-template-update-stack.json", "openapi.yaml",
      "openapi.yml", "openapi.json", "swagger.yaml", "swagger.json", "serverless.yml", "serverless.yaml", "serverless.json",
    ] + FrameworkProject.markers.map(\.name)

  static var conventionalFile: String? { conventionalFiles.first { access($0, F_OK) == 0 } }

  func stack(template: String) -> Configuration.Stack {
    let absolute: String = URL(fileURLWithPath: template).standardizedFileURL.path
    var stack = Configuration.Stack(name: Configuration.Stack.defaultName(forTemplate: absolute), template: template)
    (stack.parameters, stack.values) = (parameters, values)
    if let service = service(in: template) {
      stack.name = Configuration.Stack.plainName(service.stackName)
      stack.values.merge(service.values) { given, _ in given }
    }
    for (id, path) in code { stack.functions[id, default: .init()].code = path }
    for (id, command) in commands { stack.functions[id, default: .init()].command = ["/bin/sh", "-c", command] }
    return stack
  }
}

public struct DevOptions: Codable, Sendable {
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
  var dataFolder: String = ""
  var adminPort: UInt16 = 0
  /// The templates that are served together with `file`.
  var siblings: [String] = []
  /// The absolute path that identifies the project's stored data.
  var projectFolder: String = ""
  /// Why the local AWS server could not be installed.
  var serverFailure: String?
  /// The project that generates `file` and `siblings`.
  var framework: FrameworkProject?
  var onlyGenerates: Bool = false
  private var keySeed: UInt64 = .random(in: 0...(.max))

  public init() {}

  /// Finds the project's files and its region.
  mutating func locate() throws(FunctionError) {
    if let url = project.awsEndpoint {
      if let refusal = TextForm.serviceURL.refusal(of: url) { throw FunctionError("--aws-endpoint \(Shown.text(url)): \(refusal.reason)") }
      if project.callsAWS { throw FunctionError("pass either --aws or --aws-endpoint, not both") }
      if AWSTarget.isAtAWS(URL(string: url)?.host ?? "") {
        throw FunctionError("--aws-endpoint creates resources; to call AWS, pass --aws")
      }
    }
    let found: [String] = try ProjectSearch(options: project).files(named: file)
    var seen: Set<String> = [BuildFiles.absolute(found[0])]
    (file, siblings) = (found[0], (found + project.resourceFiles).filter { seen.insert(BuildFiles.absolute($0)).inserted })
    let main: String = (try? TemplateFile.locate(found[0])) ?? found[0]
    projectFolder = BuildFiles.parent(BuildFiles.absolute(main))
    try resolveFramework()
    resolveService()
    project.givenRegion = project.givenRegion ?? SAMConfiguration(for: main, environment: project.configurationEnvironment).region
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
  func willListen(on port: UInt16) -> Bool { port == adminPort || port &- firstAddress.port < 32 }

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
