// The command line of `tidegate import`.
import ArgumentParser
import DevTools

/// An option's `NAME=VALUE`.
struct NamedValue: ExpressibleByArgument {
  let name: String
  let value: String

  init?(argument: String) {
    guard let sign = argument.firstIndex(of: "="), sign != argument.startIndex else { return nil }
    name = String(argument[..<sign])
    value = String(argument[sign...].dropFirst())
  }

  /// Of two values for one name the last is used.
  static func table(_ all: [NamedValue]) -> [String: String] { Dictionary(all.map { ($0.name, $0.value) }) { $1 } }
}

struct Import: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "import", abstract: "Report what an OpenAPI document, a SAM or CloudFormation template or a Kubernetes manifest needs.",
    discussion: """
      Lists the routes, the values and files that you must supply, and the features that this build cannot serve. It needs no \
      configuration, no function code and no network. Exit code 1: the file has errors, or the configuration could not be written.

      Example: tidegate import template.yaml
      """)
  @Argument(help: ArgumentHelp("A document, a template or manifests in YAML or JSON, or a cdk.out folder.", valueName: "file")) var file:
    String
  @Option(help: ArgumentHelp("A value that is reported as missing; may be repeated.", valueName: "name=value")) var value: [NamedValue] = []
  @Option(help: ArgumentHelp("A parameter of the template; may be repeated.", valueName: "name=value")) var parameter: [NamedValue] = []
  @Option(name: .customLong("protocol"), help: ArgumentHelp("rest or http; by default inferred from the document.", valueName: "protocol"))
  var flavour: String?
  @Option(
    help: ArgumentHelp(
      "Write a configuration to start from, or Ingresses as HTTPRoutes. An existing file is not replaced.", valueName: "file")) var write:
    String?
  @Flag(help: "Print JSON.") var json: Bool = false
  @Flag(help: "With --json, add logical ids, targets, authorizers and API key requirements.") var details: Bool = false

  func validate() throws {
    if let flavour, flavour != "rest", flavour != "http" { throw ValidationError("--protocol takes rest or http.") }
  }

  func run() throws {
    var command = ImportCommand(path: file)
    (command.values, command.parameters, command.flavour) = (NamedValue.table(value), NamedValue.table(parameter), flavour)
    (command.printsJSON, command.printsDetails, command.configurationPath) = (json, details, write)
    throw ExitCode(command.run())
  }
}
