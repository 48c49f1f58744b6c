// Signs test tokens for `tidegate dev` with an RSA key that exists only in memory.
import COpenSSL
import Runtime

/// SAFETY: (@unchecked Sendable) the key is not modified after `init` and is freed with this object. Buffers are sized by OpenSSL's counts.
public final class TokenSigner: @unchecked Sendable {
  public let keyID: String
  private let key: OpaquePointer

  /// Generates a key, which takes some tens of milliseconds. Nil if OpenSSL cannot.
  public init?(keyID: String) {
    guard let context = EVP_PKEY_CTX_new_from_name(nil, "RSA", nil) else { return nil }
    defer { EVP_PKEY_CTX_free(context) }
    var made: OpaquePointer?
    guard EVP_PKEY_keygen_init(context) == 1, EVP_PKEY_CTX_set_rsa_keygen_bits(context, 2048) == 1, EVP_PKEY_generate(context, &made) == 1,
      let made
    else { return nil }
    self.keyID = keyID
    key = made
  }

  deinit { EVP_PKEY_free(key) }

  /// The public key as a JWK Set.
  public var keySet: JSONValue {
    ["keys": [["kty": "RSA", "alg": "RS256", "kid": .string(keyID), "n": .string(number("n")), "e": .string(number("e"))]]]
  }

  /// An RS256 token with these claims. Nil if OpenSSL cannot sign.
  public func token(claims: JSONValue) -> String? {
    let header: JSONValue = ["alg": "RS256", "typ": "JWT", "kid": .string(keyID)]
    let message: String = Base64Text.urlString(header.serialized()) + "." + Base64Text.urlString(claims.serialized())
    guard let context = EVP_MD_CTX_new() else { return nil }
    defer { EVP_MD_CTX_free(context) }
    var count = Int(EVP_PKEY_get_size(key))
    var signature = [UInt8](repeating: 0, count: count)
    guard EVP_DigestSignInit(context, nil, EVP_sha256(), nil, key) == 1,
      EVP_DigestSign(context, &signature, &count, Array(message.utf8), message.utf8.count) == 1
    else { return nil }
    return message + "." + Base64Text.urlString(signature)
  }

  private func number(_ name: String) -> String {
    var number: OpaquePointer?
    guard EVP_PKEY_get_bn_param(key, name, &number) == 1 else { return "" }
    defer { BN_free(number) }
    var bytes = [UInt8](repeating: 0, count: Int(BN_num_bits(number) + 7) / 8)
    BN_bn2bin(number, &bytes)
    return Base64Text.urlString(bytes)
  }
}
