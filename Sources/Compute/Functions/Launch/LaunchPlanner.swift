// Turns a function's definition into the command and the environment of its processes.
import APIModel
import Glibc

/// Its methods block, because they run interpreters and pip.
struct LaunchPlanner: Sendable {
  /// A plan while it is being put together.
  struct Draft {
    let definition: FunctionDefinition
    var layout: FunctionLayout
    var environment: FunctionEnvironment
    let debugger: FunctionDebugger?
    var interpreter: Interpreter?
    var substitutePython: String?
    /// Set if one of our bootstraps runs the handler.
    var bootstrap: LambdaRuntime.Family?

    /// Dependencies that were installed outside the code folder, and count as part of it.
    var packageFolders: [String] {
      (environment.variables["TIDEGATE_PACKAGE_PATH"] ?? "").split(separator: ":").map { layout.locate(String($0))?.function ?? String($0) }
    }

    mutating func use(_ interpreter: Interpreter) {
      layout.show(interpreter)
      self.interpreter = interpreter
      prepend([Files.parent(interpreter.executable)], to: "PATH")
    }

    mutating func prepend(_ folders: [String], to variable: String) {
      guard !folders.isEmpty else { return }
      environment.defaults[variable] = (folders + [environment.defaults[variable]].compactMap { $0 }).joined(separator: ":")
    }
  }

  private let options: FunctionHostOptions
  private let folder: HostFolder
  private let sandbox: Sandbox?
  private let lambdaPaths: LambdaPaths?
  let runtimes: Runtimes
  /// Warnings are not repeated for each new version of a function.
  private var warnings: Set<String> = []

  init(options: FunctionHostOptions, folder: HostFolder, sandbox: Sandbox?) {
    (self.options, self.folder, self.sandbox) = (options, folder, sandbox)
    lambdaPaths = sandbox == nil && options.showsLambdaPaths ? LambdaPaths(searchPath: options.searchPath) : nil
    runtimes = Runtimes(options)
  }

  mutating func plan(_ deployment: FunctionDeployment) throws(FunctionError) -> LaunchPlan {
    let definition: FunctionDefinition = deployment.definition
    try checkFolders(deployment)
    let layout: FunctionLayout = FunctionLayout(deployment, hostFolder: folder.path, isSandboxed: sandbox != nil)
    var draft: Draft = Draft(
      definition: definition, layout: layout, environment: try FunctionEnvironment(definition, layout: layout, options: options),
      debugger: options.debugger(for: definition))
    if let pem = deployment.trustedCertificate {
      var layout: FunctionLayout = draft.layout
      // Only `dev` reads a file that a function names.
      let ownBundle: String? = options.showsLambdaPaths && sandbox == nil ? definition.environment["SSL_CERT_FILE"] : nil
      try TrustedCertificate(pem: pem, ownBundle: ownBundle).install(in: folder.path, &layout, &draft.environment)
      draft.layout = layout
    }
    let web: WebSettings? = try webSettings(draft)
    var command: [String] = web != nil && definition.command.isEmpty ? try webCommand(&draft) : try command(&draft)
    let libraries: [String: String] = SystemLibraries.replacements(for: deployment, interpreter: draft.interpreter)
    if !libraries.isEmpty { draft.prepend([draft.layout.showInRuntime(try folder.subfolder(links: libraries))], to: "LD_LIBRARY_PATH") }
    // As at AWS, concurrent calls of a Python or Ruby handler do not share an interpreter.
    let callsPerProcess: Int = [.python, .ruby].contains(draft.bootstrap) ? 1 : definition.callsPerProcess
    if callsPerProcess > 1 { draft.environment.reserved["AWS_LAMBDA_MAX_CONCURRENCY"] = String(callsPerProcess) }
    let variables: [String: String] = draft.environment.variables
    if let wrapper = variables["AWS_LAMBDA_EXEC_WRAPPER"], !wrapper.isEmpty, definition.runtime?.hasPrefix("provided") == false,
      web == nil || wrapper != WebSettings.adapterWrapper
    {
      let path: String? = layout.locate(wrapper)?.function
      // Monitoring agents come in layers that are stored at AWS.
      let isInAbsentLayer: Bool = path == nil && wrapper.hasPrefix("/opt/") && Files.mode(wrapper) == nil
      if options.showsLambdaPaths, isInAbsentLayer {
        warn(definition, "no local layer has its wrapper \(wrapper.debugDescription), so it starts without that")
      } else {
        command.insert(path ?? wrapper, at: 0)
      }
    }
    if draft.debugger != nil && draft.environment.reserved["_TIDEGATE_DEBUG_PORT"] == nil {
      warn(definition, "its timeout is suspended, but it gets no debugger port; attach to its process")
    }
    if sandbox == nil && options.showsLambdaPaths && lambdaPaths == nil && layout.layers != nil {
      warn(definition, "its layers are searched but are not in /opt; for that, install bubblewrap and allow it to create namespaces")
    }
    guard !(command + variables.values).contains(where: { $0.utf8.contains(0) }) else {
      throw FunctionError("its command or handler contains a NUL character; remove it")
    }
    for name in draft.environment.ignoredNames {
      warn(definition, "the environment variable \(name) is reserved by Lambda and is ignored")
    }
    let extensions: [String] = try extensions(draft)
    // Wrappers and extensions may put a proxy in front of the Runtime API, which must see the calls.
    let offersPipe: Bool =
      [.node, .python, .java].contains(draft.bootstrap) && web == nil && extensions.isEmpty
      && variables["AWS_LAMBDA_EXEC_WRAPPER", default: ""].isEmpty
    return LaunchPlan(
      sandbox: sandbox?.command(mounts: draft.layout.mounts, links: draft.layout.links, scratchBytes: definition.scratchBytes) ?? [],
      command: command, workingFolder: layout.task, environment: variables,
      // The sandbox's /tmp is held in memory, and the kernel charges it to the cgroup.
      cgroupBytes: definition.memoryBytes + (sandbox == nil ? 0 : definition.scratchBytes), substitutePython: draft.substitutePython,
      lambdaPaths: lambdaPaths?.command(for: deployment, layout: draft.layout) ?? [], extensions: extensions, web: web,
      usesNodeBootstrap: draft.bootstrap == .node, offersPipe: offersPipe, callsPerProcess: callsPerProcess)
  }

