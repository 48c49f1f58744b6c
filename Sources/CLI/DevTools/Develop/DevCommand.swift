// `tidegate dev`: runs a node with a generated configuration and a temporary data folder.
import APIModel
import Builds
import CloudFormation
import Commands
import Config
import Foundation
import Functions
import MasterProcess
import Node
import Runtime

public enum DevCommand {
  /// The serving process reads its options from this variable, because a command line is visible to other users.
  static let variable: String = "TIDEGATE_DEV_OPTIONS"

  /// Serves until a signal arrives. Call it on the main thread before other threads exist.
  ///
  /// - Returns: the exit code of `tidegate run`.
  public static func run(_ given: DevOptions) -> Int32 {
    var options: DevOptions = given
    do throws(Quantities.Refusal) { options.listen = try address(given.listen).description } catch {
      return refuse("--listen \(Shown.text(given.listen)): \(error.reason)")
    }
    if let problem = DevGate.problem(in: given) { return refuse(problem) }
    let search: ProjectSearch = ProjectSearch(options: given.project, command: "")
    var servedFiles: [String] { [options.file ?? ""] + options.siblings + options.frameworks.map(\.file) }
    func offeringOthers(_ status: Int32) -> Int32 {
      guard status == MasterExit.badStart, given.file == nil, options.file != nil else { return status }
      for other in search.alternatives(to: servedFiles).prefix(5) {
        NodeCommands.complain("The project also has another application: tidegate dev \(ExternalCommand([other]))")
      }
      return status
    }
    do throws(FunctionError) {
      try options.locate()
      if options.resets {
        guard AWSTarget(options.project) == .local else {
          return refuse("--reset clears only the built-in AWS server, which is not in use")
        }
        try ProjectData.reset(options.projectFolder)
      }
    } catch { return offeringOthers(refuse(error.description)) }
    if options.frameworks.isEmpty, options.file != given.file ?? ProjectOptions.conventionalFile || !options.siblings.isEmpty {
      report("Serving \(ExternalCommand([options.file ?? ""] + options.siblings))")
    }
    let isSource: Bool = !options.frameworks.isEmpty || options.file?.hasPrefix("serverless.") == true
    let others: [String] = isSource ? ProjectOptions.documentFiles : ProjectOptions.serviceFiles + FrameworkProject.markers.map(\.name)
    if given.file == nil, let source = others.first(where: ProjectOptions.isProjectFile) ?? variant(of: options) {
      let served: String = BuildFiles.shown(options.frameworks.first?.file ?? options.file ?? "")
      let age: String = served == "cdk.out" ? ", which lacks any edit since it was synthesized" : ""
      report("Serving \(served)\(age); to serve \(source) instead, run `tidegate dev \(source)`")
    }
    for (served, program) in given.file == nil ? servedFiles.compactMap(hiddenProgram) : [] {
      report("Serving \(ExternalCommand([served])); for the program beside it, run `tidegate dev \(ExternalCommand([program]))`")
    }
    let first: String? = options.frameworks.first.map { BuildFiles.shown($0.file) } ?? options.file
    // A search of the subfolders has reported what it skipped.
    let nested: [String] =
      given.file == nil && first == ProjectOptions.conventionalFile ? search.nestedApplications(besides: servedFiles) : []
    let wrapper: String? = nested.isEmpty ? nil : first.flatMap(search.cdkApplication)
    if let wrapper {
      report("warning: the CDK deploys this application; for its resources and variables, run `tidegate dev \(ExternalCommand([wrapper]))`")
    }
    for other in nested.filter({ $0 != wrapper }).prefix(5) {
      report("Another application is not served; to serve it, run `tidegate dev \(ExternalCommand([other]))`")
    }
    if options.needsLocalServer { options.serverFailure = LocalServer.install(report: report) }
    guard let folder = TemporaryFolder(prefix: "tidegate-dev") else {
      return refuse("cannot create a temporary folder: \(String(cString: strerror(errno))); set TMPDIR to a writable folder")
    }
    options.dataFolder = folder.path
    options.startFolder = FileManager.default.currentDirectoryPath
    var adminPort: UInt16
    repeat { adminPort = LoopbackSocket.reservePort(on: "127.0.0.1") } while adminPort != 0 && options.willListen(on: adminPort)
    options.adminPort = adminPort
    // The first build runs here, where Ctrl-C ends it at once. The serving process finds its results.
    let builder: ProjectBuilder = ProjectBuilder(sessionFolder: folder.path, progress: report)
    builder.extendSearchPath()
    for stack in ([options.file ?? ""] + options.siblings).compactMap({ try? ProjectStack($0, options: options.project) }) {
      _ = builder.build(stack.definition.recipes, stack: stack.settings.name)
    }
    defer { withExtendedLifetime(folder) {} }
    let status: Int32 = runMaster(options)
    guard status == MasterExit.badStart, options.hasAddedPrograms else { return offeringOthers(status) }
    // An added program must not stop an application that starts alone, for example because the next port is in use.
    options.removeAddedPrograms()
    return runMaster(options)
  }

