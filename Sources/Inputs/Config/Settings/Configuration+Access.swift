// The settings for IAM, trust stores and restricted APIs as values, and how they are built from a checked configuration.
import APIModel
import AWSWire
import Auth
import Runtime

/// A user or a role, from the configuration or from the admin API.
public struct PrincipalSettings: Sendable, Equatable {
  public var kind: IAMPrincipal.Kind
  public var name: String
  /// Nil for the node's account.
  public var account: String?
  public var policies: [String] = []
  public var tags: [String: String] = [:]
  public var keys: [AWSCredentials] = []

  public init(
    kind: IAMPrincipal.Kind, name: String, account: String? = nil, policies: [String] = [], tags: [String: String] = [:],
    keys: [AWSCredentials] = []
  ) {
    (self.kind, self.name, self.account, self.policies) = (kind, name, account, policies)
    (self.tags, self.keys) = (tags, keys)
  }
}

extension Configuration {
  public struct Access: Sendable, Equatable {
    public struct TrustStore: Sendable, Equatable {
      public var certificates: String
      public var revocationLists: [String]
    }

    /// JSON text by name.
    public var policies: [String: String] = [:]
    public var principals: [PrincipalSettings] = []
    public var organization: String?
    public var trustStores: [String: TrustStore] = [:]
    public var clientCertificates: [String: CertificateFiles] = [:]
    /// By access key id.
    public var deployers: [String: Deployer] = [:]
    /// Whether an API lists the host `*`. The default of an only API does not keep deployers from creating domains.
    public var reservesEveryHost: Bool = false

    public init(
      policies: [String: String] = [:], principals: [PrincipalSettings] = [], organization: String? = nil,
      trustStores: [String: TrustStore] = [:], deployers: [String: Deployer] = [:], reservesEveryHost: Bool = false
    ) {
      (self.policies, self.principals, self.organization, self.trustStores) = (policies, principals, organization, trustStores)
      (self.deployers, self.reservesEveryHost) = (deployers, reservesEveryHost)
    }

  }
}

extension Configuration.Access {
  public init(_ root: ConfigurationSection) {
    let iam: ConfigurationSection = root.child("iam")
    self.init(policies: iam.textMap("policies"), organization: iam.text("organization"))
    readDeployers(root)
    for kind in [IAMPrincipal.Kind.user, .role] {
      for member in iam[kind.rawValue + "s"]?.map ?? [] {
        let section: ConfigurationSection = member.value.mustBeSection
        let keys: [AWSCredentials] = (kind == .user ? section.sections("access_keys") : []).map { key in
          AWSCredentials(
            keyID: key.needText("id"), secret: key.needText("secret"), sessionToken: key.text("session_token"),
            expiration: key.text("expires").flatMap { WallTime(iso8601: $0) })
        }
        principals.append(
          PrincipalSettings(
            kind: kind, name: member.key, account: section.text("account"), policies: section.texts("policies"),
            tags: section.textMap("tags"), keys: keys))
      }
    }
    for member in root["client_certificates"]?.map ?? [] {
      let section: ConfigurationSection = member.value.mustBeSection
      clientCertificates[member.key] = CertificateFiles(certificate: section.needText("certificate"), key: section.needText("key"))
    }
    for member in root["trust_stores"]?.map ?? [] {
      let section: ConfigurationSection = member.value.mustBeSection
      trustStores[member.key] = TrustStore(
        certificates: section.needText("certificates"), revocationLists: section.texts("revocation_lists"))
    }
  }
}

extension ConfigurationSection {
  /// Of an API or a route.
  var addressFilter: AddressFilter? {
    section("ip").map { lists in
      AddressFilter(
        allowed: lists["allow"].map { _ in lists.texts("allow").compactMap { AddressRange($0) } },
        denied: lists.texts("deny").compactMap { AddressRange($0) })
    }
  }

  /// Of an API.
  var accessSettings: AccessSettings {
    var settings: AccessSettings = AccessSettings()
    (settings.addresses, settings.policy, settings.webACL) = (addressFilter, text("policy"), webACL)
    (settings.isPrivate, settings.trustStore) = (needFlag("private"), text("mutual_tls"))
    settings.security = endpointSecurity
    return settings
  }

  /// Of an API or a domain.
  var endpointSecurity: EndpointSecurity { EndpointSecurity(policy: text("security_policy"), mode: text("endpoint_access_mode")) }

  /// Of a domain.
  var privateAccess: DomainDefinition.PrivateAccess? {
    needFlag("private") ? .init(endpoints: self["vpc_endpoints"].map { _ in texts("vpc_endpoints") }, policy: text("policy")) : nil
  }

  /// Of a listener.
  var privateEndpoint: PrivateEndpoint? { needFlag("private") ? PrivateEndpoint(id: text("vpc_endpoint"), vpc: text("vpc")) : nil }
}