  private func checkFolders(_ deployment: FunctionDeployment) throws(FunctionError) {
    for path in [deployment.codeFolder, deployment.layersFolder].compactMap({ $0 }) {
      guard path.hasPrefix("/"), Files.isFolder(path) else { throw FunctionError("\(path) is not the absolute path of a folder") }
    }
    if let path = deployment.codeFolder, sandbox?.changesUser == true, (Files.mode(path) ?? 0) & 0o005 != 0o005 {
      throw FunctionError("it runs as user \(Sandbox.unprivilegedID), who cannot read \(path); run chmod -R a+rX on that folder")
    }
  }

  private mutating func extensions(_ draft: Draft) throws(FunctionError) -> [String] {
    let choice: String = draft.environment.variables["TIDEGATE_EXTENSIONS"] ?? "true"
    guard let isWanted = Bool(choice) else { throw FunctionError("its variable TIDEGATE_EXTENSIONS must be true or false") }
    guard options.startsExtensions, isWanted, let place = draft.layout.locate("/opt/extensions") else { return [] }
    var programs: [String] = []
    for name in Files.names(in: place.host).sorted() where name != WebSettings.adapterName && !Files.isFolder("\(place.host)/\(name)") {
      if Files.isExecutable("\(place.host)/\(name)") {
        programs.append("\(place.function)/\(name)")
      } else {
        warn(draft.definition, "its extension \(name.debugDescription) is not executable and is not started; run chmod +x on it")
      }
    }
    guard programs.count <= Extensions.countMax else { throw FunctionError("its layers have more than \(Extensions.countMax) extensions") }
    return programs
  }

  /// Nil unless the function is a web server.
  private mutating func webSettings(_ draft: Draft) throws(FunctionError) -> WebSettings? {
    guard draft.definition.isWebServer || draft.layout.locate("/opt/extensions/" + WebSettings.adapterName) != nil else { return nil }
    let settings: WebSettings = try WebSettings(draft.environment.variables)
    for name in settings.ignoredNames { warn(draft.definition, "the Lambda Web Adapter's setting \(name) is not supported and is ignored") }
    return settings
  }

