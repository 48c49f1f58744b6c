// Turns an image function into the command and the environment of its processes.
import APIModel
import CPrograms
import Runtime

/// Its methods block.
struct ImagePlanner: Sendable {
  /// A plan while it is being put together.
  private struct Draft {
    let definition: FunctionDefinition
    let root: ImageRoot
    var variables: [String: String] = [:]
    var mounts: [Sandbox.Mount] = []
    var warnings: [String] = []

    /// Shows a file or folder of the node, and returns the path that the function must use.
    mutating func show(_ path: String) -> String {
      let inside: String = ImageSandbox.supportFolder + "/" + Files.name(path)
      mounts.append(Sandbox.Mount(path, at: inside))
      return inside
    }

    mutating func prepend(_ text: String, to name: String, separator: String) {
      variables[name] = text + (variables[name].map { separator + $0 } ?? "")
    }

    func has(program: String, from workingFolder: String = "/") -> Bool {
      let folders: [Substring] = variables["PATH", default: ""].split(separator: ":")
      let paths: [String] = program.contains("/") ? [program] : folders.map { "\($0)/\(program)" }
      return paths.contains { root.isExecutable($0.hasPrefix("/") ? $0 : "\(workingFolder)/\($0)") }
    }
  }

  private static let searchPath: String = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

  private let options: FunctionHostOptions
  private let folder: HostFolder
  private let runtimes: Runtimes
  /// Checked when the first image needs it.
  private var sandbox: ImageSandbox?
  /// Warnings are not repeated for each new version of a function.
  private var warnings: Set<String> = []

  init(options: FunctionHostOptions, folder: HostFolder, runtimes: Runtimes) {
    self.options = options
    self.folder = folder
    self.runtimes = runtimes
  }

  /// Nil unless the function has an image.
  mutating func plan(_ deployment: FunctionDeployment) throws(FunctionError) -> LaunchPlan? {
    let definition: FunctionDefinition = deployment.definition
    guard let image = deployment.image, let settings = definition.image else { return nil }
    let sandbox: ImageSandbox = if let known = self.sandbox { known } else { try ImageSandbox(options, folder: folder) }
    self.sandbox = sandbox
    var draft: Draft = Draft(definition: definition, root: ImageRoot(folder: image.root))
    let own: ImageConfiguration = image.configuration
    let user: ImageUser = try ImageUser(own.user, in: draft.root)
    try setVariables(of: deployment, over: own.environment, home: user.home, &draft)
    let entryPoint: [String] = settings.entryPoint.isEmpty ? own.entryPoint : settings.entryPoint
    let command: [String] = entryPoint + (settings.command.isEmpty ? own.command : settings.command)
    let workingFolder: String = [settings.workingFolder, own.workingFolder].first { !$0.isEmpty } ?? "/"
    try check(command, in: workingFolder, draft)
    if let debugger = options.debugger(for: definition) { try openPort(of: debugger, command: command, &draft) }
    let names: [String] = draft.root.resolve("/opt/extensions").map(Files.names(in:)) ?? []
    let web: WebSettings? = definition.isWebServer || names.contains(WebSettings.adapterName) ? try WebSettings(draft.variables) : nil
    draft.warnings += (web?.ignoredNames ?? []).map { "the Lambda Web Adapter's setting \($0) is not supported and is ignored" }
    var plan: LaunchPlan = LaunchPlan(
      sandbox: sandbox.command(root: image.root, user: user, mounts: draft.mounts, scratchBytes: definition.scratchBytes),
      command: command, workingFolder: workingFolder, environment: draft.variables,
      cgroupBytes: definition.memoryBytes + definition.scratchBytes, web: web, callsPerProcess: definition.callsPerProcess)
    plan.shell = sandbox.shell
    plan.extensions = try extensions(among: names, &draft)
    for text in draft.warnings.map({ "function \(definition.name): \($0)" }) where warnings.insert(text).inserted { options.warn(text) }
    return plan
  }

  private func check(_ command: [String], in workingFolder: String, _ draft: Draft) throws(FunctionError) {
    guard let program = command.first else { throw FunctionError("its image has no ENTRYPOINT or CMD; set one there or in ImageConfig") }
    let texts: [String] = command + [workingFolder] + Array(draft.variables.values)
    guard !texts.contains(where: { $0.utf8.contains(0) }) else {
      throw FunctionError("its command, working directory or environment contains a NUL character; remove it")
    }
    guard workingFolder.hasPrefix("/"), draft.root.resolve(workingFolder).map(Files.isFolder) == true else {
      throw FunctionError("its working directory \(Shown.text(workingFolder)) is not the absolute path of a folder in its image")
    }
    guard draft.has(program: program, from: workingFolder) else {
      throw FunctionError("its entry point \(Shown.text(program)) is not an executable file in its image")
    }
  }

