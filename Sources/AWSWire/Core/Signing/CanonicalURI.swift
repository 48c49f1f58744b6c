// The path and the query of a request in the form that Signature Version 4 signs (IAM user guide, "Create a canonical request").

enum CanonicalURI {
  private static let slash: UInt8 = UInt8(ascii: "/")
  private static let dot: UInt8 = UInt8(ascii: ".")

  /// The path as sent, percent-encoded once more.
  /// - Parameter normalizes: first removes empty segments and resolves `.` and `..` (RFC 3986 §5.2.4).
  static func path(_ path: String, normalizes: Bool) -> String {
    var segments = Array(path.utf8).split(separator: slash, omittingEmptySubsequences: false)
    if normalizes {
      var remaining: [ArraySlice<UInt8>] = []
      for segment in segments where !segment.isEmpty && segment != [dot] {
        if segment == [dot, dot] { _ = remaining.popLast() } else { remaining.append(segment) }
      }
      segments = [[]] + remaining + (path.utf8.last == slash ? [[]] : [])
    }
    let result = segments.map(encoded).joined(separator: "/")
    return result.isEmpty ? "/" : result
  }

  /// The parameters, each encoded in the one permitted way, sorted by name and then by value.
  static func query(_ query: String) -> String {
    let pairs = Array(query.utf8).split(separator: UInt8(ascii: "&")).map { parameter -> (String, String) in
      let name = parameter.prefix { $0 != UInt8(ascii: "=") }
      return (encoded(decoded(name)), encoded(decoded(parameter.dropFirst(name.count + 1))))
    }
    return pairs.sorted { $0 < $1 }.map { "\($0)=\($1)" }.joined(separator: "&")
  }

  private static func encoded(_ bytes: ArraySlice<UInt8>) -> String {
    var result = ""
    for byte in bytes {
      switch byte {
      case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F, 0x7E: result.unicodeScalars.append(UnicodeScalar(byte))
      case _: result += "%" + (byte < 16 ? "0" : "") + String(byte, radix: 16, uppercase: true)
      }
    }
    return result
  }

  /// A plus sign is a space, as it is for the code that reads the parameters. An invalid escape is literal text.
  private static func decoded(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var (result, rest): (ArraySlice<UInt8>, ArraySlice<UInt8>) = ([], bytes)
    while let byte = rest.popFirst() {
      let digits = byte == UInt8(ascii: "%") ? rest.prefix(2).compactMap { Character(UnicodeScalar($0)).hexDigitValue } : []
      if digits.count == 2 {
        result.append(UInt8(digits[0] << 4 | digits[1]))
        rest = rest.dropFirst(2)
      } else {
        result.append(byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
      }
    }
    return result
  }
}
