// The commands for those who write definitions and templates, with the texts of `--help`.
import ArgumentParser
import Commands
import DevTools
import Node

struct Explain: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "explain", abstract: "Show how a node would handle a request, without sending it.",
    discussion: """
      Prints the matching API, stage and route, the request that the backend would receive, and the cache key. If nothing matches, prints \
      the reason and exits with code 1.

      Example: tidegate explain GET http://shop.example.com/pets/7 -H 'Accept: */*'
      """)
  @Argument(help: "The HTTP method, such as GET or POST.") var method: String
  @Argument(help: "http://host/path?query, or only a path for the first listener.") var url: String
  @OptionGroup var options: ConfigurationOption
  @Option(name: [.customShort("H"), .long], help: ArgumentHelp("A request header; may be repeated.", valueName: "name: value"))
  var header: [String] = []
  @Option(help: ArgumentHelp("A file with the body, or - for standard input.", valueName: "file")) var body: String?
  @Option(help: ArgumentHelp("The IAM user or role that signs the request.", valueName: "name")) var caller: String?
  @Option(help: ArgumentHelp("The client's IP address.", valueName: "address")) var client: String = "127.0.0.1"
  @Flag(help: "Use the canary if the choice would be random.") var canary = false
  @Flag(help: "Ask the running node, also about what the files define.") var live: Bool = false
  @Flag(help: "Print JSON.") var json = false

  func run() throws {
    var request: TypedRequest = TypedRequest(method: method, url: url, headers: header)
    (request.caller, request.client, request.choosesCanary) = (caller, client, canary)
    request.body = body.flatMap(NodeCommands.read)
    if body != nil && request.body == nil { throw ExitCode.failure }
    let dev: RunningDev? = options.runningDev
    let file: String = dev?.configuration ?? options.file
    throw ExitCode(NodeCommands.explain(request, configuration: file, isLive: live, json: json, development: dev?.mode))
  }
}

struct Test: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "test", abstract: "Run test cases against an OpenAPI document, without a gateway, a backend or a socket.",
    discussion: """
      A test file specifies a document, a stage and cases. A case has a request, the backend's response, and expectations for the \
      client's response and the backend's request. See docs/guides/openapi.md and examples/petstore/petstore.test.yaml. Exit code 1: a \
      case failed.

      Example: tidegate test tests.yaml
      """)
  @Argument(help: ArgumentHelp("Test files, YAML or JSON.", valueName: "file")) var files: [String]

  func run() throws { throw ExitCode(DefinitionCommands.test(files)) }
}

struct DefinitionCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "definition", abstract: "Describe or export an OpenAPI document as the gateway imports it.",
    discussion: "Example: tidegate definition describe openapi.yaml",
    subcommands: [DescribeDefinition.self, ExportDefinition.self])
}

struct DocumentOptions: ParsableArguments {
  @Argument(help: ArgumentHelp("An OpenAPI 3 or Swagger 2 document, YAML or JSON.", valueName: "file"))
  var file: String
  @Option(name: .customLong("protocol"), help: "rest or http; by default inferred from the document.") var flavour: String?
  @Option(help: "How to treat the document's base path: ignore, prepend or split.") var basepath = "ignore"
  @Option(help: ArgumentHelp("A document whose methods, models and other parts are merged in; may be repeated.", valueName: "file"))
  var merge: [String] = []
  @Flag(help: "Treat warnings as errors.") var failOnWarnings = false
  @Option(help: ArgumentHelp("A value for a placeholder or an intrinsic function; may be repeated.", valueName: "name=value"))
  var value: [NamedValue] = []

  var reading: DefinitionCommands.Reading {
    var reading = DefinitionCommands.Reading(
      file: file, merged: merge, flavour: flavour, basePath: basepath, failsOnWarnings: failOnWarnings)
    reading.values = NamedValue.table(value)
    return reading
  }
}

struct DescribeDefinition: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "describe", abstract: "Print the API that a document defines, in the format of AWS's management API.",
    discussion: "Errors are printed with their locations; exit code 1. Authorization requirements do not prevent the description.")
  @OptionGroup var document: DocumentOptions
  @Option(help: "The API's identifier.") var id = "0000000000"
  @Flag(help: "Print JSON instead of a list of operations.") var json = false

  func run() throws {
    throw ExitCode(DefinitionCommands.describe(document.reading, id: id, json: json))
  }
}

struct ExportDefinition: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "export", abstract: "Print a document in the form in which AWS exports an API.",
    discussion: "Importing an export made with `--extensions apigateway` reproduces the original definition.")
  @OptionGroup var document: DocumentOptions
  @Option(help: "oas30, or swagger (REST APIs only).") var format = "oas30"
  @Option(help: "Comma-separated extensions to include: integrations, authorizers, apigateway (all). None by default.")
  var extensions = ""
  @Option(help: "The host at which the stage is served.") var host: String?
  @Option(help: "The stage name.") var stage = "prod"

  func run() throws {
    throw ExitCode(DefinitionCommands.export(document.reading, format: format, extensions: extensions, host: host, stage: stage))
  }
}

struct TemplateCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "template", abstract: "Test mapping templates.",
    discussion: "Example: tidegate template render request.vtl", subcommands: [RenderTemplate.self])
}

struct RenderTemplate: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "render", abstract: "Render a mapping template with a body and parameters.",
    discussion: """
      For example: echo '{"pets": 3}' | tidegate template render summary.vm --body - --path id=7
      Overrides that the template sets are printed after the output, on standard error. Errors have a line and column; exit code 1.
      """)
  @Argument(help: ArgumentHelp("The template file, or - for standard input.", valueName: "file")) var file: String
  @Option(help: ArgumentHelp("A file with the body, or - for standard input.", valueName: "file")) var body: String?
  @Option(help: ArgumentHelp("A request header. All name=value options may be repeated.", valueName: "name=value")) var header: [String] =
    []
  @Option(help: ArgumentHelp("A query parameter.", valueName: "name=value")) var query: [String] = []
  @Option(help: ArgumentHelp("A path parameter.", valueName: "name=value")) var path: [String] = []
  @Option(help: ArgumentHelp("A value of $context.", valueName: "name=value")) var context: [String] = []
  @Option(help: ArgumentHelp("A stage variable.", valueName: "name=value")) var variable: [String] = []
  @Option(help: "apigateway, or velocity for standard Apache Velocity behavior.") var dialect = "apigateway"

  func run() throws {
    throw ExitCode(
      TemplateCommands.render(
        file, body: body, headers: header, query: query, path: path, context: context, variables: variable, dialect: dialect))
  }
}
