// Installs the packages that Lambda's Python runtime provides, if the interpreter lacks them.
import Foundation
import Runtime

/// Installs with `pip --target` into a folder of the node, which changes no Python installation and is allowed under PEP 668.
final class PythonPackages: Sendable {
  private struct Failure {
    let error: FunctionError
    let time: MonotonicTime
    var isBeingRetried: Bool = false
  }

  private static let requirements: [String: String] = [
    "awslambdaric": "awslambdaric>=2,<5", "boto3": "boto3>=1.26,<2", "debugpy": "debugpy>=1.6,<2",
  ]
  private static let installSeconds: Int = 300
  /// A failed installation is not repeated for each function of a deployment.
  private static let retryDelay: Duration = .seconds(30)
  private static let lateSuffix: String = "-late"
  /// The Python into which the wheel is installed. It has the packages if the wheel's extra `dev` was chosen.
  private static let wheelPython: Interpreter? = ChildProcess.inheritedEnvironment["TIDEGATE_WHEEL_PYTHON"].flatMap {
    Interpreter(probing: $0, .python)
  }

  let downloads: DispatchGroup = DispatchGroup()
  private let options: FunctionHostOptions
  private var toolsFolder: String { options.toolsFolder ?? options.stateFolder }
  /// The last failure, by folder. Callers wait on this lock for a first attempt, but not for a retry: a stalled index makes those slow.
  private let failures: Locked<[String: Failure]> = Locked([:])

  init(_ options: FunctionHostOptions) { self.options = options }

  /// The folders that `python` needs on its module path. Functions can run without boto3, so its folder may be empty at first.
  func folders(for python: Interpreter, packages: [String] = ["awslambdaric", "boto3"]) throws(FunctionError) -> [String] {
    var folders: [String] = []
    for package in packages where python.packageFolders[package] == nil {
      if let wheel = PythonPackages.wheelPython, wheel.abi == python.abi, let folder = wheel.packageFolders[package] {
        if !folders.contains(folder) { folders.append(folder) }
        continue
      }
      let folder: String = "\(try Files.makeFolder(toolsFolder))/\(package)-\(python.abi)"
      let failure: FunctionError? = Files.isFolder(folder) ? nil : installOnce(package, for: python, into: folder)
      if package == "boto3", !Files.isFolder(folder) {
        guard let late = try? Files.makeFolder(folder + PythonPackages.lateSuffix) else { continue }
        // Functions may run as another user.
        chmod(late, 0o755)
        folders.append(late)
        continue
      }
      folders.append(folder)
      guard let failure else { continue }
      try retry(package, for: python, into: folder, after: PythonPackages.retryDelay)
      guard Files.isFolder(folder) else { throw failure }
    }
    return folders
  }

  /// Makes the first attempt. Returns the last failure if the package is still absent.
  private func installOnce(_ package: String, for python: Interpreter, into folder: String) -> FunctionError? {
    failures.withLock { failures in
      if Files.isFolder(folder) { return nil }
      if let failure = failures[folder] { return failure.error }
      options.warn("installing \(package) for Python \(python.version) into \(folder); this happens once")
      do throws(FunctionError) {
        try install(package, for: python, into: folder)
        return nil
      } catch {
        failures[folder] = report(error, of: package, for: python, into: folder)
        if package == "boto3" { options.warn("\(error); until a retry succeeds, functions that import boto3 must bring their own copy") }
        return error
      }
    }
  }

  private func report(_ error: FunctionError, of package: String, for python: Interpreter, into folder: String) -> Failure {
    let consequence: String = package == "boto3" ? "lack boto3" : "cannot run"
    let installation = FailedInstallation(folder: folder, problem: "functions \(consequence) on Python \(python.version): \(error)") {
      [weak self] in
      try? self?.retry(package, for: python, into: folder, after: .zero)
      // Otherwise the main thread would wait for the first attempt at boto3.
      if Files.isFolder(folder) { _ = try? self?.folders(for: python, packages: ["boto3"]) }
    }
    options.retryLater(installation)
    return Failure(error: error, time: SystemTime().monotonic())
  }

