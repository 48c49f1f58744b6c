// Loads a configuration file in five steps: read, parse, check each key, check the rules between keys, build the values.
import Foundation

extension Configuration {
  /// Longest configuration file, in bytes.
  public static let fileBytesMax = 4 << 20

  /// Loads a configuration file. `tidegate run`, `tidegate validate` and a reload all come through here.
  ///
  /// - Parameters:
  ///   - path: the file; paths inside it are relative to its folder.
  ///   - environment: what `${NAME}` refers to, unless `secrets.env` beside the file sets it.
  /// - Returns: the configuration, or every fault.
  public static func load(
    path: String, environment: [String: String] = ProcessInfo.processInfo.environment,
    checks: CompilerChecks
  ) -> ConfigurationResult {
    switch NamedFile.read(path, bytesMax: fileBytesMax) {
    case .success(let bytes):
      let source: ConfigurationSource = ConfigurationSource(text: bytes, secrets: SecretsFile(besides: path))
      return load(bytes: source.encoded, file: path, environment: environment, checkFiles: true, checks: checks)
    case .failure(let refusal):
      return failed([.init(file: path, line: 0, column: 0, path: "", reason: refusal.reason, suggestion: nil)], [])
    }
  }

  /// Loads a configuration from a text.
  ///
  /// - Parameters:
  ///   - file: the name in messages, and the file whose folder paths are relative to.
  ///   - checkFiles: whether certificates and keys are looked at.
  public static func load(
    text: String, file: String, environment: [String: String] = [:], checkFiles: Bool = true,
    checks: CompilerChecks
  ) -> ConfigurationResult {
    load(bytes: Array(text.utf8), file: file, environment: environment, checkFiles: checkFiles, checks: checks)
  }

  /// Loads a configuration from an encoded `ConfigurationSource`, or from bytes that may be anything; never traps.
  public static func load(
    bytes: [UInt8], file: String, environment: [String: String] = [:], checkFiles: Bool = true,
    checks: CompilerChecks
  ) -> ConfigurationResult {
    func failure(_ mark: YAMLMark, _ reason: String) -> ConfigurationResult {
      failed([.init(file: file, line: mark.line, column: mark.column, path: "", reason: reason, suggestion: nil)], [])
    }
    let source: ConfigurationSource = ConfigurationSource(encoded: bytes)
    let environment: [String: String] = source.secrets?.applied(to: environment) ?? environment
    let tree: YAMLNode?
    do throws(YAMLFault) {
      var limits = YAMLLimits()
      limits.bytesMax = fileBytesMax
      tree = try YAMLTree.compose(source.text, limits: limits)
    } catch { return failure(error.mark, error.reason) }
    guard let tree else { return failure(.none, "is empty; it needs at least `listeners`") }

    var checker = ConfigurationChecker(file: file, environment: environment, checkFiles: checkFiles)
    checker.compiler = checks
    let checked = checker.check(tree, .section(ConfigurationTable.root), at: "")
    if let root = checked.section { ConfigurationRules(root: root).apply(to: &checker) }
    let firewall: FirewallSettings = checked.section.map { FirewallSection($0, &checker).settings } ?? FirewallSettings()
    guard checker.faults.isEmpty, var root = checked.section else {
      // An ignored line or an unreadable file may be why a variable is missing.
      return ConfigurationResult(
        configuration: nil, faults: inOrder(checker.faults) + source.warnings, warnings: inOrder(checker.warnings))
    }
    if checkFiles { MachineDefaults.apply(to: &root) }
    let builder = ConfigurationBuilder(file: file, processors: MachineLimits.current.processors, environment: environment)
    return ConfigurationResult(
      configuration: builder.configuration(root, firewall: firewall), faults: [], warnings: inOrder(checker.warnings) + source.warnings,
      files: checker.files)
  }

  private static func failed(_ faults: [ConfigurationFault], _ warnings: [ConfigurationFault]) -> ConfigurationResult {
    ConfigurationResult(configuration: nil, faults: inOrder(faults), warnings: inOrder(warnings))
  }

  /// By place; faults of one place stay in the order of their discovery, and those of the whole file come last.
  private static func inOrder(_ faults: [ConfigurationFault]) -> [ConfigurationFault] {
    func place(_ index: Int) -> (Int, Int, Int) {
      (faults[index].line == 0 ? .max : faults[index].line, faults[index].column, index)
    }
    return faults.indices.sorted { place($0) < place($1) }.map { faults[$0] }
  }
}
