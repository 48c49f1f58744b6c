// Hides credentials in clients' data: in recorded messages, and in what functions log and throw.
import APIModel
import Runtime

public struct DataMask: Sendable {
  var secrets: SecretMask
  let named: NamedSecrets

  /// - Parameter identityNames: the headers and parameters that authorizers read, in lower case.
  public init(_ secrets: SecretMask = SecretMask(), identityNames: Set<String> = []) {
    (self.secrets, named) = (secrets, NamedSecrets(identityNames: identityNames))
  }

  public func header(_ name: String, _ value: String) -> String { named.isSecret(name) ? SecretMask.hidden : text(value) }

  public func text(_ value: String) -> String { secrets.text(String(decoding: named.hiding(Array(value.utf8)), as: UTF8.self)) }
}
