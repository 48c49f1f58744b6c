// Who is calling. `$context`, function events, logs and cache keys read it here and nowhere else.
import Proxy
import Runtime
import VTL

/// Everything that the gateway has verified about the caller of one request.
public struct Principal: Sendable {
  /// The name of the API key that admitted the request.
  public var apiKeyName: String?
  /// What an authorizer or an IAM signature has established.
  public var identity: CallerIdentity?
  /// The client's certificate, if the listener asked for one.
  public var certificate: TLSPeerCertificate?

  public init(apiKeyName: String? = nil, identity: CallerIdentity? = nil, certificate: TLSPeerCertificate? = nil) {
    self.apiKeyName = apiKeyName
    self.identity = identity
    self.certificate = certificate
  }

  /// The largest encoded identity that is sent to another node.
  static let peerBytesMax: Int = 6 << 10

  /// Whether another node can act for this caller. A certificate does not travel.
  var fitsPeerLink: Bool { certificate == nil && (identity?.encoded.count ?? 0) <= Principal.peerBytesMax }

  /// Starts the material of a cache key. Different principals give different bytes, and neither is a prefix of the other.
  ///
  /// - Parameter sentKey: the `x-api-key` header. It separates callers also where no key is required.
  func cacheKeyMaterial(sentKey: some Collection<UInt8>) -> [UInt8] {
    var bytes: [UInt8] = []
    if let identity {
      // No name has this length. Without an identity the bytes are those of the entries that earlier versions stored.
      bytes.append(length: 0xFFFF_FFFF)
      bytes += identity.digest.bytes
    }
    bytes.append(counted: (apiKeyName ?? "").utf8)
    bytes.append(counted: sentKey)
    bytes.append(counted: (certificate?.certificate.pem ?? "").utf8)
    return bytes
  }

  /// The part of `$context` that describes the caller.
  func context(_ key: ContextKey) -> ContextValue {
    switch key {
    case .authorizer: identity?.authorizer ?? .absent
    case .identityApiKeyId: apiKeyName.map { .text($0) } ?? .absent
    case .identityClientCert: certificate.map { Principal.value(of: $0.certificate) } ?? .absent
    default: identity?.attributes[key].map { .text($0) } ?? .absent
    }
  }

  /// A member of one of the maps, such as `authorizer.claims.sub` or `identity.clientCert.subjectDN`.
  func context(nested name: String) -> ContextValue {
    for key in [ContextKey.authorizer, .identityClientCert] {
      if let path = name.dropping(key.rawValue + ".") { return context(key).value(at: path[...].utf8) }
    }
    return .absent
  }

  /// API Gateway developer guide, "Turn on mutual TLS authentication for your REST APIs".
  private static func value(of certificate: TLSCertificate) -> ContextValue {
    .members([
      ("clientCertPem", .text(certificate.pem)), ("subjectDN", .text(certificate.subject)), ("issuerDN", .text(certificate.issuer)),
      ("serialNumber", .text(certificate.serial)),
      ("validity", .members([("notBefore", .text(certificate.notBeforeText)), ("notAfter", .text(certificate.notAfterText))])),
    ])
  }
}
