// Checks one label of a domain name. libidn2 applies the rules of IDNA 2008 (RFC 5890 to 5893).
import CIDN2

/// One label of a domain name.
struct DomainLabel {
  /// Bytes of a label on the wire (RFC 1034 §3.1).
  static let bytesMax = 63

  /// Labels of a name, at the dots that IDNA takes for such (RFC 3490 §3.1, which users still type).
  static func labels(_ text: String) -> [[Unicode.Scalar]] {
    text.unicodeScalars.split(omittingEmptySubsequences: false) { [".", "\u{3002}", "\u{FF0E}", "\u{FF61}"].contains($0) }.map(Array.init)
  }

  /// Whether a label in ASCII is a letter-digit-hyphen label, and what it stands for allowed where it is an A-label (RFC 5890 §2.3.1).
  static func isASCIILabel(_ label: [Unicode.Scalar]) -> Bool {
    guard !label.isEmpty, label.count <= bytesMax, label.first != "-", label.last != "-", label.allSatisfy(isLetterDigitHyphen) else {
      return false
    }
    // Other labels with hyphens there are reserved (RFC 5890 §2.3.1), yet hosts bear such names.
    guard label.count >= 4, label[2] == "-", label[3] == "-" else { return true }
    guard label[0] == "x" || label[0] == "X", label[1] == "n" || label[1] == "N" else { return true }
    return idn2_register_u8(nil, lowercased(label), nil, 0) == IDN2_OK.rawValue
  }

  /// Whether a label is allowed (RFC 5891 §4.2.3), and not too long when it is encoded.
  static func isUnicodeLabel(_ label: [Unicode.Scalar]) -> Bool {
    if label.allSatisfy(\.isASCII) { return isASCIILabel(label) }
    guard label.count <= bytesMax, !label.contains("\0") else { return false }
    return idn2_register_u8(lowercased(label), nil, nil, 0) == IDN2_OK.rawValue
  }

  /// ASCII letters are case-insensitive in DNS, and libidn2 takes only their lower case.
  private static func lowercased(_ label: [Unicode.Scalar]) -> String {
    label.map { $0.isASCII ? $0.properties.lowercaseMapping : String($0) }.joined()
  }

  private static func isLetterDigitHyphen(_ scalar: Unicode.Scalar) -> Bool {
    guard let byte = UInt8(exactly: scalar.value) else { return false }
    return FormatScanner.isLetter(byte) || FormatScanner.isDigit(byte) || byte == UInt8(ascii: "-")
  }
}
