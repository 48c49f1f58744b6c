// Saves a reload from parsing and checking a configuration that has not changed.
import Foundation
import Proxy

/// The last valid configuration of one file.
public struct ConfigurationCache {
  private var last: (source: ConfigurationSource, environment: [String: String], result: ConfigurationResult)?

  public init() {}

  /// As `Configuration.load`. The result is reused while the text, the secrets, the environment and the files that it read are the same.
  public mutating func load(bytes: [UInt8], file: String, checks: CompilerChecks) -> ConfigurationResult {
    let source: ConfigurationSource = ConfigurationSource(encoded: bytes)
    let environment: [String: String] = ProcessInfo.processInfo.environment
    if let last, last.source == source, last.environment == environment,
      last.result.files.allSatisfy({ $0.value != nil && $0.value == FileSignature(settled: $0.key) })
    {
      return last.result
    }
    let result: ConfigurationResult = Configuration.load(bytes: bytes, file: file, environment: environment, checks: checks)
    last = result.configuration == nil ? nil : (source, environment, result)
    return result
  }
}
