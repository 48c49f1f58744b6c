// The commands for local development, `dev` and `invoke`, with the texts of `--help`.
import ArgumentParser
import Builds
import DevTools
import Foundation

/// An option value of the form `NAME=VALUE`.
struct Assignment: ExpressibleByArgument {
  let name: String
  let value: String

  init?(argument: String) {
    guard let equals = argument.firstIndex(of: "="), equals > argument.startIndex else { return nil }
    (name, value) = (String(argument[..<equals]), String(argument[equals...].dropFirst()))
  }

  static func dictionary(_ all: [Assignment]) -> [String: String] { Dictionary(all.map { ($0.name, $0.value) }) { _, last in last } }
}

extension ConfigurationOption {
  /// Without a configuration file, commands that only read use a running `tidegate dev`.
  var runningDev: RunningDev? { file == "tidegate.yaml" && access(file, F_OK) != 0 ? RunningDev.find(orOnly: true) : nil }
  var runningFile: String { runningDev?.configuration ?? file }
}

struct ProjectArguments: ParsableArguments {
  @Option(name: .customLong("parameter"), help: ArgumentHelp("A template parameter or a Terraform variable.", valueName: "name=value"))
  var parameters: [Assignment] = []
  @Option(name: .customLong("value"), help: ArgumentHelp("A value that is reported as missing.", valueName: "name=value"))
  var values: [Assignment] = []
  @Option(help: ArgumentHelp("The folder or zip file with a function's code, instead of the template's.", valueName: "logical-id=path"))
  var code: [Assignment] = []
  @Option(name: .customLong("command"), help: ArgumentHelp("The shell command that starts a function.", valueName: "logical-id=command"))
  var commands: [Assignment] = []
  @Option(
    name: .customLong("env"),
    help: ArgumentHelp("An environment variable for all functions. A name alone passes this shell's value.", valueName: "name[=value]"))
  var environment: [String] = []
  @Option(help: ArgumentHelp("A JSON file that replaces functions' variables, as for `sam local`.", valueName: "file")) var envVars: String?
  @Option(help: "The region that the template and its functions see. By default that of samconfig.toml, or us-east-1.") var region: String?
  @Option(help: ArgumentHelp("The environment of samconfig.toml, instead of `default`.", valueName: "name")) var configEnv: String?
  @Option(help: ArgumentHelp("Another template, with resources that the application uses.", valueName: "file")) var resources: [String] = []
  @Option(help: ArgumentHelp("Create the resources in this server, instead of the built-in one.", valueName: "url")) var awsEndpoint:
    String?
  @Flag(help: "Call AWS itself: its services, and functions that have a full ARN and no local code. Creates no resources.") var aws: Bool =
    false

  func options() throws -> ProjectOptions {
    var options = ProjectOptions()
    (options.parameters, options.values) = (Assignment.dictionary(parameters), Assignment.dictionary(values))
    (options.code, options.commands, options.givenRegion) = (Assignment.dictionary(code), Assignment.dictionary(commands), region)
    (options.variablesFile, options.configurationEnvironment, options.resourceFiles) = (envVars, configEnv, resources)
    (options.awsEndpoint, options.callsAWS) = (awsEndpoint, aws)
    for text in environment {
      let given: Assignment? = Assignment(argument: text)
      guard let value = given?.value ?? ProcessInfo.processInfo.environment[text] else {
        throw ValidationError("--env \(text): this variable is not set; write --env \(text)=VALUE")
      }
      options.environment[given?.name ?? text] = value
    }
    return options
  }
}

struct DebugPortArgument: ParsableArguments {
  @Option(help: ArgumentHelp("The debugger's port. Defaults: Node.js 9229, Python 5678, Java 5005, Ruby 12345.", valueName: "port"))
  var debugPort: UInt16?

  func port(isDebugging: Bool) throws -> UInt16? {
    guard debugPort == nil || (isDebugging && debugPort != 0) else {
      throw ValidationError("--debug-port needs --debug and a port above 0")
    }
    return debugPort
  }
}

