// Installs the packages that Lambda's Python runtime provides, if the interpreter lacks them.
import Glibc
import Runtime

/// Installs with `pip --target` into a folder of the node, which changes no Python installation and is allowed under PEP 668.
struct PythonPackages: Sendable {
  private static let requirements: [String: String] = [
    "awslambdaric": "awslambdaric>=2,<5", "boto3": "boto3>=1.26,<2", "debugpy": "debugpy>=1.6,<2",
  ]
  private static let installSeconds: Int = 300
  /// A failed installation is not repeated for each function of a deployment.
  private static let retryDelay: Duration = .seconds(30)

  let toolsFolder: String
  let warn: @Sendable (String) -> Void
  /// The last failure, by folder.
  private var failures: [String: (error: FunctionError, time: MonotonicTime)] = [:]
  /// The Python into which the wheel is installed. It has the packages if the wheel's extra `dev` was chosen.
  private lazy var wheelPython: Interpreter? = ChildProcess.inheritedEnvironment["TIDEGATE_WHEEL_PYTHON"].flatMap {
    Interpreter(probing: $0, .python)
  }

  init(toolsFolder: String, warn: @escaping @Sendable (String) -> Void) { (self.toolsFolder, self.warn) = (toolsFolder, warn) }

  /// The installed folders that `python` needs on its module path. Functions can run without boto3, so that failure is a warning.
  mutating func folders(for python: Interpreter, packages: [String] = ["awslambdaric", "boto3"]) throws(FunctionError) -> [String] {
    var folders: [String] = []
    for package in packages where python.packageFolders[package] == nil {
      if wheelPython?.abi == python.abi, let folder = wheelPython?.packageFolders[package] {
        if !folders.contains(folder) { folders.append(folder) }
        continue
      }
      let folder: String = "\(try Files.makeFolder(toolsFolder))/\(package)-\(python.abi)"
      let mayTry: Bool = failures[folder].map { SystemTime().monotonic() - $0.time >= PythonPackages.retryDelay } ?? true
      do {
        if mayTry && !Files.isFolder(folder) { try install(package, for: python, into: folder) }
      } catch {
        failures[folder] = (error, SystemTime().monotonic())
        if package == "boto3" { warn("\(error), and restart; until then, functions that import boto3 must bring their own copy") }
      }
      if Files.isFolder(folder) {
        folders.append(folder)
      } else if package != "boto3", let failure = failures[folder] {
        throw failure.error
      }
    }
    return folders
  }

  /// The folder appears by a rename, so it is complete even if another node installs at the same time.
  private func install(_ package: String, for python: Interpreter, into folder: String) throws(FunctionError) {
    let work: String = try Files.makeUniqueFolder(prefix: "\(Files.parent(folder))/installing-")
    defer { Files.remove(work) }
    var environment: [String: String] = ChildProcess.inheritedEnvironment
    for name in ["PYTHONHOME", "PYTHONPATH", "PIP_PREFIX"] { environment[name] = nil }
    (environment["PIP_USER"], environment["PIP_REQUIRE_VIRTUALENV"]) = ("0", "0")
    func run(_ arguments: [String]) -> ChildProcess.Outcome {
      ChildProcess.run(arguments, environment: environment, seconds: PythonPackages.installSeconds)
    }
    var installer: String = python.executable
    if !run([installer, "-c", "import pip"]).succeeded {
      // A new virtual environment brings its own pip.
      guard run([installer, "-m", "venv", "\(work)/venv"]).succeeded else {
        throw FunctionError(
          "cannot install \(package), because \(python.executable) has no pip; install it (apt-get install python3-pip), "
            + "or put a Python that has awslambdaric and boto3 first on PATH")
      }
      installer = "\(work)/venv/bin/python"
    }
    warn("installing \(package) for Python \(python.version) into \(folder); this happens once")
    let flags: [String] = ["--quiet", "--no-input", "--disable-pip-version-check", "--only-binary", ":all:", "--retries", "2"]
    let requirement: String = PythonPackages.requirements[package] ?? package
    let outcome: ChildProcess.Outcome = run([installer, "-m", "pip", "install"] + flags + ["--target", "\(work)/packages", requirement])
    guard outcome.succeeded, rename("\(work)/packages", folder) == 0 || Files.isFolder(folder) else {
      throw FunctionError(
        "pip could not install \(package) for \(python.executable) (\(outcome.lastLines)); give the node access to PyPI, "
          + "or put a Python that has \(package == "debugpy" ? "debugpy, " : "")awslambdaric and boto3 first on PATH")
    }
  }
}
