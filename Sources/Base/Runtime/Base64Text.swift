// Base64 and base64url (RFC 4648 sections 4 and 5).

public enum Base64Text {
  public static let alphabet: [UInt8] = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
  private static let urlAlphabet: [UInt8] = alphabet.dropLast(2) + "-_".utf8
  private static let values: [UInt8] = valueTable(of: alphabet)
  private static let urlValues: [UInt8] = valueTable(of: urlAlphabet)
  private static let invalid: UInt8 = 0xFF
  private static let pad: UInt8 = UInt8(ascii: "=")

  /// Base64 with padding.
  public static func encode(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
    var text = digits(of: bytes, alphabet: alphabet)
    while text.count % 4 != 0 { text.append(pad) }
    return text
  }

  /// Base64 with padding.
  public static func string(_ bytes: some Sequence<UInt8>) -> String { String(decoding: encode(ArraySlice(bytes)), as: UTF8.self) }

  /// Base64url without padding, as JOSE uses it (RFC 7515 section 2).
  public static func urlString(_ bytes: some Sequence<UInt8>) -> String {
    String(decoding: digits(of: ArraySlice(bytes), alphabet: urlAlphabet), as: UTF8.self)
  }

  /// Padding is optional, as in Java's basic decoder.
  /// - Returns: nil if the text has any other character, including white space.
  public static func decode(_ text: ArraySlice<UInt8>) -> [UInt8]? { unpadded(text).flatMap { bytes(of: $0, values: values) } }

  public static func decode(_ text: some StringProtocol) -> [UInt8]? { decode(ArraySlice(text.utf8)) }

  /// Decodes base64url. Padding is optional.
  /// - Returns: nil if the text has any other character, including `+` and `/`.
  public static func decodeURL(_ text: ArraySlice<UInt8>) -> [UInt8]? { unpadded(text).flatMap { bytes(of: $0, values: urlValues) } }

  public static func decodeURL(_ text: some StringProtocol) -> [UInt8]? { decodeURL(ArraySlice(text.utf8)) }

  /// Decodes as Apache commons-codec does: accepts both alphabets, skips other characters, and stops at padding.
  public static func decodeLeniently(_ text: ArraySlice<UInt8>) -> [UInt8] {
    let values = zip(values, urlValues).map { min($0, $1) }
    return bytes(of: text.prefix { $0 != pad }.filter { values[Int($0)] != invalid }[...], values: values) ?? []
  }

  /// Whether the byte is a digit of the standard alphabet.
  public static func isDigit(_ byte: UInt8) -> Bool { values[Int(byte)] != invalid }

  private static func valueTable(of alphabet: [UInt8]) -> [UInt8] {
    var table = [UInt8](repeating: invalid, count: 256)
    for (value, digit) in alphabet.enumerated() { table[Int(digit)] = UInt8(value) }
    return table
  }

  private static func digits(of bytes: ArraySlice<UInt8>, alphabet: [UInt8]) -> [UInt8] {
    var text: [UInt8] = []
    text.reserveCapacity((bytes.count + 2) / 3 * 4)
    var (word, bits): (UInt32, UInt32) = (0, 0)
    for byte in bytes {
      word = word << 8 | UInt32(byte)
      bits += 8
      while bits >= 6 {
        bits -= 6
        text.append(alphabet[Int(word >> bits & 0x3F)])
      }
    }
    if bits > 0 { text.append(alphabet[Int(word << (6 - bits) & 0x3F)]) }
    return text
  }

  /// - Returns: nil if no encoder writes text of this length.
  private static func unpadded(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    let digits = text.dropLast(text.suffix(2).reversed().prefix { $0 == pad }.count)
    if digits.count % 4 == 1 || (digits.count < text.count && text.count % 4 != 0) { return nil }
    return digits
  }

  private static func bytes(of digits: ArraySlice<UInt8>, values: [UInt8]) -> [UInt8]? {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(digits.count / 4 * 3 + 2)
    var (word, bits): (UInt32, UInt32) = (0, 0)
    for digit in digits {
      let value = values[Int(digit)]
      if value == invalid { return nil }
      word = word << 6 | UInt32(value)
      bits += 6
      if bits >= 8 {
        bits -= 8
        bytes.append(UInt8(truncatingIfNeeded: word >> bits))
      }
    }
    return bytes
  }
}