  /// Does nothing if the last failure is more recent than `delay`, or if another thread is retrying.
  private func retry(_ package: String, for python: Interpreter, into folder: String, after delay: Duration) throws(FunctionError) {
    guard claimRetry(of: folder, after: delay) else { return }
    do { try install(package, for: python, into: folder) } catch {
      failures.withLock { $0[folder] = report(error, of: package, for: python, into: folder) }
      throw error
    }
    failures.withLock { $0[folder] = nil }
    options.warn("\(package) is now installed for Python \(python.version)")
  }

  private func claimRetry(of folder: String, after delay: Duration) -> Bool {
    failures.withLock { failures in
      guard let failure = failures[folder], !failure.isBeingRetried, SystemTime().monotonic() - failure.time >= delay else { return false }
      failures[folder]?.isBeingRetried = true
      return true
    }
  }

  /// The folder appears in one step, so it is complete even if another node installs at the same time.
  private func move(_ packages: String, to folder: String) -> Bool {
    let late: String = folder + PythonPackages.lateSuffix
    guard Files.isFolder(late) else { return rename(packages, folder) == 0 || Files.isFolder(folder) }
    // Running processes have that folder mounted, so it is filled and not replaced. In this order, boto3 follows its dependencies.
    for name in Files.names(in: packages).sorted(by: >) { rename("\(packages)/\(name)", "\(late)/\(name)") }
    if Files.isFolder(late + "/boto3") { symlink(Files.name(late), folder) }
    return Files.isFolder(folder)
  }

  private func install(_ package: String, for python: Interpreter, into folder: String) throws(FunctionError) {
    downloads.enter()
    defer { downloads.leave() }
    let work: String = try Files.makeWorkFolder(in: Files.makeFolder(toolsFolder))
    defer { Files.remove(work) }
    var environment: [String: String] = ChildProcess.inheritedEnvironment
    for name in ["PYTHONHOME", "PYTHONPATH", "PIP_PREFIX"] { environment[name] = nil }
    (environment["PIP_USER"], environment["PIP_REQUIRE_VIRTUALENV"]) = ("0", "0")
    environment["TMPDIR"] = work
    func run(_ arguments: [String]) throws(FunctionError) {
      var command: ExternalCommand = ExternalCommand(arguments, in: "/")
      command.environment = environment
      command.timeoutSeconds = PythonPackages.installSeconds
      command.isStopping = options.isStopping
      try command.run()
    }
    var installer: String = python.executable
    if (try? run([installer, "-c", "import pip"])) == nil, !options.isStopping() {
      // A new virtual environment brings its own pip.
      do { try run([installer, "-m", "venv", "\(work)/venv"]) } catch {
        throw FunctionError(
          "cannot install \(package), because \(python.executable) has no pip; install it (apt-get install python3-pip), "
            + "or put a Python that has awslambdaric and boto3 first on PATH")
      }
      installer = "\(work)/venv/bin/python"
    }
    let flags: [String] = ["--quiet", "--no-input", "--disable-pip-version-check", "--only-binary", ":all:", "--retries", "2"]
    let requirement: String = PythonPackages.requirements[package] ?? package
    do { try run([installer, "-m", "pip", "install"] + flags + ["--target", "\(work)/packages", requirement]) } catch {
      let step: String = "\(error)".contains("No space left") ? "free space for \(toolsFolder)" : "give the node access to PyPI"
      throw FunctionError(
        "pip could not install \(package) for \(python.executable) (\(error)); \(step), "
          + "or put a Python that has \(package == "debugpy" ? "debugpy, " : "")awslambdaric and boto3 first on PATH")
    }
    guard move("\(work)/packages", to: folder) else {
      throw FunctionError("cannot store \(package) in \(toolsFolder); check its free space")
    }
  }
}
