// An issuer's public keys, read from a JWK Set (RFC 7517, RFC 7518 §6, RFC 8037 §2) into OpenSSL.
import COpenSSL
import Runtime

/// SAFETY: (@unchecked Sendable) OpenSSL allows concurrent use of a key that is not modified; it is freed with this object.
public final class VerificationKey: @unchecked Sendable {
  /// RFC 7518 §3.3 sets the lower bound. The upper one limits the time that a verification takes.
  private static let modulusBits: ClosedRange<Int32> = 2048...8192
  private static let curves: [String: (algorithm: TokenAlgorithm, bytes: Int)] = [
    "P-256": (.es256, 32), "P-384": (.es384, 48), "P-521": (.es512, 66),
  ]

  public let id: String?
  /// Those that fit the key's type and curve, and its `alg` if it has one.
  public let algorithms: Set<TokenAlgorithm>
  /// The length of one coordinate of an ECDSA key, or nil for other keys.
  let coordinateBytes: Int?
  let key: OpaquePointer

  /// Nil for a key that is not for signatures, too weak, invalid or of an unknown type.
  public init?(jwk: JSONValue) {
    func bytes(_ name: String) -> [UInt8] { jwk[name]?.stringValue.flatMap { Base64Text.decodeURL($0) ?? Base64Text.decode($0) } ?? [] }
    defer { ERR_clear_error() }
    guard jwk["use"]?.stringValue ?? "sig" == "sig", jwk["key_ops"]?.arrayValue?.contains("verify") ?? true else { return nil }
    let curveName: String = jwk["crv"]?.stringValue ?? ""
    let made: OpaquePointer?
    let fitting: Set<TokenAlgorithm>
    var coordinateBytes: Int?
    switch jwk["kty"]?.stringValue {
    case "RSA":
      made = VerificationKey.rsa(modulus: bytes("n"), exponent: bytes("e"))
      fitting = [.rs256, .rs384, .rs512, .ps256, .ps384, .ps512]
    case "EC":
      guard let curve = VerificationKey.curves[curveName] else { return nil }
      // Some issuers drop leading zeros.
      let point: [UInt8] = [bytes("x"), bytes("y")].flatMap { repeatElement(0, count: max(curve.bytes - $0.count, 0)) + $0 }
      made = VerificationKey.ellipticCurve(curveName, point: [4] + point)
      (fitting, coordinateBytes) = ([curve.algorithm], curve.bytes)
    case "OKP" where curveName == "Ed25519" || curveName == "Ed448":
      let point: [UInt8] = bytes("x")
      made = point.isEmpty ? nil : EVP_PKEY_new_raw_public_key_ex(nil, curveName, nil, point, point.count)
      fitting = [.edDSA]
    default: return nil
    }
    guard let made else { return nil }
    let named: String? = jwk["alg"]?.stringValue
    key = made
    id = jwk["kid"]?.stringValue
    algorithms = fitting.filter { named == nil || named == $0.rawValue || ($0 == .edDSA && named == curveName) }
    self.coordinateBytes = coordinateBytes
  }

  deinit { EVP_PKEY_free(key) }

  // SAFETY: the parameters point into arrays that outlive the call that reads them.
  private static func rsa(modulus: [UInt8], exponent: [UInt8]) -> OpaquePointer? {
    let significant: ArraySlice<UInt8> = exponent.drop { $0 == 0 }
    // With the exponent 1, anybody could sign.
    guard !modulus.isEmpty, significant.count <= 8, (significant.last ?? 0) & 1 == 1, significant != [1] else { return nil }
    // OpenSSL takes integers in the machine's byte order.
    let isLittleEndian: Bool = 1.littleEndian == 1
    var (n, e): ([UInt8], [UInt8]) = isLittleEndian ? (modulus.reversed(), exponent.reversed()) : (modulus, exponent)
    let key: OpaquePointer? = n.withUnsafeMutableBufferPointer { n in
      e.withUnsafeMutableBufferPointer { e in
        make(
          "RSA", [OSSL_PARAM_construct_BN(name("n"), n.baseAddress, n.count), OSSL_PARAM_construct_BN(name("e"), e.baseAddress, e.count)])
      }
    }
    if let key, modulusBits.contains(EVP_PKEY_get_bits(key)) { return key }
    EVP_PKEY_free(key)
    return nil
  }

  /// OpenSSL refuses a point that is not on the curve.
  // SAFETY: the parameters point into arrays that outlive the call that reads them.
  private static func ellipticCurve(_ curve: String, point: [UInt8]) -> OpaquePointer? {
    var (group, point): ([CChar], [UInt8]) = (Array(curve.utf8CString), point)
    return group.withUnsafeMutableBufferPointer { group in
      point.withUnsafeMutableBytes { point in
        let parameters: [OSSL_PARAM] = [
          OSSL_PARAM_construct_utf8_string(name("group"), group.baseAddress, 0),
          OSSL_PARAM_construct_octet_string(name("pub"), point.baseAddress, point.count),
        ]
        return make("EC", parameters)
      }
    }
  }

  // SAFETY: a literal is static and ends with a zero byte.
  private static func name(_ text: StaticString) -> UnsafePointer<CChar> {
    UnsafeRawPointer(text.utf8Start).assumingMemoryBound(to: CChar.self)
  }

  private static func make(_ type: String, _ parameters: [OSSL_PARAM]) -> OpaquePointer? {
    guard let context = EVP_PKEY_CTX_new_from_name(nil, type, nil) else { return nil }
    defer { EVP_PKEY_CTX_free(context) }
    var parameters: [OSSL_PARAM] = parameters + [OSSL_PARAM_construct_end()]
    var key: OpaquePointer?
    let publicKey: Int32 = OSSL_KEYMGMT_SELECT_DOMAIN_PARAMETERS | OSSL_KEYMGMT_SELECT_OTHER_PARAMETERS | OSSL_KEYMGMT_SELECT_PUBLIC_KEY
    return EVP_PKEY_fromdata_init(context) == 1 && EVP_PKEY_fromdata(context, &key, publicKey, &parameters) == 1 ? key : nil
  }
}

/// The usable keys of a JWK Set.
public struct KeySet: Sendable {
  public static let bytesMax: Int = 1 << 20
  public static let keysMax: Int = 1024
  /// How many keys are tried for one token.
  private static let candidatesMax: Int = 8

  public let keys: [VerificationKey]
  /// The `keys` member. Two sets with equal text have the same keys.
  public let text: [UInt8]

  /// Nil unless the bytes are a JWK Set. Keys that cannot be used are skipped (RFC 7517 §5), so the set may be empty.
  public init?(json bytes: [UInt8]) {
    let limits = JSONLimits(depthMax: 16, bytesMax: KeySet.bytesMax)
    guard let list = (try? JSONValue.parse(bytes, limits: limits))?["keys"], let members = list.arrayValue, members.count <= KeySet.keysMax
    else { return nil }
    keys = members.compactMap(VerificationKey.init).filter { !$0.algorithms.isEmpty }
    text = JSONValue.object([JSONMember("keys", list)]).serialized()
  }

  /// The keys that may have signed a token: those with its key id, or all that fit its algorithm if it names none.
  public func candidates(for token: JSONWebToken) -> [VerificationKey] {
    let named = keys.lazy.filter { token.keyID == nil ? $0.algorithms.contains(token.algorithm) : $0.id == token.keyID }
    return Array(named.prefix(KeySet.candidatesMax))
  }
}
