// The key exchange groups of TLS: which are offered, which one a session uses, and a counter for each.
import COpenSSL
import Runtime

public enum TLSGroup: UInt8, CaseIterable, Sendable {
  case x25519MLKEM768, x25519, p256, p384, p521, x448

  /// The name in IANA's registry "TLS Supported Groups".
  public var name: StaticString {
    switch self {
    case .x25519MLKEM768: "X25519MLKEM768"
    case .x25519: "x25519"
    case .p256: "secp256r1"
    case .p384: "secp384r1"
    case .p521: "secp521r1"
    case .x448: "x448"
    }
  }

  /// The group of a session whose handshake is complete.
  init?(session: OpaquePointer) {
    switch Int32(truncatingIfNeeded: SSL_ctrl(session, SSL_CTRL_GET_NEGOTIATED_GROUP, 0, nil)) {
    // OpenSSL has no NID for the hybrid, and returns its code point.
    case TLSEXT_nid_unknown | 0x11EC: self = .x25519MLKEM768
    case NID_X25519: self = .x25519
    case NID_X9_62_prime256v1: self = .p256
    case NID_secp384r1: self = .p384
    case NID_secp521r1: self = .p521
    case NID_X448: self = .x448
    default: return nil
    }
  }

  /// Puts the post-quantum hybrid before an OpenSSL group list, if the library that was loaded is 3.5 or newer.
  ///
  /// `*` sends a key share, so a server without the hybrid needs no second round trip. `/` makes a server prefer the hybrid whenever the
  /// client supports it. `?` tolerates a provider that lacks it.
  static func withPostQuantum(_ list: String) -> String {
    hasPostQuantum ? "?*X25519MLKEM768/*\(list)" : list
  }

  public static var hasPostQuantum: Bool { OpenSSL_version_num() >= 0x3050_0000 }
}

struct TLSGroupCounters: Sendable {
  /// The other end of a connection.
  enum Party: Int, CaseIterable { case client, upstream, peer }

  private let handles: [[CounterHandle]]

  init(counter: (_ labels: [(String, String)]) -> CounterHandle) {
    handles = Party.allCases.map { party in TLSGroup.allCases.map { counter([("with", "\(party)"), ("group", "\($0.name)")]) } }
  }

  subscript(party: Party, group: TLSGroup) -> CounterHandle { handles[party.rawValue][Int(group.rawValue)] }
}

extension ExchangeRef {
  /// The group of the client's connection; nil without TLS.
  public var tlsGroup: TLSGroup? { pointee.downstream?.pointee.tlsGroup }
}