  private static func runMaster(_ options: DevOptions) -> Int32 {
    guard let encoded = try? JSONEncoder().encode(options) else { return refuse("the options are not valid text") }
    setenv(variable, String(decoding: encoded, as: UTF8.self), 1)
    return Master.run(arguments: ["--development"], stopsWithTerminal: true)
  }

  /// Runs the serving process with the options that `run` passed to it.
  public static func serve() -> Int32 {
    guard let text = getenv(variable), let options = try? JSONDecoder().decode(DevOptions.self, from: Data(String(cString: text).utf8))
    else { return refuse("`serve --development` is started by `tidegate dev`, not by hand") }
    LocalAWS.provideKeys(for: options.project)
    let aws: LocalAWS?
    do { aws = try LocalAWS(options, lambdaURL: "http://" + options.localAddress(ofAPI: 0) + LambdaRelay.path, report: report) } catch {
      return refuse("cannot prepare the local AWS server: \(error)")
    }
    defer {
      RunningDev.withdraw()
      aws?.server.stop()
    }
    if options.onlyGenerates { return options.generate(aws: aws) }
    let debugger: FunctionDebugger = FunctionDebugger(port: options.debugPort, waits: false)
    var functions = FunctionService.Development(
      environment: options.project.environment, callsAWS: options.project.callsAWS, debugger: debugger)
    functions.firesSchedules = options.firesSchedules
    if options.servesMCP { functions.mcp = ["public_list": true] }
    functions.localDataFolder = { aws?.server.lockedFolder }
    functions.forgetFailedBuilds = { [folder = options.dataFolder] in BuildContext.forgetFailures(ofSession: folder) }
    let mode = DevelopmentMode(
      file: options.siblings.isEmpty && options.frameworks.isEmpty ? options.file : "the project", rootStage: options.stage,
      functions: functions
    ) {
      DevSession(options, aws: aws, debugger: debugger, output: $0, authorizers: $1, reload: $2)
    }
    return Server.run(configuration: DevProject.configurationName, development: mode)
  }

  /// Prints at once. The node's log starts only when the project has been read.
  @Sendable static func report(_ line: String) { Terminal.output.write(line + "\n") }

  /// Accepts a port alone, `localhost`, and port 0 for any free port.
  private static func address(_ text: String) throws(Quantities.Refusal) -> HostPort {
    let full: String = text.allSatisfy(\.isNumber) ? "127.0.0.1:" + text : text.hasPrefix(":") ? "127.0.0.1" + text : text
    if let refusal = TextForm.listenAddress.refusal(of: full) { throw refusal }
    let parsed: HostPort = try HostPort.parse(full, portMin: 0)
    let host: String = parsed.host == "localhost" ? "127.0.0.1" : parsed.host
    return HostPort(host: host, port: parsed.port == 0 ? LoopbackSocket.reservePort(on: host) : parsed.port)
  }

  private static func refuse(_ reason: String) -> Int32 {
    NodeCommands.complain("tidegate: \(reason)")
    return MasterExit.badStart
  }

  /// A program such as `serverless.ts` beside this `serverless.yml`. Like the framework, `dev` prefers the latter.
  private static func hiddenProgram(besides file: String) -> (served: String, program: String)? {
    guard ProjectOptions.serviceFiles.contains(BuildFiles.name(file)), !TemplateFile.isProgram(file) else { return nil }
    let programs: [String] = ProjectOptions.serviceFiles.filter(TemplateFile.isProgram)
    let paths: [String] = programs.map { file.dropLast(BuildFiles.name(file).count) + $0 }
    return paths.first(where: ProjectOptions.isProjectFile).map { (file, $0) }
  }

  /// A template such as `template-python.yaml` or `template.yml` beside the usual one, unless it is a backup, nested or packaged.
  private static func variant(of options: DevOptions) -> String? {
    guard let file = options.file, ["template.yaml", "template.yml"].contains(file), let main = BuildFiles.text(file) else { return nil }
    return BuildFiles.names(in: ".").first { name in
      let pattern: String = #"^template([-_.](?!old|bak|backup|orig)[\w.-]+)?\.ya?ml$"#
      let isVariant: Bool = name != file && name.range(of: pattern, options: .regularExpression) != nil
      guard isVariant, !options.siblings.contains(name), !main.contains(name), let text = BuildFiles.text(name) else { return false }
      return text.contains("::Function") && text.range(of: #"CodeUri: ["']?s3://|S3Bucket:"#, options: .regularExpression) == nil
    }
  }
}
