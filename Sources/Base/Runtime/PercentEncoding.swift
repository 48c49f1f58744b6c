// Percent-encoding and decoding of URI components.

/// Percent-encoding of what cannot stand in a part of a URI (RFC 3986 section 2.1).
public enum PercentEncoding {
  private static let digits = Array("0123456789ABCDEF".utf8)

  public static func append(_ byte: UInt8, to text: inout [UInt8], isSafe: Bool) {
    if isSafe {
      text.append(byte)
    } else {
      text.append(UInt8(ascii: "%"))
      text.append(digits[Int(byte >> 4)])
      text.append(digits[Int(byte & 0x0F)])
    }
  }

  /// Encodes every byte except the unreserved characters (RFC 3986 section 2.3), and slashes if `keepsSlashes`.
  public static func encoded(_ bytes: some Sequence<UInt8>, keepsSlashes: Bool = false) -> String {
    var text: [UInt8] = []
    for byte in bytes { append(byte, to: &text, isSafe: isUnreserved(byte) || keepsSlashes && byte == UInt8(ascii: "/")) }
    return String(decoding: text, as: UTF8.self)
  }

  /// An invalid escape is literal text, and invalid UTF-8 becomes U+FFFD.
  public static func decodedString(_ text: some StringProtocol, plusIsBlank: Bool = false) -> String {
    String(decoding: decoded(ArraySlice(text.utf8), plusIsBlank: plusIsBlank), as: UTF8.self)
  }

  /// - Returns: nil if a `%` is not followed by two hexadecimal digits.
  public static func decodedStrictly(_ text: ArraySlice<UInt8>, plusIsBlank: Bool = false) -> ArraySlice<UInt8>? {
    for index in text.indices where text[index] == UInt8(ascii: "%") && !beginsWithEscape(text[index...]) { return nil }
    return decoded(text, plusIsBlank: plusIsBlank)
  }

  /// The text that the escapes stand for; what is no escape stands for itself. Without escapes it is the slice itself.
  public static func decoded(_ text: ArraySlice<UInt8>, plusIsBlank: Bool = false) -> ArraySlice<UInt8> {
    guard text.contains(where: { $0 == UInt8(ascii: "%") || plusIsBlank && $0 == UInt8(ascii: "+") }) else { return text }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(text.count)
    var index = text.startIndex
    while index < text.endIndex {
      let byte = text[index]
      if byte == UInt8(ascii: "%"), text.endIndex - index > 2, let high = digit(text[index + 1]), let low = digit(text[index + 2]) {
        bytes.append(high << 4 | low)
        index += 3
      } else {
        bytes.append(plusIsBlank && byte == UInt8(ascii: "+") ? 0x20 : byte)
        index += 1
      }
    }
    return bytes[...]
  }

  /// Whether a path has a part `.` or `..`, with slashes and dots encoded or not. Clients remove such parts (RFC 3986 section 5.2.4); a
  /// backend that did so too would answer for a place that the route does not cover.
  /// - Parameter path: of a target, without the query.
  public static func hasDotSegment(_ path: UnsafeBufferPointer<UInt8>) -> Bool {
    // The dots that the part consists of so far; more than two for a part that is harmless.
    var (dots, index) = (0, 0)
    while index < path.count {
      var byte = path[index]
      index += 1
      if byte == UInt8(ascii: "%"), index + 1 < path.count, let high = digit(path[index]), let low = digit(path[index + 1]) {
        byte = high << 4 | low
        index += 2
      }
      // Some servers take a backslash for a slash, and cut off what follows a semicolon.
      if byte == UInt8(ascii: "/") || byte == UInt8(ascii: "\\") || byte == UInt8(ascii: ";") && (dots == 1 || dots == 2) {
        if dots == 1 || dots == 2 { return true }
        dots = 0
      } else {
        dots += byte == UInt8(ascii: ".") ? 1 : 3
      }
    }
    return dots == 1 || dots == 2
  }

  public static func beginsWithEscape(_ text: ArraySlice<UInt8>) -> Bool {
    text.count > 2 && text.first == UInt8(ascii: "%") && text.dropFirst().prefix(2).allSatisfy { digit($0) != nil }
  }

  /// The value of a hexadecimal digit.
  @inlinable
  public static func digit(_ byte: UInt8) -> UInt8? {
    switch byte {
    case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - UInt8(ascii: "0")
    case UInt8(ascii: "a")...UInt8(ascii: "f"): byte - UInt8(ascii: "a") + 10
    case UInt8(ascii: "A")...UInt8(ascii: "F"): byte - UInt8(ascii: "A") + 10
    default: nil
    }
  }

  /// Whether a byte of a value that may be encoded already can stay: visible ASCII but "#", and in a path "?".
  public static func isSafe(_ byte: UInt8, isInPath: Bool) -> Bool {
    byte > 0x20 && byte < 0x7F && byte != UInt8(ascii: "#") && (!isInPath || byte != UInt8(ascii: "?"))
  }

  public static func isUnreserved(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "0")...UInt8(ascii: "9"): true
    default: "-._~".utf8.contains(byte)
    }
  }
}
