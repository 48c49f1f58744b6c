// The command-line options that `tidegate dev`, `tidegate invoke` and `tidegate build` share.
import CloudFormation
import Config
import Foundation
import Functions
import Node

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

  public var region: String { givenRegion ?? "us-east-1" }

  public init() {}

  /// The files that are looked for in the current folder when none is named.
  public static let conventionalFiles: [String] =
    [
      "template.yaml", "template.yml", "template.json", "cdk.out", ".serverless/cloudformation-template-update-stack.json", "openapi.yaml",
      "openapi.yml", "openapi.json", "swagger.yaml", "swagger.json", "serverless.yml", "serverless.yaml", "serverless.json",
    ] + FrameworkProject.markers.map(\.name)

  public static var conventionalFile: String? { conventionalFiles.first { access($0, F_OK) == 0 } }

  public func stack(template: String) -> Configuration.Stack {
    let absolute: String = URL(fileURLWithPath: template).standardizedFileURL.path
    var stack = Configuration.Stack(name: Configuration.Stack.defaultName(forTemplate: absolute), template: template)
    (stack.parameters, stack.values) = (parameters, values)
    if let service = service(in: template) {
      stack.name = Configuration.Stack.plainName(service.stackName)
      stack.values.merge(service.values) { given, _ in given }
    }
    for (id, path) in code { stack.functions[id, default: .init()].code = path }
    // A function has Lambda's PATH, which lacks the programs of version managers.
    let search: String = ProcessInfo.processInfo.environment["PATH"].map { "PATH=\(ExternalCommand.quoted($0)):$PATH; " } ?? ""
    for (id, command) in commands { stack.functions[id, default: .init()].command = ["/bin/sh", "-c", search + command] }
    return stack
  }
}

extension ProjectOptions {
  /// Nil unless the file is a `serverless.yml`. Its `${env:NAME}` reads this shell's variables and those of `--env`.
  public func service(in file: String) -> ServerlessSummary? {
    guard let bytes = try? DefinitionFile.bytes(of: file), Data(bytes).range(of: Data("provider".utf8)) != nil,
      let document = try? DefinitionFile.document(bytes, file: file)
    else { return nil }
    var inputs: TemplateInputs = TemplateInputs(stackName: "service")
    (inputs.region, inputs.parameters, inputs.values) = (region, parameters, values)
    inputs.environment = ProcessInfo.processInfo.environment.merging(environment) { $1 }
    return ServerlessSummary(document, inputs: inputs)
  }
}
