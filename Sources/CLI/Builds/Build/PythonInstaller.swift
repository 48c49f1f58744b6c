// Installs Python packages with uv or pip, into a plain folder or a virtual environment of the cache.
import Foundation
import Functions

struct PythonInstaller {
  let python: PythonInterpreter
  let progress: (String) -> Void
  /// Later releases are ignored.
  var date: ManifestDate?

  /// A virtual environment with these packages, which is created once. Its programs are in `bin`.
  /// - Parameter minorMin: 10 for packages that need Python 3.10 or newer.
  static func environment(with packages: [String], minorMin: Int, progress: @escaping (String) -> Void) throws(FunctionError) -> String {
    try environment(key: packages) { folder in
      let usual: PythonInterpreter? = PythonInterpreter.standard.flatMap { $0.minor >= minorMin ? $0 : nil }
      guard let python = usual ?? PythonInterpreter.nearest(minor: max(minorMin, 12), progress: progress), python.minor >= minorMin else {
        throw FunctionError("found no Python 3.\(minorMin) or newer; install it (apt-get install python3 python3-venv), or install uv")
      }
      progress("Installing \(packages.joined(separator: " ")); this happens once")
      try PythonInstaller(python: python, progress: progress).makeToolEnvironment(folder, installing: packages)
    }
  }

  /// An environment of the cache. It is filled again if its interpreter has been uninstalled.
  static func environment(key: [String], fill: (String) throws -> Void) throws(FunctionError) -> String {
    let path: String = BuildCache().path("environments", key: key)
    if !BuildFiles.exists(path + "/bin/python") { BuildFiles.remove(path + ".complete") }
    return try BuildCache().entry("environments", key: key, fill: fill)
  }

  /// Our own tools need neither pip nor setuptools in their environment, and installing those takes several seconds.
  private func makeToolEnvironment(_ folder: String, installing packages: [String]) throws(FunctionError) {
    // Older releases of pip cannot install into another environment.
    let probe: [String] = [python.executable, "-I", "-c", "import pip; assert int(pip.__version__.split('.')[0]) >= 23"]
    guard try uv() == nil, (try? ExternalCommand(probe, in: "/").run()) != nil else {
      return try makeEnvironment(folder, installing: packages, from: folder)
    }
    try makeEnvironmentWithoutPip(folder, installing: ["--no-compile"] + packages, from: folder)
  }

  private func makeEnvironmentWithoutPip(_ folder: String, installing arguments: [String], from start: String) throws(FunctionError) {
    try run([python.executable, "-m", "venv", "--clear", "--without-pip", folder], in: "/")
    try run(try pip() + ["--python", folder + "/bin/python"] + PythonInstaller.pipArguments + arguments, in: start)
  }

  func makeEnvironment(_ folder: String, installing arguments: [String], from workingFolder: String) throws(FunctionError) {
    let own: String = folder + "/bin/python"
    if let uv = try uv() {
      try run([uv, "venv", "--quiet", "--allow-existing", "--python", python.executable, folder], in: "/")
      try run([uv, "pip", "install", "--no-sources", "--python", own] + arguments, in: workingFolder)
    } else if (try? run([python.executable, "-m", "venv", folder], in: "/")) != nil {
      try run([own, "-I", "-m", "pip"] + PythonInstaller.pipArguments + ["--no-compile"] + arguments, in: workingFolder)
    } else {
      // Debian's python3 can create an environment with pip only if python3-venv is installed.
      try makeEnvironmentWithoutPip(folder, installing: arguments, from: workingFolder)
    }
  }

  /// The modules are compiled, because functions do not write bytecode and would compile them at every start.
  /// - Parameter workingFolder: what relative paths in the arguments and in requirements files start from.
  func install(_ arguments: [String], into target: String, from workingFolder: String) throws(FunctionError) {
    let command: [String] =
      if let uv = try uv() {
        [uv, "pip", "install", "--python", python.executable, "--no-sources", "--compile-bytecode"]
      } else { try pip() + PythonInstaller.pipArguments + ["--no-warn-conflicts"] }
    try run(command + ["--target", target] + arguments, in: workingFolder)
  }

