// Owns: the encodings of `$util`, byte for byte as Java's libraries have them.
import Runtime

enum TextCodecs {
  /// `StringEscapeUtils.escapeJavaScript` of Apache commons-lang: quotes of both kinds, backslashes and slashes get a backslash, what is
  /// no ASCII becomes `\uXXXX`. A single quote so escaped is no JSON, of which the developer guide warns.
  static func escapedJavaScript(_ text: ArraySlice<UInt8>) -> [UInt8] {
    var result: [UInt8] = []
    result.reserveCapacity(text.count + text.count / 8)
    guard UTF8Text.isASCII(text) else {
      for unit in String(decoding: text, as: UTF8.self).utf16 {
        if unit <= 0x7F {
          appendEscaped(UInt8(unit), to: &result)
        } else {
          result.append(UInt8(ascii: "\\"))
          UTF8Text.appendUnit(unit, to: &result)
        }
      }
      return result
    }
    for byte in text { appendEscaped(byte, to: &result) }
    return result
  }

  private static func appendEscaped(_ byte: UInt8, to result: inout [UInt8]) {
    let code: UInt8
    switch byte {
    case 0x08: code = UInt8(ascii: "b")
    case 0x09: code = UInt8(ascii: "t")
    case 0x0A: code = UInt8(ascii: "n")
    case 0x0C: code = UInt8(ascii: "f")
    case 0x0D: code = UInt8(ascii: "r")
    case UInt8(ascii: "'"), UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): code = byte
    case 0x20..<0x7F: return result.append(byte)
    default:
      // commons-lang writes what lies above U+007F, and control characters, by number; U+007F itself as it is.
      if byte == 0x7F { return result.append(byte) }
      result.append(UInt8(ascii: "\\"))
      return UTF8Text.appendUnit(UInt16(byte), to: &result)
    }
    result.append(UInt8(ascii: "\\"))
    result.append(code)
  }

  /// `java.net.URLEncoder`: letters, digits and `.-*_` stay, a space becomes `+`.
  static func urlEncoded(_ text: ArraySlice<UInt8>) -> [UInt8] {
    var result: [UInt8] = []
    result.reserveCapacity(text.count + text.count / 4)
    for byte in text {
      switch byte {
      case UInt8(ascii: "."), UInt8(ascii: "-"), UInt8(ascii: "*"), UInt8(ascii: "_"): result.append(byte)
      case 0x20: result.append(UInt8(ascii: "+"))
      default: PercentEncoding.append(byte, to: &result, isSafe: Spelling.isLetter(byte) || Spelling.isDigit(byte))
      }
    }
    return result
  }
}