struct Dev: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "dev", abstract: "Serve a serverless project or an OpenAPI document for local development.",
    discussion: """
      Reads SAM, CloudFormation, Serverless Framework, CDK, Chalice, Zappa, Terraform and OpenTofu projects. \
      Needs no configuration file, Docker or AWS account. The first API answers at ADDRESS/STAGE/, further APIs on the next ports. \
      The template's tables, buckets, queues and user pools are created in a local server, which keeps their data. \
      Edits to code and template apply to the next request. A route that cannot be served or protected answers 501 with the reason. \
      Functions run as plain processes of your user. Options with a name and a value can be repeated.

      Example: tidegate dev template.yaml --listen 3000
      """)
  @Argument(help: "A project's file or folder, or an OpenAPI document. By default, the one in or below the current folder.") var file:
    String?
  @Option(name: .shortAndLong, help: ArgumentHelp("Where the first API listens.", valueName: "address"))
  var listen: String = "127.0.0.1:3000"
  @Option(help: ArgumentHelp("Serve this stage at the root, without its name in the path.", valueName: "name")) var stage: String?
  @OptionGroup var project: ProjectArguments
  @Option(
    name: .customLong("function"),
    help: ArgumentHelp("A function that the file calls but does not define.", valueName: "name=folder/module.handler"))
  var functions: [Assignment] = []
  @Flag(help: "Serve all applications in and below the folder, instead of asking for one.") var all: Bool = false
  @Flag(help: "Delete the data of the local AWS server before starting.") var reset: Bool = false
  @Flag(help: "Fire schedules at their times, and not only with `tidegate schedules run`.") var schedules: Bool = false
  @Flag(help: "Serve each stage's GET operations as MCP tools at /mcp.") var mcp: Bool = false
  @Option(help: ArgumentHelp("A shell command that creates or fills resources. It runs at each start.", valueName: "command")) var setup:
    [String] = []
  @Option(name: .customLong("variable"), help: ArgumentHelp("A stage variable, for an OpenAPI document.", valueName: "name=value"))
  var variables: [Assignment] = []
  @Option(name: .customLong("protocol"), help: ArgumentHelp("The API type of an OpenAPI document.", valueName: "rest|http"))
  var flavour: String?
  @Option(
    name: .customLong("allow-host"),
    help: ArgumentHelp("A host name to answer to besides localhost, such as app.test, *.app.test or *.", valueName: "name"))
  var allowedHosts: [String] = []
  @Option(
    name: .customLong("allow-origin"),
    help: ArgumentHelp("A web page that may send requests although the API's CORS settings do not name it.", valueName: "origin"))
  var allowedOrigins: [String] = []
  @Option(help: ArgumentHelp("Open a debugger port for this function, and suspend its timeout.", valueName: "function")) var debug: String?
  @OptionGroup var debugger: DebugPortArgument

  func run() throws {
    guard [nil, "rest", "http"].contains(flavour) else { throw ValidationError("--protocol must be rest or http") }
    var options = DevOptions()
    (options.file, options.listen, options.stage, options.flavour) = (file, listen, stage, flavour)
    (options.resets, options.setupCommands, options.firesSchedules) = (reset, setup, schedules)
    options.servesMCP = mcp
    options.servesAll = all
    (options.functions, options.variables) = (Assignment.dictionary(functions), Assignment.dictionary(variables))
    (options.debugged, options.debugPort) = (debug, try debugger.port(isDebugging: debug != nil))
    (options.allowedHosts, options.allowedOrigins) = (allowedHosts, allowedOrigins)
    options.project = try project.options()
    throw ExitCode(DevCommand.run(options))
  }
}

struct Invoke: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "invoke", abstract: "Call a function with an event and print its result.",
    discussion: """
      Needs no running node: a local function runs once, as a plain process of your user. The result goes to standard output and the \
      function's log to standard error. Exit code 1: the function failed or could not be called. If `tidegate dev` runs \
      for this folder and no option changes the project, that process runs the function and prints its log.

      Example: tidegate invoke Orders --event event.json
      """)
  @Argument(help: "A name from `functions`, or a function's logical id or name in a template.") var name: String
  @Option(name: .shortAndLong, help: ArgumentHelp("A file with the event as JSON, or - for standard input.", valueName: "file"))
  var event: String?
  @Option(help: ArgumentHelp("The event itself. The default is {}.", valueName: "json")) var payload: String?
  @Option(help: ArgumentHelp("The tenant, for a function with tenant isolation.", valueName: "id")) var tenantId: String?
  @Flag(help: "Wait for a debugger to attach, and suspend the timeout.") var debug: Bool = false
  @OptionGroup var debugger: DebugPortArgument
  @Option(name: .shortAndLong, help: ArgumentHelp("The configuration file. By default tidegate.yaml, if it exists.", valueName: "file"))
  var config: String?
  @Option(name: .shortAndLong, help: ArgumentHelp("A template, instead of a configuration file.", valueName: "file")) var template: String?
  @OptionGroup var project: ProjectArguments

  func run() throws {
    guard config == nil || template == nil else { throw ValidationError("pass either --config or --template, not both") }
    guard event == nil || payload == nil else { throw ValidationError("pass either --event or --payload, not both") }
    var command = InvokeCommand(name: name)
    command.tenantID = tenantId
    (command.configuration, command.template, command.eventFile, command.payload) = (config, template, event, payload)
    (command.debugs, command.debugPort) = (debug, try debugger.port(isDebugging: debug))
    command.project = try project.options()
    throw ExitCode(command.run())
  }
}
