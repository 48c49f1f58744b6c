// Escapes the characters with which text could control a terminal or reorder a line (CWE-150). Commands and logs write through it.

public enum TerminalText {
  /// The C0 and C1 controls, DEL, and the characters with Unicode's property Bidi_Control.
  public static func isControl(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.value {
    case 0..<0x20, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x202A...0x202E, 0x2066...0x2069: true
    default: false
    }
  }

  /// Writes controls other than tabs and line ends as `\uXXXX`, so JSON keeps its value. Bytes that are not UTF-8 become U+FFFD.
  /// - Parameter isStyled: keeps ESC, for a command that adds colours or moves the cursor.
  public static func escaped(_ bytes: [UInt8], isStyled: Bool = false) -> [UInt8] {
    func isKept(_ value: UInt32) -> Bool { value == 0x09 || value == 0x0A || value == 0x0D || (isStyled && value == 0x1B) }
    if bytes.allSatisfy({ ($0 >= 0x20 && $0 < 0x7F) || isKept(UInt32($0)) }) { return bytes }
    var result: [UInt8] = []
    for scalar in String(decoding: bytes, as: UTF8.self).unicodeScalars {
      if isControl(scalar) && !isKept(scalar.value) {
        result += "\\u".utf8
        result += String(scalar.value + 0x10000, radix: 16).utf8.dropFirst()
      } else {
        UTF8.encode(scalar) { result.append($0) }
      }
    }
    return result
  }

  public static func escaped(_ text: String) -> String { String(decoding: escaped(Array(text.utf8)), as: UTF8.self) }

  /// For text within a line or a table's cell: each control other than a tab becomes a space.
  public static func singleLine(_ text: String) -> String {
    String(String.UnicodeScalarView(text.unicodeScalars.map { isControl($0) && $0 != "\t" ? " " : $0 }))
  }
}