  /// The handler of a web server names a script, which expects the runtime's interpreter on PATH.
  private mutating func webCommand(_ draft: inout Draft) throws(FunctionError) -> [String] {
    let runtime: String = draft.definition.runtime ?? ""
    if runtime.hasPrefix("provided") { return try command(&draft) }
    guard let handler = draft.definition.handler, draft.layout.locate(handler) != nil else {
      throw FunctionError("it is a web server, so its handler must name the script in its code that starts the server, such as run.sh")
    }
    if runtime.hasPrefix("nodejs") { _ = try chooseNode(runtime, &draft) }
    if runtime.hasPrefix("python3") {
      let python: Interpreter = try choosePython(runtime, packages: ["boto3"], &draft)
      exposePythonModules(python, &draft)
      // Many hosts have no `python`, and scripts replace PYTHONPATH with folders that have these packages only at AWS.
      let folders: [String?] = [draft.definition.environment["TIDEGATE_PYTHON_PATH"], draft.environment.defaults["PYTHONPATH"]]
      let modules: String = Launcher.quoted(folders.compactMap { $0 }.joined(separator: ":"))
      let script: String =
        "#!/bin/sh\nexport PYTHONPATH=\"$PYTHONPATH\":\(modules)\nexec \(Launcher.quoted(python.executable)) -B -s \"$@\"\n"
      let scripts: [String: String] = Dictionary(["python", "python3", Files.name(runtime)].map { ($0, script) }) { $1 }
      draft.prepend([draft.layout.showInRuntime(try folder.subfolder(scripts: scripts))], to: "PATH")
    }
    if let known = LambdaRuntime(runtime), [.java, .dotnet, .ruby].contains(known.family) {
      // The script may start a program that needs no toolchain.
      do { _ = try useToolchain(known, &draft) } catch { warn(draft.definition, "\(error)") }
    }
    return [try ownProgram([handler], draft)]
  }

  private mutating func command(_ draft: inout Draft) throws(FunctionError) -> [String] {
    let runtime: String = draft.definition.runtime ?? ""
    if let program = draft.definition.command.first {
      // Without the sandbox, nothing is at Lambda's paths.
      let arguments: [String] = draft.definition.command.dropFirst().map {
        $0.hasPrefix("/") ? draft.layout.locate($0)?.function ?? $0 : $0
      }
      return [try customProgram(program, &draft)] + arguments
    }
    guard let known = LambdaRuntime(runtime) else {
      let cause: String = runtime.isEmpty ? "it has no runtime" : "the runtime \(runtime) is not built in"
      throw FunctionError("\(cause); use \(LambdaRuntime.patterns), or set `command` to a program that implements the Runtime API")
    }
    let handler: String = draft.definition.handler ?? ""
    guard known.family == .custom || !handler.isEmpty && draft.layout.task != nil else {
      throw FunctionError("the runtime \(runtime) needs `code` and a `handler` such as \(known.row.exampleHandler)")
    }
    if let debugger = known.row.debugger { openDebuggerPort(usually: debugger.port, for: debugger.tool, &draft) }
    switch known.family {
    case .custom: return [try ownProgram(["bootstrap", "/opt/bootstrap"], draft)]
    // Go functions are programs that speak the Runtime API, and their handler names the file.
    case .go: return [try ownProgram([handler], draft)]
    case .node: return try nodeCommand(runtime, &draft)
    case .python: return try pythonCommand(runtime, &draft)
    case .java:
      draft.bootstrap = .java
      let archives: ClassArchives = ClassArchives(options: options, sandbox: sandbox)
      return try useToolchain(known, &draft).javaCommand(&draft, archives: archives)
    case .dotnet:
      let isNative: Bool = draft.layout.locate(handler) != nil && draft.layout.locate(handler + ".dll") == nil && !handler.hasSuffix(".dll")
      return isNative ? [try ownProgram([handler], draft)] : try useToolchain(known, &draft).dotnetCommand(&draft)
    case .ruby:
      draft.bootstrap = .ruby
      return try useToolchain(known, &draft).rubyCommand(&draft, folder: folder)
    }
  }

  private mutating func useToolchain(_ runtime: LambdaRuntime, _ draft: inout Draft) throws(FunctionError) -> ToolchainLaunch {
    let path: String = options.searchPath
    @Sendable func find() throws(FunctionError) -> Toolchain { try Toolchain.find(runtime, compiles: false, searchPath: path) }
    let toolchain: Toolchain
    do { toolchain = try find() } catch {
      options.retryLater(runtimes.absentInterpreter(of: draft.definition) { _ in (try? find()) != nil })
      throw error
    }
    if !toolchain.matches(runtime) { warnAboutVersion(draft.definition, runtime.row.language, toolchain.interpreter) }
    let launch: ToolchainLaunch = ToolchainLaunch(runtime: runtime, toolchain: toolchain, runtimes: runtimes, sandbox: sandbox)
    launch.prepare(&draft)
    return launch
  }

