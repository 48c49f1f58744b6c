// Escapes what a template's references have printed into the body of a service call, so that a request's value cannot add a parameter.
// Values that the template has escaped itself, with `$util.escapeJavaScript` or `$util.urlEncode`, stay as they are.
import Runtime
import VTL

enum ValueEscaping {
  private static let quote: UInt8 = UInt8(ascii: "\"")
  private static let backslash: UInt8 = UInt8(ascii: "\\")
  private static let ampersand: UInt8 = UInt8(ascii: "&")

  // MARK: JSON

  /// Within a string, a value cannot end the string. Elsewhere it must be one JSON value.
  /// - Returns: nil if a value outside a string is more or less than that.
  static func json(_ text: [UInt8], values: [PrintedValue]) -> [UInt8]? {
    var (state, position, copied): (JSONState, Int, Int) = (JSONState(), 0, 0)
    var result: [UInt8] = []
    var pending: [PrintedValue] = values.reversed()
    while let value = pending.popLast() {
      state.read(text[position..<value.range.lowerBound])
      if !state.isInString, let parts = value.parts {
        position = value.range.lowerBound
        pending += parts.reversed()
        continue
      }
      position = value.range.upperBound
      let bytes: ArraySlice<UInt8> = text[value.range]
      if !state.isInString {
        if value.isComposed(with: "\",:{}[]") { state.read(bytes) } else if !isOneValue(bytes) { return nil }
      } else if state.isEscaping || bytes.contains(where: { $0 == quote || $0 == backslash || $0 < 0x20 }) {
        // After the template's own backslash, the first byte completes that escape.
        let start: Int = value.range.lowerBound + (state.isEscaping ? 1 : 0)
        result += text[copied..<start]
        appendInString(text[start..<position], to: &result)
        (copied, state.isEscaping) = (position, false)
      }
    }
    return copied == 0 ? text : result + text[copied...]
  }

  private struct JSONState {
    var isInString: Bool = false
    var isEscaping: Bool = false

    mutating func read(_ bytes: ArraySlice<UInt8>) { for byte in bytes { read(byte) } }

    mutating func read(_ byte: UInt8) {
      if isEscaping {
        isEscaping = false
      } else if byte == quote {
        isInString.toggle()
      } else {
        isEscaping = isInString && byte == backslash
      }
    }
  }

  private static func isOneValue(_ bytes: ArraySlice<UInt8>) -> Bool {
    var (state, depth): (JSONState, Int) = (JSONState(), 0)
    for byte in bytes {
      defer { state.read(byte) }
      if state.isInString { continue }
      switch byte {
      case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
      case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
      case UInt8(ascii: ",") where depth == 0, UInt8(ascii: ":") where depth == 0: return false
      default: break
      }
      if depth < 0 { return false }
    }
    return depth == 0 && !state.isInString
  }

  private static func appendInString(_ bytes: ArraySlice<UInt8>, to result: inout [UInt8]) {
    var rest: ArraySlice<UInt8> = bytes
    while let byte = rest.popFirst() {
      if byte == backslash, let next = rest.first {
        let isUnicode: Bool = next == UInt8(ascii: "u") && rest.dropFirst().prefix(4).compactMap(PercentEncoding.digit).count == 4
        // `escapeJavaScript` writes \', which JSON does not have.
        if next == UInt8(ascii: "'") { continue }
        if isUnicode || "\"\\/bfnrt".utf8.contains(next) {
          result += [byte, rest.removeFirst()]
          continue
        }
      }
      append(byte, inString: &result)
    }
  }

  /// Appends one byte of a JSON string's content.
  static func append(_ byte: UInt8, inString result: inout [UInt8]) {
    if byte < 0x20 { return result += Array("\\u00\(byte >> 4)\(String(byte & 15, radix: 16))".utf8) }
    if byte == quote || byte == backslash { result.append(backslash) }
    result.append(byte)
  }

  /// Whether a text ends within a JSON string.
  static func endsInString(_ text: [UInt8]) -> Bool {
    var state: JSONState = JSONState()
    state.read(text[...])
    return state.isInString
  }

  // MARK: forms

  /// A reference that stands alone between ampersands is meant to supply whole parameters, and is left as it is.
  static func form(_ text: [UInt8], values: [PrintedValue]) -> [UInt8] {
    var result: [UInt8] = []
    var copied: Int = 0
    for value in values.flatMap({ $0.isComposed(with: "&=") ? $0.parts ?? [$0] : [$0] })
    where !value.isComposed(with: "&") && !isEncoded(text[value.range]) {
      let before: UInt8? = text[..<value.range.lowerBound].last { !ASCII.isBlank($0) }
      let after: UInt8? = text[value.range.upperBound...].first { !ASCII.isBlank($0) }
      if before ?? ampersand == ampersand && after ?? ampersand == ampersand { continue }
      result += text[copied..<value.range.lowerBound]
      // A composed value may be encoded in part.
      for byte in text[value.range] {
        PercentEncoding.append(
          byte, to: &result, isSafe: value.isComposed ? byte != ampersand && byte != 0x3B : PercentEncoding.isUnreserved(byte))
      }
      copied = value.range.upperBound
    }
    return copied == 0 ? text : result + text[copied...]
  }

  /// Whether `$util.urlEncode` could have written it.
  private static func isEncoded(_ bytes: ArraySlice<UInt8>) -> Bool {
    bytes.indices.allSatisfy { index in
      let byte: UInt8 = bytes[index]
      return PercentEncoding.isUnreserved(byte) || byte == 0x2B || byte == 0x2A || PercentEncoding.beginsWithEscape(bytes[index...])
    }
  }
}
