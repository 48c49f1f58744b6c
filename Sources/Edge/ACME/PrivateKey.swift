// A P-256 key, for an ACME account or for a certificate.
import COpenSSL
import Proxy
import Runtime

/// SAFETY: the `EVP_PKEY` is owned from `init` to `deinit`. Output buffers have the sizes that OpenSSL is told.
public final class PrivateKey {
  private static let coordinateBytes: Int = 32

  let raw: OpaquePointer

  /// Generates a key.
  public init() throws(ACMEError) {
    let context: OpaquePointer? = EVP_PKEY_CTX_new_from_name(nil, "EC", nil)
    defer { EVP_PKEY_CTX_free(context) }
    var key: OpaquePointer?
    guard EVP_PKEY_keygen_init(context) == 1, EVP_PKEY_CTX_set_group_name(context, "P-256") == 1, EVP_PKEY_generate(context, &key) == 1,
      let key
    else { throw ACMEError("OpenSSL cannot generate a key") }
    raw = key
  }

  public init(pem: String) throws(ACMEError) {
    guard let key = MemoryBIO.read(pem, { PEM_read_bio_PrivateKey($0, nil, { _, _, _, _ in 0 }, nil) }) else {
      throw ACMEError("a stored private key is damaged")
    }
    raw = key
  }

  deinit { EVP_PKEY_free(raw) }

  public var pem: String { MemoryBIO.text { PEM_write_bio_PrivateKey($0, raw, nil, nil, 0, nil, nil) } }

  /// The public key, with its members in the order of RFC 7638 §3.2.
  var jwk: JSONValue { ["crv": "P-256", "kty": "EC", "x": .string(coordinate("qx")), "y": .string(coordinate("qy"))] }

  var thumbprint: String { Base64Text.urlString(SHA256Hasher().digest(jwk.serialized()).bytes) }

  /// An ES256 signature: the numbers r and s side by side (RFC 7518 §3.4).
  func sign(_ message: [UInt8]) throws(ACMEError) -> [UInt8] {
    let context: OpaquePointer? = EVP_MD_CTX_new()
    defer { EVP_MD_CTX_free(context) }
    var der = [UInt8](repeating: 0, count: 128)
    var count: Int = der.count
    let isSigned: Bool =
      EVP_DigestSignInit(context, nil, EVP_sha256(), nil, raw) == 1 && EVP_DigestSign(context, &der, &count, message, message.count) == 1
    let signature: OpaquePointer? = der.withUnsafeBufferPointer { bytes in
      var cursor: UnsafePointer<UInt8>? = bytes.baseAddress
      return isSigned ? d2i_ECDSA_SIG(nil, &cursor, count) : nil
    }
    guard let signature else { throw ACMEError("OpenSSL cannot sign with the account key") }
    defer { ECDSA_SIG_free(signature) }
    return PrivateKey.padded(ECDSA_SIG_get0_r(signature)) + PrivateKey.padded(ECDSA_SIG_get0_s(signature))
  }

  private func coordinate(_ name: String) -> String {
    var number: OpaquePointer?
    guard EVP_PKEY_get_bn_param(raw, name, &number) == 1 else { return "" }
    defer { BN_free(number) }
    return Base64Text.urlString(PrivateKey.padded(number))
  }

  private static func padded(_ number: OpaquePointer?) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: coordinateBytes)
    BN_bn2binpad(number, &bytes, Int32(coordinateBytes))
    return bytes
  }
}

/// SAFETY: a BIO and the text behind it live for the length of one call.
enum MemoryBIO {
  static func read<Value>(_ text: String, _ body: (OpaquePointer?) -> Value) -> Value {
    text.withCString { text in
      let bio: OpaquePointer? = BIO_new_mem_buf(text, -1)
      defer { BIO_free(bio) }
      defer { ERR_clear_error() }
      return body(bio)
    }
  }

  /// Empty unless `write` returns 1.
  static func bytes(_ write: (OpaquePointer?) -> Int32) -> [UInt8] {
    guard let bio = BIO_new(BIO_s_mem()) else { return [] }
    defer { BIO_free(bio) }
    var start: UnsafeMutablePointer<CChar>?
    let count: Int = write(bio) == 1 ? tg_bio_memory(bio, &start) : 0
    return Array(UnsafeRawBufferPointer(start: start, count: count))
  }

  static func text(_ write: (OpaquePointer?) -> Int32) -> String { String(decoding: bytes(write), as: UTF8.self) }
}