  private mutating func chooseNode(_ runtime: String, _ draft: inout Draft) throws(FunctionError) -> Interpreter {
    let wanted: String = String(runtime.dropFirst("nodejs".count).prefix { $0.isASCII && $0.isNumber })
    guard let node = runtimes.find("node" + wanted, .node) ?? runtimes.find("node", .node) ?? runtimes.find("nodejs", .node)
    else { throw FunctionError("the runtime \(runtime) needs Node.js, but `node` is not on PATH; install it (apt-get install nodejs)") }
    if !wanted.isEmpty && wanted != node.version { warnAboutVersion(draft.definition, "Node.js", node) }
    useNode(node, major: wanted.isEmpty ? node.version : wanted, &draft)
    return node
  }

  private mutating func nodeCommand(_ runtime: String, _ draft: inout Draft) throws(FunctionError) -> [String] {
    let node: Interpreter = try chooseNode(runtime, &draft)
    draft.bootstrap = .node
    if sandbox == nil && lambdaPaths == nil { draft.environment.reserved["_TIDEGATE_LAYERS"] = draft.layout.layers }
    // V8 sizes its heap by the machine's memory, so without these flags it would not collect garbage before the limit.
    let megabytes: Int = max(draft.definition.memoryBytes >> 20, 32)
    let heap: [String] = ["--max-semi-space-size=\(min(megabytes / 20, 64))", "--max-old-space-size=\(megabytes - megabytes / 10)"]
    return [node.executable] + heap + [draft.layout.showBootstrap(NodeBootstrap.fileName)]
  }

  private mutating func openDebuggerPort(usually usualPort: UInt16, for tool: String, _ draft: inout Draft) {
    guard let debugger = draft.debugger else { return }
    let port: String = String(debugger.port ?? usualPort)
    draft.environment.reserved["_TIDEGATE_DEBUG_PORT"] = port
    draft.environment.reserved["_TIDEGATE_DEBUG_WAIT"] = debugger.waits ? "1" : nil
    warn(draft.definition, "its timeout is suspended, and \(tool) \(debugger.waits ? "waits" : "listens") on 127.0.0.1:\(port)")
  }

  private func useNode(_ node: Interpreter, major: String, _ draft: inout Draft) {
    draft.use(node)
    let modules: [String] = draft.packageFolders + draft.layout.inLayers("nodejs/node\(major)/node_modules", "nodejs/node_modules")
    let last: [String?] = [NodeSDKImports.prefix + "/node_modules", draft.layout.task]
    draft.environment.defaults["NODE_PATH"] = (modules + last.compactMap { $0 }).joined(separator: ":")
  }

  private mutating func pythonCommand(_ runtime: String, _ draft: inout Draft) throws(FunctionError) -> [String] {
    let python: Interpreter = try choosePython(
      runtime, packages: ["awslambdaric", "boto3"] + (draft.debugger == nil ? [] : ["debugpy"]), &draft)
    draft.bootstrap = .python
    let own: [String] = [draft.layout.task].compactMap { $0 } + draft.packageFolders + layerModules(python, draft)
    // The function may set PYTHONPATH itself, so the bootstrap gets the installed packages by another way too.
    let installed: String = draft.environment.defaults["PYTHONPATH"] ?? ""
    // -B keeps bytecode out of the code folder, and -s ignores the home folder of the node's user.
    let flags: [String] = ["-B", "-s"] + (draft.debugger == nil ? [] : ["-Xfrozen_modules=off"])
    return [python.executable] + flags + [draft.layout.showBootstrap(PythonBootstrap.fileName), installed] + own
  }

  /// For a Python program that our bootstrap does not start.
  private func exposePythonModules(_ python: Interpreter, _ draft: inout Draft) {
    draft.prepend(draft.packageFolders + layerModules(python, draft), to: "PYTHONPATH")
    draft.prepend(draft.packageFolders.map { $0 + "/bin" }, to: "PATH")
    draft.environment.defaults["PYTHONUNBUFFERED"] = "1"
  }

