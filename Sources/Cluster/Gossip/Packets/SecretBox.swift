// Encrypts secrets that are stored on disk or in the register, under keys derived from the cluster's keys.
import COpenSSL
import Runtime

/// AES-256-GCM under a key that HKDF-SHA-256 derives for each message from a random salt, so no nonce repeats.
///
///     0 version   1 key id (4)   5 salt (28)   33 ciphertext   end-16 tag
///
/// SAFETY: local arrays are lent to libcrypto for the length of one call.
public struct SecretBox: Sendable, Equatable {
  /// How much longer a sealed message is than its plaintext.
  public static let overheadBytes: Int = headerBytes + PacketHeader.tagBytes
  private static let version: UInt8 = 1
  private static let saltOffset: Int = 5
  private static let headerBytes: Int = 33

  private let keys: [ClusterKey]
  private let purpose: String

  /// - Parameters:
  ///   - keys: at least one. The first seals, and all open.
  ///   - purpose: what one box has sealed, a box with another purpose cannot open.
  public init(keys: [ClusterKey], purpose: String) {
    precondition(!keys.isEmpty, "a SecretBox needs a key")
    (self.keys, self.purpose) = (keys, purpose)
  }

  /// - Parameter context: where the message is stored, such as the name of its record. `open` needs the same text.
  public func seal(_ plaintext: [UInt8], context: String) -> [UInt8] {
    var salt = [UInt8](repeating: 0, count: SecretBox.headerBytes - SecretBox.saltOffset)
    let drawn: Int32 = RAND_bytes(&salt, Int32(salt.count))
    precondition(drawn == 1, "libcrypto has no randomness")
    let header: [UInt8] = SecretBox.prefix(keys[0]) + salt
    let cipher: PacketCipher = cipher(.seal, keys[0], header: header)
    var sealed = [UInt8](repeating: 0, count: plaintext.count + PacketHeader.tagBytes)
    (header + context.utf8).withUnsafeBytes { associated in
      plaintext.withUnsafeBytes { plaintext in
        sealed.withUnsafeMutableBytes { cipher.seal(counter: 0, associated: associated, plaintext: plaintext, to: $0) }
      }
    }
    return header + sealed
  }

  /// Returns nil if the message is damaged, has another purpose or context, or was sealed under an unknown key.
  public func open(_ message: [UInt8], context: String) -> [UInt8]? {
    guard message.count >= SecretBox.overheadBytes, let key = keys.first(where: { message.starts(with: SecretBox.prefix($0)) }) else {
      return nil
    }
    let header: [UInt8] = Array(message[..<SecretBox.headerBytes])
    let cipher: PacketCipher = cipher(.open, key, header: header)
    var plaintext = [UInt8](repeating: 0, count: message.count)
    let isAuthentic: Bool = (header + context.utf8).withUnsafeBytes { associated in
      message[SecretBox.headerBytes...].withUnsafeBytes { sealed in
        plaintext.withUnsafeMutableBytes { cipher.open(counter: 0, associated: associated, sealed: sealed, to: $0) }
      }
    }
    return isAuthentic ? Array(plaintext[..<(message.count - SecretBox.overheadBytes)]) : nil
  }

  /// One key for each of the box's, for uses other than sealing. They differ from all keys of messages and of other purposes.
  public var derivedKeys: [SHA256Digest] {
    keys.map { key in
      let derived = DerivedKey()
      [UInt8](repeating: 0, count: 32).withUnsafeBytes { salt in
        Array("tidegate derived key v1\0\(purpose)".utf8).withUnsafeBytes {
          KeyDerivation().derive(key.secret, salt: salt, info: $0, into: derived)
        }
      }
      let digest: SHA256Digest = SHA256Digest(UnsafeRawPointer(derived.start))
      _ = consume derived
      return digest
    }
  }

  /// False after a key rotation. Seal such a message again, or it is lost when the old key is removed.
  public func isSealedWithFirstKey(_ message: [UInt8]) -> Bool { message.starts(with: SecretBox.prefix(keys[0])) }

  private static func prefix(_ key: ClusterKey) -> [UInt8] { [version] + withUnsafeBytes(of: key.id.value.bigEndian) { Array($0) } }

  private func cipher(_ direction: PacketCipher.Direction, _ key: ClusterKey, header: [UInt8]) -> PacketCipher {
    let derived = DerivedKey()
    header[SecretBox.saltOffset...].withUnsafeBytes { salt in
      Array("tidegate secret box v1\0\(purpose)".utf8).withUnsafeBytes {
        KeyDerivation().derive(key.secret, salt: salt, info: $0, into: derived)
      }
    }
    let cipher = PacketCipher(direction)
    cipher.setKey(derived)
    return cipher
  }
}
