// What a node must present to prove control of a domain.

public struct Challenge: Sendable, Hashable {
  public enum Kind: String, Sendable, CaseIterable {
    case http = "http-01"
    case tlsALPN = "tls-alpn-01"
    case dns = "dns-01"
  }

  public let kind: Kind
  /// For a wildcard, the name without `*.`.
  public let domain: String
  /// The token, a dot and the account key's thumbprint (RFC 8555 §8.1).
  public let keyAuthorization: String

  public init(kind: Kind, domain: String, keyAuthorization: String) {
    (self.kind, self.domain, self.keyAuthorization) = (kind, domain, keyAuthorization)
  }

  public var token: String { String(keyAuthorization.prefix { $0 != "." }) }
}
