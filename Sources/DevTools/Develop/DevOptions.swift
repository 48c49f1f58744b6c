// The command-line options of `tidegate dev` and `tidegate invoke`.
import Config
import Foundation
import Runtime

/// Values and settings that complete a template or a document when there is no configuration file.
public struct ProjectOptions: Codable, Sendable {
  public var parameters: [String: String] = [:]
  public var values: [String: String] = [:]
  /// By a function's logical id.
  public var code: [String: String] = [:]
  /// By a function's logical id: a shell command.
  public var commands: [String: String] = [:]
  /// Added to the environment of every function.
  public var environment: [String: String] = [:]
  public var region: String = "us-east-1"

  public init() {}

  /// The files that are looked for in the current folder when none is named.
  static let conventionalFiles: [String] = [
    "template.yaml", "template.yml", "template.json", "cdk.out", ".serverless/cloudformation-template-update-stack.json", "openapi.yaml",
    "openapi.yml", "openapi.json", "swagger.yaml", "swagger.json",
  ]

  static var conventionalFile: String? { conventionalFiles.first { access($0, F_OK) == 0 } }

  func stack(template: String) -> Configuration.Stack {
    let absolute: String = URL(fileURLWithPath: template).standardizedFileURL.path
    var stack = Configuration.Stack(name: Configuration.Stack.defaultName(forTemplate: absolute), template: template)
    (stack.parameters, stack.values) = (parameters, values)
    for (id, path) in code { stack.functions[id, default: .init()].code = path }
    for (id, command) in commands { stack.functions[id, default: .init()].command = ["/bin/sh", "-c", command] }
    return stack
  }
}

public struct DevOptions: Codable, Sendable {
  /// A template or an OpenAPI document. Nil looks for a conventional name.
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
  public var callsAWS: Bool = false
  /// Host names that requests may name, besides IP addresses and loopback names.
  public var allowedHosts: [String] = []
  /// Origins of web pages that may send requests, besides those on loopback and in the API's CORS settings.
  public var allowedOrigins: [String] = []
  public var project: ProjectOptions = ProjectOptions()

  // The command fills these in before it starts the serving process.
  var dataFolder: String = ""
  var adminPort: UInt16 = 0

  public init() {}
}
