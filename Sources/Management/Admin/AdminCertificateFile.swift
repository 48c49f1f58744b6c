// The copy of the admin listener's certificates in the data folder, which the command-line clients trust.
import Config
import Foundation
import Proxy

/// Lets commands reach a node between the renewal of its certificate file and the next reload.
public enum AdminCertificateFile {
  public static func path(_ configuration: Configuration) -> String { configuration.node.data + "/admin.pem" }

  /// A failure is ignored: commands then trust only the configured file.
  public static func write(_ presented: [TLSCertificate], _ configuration: Configuration) {
    if presented.isEmpty { return }
    try? FileManager.default.createDirectory(
      atPath: configuration.node.data, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    try? presented.map(\.pem).joined().write(toFile: path(configuration), atomically: true, encoding: .utf8)
  }
}
