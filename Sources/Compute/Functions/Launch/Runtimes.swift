// The interpreters of this machine, and the packages that the node has installed for them.
import APIModel
import Foundation
import Runtime

/// A part of a runtime that could not be installed, for example during an outage of PyPI.
public struct FailedInstallation: Sendable {
  /// If no folder shows the success, this is any name that identifies the installation.
  public let folder: String
  public let problem: String?
  var hasSucceeded: (@Sendable () -> Bool)?
  /// Blocks until the installer has ended.
  public let retry: @Sendable () -> Void

  public var isResolved: Bool { hasSucceeded?() ?? Files.isFolder(folder) }
}

extension FailedInstallation {
  /// One that is resolved when `attempt` returns true.
  public init(name: String, attempt: @escaping @Sendable () -> Bool) {
    let isReady: Locked<Bool> = Locked(false)
    let check: @Sendable () -> Bool = { isReady.withLock { $0 } }
    self.init(folder: name, problem: nil, hasSucceeded: check) { if attempt() { isReady.withLock { $0 = true } } }
  }
}

/// Its methods block. They have locks of their own, so that pip holds up only the functions that need Python.
final class Runtimes: Sendable {
  private let interpreters: Locked<InterpreterFinder>
  private let packages: PythonPackages
  private let clients: Locked<InstalledClients>
  private let searchPath: String

  init(_ options: FunctionHostOptions) {
    interpreters = Locked(InterpreterFinder(searchPath: options.searchPath))
    packages = PythonPackages(options)
    clients = Locked(InstalledClients(options))
    searchPath = options.searchPath
  }

  func find(_ name: String, _ language: Interpreter.Language) -> Interpreter? { interpreters.withLock { $0.find(name, language) } }

  func folders(for python: Interpreter, packages names: [String]) throws(FunctionError) -> [String] {
    try packages.folders(for: python, packages: names)
  }

  func folder(of client: RuntimeClient) throws(FunctionError) -> String {
    try clients.withLock { (clients) throws(FunctionError) -> String in
      try clients.folder(of: client) { [weak self] in _ = try? self?.folder(of: client) }
    }
  }

  /// Only the operator can install an interpreter, so a retry looks for it. The function's own error reports the problem.
  func absentInterpreter(of function: FunctionDefinition, isFound: @escaping @Sendable (Runtimes) -> Bool) -> FailedInstallation {
    FailedInstallation(name: function.runtime ?? "") { [weak self] in
      guard let self, isFound(self) else { return false }
      install(for: function)
      return true
    }
  }

  /// Gives the threads whose pip is being killed the time to delete its files.
  func waitForCleanup() { _ = packages.downloads.wait(timeout: .now() + .seconds(3)) }

  static func pythonVersion(of runtime: String) -> String {
    String(runtime.dropFirst("python".count).prefix { $0.isASCII && ($0.isNumber || $0 == ".") })
  }

  static func mayNeedInstallation(_ function: FunctionDefinition) -> Bool {
    guard function.command.isEmpty, let runtime = LambdaRuntime(function.runtime) else { return false }
    let hasOwnClient: Bool = function.isWebServer || function.environment["TIDEGATE_PACKAGE_PATH"] != nil
    return runtime.family == .python || !hasOwnClient && RuntimeClient.isNeeded(by: runtime, handler: function.handler ?? "")
  }

  /// Does the slow part of a function's plan ahead of it. A failure is remembered, and the plan reports it.
  func install(for function: FunctionDefinition) {
    guard Runtimes.mayNeedInstallation(function), let runtime = function.runtime else { return }
    if let known = LambdaRuntime(runtime), known.row.isCompiled {
      _ = try? folder(of: RuntimeClient(known, toolchain: Toolchain.find(known, compiles: false, searchPath: searchPath)))
      return
    }
    let needed: [String] = function.isWebServer ? ["boto3"] : ["awslambdaric", "boto3"]
    for name in ["python" + Runtimes.pythonVersion(of: runtime), "python3"] {
      guard let python = find(name, .python) else { continue }
      if (try? packages.folders(for: python, packages: needed)) != nil { return }
    }
  }
}
