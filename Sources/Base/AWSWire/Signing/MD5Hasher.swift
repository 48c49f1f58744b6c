// MD5 for S3's entity tags and `Content-MD5`. It protects nothing.
import COpenSSL

// SAFETY: a fetched EVP_MD is immutable and is never freed.
nonisolated(unsafe) private let algorithm: OpaquePointer? = EVP_MD_fetch(nil, "MD5", "-fips")

/// Computes one digest. Confined to one thread.
public final class MD5Hasher {
  private let context: OpaquePointer = EVP_MD_CTX_new()

  /// Nil if OpenSSL is configured without MD5.
  public init?() { guard let algorithm, EVP_DigestInit_ex2(context, algorithm, nil) == 1 else { return nil } }

  deinit { EVP_MD_CTX_free(context) }

  public func update(_ bytes: [UInt8]) { precondition(EVP_DigestUpdate(context, bytes, bytes.count) == 1, "OpenSSL failed to hash") }

  public func finish() -> [UInt8] {
    var digest: [UInt8] = Array(repeating: 0, count: 16)
    precondition(EVP_DigestFinal_ex(context, &digest, nil) == 1, "OpenSSL failed to finish a hash")
    return digest
  }
}
