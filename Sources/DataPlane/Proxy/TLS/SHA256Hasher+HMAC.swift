// Owns HMAC with SHA-256 (RFC 2104), for signatures of single requests.
import COpenSSL
import Runtime

extension SHA256Hasher {
  public func digest(_ bytes: [UInt8]) -> SHA256Digest { bytes.withUnsafeBytes { digest($0) } }

  public func authenticate(_ message: [UInt8], key: [UInt8]) -> SHA256Digest {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: SHA256Digest.byteCount) { out in
      let done = EVP_Q_mac(nil, "HMAC", nil, "SHA256", nil, key, key.count, message, message.count, out.baseAddress, out.count, nil)
      precondition(done != nil, "OpenSSL failed to compute an HMAC of \(message.count) bytes")
      return SHA256Digest(UnsafeRawPointer(out.baseAddress!))
    }
  }
}
