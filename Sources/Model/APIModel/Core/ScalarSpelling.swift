// The spellings of flags and numbers that YAML allows and JSON does not.
import Runtime

/// Reads text as a flag or a number. Call it only where such a value is expected: elsewhere `no` and `0x10` stay text.
public enum ScalarSpelling {
  /// YAML 1.1's Boolean words, without the single letters.
  public static func flag(_ text: String) -> Bool? {
    switch text {
    case "true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON": true
    case "false", "False", "FALSE", "no", "No", "NO", "off", "Off", "OFF": false
    default: nil
    }
  }

  /// A whole number in any spelling, also `3000.0` and `3e3`.
  public static func integer(_ text: String) -> Int? {
    guard let number = number(text) else { return nil }
    return Int(number) ?? Double(number).flatMap { Int(exactly: $0) }
  }

  /// The JSON spelling of a finite number of YAML 1.2's core schema (section 10.3.2): `0x10` is `16`, `.5` is `0.5`, `+5.` is `5`.
  public static func number(_ text: String) -> String? {
    guard text.utf8.count <= 400 else { return nil }
    for (prefix, radix) in [("0x", 16), ("0o", 8)] where text.hasPrefix(prefix) {
      let digits = text.dropFirst(2)
      return digits.allSatisfy(\.isHexDigit) ? UInt64(digits, radix: radix).map { String($0) } : nil
    }
    let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
    var rest = text.utf8[...]
    let sign = rest.first == UInt8(ascii: "-") ? "-" : ""
    if rest.first == UInt8(ascii: "-") || rest.first == UInt8(ascii: "+") { rest = rest.dropFirst() }
    let whole = rest.prefix(while: digits.contains)
    rest = rest[whole.endIndex...]
    var fraction = rest.prefix(0)
    if rest.first == UInt8(ascii: ".") {
      fraction = rest.dropFirst().prefix(while: digits.contains)
      rest = rest[fraction.endIndex...]
    }
    guard !whole.isEmpty || !fraction.isEmpty else { return nil }
    guard rest.isEmpty || rest.first == UInt8(ascii: "e") || rest.first == UInt8(ascii: "E") else { return nil }
    let significant = whole.drop { $0 == UInt8(ascii: "0") }
    var result = sign + (significant.isEmpty ? "0" : String(decoding: significant, as: UTF8.self))
    if !fraction.isEmpty { result += "." + String(decoding: fraction, as: UTF8.self) }
    result += String(decoding: rest, as: UTF8.self)
    return (try? JSONValue.parse(result))?.numberText == result ? result : nil
  }
}
