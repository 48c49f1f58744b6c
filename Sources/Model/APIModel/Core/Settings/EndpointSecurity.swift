// The TLS that a domain or an API requires of its clients (API Gateway developer guide, "Security policies for REST APIs").

public struct EndpointSecurity: Hashable, Sendable {
  /// Listeners offer only TLS 1.2 and 1.3 with forward secrecy and AEAD, so policies differ here only in the version and in ChaCha20.
  public enum Policy: String, CaseIterable, Sendable {
    case legacy10 = "TLS_1_0"
    case legacy12 = "TLS_1_2"
    case tls13 = "SecurityPolicy_TLS13_1_3_2025_09"
    case tls13FIPS = "SecurityPolicy_TLS13_1_3_FIPS_2025_09"
    case forwardSecret = "SecurityPolicy_TLS13_1_2_PFS_PQ_2025_09"
    case postQuantumFIPS = "SecurityPolicy_TLS13_1_2_FIPS_PQ_2025_09"
    case forwardSecretFIPS = "SecurityPolicy_TLS13_1_2_FIPS_PFS_PQ_2025_09"
    case extended = "SecurityPolicy_TLS13_1_2_Ext2_PQ_2025_09"
    case extendedFIPS = "SecurityPolicy_TLS13_1_2_Ext2_FIPS_PQ_2025_09"
    case postQuantum = "SecurityPolicy_TLS13_1_2_PQ_2025_09"
    case tls12 = "SecurityPolicy_TLS13_1_2_2021_06"
    case edge13 = "SecurityPolicy_TLS13_2025_EDGE"
    case edgeForwardSecret = "SecurityPolicy_TLS12_PFS_2025_EDGE"
    case edge12 = "SecurityPolicy_TLS12_2018_EDGE"

    /// Every listener meets the other two.
    public var isEnhanced: Bool { self != .legacy10 && self != .legacy12 }
    public var requiresTLS13: Bool { [.tls13, .tls13FIPS, .edge13].contains(self) }
    public var isFIPS: Bool { rawValue.split(separator: "_").contains("FIPS") }
    public var isPostQuantum: Bool { rawValue.split(separator: "_").contains("PQ") }
    public var isEdge: Bool { rawValue.hasSuffix("_EDGE") }
  }

  public enum AccessMode: String, CaseIterable, Sendable {
    case basic = "BASIC"
    /// The server name of the handshake must be the request's host.
    case strict = "STRICT"
  }

  /// Nil where it is not stated.
  public var policy: Policy?
  public var mode: AccessMode?

  /// An unknown name counts as not stated.
  public init(policy: String? = nil, mode: String? = nil) {
    self.policy = policy.flatMap(Policy.init)
    self.mode = mode.flatMap { AccessMode(rawValue: $0.uppercased()) }
  }

  public var isRestricting: Bool { policy?.isEnhanced == true || mode == .strict }

  /// Without the settings that restrict nothing.
  public var restrictions: EndpointSecurity {
    var result: EndpointSecurity = self
    if policy?.isEnhanced == false { result.policy = nil }
    if mode == .basic { result.mode = nil }
    return result
  }

  /// With the settings of `other` where these state none.
  public func filled(with other: EndpointSecurity) -> EndpointSecurity {
    var result: EndpointSecurity = self
    result.policy = policy ?? other.policy
    result.mode = mode ?? other.mode
    return result
  }
}
