// Owns the value that SHA-256 makes, as words that are compared at once. Who computes it has the library for it.

/// 256 bits (FIPS 180-4).
public struct SHA256Digest: Hashable, Sendable, CustomStringConvertible {
  public static let byteCount = 32

  /// The first eight bytes, as evenly spread as a hash can be.
  public let head: UInt64
  private let second: UInt64
  private let third: UInt64
  private let last: UInt64

  /// - Parameter bytes: 32 of them.
  // SAFETY: every load lies within the 32 bytes, and is an unaligned one.
  public init(_ bytes: UnsafeRawPointer) {
    head = bytes.loadUnaligned(as: UInt64.self).bigEndian
    second = bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self).bigEndian
    third = bytes.loadUnaligned(fromByteOffset: 16, as: UInt64.self).bigEndian
    last = bytes.loadUnaligned(fromByteOffset: 24, as: UInt64.self).bigEndian
  }

  /// From 64 hexadecimal digits, as `description` gives them; nil for anything else.
  public init?(hex text: String) {
    let digits = Array(text.utf8)
    guard digits.count == 2 * SHA256Digest.byteCount else { return nil }
    var words: [UInt64] = []
    for at in stride(from: 0, to: digits.count, by: 16) {
      guard digits[at..<at + 16].allSatisfy({ Character(UnicodeScalar($0)).isHexDigit }),
        let word = UInt64(String(decoding: digits[at..<at + 16], as: UTF8.self), radix: 16)
      else { return nil }
      words.append(word)
    }
    (head, second, third, last) = (words[0], words[1], words[2], words[3])
  }

  public var bytes: [UInt8] { withUnsafeBytes(of: (head.bigEndian, second.bigEndian, third.bigEndian, last.bigEndian)) { Array($0) } }

  /// 64 hexadecimal digits.
  public var description: String {
    // SAFETY: each of the 32 bytes fills two of the 64 places.
    String(unsafeUninitializedCapacity: 64) { digits in
      func digit(_ value: UInt8) -> UInt8 { value + (value < 10 ? 0x30 : 0x57) }
      for (index, byte) in bytes.enumerated() {
        digits[2 * index] = digit(byte >> 4)
        digits[2 * index + 1] = digit(byte & 15)
      }
      return 64
    }
  }
}
