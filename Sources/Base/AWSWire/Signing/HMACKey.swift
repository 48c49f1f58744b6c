// HMAC-SHA-256 (RFC 2104) with a key that is prepared once, for keys that authenticate many messages.
import COpenSSL
import Runtime

// SAFETY: a fetched EVP_MAC is immutable and is never freed.
nonisolated(unsafe) private let algorithm: OpaquePointer = EVP_MAC_fetch(nil, "HMAC", nil)

/// Confined to one thread.
public final class HMACKey {
  private let context: OpaquePointer = EVP_MAC_CTX_new(algorithm)

  public init(_ key: SHA256Digest) {
    var bytes: [UInt8] = key.bytes
    precondition(tg_mac_set_sha256_key(context, &bytes) == 1, "OpenSSL failed to prepare an HMAC key")
  }

  deinit { EVP_MAC_CTX_free(context) }

  // SAFETY: OpenSSL writes at most the 32 bytes that it is given.
  public func authenticate(_ message: [UInt8]) -> SHA256Digest {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: SHA256Digest.byteCount) { out in
      var count: Int = 0
      let isDone: Bool =
        EVP_MAC_init(context, nil, 0, nil) == 1 && EVP_MAC_update(context, message, message.count) == 1
        && EVP_MAC_final(context, out.baseAddress, &count, SHA256Digest.byteCount) == 1
      precondition(isDone, "OpenSSL failed to compute an HMAC of \(message.count) bytes")
      return SHA256Digest(UnsafeRawPointer(out.baseAddress!))
    }
  }

  /// Compares two authentication codes in constant time.
  // SAFETY: both values are 32 plain bytes.
  public static func isEqual(_ left: SHA256Digest, _ right: SHA256Digest) -> Bool {
    withUnsafeBytes(of: left) { left in withUnsafeBytes(of: right) { CRYPTO_memcmp(left.baseAddress, $0.baseAddress, left.count) == 0 } }
  }
}
