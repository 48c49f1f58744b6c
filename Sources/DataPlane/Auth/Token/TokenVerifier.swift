// Checks the signatures of tokens with OpenSSL (RFC 7518 §3.3 to §3.5, RFC 8037 §3.1).
import COpenSSL

/// Confined to one thread. It reuses OpenSSL's contexts, because making one costs a good part of a verification.
///
/// SAFETY: the OpenSSL objects are owned here and freed once. Buffers are passed with their own lengths.
public final class TokenVerifier {
  private struct ContextKey: Hashable {
    let key: ObjectIdentifier
    let algorithm: TokenAlgorithm
  }

  private static let contextsMax: Int = 64

  private let hashing: OpaquePointer = EVP_MD_CTX_new()
  private let digests: [Int: OpaquePointer] = [256, 384, 512].reduce(into: [:]) { $0[$1] = EVP_MD_fetch(nil, "SHA\($1)", nil) }
  /// Each entry retains its key, so that the key's identifier is not reused.
  private var contexts: [ContextKey: (context: OpaquePointer, key: VerificationKey)] = [:]

  public init() {}

  deinit {
    dropContexts()
    for digest in digests.values { EVP_MD_free(digest) }
    EVP_MD_CTX_free(hashing)
  }

  public func isSigned(_ token: JSONWebToken, by key: VerificationKey) -> Bool {
    guard key.algorithms.contains(token.algorithm), !token.signature.isEmpty else { return false }
    let isValid: Bool = token.signedBytes.withUnsafeBufferPointer { message in
      guard let bits = token.algorithm.digestBits else { return verifyEdDSA(message, token.signature, key) }
      guard let digest = digests[bits], let context = context(key, token.algorithm, digest), let signature = signature(of: token, key)
      else { return false }
      var hash = [UInt8](repeating: 0, count: bits / 8)
      return EVP_DigestInit_ex2(hashing, digest, nil) == 1 && EVP_DigestUpdate(hashing, message.baseAddress, message.count) == 1
        && EVP_DigestFinal_ex(hashing, &hash, nil) == 1 && EVP_PKEY_verify(context, signature, signature.count, hash, hash.count) == 1
    }
    // An error that stays in the thread's queue would be taken for a TLS error.
    if !isValid { ERR_clear_error() }
    return isValid
  }

  private func verifyEdDSA(_ message: UnsafeBufferPointer<UInt8>, _ signature: [UInt8], _ key: VerificationKey) -> Bool {
    guard let context = EVP_MD_CTX_new() else { return false }
    defer { EVP_MD_CTX_free(context) }
    return EVP_DigestVerifyInit(context, nil, nil, nil, key.key) == 1
      && EVP_DigestVerify(context, signature, signature.count, message.baseAddress, message.count) == 1
  }

  /// JWS has the two numbers of an ECDSA signature side by side, and OpenSSL expects DER.
  private func signature(of token: JSONWebToken, _ key: VerificationKey) -> [UInt8]? {
    guard let size = key.coordinateBytes else { return token.signature.count == EVP_PKEY_get_size(key.key) ? token.signature : nil }
    guard token.signature.count == 2 * size, let pair = ECDSA_SIG_new() else { return nil }
    defer { ECDSA_SIG_free(pair) }
    let r: OpaquePointer? = BN_bin2bn(Array(token.signature[..<size]), Int32(size), nil)
    let s: OpaquePointer? = BN_bin2bn(Array(token.signature[size...]), Int32(size), nil)
    guard ECDSA_SIG_set0(pair, r, s) == 1 else {
      BN_free(r)
      BN_free(s)
      return nil
    }
    var encoded = [UInt8](repeating: 0, count: Int(max(i2d_ECDSA_SIG(pair, nil), 1)))
    let count: Int32 = encoded.withUnsafeMutableBufferPointer { buffer in
      var cursor: UnsafeMutablePointer<UInt8>? = buffer.baseAddress
      return i2d_ECDSA_SIG(pair, &cursor)
    }
    return count > 0 ? encoded : nil
  }

  private func context(_ key: VerificationKey, _ algorithm: TokenAlgorithm, _ digest: OpaquePointer) -> OpaquePointer? {
    let name = ContextKey(key: ObjectIdentifier(key), algorithm: algorithm)
    if let known = contexts[name] { return known.context }
    guard let context = EVP_PKEY_CTX_new_from_pkey(nil, key.key, nil) else { return nil }
    var isReady: Bool = EVP_PKEY_verify_init(context) == 1
    if key.coordinateBytes == nil {
      isReady = isReady && EVP_PKEY_CTX_set_rsa_padding(context, algorithm.usesPSS ? RSA_PKCS1_PSS_PADDING : RSA_PKCS1_PADDING) == 1
    }
    isReady = isReady && EVP_PKEY_CTX_set_signature_md(context, digest) == 1
    if algorithm.usesPSS { isReady = isReady && EVP_PKEY_CTX_set_rsa_pss_saltlen(context, RSA_PSS_SALTLEN_DIGEST) == 1 }
    guard isReady else {
      EVP_PKEY_CTX_free(context)
      return nil
    }
    if contexts.count >= TokenVerifier.contextsMax { dropContexts() }
    contexts[name] = (context, key)
    return context
  }

  private func dropContexts() {
    for entry in contexts.values { EVP_PKEY_CTX_free(entry.context) }
    contexts = [:]
  }
}
