// The signature algorithms that a token may use (RFC 7518 §3.1, RFC 8037 §3.1). `none` and the HMAC family are not among them.

public enum TokenAlgorithm: String, CaseIterable, Hashable, Sendable {
  case rs256 = "RS256"
  case rs384 = "RS384"
  case rs512 = "RS512"
  case ps256 = "PS256"
  case ps384 = "PS384"
  case ps512 = "PS512"
  case es256 = "ES256"
  case es384 = "ES384"
  case es512 = "ES512"
  case edDSA = "EdDSA"

  /// The length of the SHA-2 digest that is signed. Nil for EdDSA, which signs the message itself.
  var digestBits: Int? {
    switch self {
    case .rs256, .ps256, .es256: 256
    case .rs384, .ps384, .es384: 384
    case .rs512, .ps512, .es512: 512
    case .edDSA: nil
    }
  }

  var usesPSS: Bool { self == .ps256 || self == .ps384 || self == .ps512 }
}