  private func setVariables(
    of deployment: FunctionDeployment, over own: [String: String], home: String?, _ draft: inout Draft
  ) throws(FunctionError) {
    var layout: FunctionLayout = FunctionLayout(deployment, hostFolder: folder.path, isSandboxed: false)
    var environment: FunctionEnvironment = try FunctionEnvironment(draft.definition, layout: layout, options: options)
    if let pem = deployment.trustedCertificate { try TrustedCertificate(pem: pem).install(in: folder.path, &layout, &environment) }
    for (name, path) in environment.defaults where layout.mounts.contains(where: { $0.source == path }) {
      environment.defaults[name] = draft.show(path)
    }
    environment.reserved["LAMBDA_RUNTIME_DIR"] = own["LAMBDA_RUNTIME_DIR"] ?? "/var/runtime"
    environment.reserved["LAMBDA_TASK_ROOT"] = own["LAMBDA_TASK_ROOT"] ?? "/var/task"
    environment.reserved["AWS_EXECUTION_ENV"] = "AWS_Lambda_Image"
    let calls: Int = draft.definition.callsPerProcess
    if calls > 1 { environment.reserved["AWS_LAMBDA_MAX_CONCURRENCY"] = String(calls) }
    environment.defaults["PATH"] = ImagePlanner.searchPath
    environment.defaults["LANG"] = nil
    environment.defaults["HOME"] = home
    // At AWS, Python's runtime client has a channel for its logs. Here they must not wait in a buffer.
    environment.defaults["PYTHONUNBUFFERED"] = "1"
    for (name, value) in own {
      let isWord: Bool = name.allSatisfy { $0.isASCII && ($0 == "_" || $0.isLetter || $0.isNumber) }
      if isWord && name.first?.isNumber == false {
        environment.defaults[name] = value
      } else {
        draft.warnings.append("its image's variable \(Shown.text(name)) is not set; use letters, digits and underscores in the name")
      }
    }
    draft.warnings += environment.ignoredNames.map { "the environment variable \($0) is reserved by Lambda and is ignored" }
    draft.variables = environment.variables
    // Only under `tidegate dev` does this variable name a folder that the function may see: the hooks for local AWS services.
    guard options.showsLambdaPaths, let hooks = draft.definition.environment["TIDEGATE_PYTHON_PATH"] else { return }
    let inside: String = draft.show(hooks)
    for name in ["PYTHONPATH", "NODE_OPTIONS"] { draft.variables[name]?.replace(hooks, with: inside) }
    if let flags = own["NODE_OPTIONS"] { draft.prepend(flags, to: "NODE_OPTIONS", separator: " ") }
  }

  private func extensions(among names: [String], _ draft: inout Draft) throws(FunctionError) -> [String] {
    guard let isWanted = Bool(draft.variables["TIDEGATE_EXTENSIONS"] ?? "true") else {
      throw FunctionError("its variable TIDEGATE_EXTENSIONS must be true or false")
    }
    guard options.startsExtensions, isWanted else { return [] }
    let root: ImageRoot = draft.root
    let paths: [String] = names.sorted().filter { $0 != WebSettings.adapterName }.map { "/opt/extensions/" + $0 }
    let files: [String] = paths.filter { root.resolve($0).map(Files.isFolder) != true }
    guard files.count <= Extensions.countMax else { throw FunctionError("its image has more than \(Extensions.countMax) extensions") }
    draft.warnings += files.filter { !root.isExecutable($0) }.map { "its extension \(Shown.text($0)) is not executable and is not started" }
    return files.filter(root.isExecutable)
  }

  /// An image names no runtime, so its command and its programs tell the language.
  private func openPort(of debugger: FunctionDebugger, command: [String], _ draft: inout Draft) throws(FunctionError) {
    let languages: [String] = ["java", "node", "python3"]
    let named: String? = languages.first { name in command.contains { Files.name($0).hasPrefix(name.filter(\.isLetter)) } }
    let inBaseImage: String? = languages.first { draft.has(program: "/var/lang/bin/" + $0) }
    let onPath: String? = languages.first { draft.has(program: $0) }
    let port: UInt16
    switch inBaseImage ?? named ?? onPath {
    case "java"?:
      port = debugger.port ?? 5005
      let agent: String = "-agentlib:jdwp=transport=dt_socket,server=y,suspend=\(debugger.waits ? "y" : "n"),address=127.0.0.1:\(port)"
      draft.prepend(agent, to: "JAVA_TOOL_OPTIONS", separator: " ")
    case "node"?:
      port = debugger.port ?? 9229
      draft.prepend("--inspect\(debugger.waits ? "-brk" : "")=127.0.0.1:\(port)", to: "NODE_OPTIONS", separator: " ")
    case "python3"?:
      port = debugger.port ?? 5678
      guard let python = runtimes.find("python3", .python) else { throw FunctionError("installing debugpy needs `python3` on PATH") }
      let installed: String? = try runtimes.folders(for: python, packages: ["debugpy"]).first ?? python.packageFolders["debugpy"]
      let packages: String? = installed.map { draft.show($0) }
      let hook: String = draft.show(try folder.subfolder(scripts: ["sitecustomize.py": String(cString: tg_program_image_debugger)]))
      draft.prepend(hook, to: "PYTHONPATH", separator: ":")
      draft.variables["_TIDEGATE_DEBUGPY"] = packages ?? ""
      draft.variables["_TIDEGATE_DEBUG_PORT"] = String(port)
      draft.variables["_TIDEGATE_DEBUG_WAIT"] = debugger.waits ? "1" : nil
    case _: return draft.warnings.append("its timeout is suspended, but its image has no Java, Node.js or Python; attach to its process")
    }
    draft.warnings.append("its timeout is suspended, and its debugger \(debugger.waits ? "waits" : "listens") on 127.0.0.1:\(port)")
  }
}
