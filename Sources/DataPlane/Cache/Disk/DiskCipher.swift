// Encryption at rest: a record's value, sealed under the key that the operator has given. Which records there are is DiskDatabase's.
import COpenSSL

// SAFETY: fetched algorithms are immutable and reference-counted by libcrypto with atomics; they are never freed.
nonisolated(unsafe) private let sealing: OpaquePointer = EVP_CIPHER_fetch(nil, "AES-256-GCM", nil)
nonisolated(unsafe) private let deriving: OpaquePointer = EVP_CIPHER_fetch(nil, "AES-256-ECB", nil)

/// XAES-256-GCM (C2SP, c2sp.org/XAES-256-GCM): AES-256-GCM under a key that is derived for each value from the first half of a nonce of 24
/// bytes, so that nonces may be drawn, however many values there are.
public struct DiskCipher: Sendable, Equatable, CustomStringConvertible, CustomReflectable {
  public static let keyBytes = 32
  static let nonceBytes = 24
  static let tagBytes = 16
  /// Bytes by which a sealed value is longer.
  static let overhead = nonceBytes + tagBytes

  private let key: [UInt8]
  /// K1 of CMAC (NIST SP 800-38B §6.1).
  private var subkey: [UInt8]

  /// - Parameter key: `keyBytes` random bytes.
  public init(key: [UInt8]) {
    precondition(key.count == DiskCipher.keyBytes, "a key of \(key.count) bytes")
    self.key = key
    subkey = DiskCipher.encrypt([UInt8](repeating: 0, count: 16), under: key)
    let carry = subkey[0] >> 7
    for i in 0..<15 { subkey[i] = subkey[i] << 1 | subkey[i + 1] >> 7 }
    subkey[15] = subkey[15] << 1 ^ carry &* 0x87
  }

  /// Says nothing of the key, wherever it is printed.
  public var description: String { "a key" }
  public var customMirror: Mirror { Mirror(self, children: []) }

  /// - Parameter name: authenticated with the value, so that one does not pass for another's.
  /// - Returns: nonce, ciphertext, tag.
  func seal(_ plain: [UInt8], as name: [UInt8]) -> [UInt8] {
    var nonce = [UInt8](repeating: 0, count: DiskCipher.nonceBytes)
    precondition(RAND_bytes(&nonce, Int32(nonce.count)) == 1, "libcrypto has no random bytes")
    return seal(plain, as: name, nonce: nonce)
  }

  func seal(_ plain: [UInt8], as name: [UInt8], nonce: [UInt8]) -> [UInt8] {
    let context = EVP_CIPHER_CTX_new()
    defer { EVP_CIPHER_CTX_free(context) }
    // SAFETY: the array has room for nonce, ciphertext and tag, and GCM writes as many bytes as it is given.
    return [UInt8](unsafeUninitializedCapacity: plain.count + DiskCipher.overhead) { buffer, count in
      let start = buffer.baseAddress!
      for (i, byte) in nonce.enumerated() { (start + i).initialize(to: byte) }
      let (out, tag) = (start + DiskCipher.nonceBytes, start + DiskCipher.nonceBytes + plain.count)
      var written: Int32 = 0
      var isSealed = begin(context, nonce, name, seals: true)
      isSealed = isSealed && (plain.isEmpty || EVP_CipherUpdate(context, out, &written, plain, Int32(plain.count)) == 1)
      isSealed = isSealed && EVP_CipherFinal_ex(context, tag, &written) == 1
      isSealed = isSealed && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, Int32(DiskCipher.tagBytes), tag) == 1
      precondition(isSealed, "libcrypto refuses to seal \(plain.count) bytes")
      count = plain.count + DiskCipher.overhead
    }
  }

  /// - Returns: what was sealed; nil for what is damaged, another's, or under another key.
  func open(_ sealed: UnsafeRawBufferPointer, as name: [UInt8]) -> [UInt8]? {
    let bytes = sealed.count - DiskCipher.overhead
    guard bytes >= 0, let start = sealed.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return nil }
    let context = EVP_CIPHER_CTX_new()
    defer { EVP_CIPHER_CTX_free(context) }
    var isAuthentic = begin(context, Array(sealed[..<DiskCipher.nonceBytes]), name, seals: false)
    // SAFETY: nonce, ciphertext and tag lie within `sealed` by its length; libcrypto only reads the tag, although its parameter is mutable.
    let plain = [UInt8](unsafeUninitializedCapacity: max(bytes, 1)) { buffer, count in
      let (input, out) = (start + DiskCipher.nonceBytes, buffer.baseAddress!)
      var written: Int32 = 0
      isAuthentic = isAuthentic && (bytes == 0 || EVP_CipherUpdate(context, out, &written, input, Int32(bytes)) == 1)
      let tag = UnsafeMutableRawPointer(mutating: input + bytes)
      isAuthentic = isAuthentic && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, Int32(DiskCipher.tagBytes), tag) == 1
      isAuthentic = isAuthentic && EVP_CipherFinal_ex(context, out + bytes, &written) == 1
      count = isAuthentic ? bytes : 0
    }
    return isAuthentic ? plain : nil
  }

  /// Sets a value's own key and nonce, and its name.
  private func begin(_ context: OpaquePointer?, _ nonce: [UInt8], _ name: [UInt8], seals: Bool) -> Bool {
    // Two blocks of a counter mode KDF (NIST SP 800-108 §4.1) with CMAC, which for one block is one encryption.
    var blocks: [UInt8] = []
    for counter: UInt8 in [1, 2] { blocks += zip([0, counter, 0x58, 0] + nonce.prefix(12), subkey).map { $0 ^ $1 } }
    var derived = DiskCipher.encrypt(blocks, under: key)
    defer { OPENSSL_cleanse(&derived, derived.count) }
    var written: Int32 = 0
    return EVP_CipherInit_ex2(context, sealing, derived, Array(nonce[12...]), seals ? 1 : 0, nil) == 1
      && (name.isEmpty || EVP_CipherUpdate(context, nil, &written, name, Int32(name.count)) == 1)
  }

  /// AES-256 of whole blocks, each by itself.
  private static func encrypt(_ blocks: [UInt8], under key: [UInt8]) -> [UInt8] {
    let context = EVP_CIPHER_CTX_new()
    defer { EVP_CIPHER_CTX_free(context) }
    var out = [UInt8](repeating: 0, count: blocks.count)
    var written: Int32 = 0
    let isDone =
      EVP_CipherInit_ex2(context, deriving, key, nil, 1, nil) == 1 && EVP_CIPHER_CTX_set_padding(context, 0) == 1
      && EVP_CipherUpdate(context, &out, &written, blocks, Int32(blocks.count)) == 1 && Int(written) == blocks.count
    precondition(isDone, "libcrypto refuses AES-256")
    return out
  }
}
