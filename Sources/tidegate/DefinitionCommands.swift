// The commands for those who write definitions and templates, with the texts of `--help`.
import ArgumentParser
import Node

struct Explain: ParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Tell what a node would do with a request, without sending one.",
    discussion: """
      For example: tidegate explain GET http://shop.example.com/v1/pets/7 -H 'Accept: text/plain'
      Prints which API, stage and route it meets, what the backend would get, and under which key its response is cached; or why nothing \
      takes it. Exit code 1: nothing does.
      """)
  @Argument(help: "GET, POST and so on.") var method: String
  @Argument(help: "http://host/path?query, or a path alone for the first listener.") var url: String
  @OptionGroup var options: ConfigurationOption
  @Option(name: [.customShort("H"), .long], help: ArgumentHelp("A header field; may be repeated.", valueName: "name: value"))
  var header: [String] = []
  @Option(help: ArgumentHelp("The body; - for standard input.", valueName: "file")) var body: String?
  @Flag(help: "Take the canary where chance would decide.") var canary = false
  @Flag(help: "Print JSON.") var json = false

  func run() throws {
    let request = NodeCommands.TypedRequest(method: method, url: url, headers: header, body: body)
    throw ExitCode(NodeCommands.explain(request, configuration: options.file, asCanary: canary, json: json))
  }
}

struct Test: ParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Run test cases against an OpenAPI document, without a gateway, a backend or a socket.",
    discussion: """
      A file names a document, a stage and cases: a request, what the backend answers, and what is expected of the answer and of what the \
      backend gets. docs/guides/openapi.md describes it; examples/petstore/petstore.test.yaml is one. Exit code 1: a case failed.
      """)
  @Argument(help: ArgumentHelp("Test files, YAML or JSON.", valueName: "file")) var files: [String]

  func run() throws { throw ExitCode(DefinitionCommands.test(files)) }
}

struct DefinitionCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "definition", abstract: "Look at an OpenAPI document as the gateway reads it.",
    subcommands: [DescribeDefinition.self, ExportDefinition.self])
}

struct DocumentOptions: ParsableArguments {
  @Argument(help: ArgumentHelp("An OpenAPI 3 or Swagger 2 document, YAML or JSON.", valueName: "file"))
  var file: String
  @Option(name: .customLong("protocol"), help: "rest or http; by default what the document says.") var flavour: String?
  @Option(help: "What becomes of the document's base path: ignore, prepend or split.") var basepath = "ignore"
  @Option(help: ArgumentHelp("A document whose methods, models and so on are merged into it; may be repeated.", valueName: "file"))
  var merge: [String] = []
  @Flag(help: "Take warnings for faults.") var failOnWarnings = false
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
    commandName: "describe", abstract: "Print what a document defines, in the words of AWS's control plane.",
    discussion: "Faults are printed with their places; exit code 1. What the document wants protected does not matter here.")
  @OptionGroup var document: DocumentOptions
  @Option(help: "The API's identifier.") var id = "0000000000"
  @Flag(help: "Print JSON instead of a list of operations.") var json = false

  func run() throws {
    throw ExitCode(DefinitionCommands.describe(document.reading, id: id, json: json))
  }
}

struct ExportDefinition: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "export", abstract: "Print a document anew, as AWS exports an API.",
    discussion: "An export with the extensions `apigateway` is imported as the definition that it was made of.")
  @OptionGroup var document: DocumentOptions
  @Option(help: "oas30, or of a REST API swagger.") var format = "oas30"
  @Option(help: "Which extensions to write: integrations, authorizers, apigateway (all), several with commas; none by default.")
  var extensions = ""
  @Option(help: "The host at which the stage is served.") var host: String?
  @Option(help: "The stage.") var stage = "prod"

  func run() throws {
    throw ExitCode(DefinitionCommands.export(document.reading, format: format, extensions: extensions, host: host, stage: stage))
  }
}

struct TemplateCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "template", abstract: "Try mapping templates.", subcommands: [RenderTemplate.self])
}

struct RenderTemplate: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "render", abstract: "Print what a mapping template makes of a body and parameters.",
    discussion: """
      For example: echo '{"pets": 3}' | tidegate template render summary.vm --body - --path id=7
      What the template overrides is printed behind the text, on standard error. Faults have line and column; exit code 1.
      """)
  @Argument(help: ArgumentHelp("The template; - for standard input.", valueName: "file")) var file: String
  @Option(help: ArgumentHelp("The body; - for standard input.", valueName: "file")) var body: String?
  @Option(help: ArgumentHelp("A header field; may be repeated, like the others.", valueName: "name=value")) var header: [String] = []
  @Option(help: ArgumentHelp("A query parameter.", valueName: "name=value")) var query: [String] = []
  @Option(help: ArgumentHelp("A path parameter.", valueName: "name=value")) var path: [String] = []
  @Option(help: ArgumentHelp("A value of $context.", valueName: "name=value")) var context: [String] = []
  @Option(help: ArgumentHelp("A stage variable.", valueName: "name=value")) var variable: [String] = []
  @Option(help: "apigateway, or velocity for the rules of Apache Velocity itself.") var dialect = "apigateway"

  func run() throws {
    throw ExitCode(
      TemplateCommands.render(
        file, body: body, headers: header, query: query, path: path, context: context, variables: variable, dialect: dialect))
  }
}