  /// uv rejects old wheels whose metadata pip accepted, and then compiles an ancient release from before there were wheels.
  /// - Returns: the options that allow later releases of such packages. The others keep their date.
  func exemptions(for list: PythonRequirements, arguments: [String], target: String, from folder: String) -> [String] {
    let open: [String] = list.lines.filter { !$0.contains("==") && !PythonRequirements.namesSource($0) }
      .map(PythonRequirements.name).filter { !$0.isEmpty }
    guard let date, !open.isEmpty, let uv = try? uv() else { return [] }
    let options: [String] = ["--dry-run", "--no-sources", "--exclude-newer", date.day] + open.map { "--only-binary=" + $0 }
    let command: [String] = [uv, "pip", "install", "--python", python.executable, "--target", target] + options + arguments
    var trial: ExternalCommand = ExternalCommand(command, in: folder, adding: ["NO_COLOR": "1", "UV_HTTP_RETRIES": "0"])
    trial.timeoutSeconds = 30
    var rejected: Set<String> = []
    _ = try? trial.run { line in rejected.formUnion(open.filter { line.contains("Metadata for `\($0)`") }) }
    for name in rejected.sorted() { progress("  the wheels of \(name) from that date are invalid, so it may get a later release") }
    return rejected.sorted().map { "\(PythonInstaller.exemption)=\($0)=2999-01-01" }
  }

  /// Throws unless each package has a wheel, of any date. Nothing is built or installed.
  /// - Parameter platform: uv's name for another system, or nil for this one.
  func resolveWheels(_ arguments: [String], platform: String?, from folder: String) throws(FunctionError) {
    guard let uv = try uv() else { throw FunctionError("cannot look for wheels without uv") }
    guard let target = TemporaryFolder(prefix: "tidegate-trial") else { throw FunctionError("cannot create a temporary folder") }
    defer { withExtendedLifetime(target) {} }
    let options: [String] = ["--dry-run", "--no-deps", "--only-binary=:all:"] + (platform.map { ["--python-platform", $0] } ?? [])
    let command: [String] = [uv, "pip", "install", "--python", python.executable, "--target", target.path] + options + arguments
    var trial: ExternalCommand = ExternalCommand(command, in: folder, adding: ["NO_COLOR": "1", "UV_NO_WRAP": "1", "UV_HTTP_RETRIES": "0"])
    trial.timeoutSeconds = 60
    var output: [String] = []
    guard (try? trial.run { if output.count < PythonInstaller.outputLinesMax { output.append($0) } }) == nil else { return }
    throw FunctionError(output.joined(separator: "\n"))
  }

  /// Lists that are installed together often name the same index, which uv accepts only once in a file.
  static func requirementsFile(_ lines: [String]) -> String {
    var seen: Set<String> = []
    return lines.filter { line in
      let option: String = line.replacingOccurrences(of: "^(--index-url|-i)[ =]?", with: "-i ", options: .regularExpression)
      return !option.hasPrefix("-i ") || seen.insert(option.trimmingCharacters(in: ["/"])).inserted
    }.joined(separator: "\n") + "\n"
  }

  /// Fetches the packages of a requirements file without their dependencies. uv has no such command.
  func download(_ file: String, into target: String) throws(FunctionError) {
    try run(try pip() + ["download", "--no-input", "--disable-pip-version-check", "--no-deps", "--dest", target, "-r", file], in: "/")
  }

