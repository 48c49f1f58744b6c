// The optional file `secrets.env` beside a configuration file. It is read whenever the configuration is, unlike a process's environment.
import Foundation

public struct SecretsFile: Codable, Equatable {
  public struct Warning: Codable, Equatable {
    /// 0 for the whole file.
    public var line: Int = 0
    public var reason: String
  }

  /// Lists the variables of a process that came from the file, so that they disappear when they are deleted there.
  private static let namesVariable: String = "TIDEGATE_SECRET_NAMES"
  /// Tells the Functions module to hide the file from functions.
  private static let pathVariable: String = "TIDEGATE_SECRETS_FILE"
  /// Variables that the node, its libraries and its tools take from the process's environment.
  private static let startupPrefixes: [String] = ["AWS_", "SSL_CERT_", "OPENSSL_", "PIP_", "LD_"]
  private static let startupNames: Set<String> = ["PATH", "HOME", "TZ", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"]
  private static let warningsMax: Int = 10

  public let path: String
  /// Empty if there is no file. Nil if it cannot be read; systemd may still have read it, as root.
  public let variables: [String: String]?
  public private(set) var warnings: [Warning] = []

  public init(besides configuration: String) {
    let path: String = NamedFile.resolve("secrets.env", besides: configuration)
    self.path = path
    guard access(path, F_OK) == 0 else {
      variables = [:]
      return
    }
    switch NamedFile.read(path, bytesMax: NamedFile.bytesMax) {
    case .success(let bytes):
      let file: EnvironmentFile = EnvironmentFile(bytes)
      variables = file.variables
      warnings = file.ignoredLines.prefix(SecretsFile.warningsMax).map {
        Warning(line: $0, reason: "this line is ignored; write NAME=value")
      }
      if let line = file.unclosedLine {
        warnings.append(Warning(line: line, reason: "a quote is not closed, so this value includes the rest of the file"))
      }
    case .failure(let refusal):
      variables = nil
      warnings = [Warning(reason: "\(refusal.reason); until the node's user can read it, a change in it needs a restart")]
    }
  }

  /// The environment with this file's variables in place of those of an earlier version of it.
  public func applied(to environment: [String: String]) -> [String: String] {
    guard let variables else { return environment }
    let earlier: Set<String> = SecretsFile.names(in: environment)
    return environment.filter { !earlier.contains($0.key) }.merging(variables) { $1 }
  }

  /// Warns of the changes that a reload cannot apply to a process with this environment.
  public mutating func noteRestarts(of environment: [String: String]) {
    let wanted: [String: String] = applied(to: environment)
    for name in Set(wanted.keys).union(environment.keys).sorted() where wanted[name] != environment[name] {
      guard SecretsFile.startupNames.contains(name.uppercased()) || SecretsFile.startupPrefixes.contains(where: { name.hasPrefix($0) })
      else { continue }
      warnings.append(Warning(reason: "\(name): the node itself reads this variable only at its start; a change needs a restart"))
    }
  }

  /// Records that this process's variables of the file's names came from the file. Call it before threads start.
  public func markInProcess() {
    let names: Set<String> = SecretsFile.names(in: ProcessInfo.processInfo.environment).union((variables ?? [:]).keys)
    if !names.isEmpty { setenv(SecretsFile.namesVariable, names.sorted().joined(separator: ","), 1) }
  }

  /// Makes the file's variables those of this process. Call it before threads start.
  public func applyToProcess() {
    setenv(SecretsFile.pathVariable, URL(fileURLWithPath: path).path, 1)
    guard let variables else { return }
    for name in SecretsFile.names(in: ProcessInfo.processInfo.environment) { unsetenv(name) }
    for (name, value) in variables { setenv(name, value, 1) }
    markInProcess()
  }

  private static func names(in environment: [String: String]) -> Set<String> {
    Set((environment[namesVariable] ?? "").split(separator: ",").map { String($0) })
  }
}
