// The optional file `secrets.env` beside a configuration file. It is read whenever the configuration is, unlike a process's environment.
import Foundation
import Runtime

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
  /// The environment that this process was started with. Reading the file sets it, before the file can change the environment.
  private static let inherited: [String: String] = ProcessInfo.processInfo.environment

  public let path: String
  /// Empty if there is no file. Nil if it cannot be read; systemd may still have read it, as root.
  public private(set) var variables: [String: String]?
  public private(set) var warnings: [Warning] = []

  public init(besides configuration: String) {
    let path: String = NamedFile.resolve("secrets.env", besides: configuration)
    self.path = path
    read()
    resolveConflicts(with: SecretsFile.inherited, configuration: configuration)
  }

  private mutating func read() {
    guard access(path, F_OK) == 0 else {
      variables = [:]
      return
    }
    switch NamedFile.read(path, bytesMax: NamedFile.bytesMax) {
    case .success(let bytes):
      let file: EnvironmentFile = EnvironmentFile((try? SourceText.utf8(bytes)) ?? bytes)
      variables = file.variables
      warnings = file.ignoredLines.prefix(SecretsFile.warningsMax).map {
        Warning(line: $0, reason: "this line is ignored; write NAME=value")
      }
      if let line = file.unclosedLine {
        warnings.append(Warning(line: line, reason: "a quote is not closed, so this value includes the rest of the file"))
      }
      if let name = file.variables.filter({ $0.value.contains("\u{A0}#") }).keys.min() {
        warnings.append(Warning(reason: "\(name): the `#` starts no comment, because it follows \(SourceText.noBreakSpaceAdvice)"))
      }
    case .failure(let refusal):
      variables = nil
      warnings = [Warning(reason: "\(refusal.reason); until the node's user can read it, a change in it needs a restart")]
    }
  }

  /// Applies `node.secrets_precedence` to the variables that the environment sets to another value.
  private mutating func resolveConflicts(with environment: [String: String], configuration: String) {
    guard let filed = variables else { return }
    let names: Set<String> = SecretsFile.names(in: ProcessInfo.processInfo.environment).union(filed.keys)
    let conflicts: [String] = names.filter { environment[$0] != nil && environment[$0] != filed[$0] }.sorted()
    guard !conflicts.isEmpty else { return }
    if let precedence = SecretsFile.precedence(in: configuration, environment: applied(to: environment)) {
      for name in conflicts where precedence == "environment" { variables?[name] = environment[name] }
      return
    }
    let copied: Set<String> = SecretsFile.names(in: environment)
    let overridden: [String] = conflicts.filter { !copied.contains($0) && differs($0, in: environment) }
    guard !overridden.isEmpty else { return }
    let advice: String = "set `node.secrets_precedence` to `environment` to reverse that, or to `file` to end this warning"
    warnings.append(Warning(reason: "overrides the environment's value of \(overridden.joined(separator: ", ")); \(advice)"))
  }

  /// Whether the environment has a value that is no copy of the file's. In systemd's copy, a comment follows the value.
  private func differs(_ name: String, in environment: [String: String]) -> Bool {
    guard let filed = variables?[name], let value = environment[name], value != filed else { return false }
    return !value.hasPrefix(filed) || value.dropFirst(filed.count).first(where: { !$0.isWhitespace }) != "#"
  }

  /// The key is needed before the configuration can be loaded, which then reports an invalid value.
  private static func precedence(in configuration: String, environment: [String: String]) -> String? {
    guard let bytes = try? NamedFile.read(configuration, bytesMax: Configuration.fileBytesMax).get(),
      let tree = try? YAMLTree.compose(bytes, limits: YAMLLimits()), let root = try? YAMLValue.json(tree),
      let written = root["node"]?["secrets_precedence"]?.stringValue,
      case .text(let value) = Interpolation.expand(written, environment: environment)
    else { return nil }
    return value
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

  /// Records which of this process's variables came from the file. Call it before threads start.
  public func markInProcess() {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let names: Set<String> = SecretsFile.names(in: environment).union((variables ?? [:]).keys.filter { !differs($0, in: environment) })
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