  private mutating func choosePython(_ runtime: String, packages: [String], _ draft: inout Draft) throws(FunctionError) -> Interpreter {
    let wanted: String = Runtimes.pythonVersion(of: runtime)
    var failure: FunctionError = FunctionError(
      "the runtime \(runtime) needs Python, but `python3` is not on PATH; install it (apt-get install python3 python3-pip)")
    var tried: Set<String> = []
    let names: [String] = ["python" + wanted, "python3"]
    for name in names {
      guard let python = runtimes.find(name, .python), tried.insert(python.executable).inserted else { continue }
      do {
        try usePython(python, installing: packages, &draft)
      } catch {
        failure = error
        continue
      }
      if wanted != "3" && wanted != python.version {
        warnAboutVersion(draft.definition, "Python", python)
        draft.substitutePython = python.version
      }
      return python
    }
    guard tried.isEmpty else { throw failure }
    options.retryLater(runtimes.absentInterpreter(of: draft.definition) { known in names.contains { known.find($0, .python) != nil } })
    throw failure
  }

  /// A layer is built for the version that the function names, which may not be the one that runs.
  private func layerModules(_ python: Interpreter, _ draft: Draft) -> [String] {
    let actual: String = "python" + python.version
    let named: String = draft.definition.runtime.flatMap { $0.hasPrefix("python") && $0 != actual ? $0 : nil } ?? ""
    return [actual, named].filter { !$0.isEmpty }.flatMap { draft.layout.inLayers("python/lib/\($0)/site-packages") }
      + draft.layout.inLayers("python")
  }

  private mutating func usePython(_ python: Interpreter, installing names: [String], _ draft: inout Draft) throws(FunctionError) {
    let installed: [String] = try runtimes.folders(for: python, packages: names)
    draft.use(python)
    let folders: [String] = installed.map { draft.layout.showInRuntime($0) } + Set(python.packageFolders.values).sorted()
    if !folders.isEmpty { draft.environment.defaults["PYTHONPATH"] = folders.joined(separator: ":") }
  }

  /// The first of these files that the function's code or layers contain.
  private func ownProgram(_ paths: [String], _ draft: Draft) throws(FunctionError) -> String {
    guard let file = paths.lazy.compactMap(draft.layout.locate).first else {
      throw FunctionError("its code and layers have no file \(paths[0]); add the program that implements the Runtime API")
    }
    guard Files.isExecutable(file.host) else { throw FunctionError("its file \(paths[0]) is not executable; run chmod +x on it") }
    return file.function
  }

  /// Resolves the first word of `command`: a file of the function, or a program of the host.
  private mutating func customProgram(_ program: String, _ draft: inout Draft) throws(FunctionError) -> String {
    let isName: Bool = !program.contains("/")
    if !isName && (!program.hasPrefix("/") || draft.layout.locate(program) != nil) { return try ownProgram([program], draft) }
    let name: String = Files.name(program)
    if name == "node" || name == "nodejs", let node = runtimes.find(program, .node) {
      useNode(node, major: node.version, &draft)
      return node.executable
    }
    if name == "python" || name.hasPrefix("python3"), let python = runtimes.find(program, .python) {
      try usePython(python, installing: draft.definition.command.contains("awslambdaric") ? ["awslambdaric", "boto3"] : [], &draft)
      exposePythonModules(python, &draft)
      return python.executable
    }
    if let path = isName ? Files.executables(named: program, in: options.searchPath).first : program, Files.isExecutable(path) {
      let interpreter: Interpreter = Interpreter(program: path)
      draft.use(interpreter)
      return interpreter.executable
    }
    let own: [String] = [program, "/opt/bin/" + program]
    guard isName, own.contains(where: { draft.layout.locate($0) != nil }) else {
      throw FunctionError("the program \(program) of its `command` is not an executable on PATH, in its code or in its layers; install it")
    }
    return try ownProgram(own, draft)
  }

  private mutating func warnAboutVersion(_ definition: FunctionDefinition, _ language: String, _ interpreter: Interpreter) {
    let runtime: String = definition.runtime ?? ""
    let isRetired: Bool = ["python2.7", "python3.6"].contains(runtime)
    let step: String = isRetired ? "versions before 3.7 are not supported" : "put the matching version on PATH if the difference matters"
    let actual: String = "\(language) \(interpreter.version) (\(interpreter.executable)); \(step)"
    // A node's log names each function. Under `dev`, one line stands for all.
    guard options.showsLambdaPaths else { return warn(definition, "its runtime is \(runtime), but it runs on \(actual)") }
    let message: String = "functions with the runtime \(runtime) run on \(actual)"
    if warnings.insert(message).inserted { options.warn(message) }
  }

  private mutating func warn(_ definition: FunctionDefinition, _ text: String) {
    let message: String = "function \(definition.name): \(text)"
    if warnings.insert(message).inserted { options.warn(message) }
  }
}