  /// Adds a blank line to a command's output every 15 seconds, because installers are silent while they compile or download.
  private static let ticker: [String] = ["/bin/sh", "-c", #"(while sleep 15; do printf '\n \n'; done 2>&- &); exec "$@""#, "sh"]
  /// The option of uv that gives one package another date.
  static let exemption: String = "--exclude-newer-package"
  private static let outputLinesMax: Int = 20_000
  private static let pipArguments: [String] = ["install", "--no-input", "--disable-pip-version-check"]

  /// Nil if pip is to be used. Only uv can select releases by date, so it is installed for that.
  private func uv() throws(FunctionError) -> String? {
    guard !PythonInstaller.hasOwnIndex else { return nil }
    let found: String? = ExternalCommand.locate("uv").first
    guard date != nil else { return python.minor >= 7 ? found : nil }
    if let found, (try? ExternalCommand([found, "pip", "install", "--help"]).run())?.contains(PythonInstaller.exemption) == true {
      return found
    }
    return try PythonInstaller.environment(with: ["uv>=0.9"], minorMin: 8, progress: progress) + "/bin/uv"
  }

  /// Whether pip is configured with an index. uv does not read that setting, and would look for private packages at PyPI.
  static var hasOwnIndex: Bool {
    hasIndex(prefix: "PIP_", file: "pip/pip.conf", others: ["/etc/pip.conf", home + "/.pip/pip.conf"])
  }

  static var hasUVIndex: Bool { hasIndex(prefix: "UV_", file: "uv/uv.toml", others: ["/etc/uv/uv.toml"]) }

  private static var home: String { ProcessInfo.processInfo.environment["HOME"] ?? NSHomeDirectory() }

  /// - Parameter file: the tool's settings below the user's configuration folder.
  private static func hasIndex(prefix: String, file: String, others: [String]) -> Bool {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let own: [String] = [environment[prefix + "CONFIG_FILE"] ?? "", (environment["XDG_CONFIG_HOME"] ?? home + "/.config") + "/" + file]
    return environment.keys.contains { $0.hasPrefix(prefix) && $0.contains("INDEX") }
      || (own + others).contains { BuildFiles.text($0)?.contains("index") == true }
  }

  private func pip() throws(FunctionError) -> [String] {
    if (try? run([python.executable, "-I", "-c", "import pip"], in: "/")) != nil { return [python.executable, "-I", "-m", "pip"] }
    let folder: String? = try? PythonInstaller.environment(key: ["pip", python.executable]) {
      try run([python.executable, "-m", "venv", $0], in: "/")
    }
    guard let folder else {
      throw FunctionError("\(python.executable) has no pip; install it (apt-get install python3-pip), or install uv")
    }
    return [folder + "/bin/python", "-I", "-m", "pip"]
  }

  private func run(_ arguments: [String], in folder: String) throws(FunctionError) {
    var command: ExternalCommand = ExternalCommand(
      PythonInstaller.ticker + arguments, in: folder,
      adding: ["PIP_USER": "0", "PIP_REQUIRE_VIRTUALENV": "0", "PIP_ROOT_USER_ACTION": "ignore", "NO_COLOR": "1"])
    for name in ["PYTHONHOME", "PYTHONPATH", "PIP_PREFIX"] { command.environment[name] = nil }
    if let date { command.environment["UV_EXCLUDE_NEWER"] = date.day }
    var output: [String] = []
    var pending: InstallationSteps = InstallationSteps()
    let start: Date = Date()
    do throws(FunctionError) {
      try command.run { written in
        let line: String = written.trimmingCharacters(in: .whitespaces)
        let seconds: Int = Int(Date().timeIntervalSince(start))
        pending.read(line)
        let step: String = pending.current.map { " (\($0.prefix(60)))" } ?? ""
        let advice: String =
          seconds < 60 || step.isEmpty ? "" : "; wait, or pin a smaller release or one with a wheel for Python \(python.version)"
        if written == " ", seconds > 0 { progress("  still installing after \(seconds) s\(step)\(advice)") }
        if output.count < PythonInstaller.outputLinesMax { output.append(written) }
        let steps: [String] = ["Collecting ", "Building ", "Installing collected", "Resolved ", "Downloading ", "Installed "]
        if steps.contains(where: line.hasPrefix), !line.contains("->"), !line.contains(".whl") {
          progress("  " + line.components(separatedBy: " (from ")[0].prefix(120))
        }
      }
    } catch {
      throw FunctionError(error.description + InstallationFailure.suffix(for: output))
    }
  }
}
