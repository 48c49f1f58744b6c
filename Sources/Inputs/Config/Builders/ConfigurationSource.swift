// A configuration's text together with the secrets that were read with it.
import Foundation

/// The master stores the last valid source in memory, so that a restart after a crash survives a bad edit of either file.
public struct ConfigurationSource: Equatable {
  /// The secrets are encoded as a final YAML comment, because after a downgrade an earlier release may read the master's copy.
  private static let marker: [UInt8] = Array("\n#secrets.env ".utf8)

  public let text: [UInt8]
  public let secrets: SecretsFile?

  public init(text: [UInt8], secrets: SecretsFile) { (self.text, self.secrets) = (text, secrets) }

  /// Also accepts a plain text, which has no secrets.
  init(encoded: [UInt8]) {
    if let start = encoded.lastIndex(of: UInt8(ascii: "\n")), encoded[start...].starts(with: ConfigurationSource.marker),
      let json = Data(base64Encoded: Data(encoded[(start + ConfigurationSource.marker.count)...])),
      let decoded = try? JSONDecoder().decode(SecretsFile.self, from: json)
    {
      (text, secrets) = (Array(encoded[..<start]), decoded)
    } else {
      (text, secrets) = (encoded, nil)
    }
  }

  public var encoded: [UInt8] {
    guard let secrets, let json = try? JSONEncoder().encode(secrets) else { return text }
    return text + ConfigurationSource.marker + Array(json.base64EncodedData())
  }

  public var warnings: [ConfigurationFault] {
    guard let secrets else { return [] }
    return secrets.warnings.map {
      ConfigurationFault(file: secrets.path, line: $0.line, column: min($0.line, 1), path: "", reason: $0.reason, suggestion: nil)
    }
  }
}
