// Owns SHA-256 for the way of a request: the algorithm and its context are made once, so that a hash allocates nothing.
import COpenSSL
import Runtime

// SAFETY: a fetched EVP_MD is immutable and reference-counted by OpenSSL with atomics; it is never freed.
nonisolated(unsafe) private let algorithm: OpaquePointer = EVP_MD_fetch(nil, "SHA256", nil)

/// Computes SHA-256 (FIPS 180-4). Confined to one thread.
public final class SHA256Hasher {
  /// What was hashed lately, by 128 bits that nobody can find without the key.
  private struct Memo {
    var low: UInt64
    var high: UInt64
    var digest: SHA256Digest
  }

  private static let memosMax = 256

  private let context: OpaquePointer = EVP_MD_CTX_new()
  /// Both made when something is first to be remembered.
  private var key = KeyedHash.Key(low: 0, high: 0)
  private var memos: UnsafeMutablePointer<Memo>?

  public init() {}

  deinit {
    memos?.deallocate()
    EVP_MD_CTX_free(context)
  }

  /// The same as `digest`, a fifth of the time for what was asked for lately: clients send the same key again and again.
  public func recalledDigest(_ bytes: UnsafeRawBufferPointer) -> SHA256Digest {
    let memos = memos ?? makeMemos()
    let (lowValue, highValue) = KeyedHash.wideHash(bytes, key: key)
    let place = memos + Int(truncatingIfNeeded: lowValue & UInt64(SHA256Hasher.memosMax - 1))
    if place.pointee.low == lowValue && place.pointee.high == highValue { return place.pointee.digest }
    let digest = digest(bytes)
    place.pointee = Memo(low: lowValue, high: highValue, digest: digest)
    return digest
  }

  private func makeMemos() -> UnsafeMutablePointer<Memo> {
    var system = SystemRandomNumberGenerator()
    key = KeyedHash.Key(low: system.next(), high: system.next())
    let made = UnsafeMutablePointer<Memo>.allocate(capacity: SHA256Hasher.memosMax)
    // Nothing that has both hashes 0 comes in the lifetime of this program.
    made.initialize(repeating: Memo(low: 0, high: 0, digest: digest("")), count: SHA256Hasher.memosMax)
    memos = made
    return made
  }

  public func digest(_ bytes: UnsafeRawBufferPointer) -> SHA256Digest {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: SHA256Digest.byteCount) { out in
      let isDone =
        EVP_DigestInit_ex2(context, algorithm, nil) == 1 && EVP_DigestUpdate(context, bytes.baseAddress, bytes.count) == 1
        && EVP_DigestFinal_ex(context, out.baseAddress, nil) == 1
      precondition(isDone, "OpenSSL made no SHA-256 of \(bytes.count) bytes")
      return SHA256Digest(UnsafeRawPointer(out.baseAddress!))
    }
  }

  /// Starts the hash of bytes that come in pieces. Compute no other digest with this hasher before `finish`.
  public func begin() { precondition(EVP_DigestInit_ex2(context, algorithm, nil) == 1, "OpenSSL has no SHA-256") }

  public func update(_ bytes: [UInt8]) {
    precondition(EVP_DigestUpdate(context, bytes, bytes.count) == 1, "OpenSSL made no SHA-256 of \(bytes.count) bytes")
  }

  public func finish() -> SHA256Digest {
    var out = [UInt8](repeating: 0, count: SHA256Digest.byteCount)
    precondition(EVP_DigestFinal_ex(context, &out, nil) == 1, "OpenSSL did not finish a SHA-256")
    return SHA256Digest(out)
  }

  public func digest(_ text: String) -> SHA256Digest {
    var text = text
    return text.withUTF8 { digest(UnsafeRawBufferPointer($0)) }
  }
}
