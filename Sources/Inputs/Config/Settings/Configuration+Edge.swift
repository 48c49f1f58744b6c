// The settings for automatic certificates and DNS.
import ACME
import APIModel
import DNS
import Runtime

extension Configuration {
  public struct ACMESettings: Sendable, Equatable {
    static let namesMax: Int = 256

    public var directory: String
    public var email: String?
    /// PEM file path.
    public var trust: String?
    /// Empty: chosen for each name.
    var challenges: [Challenge.Kind]
    public var profile: String?
    public var externalAccount: ACMESession.ExternalAccount?
    public var retrySeconds: Int64
  }

  public struct DNSSettings: Sendable, Equatable {
    public struct Update: Sendable, Equatable {
      public var updater: ZoneUpdater
      public var propagation: Duration
    }

    public static let addressesMax: Int = 8

    public var name: DomainName
    public var listen: [HostPort]
    /// Empty: those of the listeners.
    public var addresses: [SocketAddress]
    public var nameservers: [DomainName]
    /// Seconds.
    public var ttl: UInt32
    public var rateLimit: Int
    public var update: Update?
  }

  /// The names in `tls.acme` of all listeners, each once.
  public var acmeNames: [String] {
    var seen: Set<String> = []
    return listeners.flatMap { $0.tls?.acme ?? [] }.filter { seen.insert($0).inserted }
  }

  /// The challenges to try for a name, in order.
  public func challengeKinds(for name: String) -> [Challenge.Kind] {
    if name.hasPrefix("*.") { return [.dns] }
    if !acme.challenges.isEmpty { return acme.challenges }
    let hasPlainListener: Bool = listeners.contains { $0.tls == nil }
    return (hasPlainListener ? [.http] : []) + [.tlsALPN] + (dns?.name.contains(DomainName(name)) == true ? [.dns] : [])
  }
}
