// The escape sequences that text transformations replace.
import Proxy
import Runtime

/// Each function looks at the start of `text`. If an escape is there, it writes the replacement and returns the escape's length.
enum Escapes {
  @inline(__always)
  static func url(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    if text[0] == "+" { return write((0x20, 1), &out) }
    return text[0] == "%" ? write(text.number(at: 1, radix: 16, digits: 2...2), &out) : nil
  }

  @inline(__always)
  static func unicodeURL(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    text[0] == "%" && text.has("u", at: 1) ? write(text.number(at: 2, radix: 16, digits: 4...4), &out) : url(text, &out)
  }

  static func hex(_ text: ByteView, _ out: inout TextOutput) -> Int? { write(text.number(at: 0, radix: 16, digits: 2...2), &out) }

  static func sqlHex(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text.has("0x", at: 0) else { return nil }
    var end: Int = 2
    while let length = hex(text.from(end), &out) { end += length }
    return end > 2 ? end : nil
  }

  static func html(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text[0] == "&" else { return nil }
    let isHex: Bool = text.has("#x", at: 1)
    let code: Code? = text[1] == "#" ? text.number(at: isHex ? 3 : 2, radix: isHex ? 16 : 10, digits: 1...Int.max) : entity(text)
    return write(code, &out).map { text[$0] == ";" ? $0 + 1 : $0 }
  }

  /// CSS 2.1 §4.1.3.
  static func css(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text[0] == "\\" else { return nil }
    if let end = write(text.number(at: 1, radix: 16, digits: 1...6), &out) { return ASCII.isBlank(text[end]) ? end + 1 : end }
    if text.count > 1 && text[1] != "\n" { out.put(text[1]) }
    return 2
  }

  static func ansiC(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text[0] == "\\" else { return nil }
    return write(byteCode(text) ?? control(text) ?? literal(text, among: "\\?'\""), &out)
  }

  static func javaScript(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text[0] == "\\", text.count > 1 else { return nil }
    return write(codeUnit(text) ?? byteCode(text) ?? control(text) ?? (Int(text[1]), 2), &out)
  }

  static func javaScriptKeepingPaths(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text[0] == "\\" else { return nil }
    return write(codeUnit(text) ?? byteCode(text) ?? literal(text, among: "\\/'\""), &out)
  }

  /// For managed rules. AWS's transformations keep a code's low byte, which turns Cyrillic letters into `<`, `=` and quotes.
  static func javaScriptKeepingLetters(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text[0] == "\\" else { return nil }
    let isWide: Bool = codeUnit(text).map { $0.value > 0xFF && !(0xFF01...0xFF5E).contains($0.value) } ?? false
    return isWide ? json(text, &out) : javaScriptKeepingPaths(text, &out)
  }

  /// RFC 8259 §7. An unpaired surrogate becomes U+FFFD.
  @inline(__always)
  static func json(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text[0] == "\\" else { return nil }
    guard var code = codeUnit(text) else { return javaScript(text, &out) }
    if code.value >> 10 == 0x36, text[6] == "\\", let low = codeUnit(text.from(6)), low.value >> 10 == 0x37 {
      let high: Int = (code.value & 0x3FF) << 10
      code = (0x10000 + high + (low.value & 0x3FF), 12)
    }
    UTF8.encode(Unicode.Scalar(code.value) ?? "\u{FFFD}") { out.put($0) }
    return code.end
  }

  /// Writes a UTF-8 sequence as `%uHHHH`.
  static func multibyte(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    let length: Int = JSONGrammar.scalarBytes(in: UnsafeRawBufferPointer(text.buffer), at: 0)
    guard length > 1 else { return nil }
    var code: Int = Int(text[0]) & (0x7F >> length)
    for index in 1..<length { code = code << 6 | Int(text[index] & 0x3F) }
    out.put(ByteView(literal: "%u"))
    out.put(hex: code, digits: code > 0xFFFFF ? 6 : code > 0xFFFF ? 5 : 4)
    return length
  }

  static func comment(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    guard text.has("/*", at: 0) else { return nil }
    out.put(0x20)
    return text.from(2).find(literal: "*/").map { $0 + 4 } ?? text.count
  }

  static func commentMarker(_ text: ByteView, _ out: inout TextOutput) -> Int? {
    text[0] == "#" ? 1 : text.has("/*", at: 0) || text.has("*/", at: 0) || text.has("--", at: 0) ? 2 : nil
  }

  private typealias Code = (value: Int, end: Int)

  @inline(__always)
  private static func write(_ code: Code?, _ out: inout TextOutput) -> Int? {
    if let code { out.put(narrowing: code.value) }
    return code?.end
  }

  private static func codeUnit(_ text: ByteView) -> Code? { text[1] == "u" ? text.number(at: 2, radix: 16, digits: 4...4) : nil }

  private static func byteCode(_ text: ByteView) -> Code? {
    if text[1] == "x" { return text.number(at: 2, radix: 16, digits: 2...2) }
    return text.number(at: 1, radix: 8, digits: text[1].digitValue < 4 ? 1...3 : 1...2)
  }

  /// These letters stand for the codes 7 to 13.
  private static func control(_ text: ByteView) -> Code? { ByteView(literal: "abtnvfr").buffer.firstIndex(of: text[1]).map { ($0 + 7, 2) } }

  private static func literal(_ text: ByteView, among characters: StaticString) -> Code? {
    ByteView(literal: characters).buffer.contains(text[1]) ? (Int(text[1]), 2) : nil
  }

  private static func entity(_ text: ByteView) -> Code? {
    var end: Int = 1
    while text[end].isLetter { end += 1 }
    let name: ByteView = text.upTo(end).from(1)
    return entities.first { name.equals(ignoringCase: $0.key) }.map { (Int($0.value.value), end) }
  }

  private static let entities: KeyValuePairs<StaticString, Unicode.Scalar> = [
    "quot": "\"", "amp": "&", "lt": "<", "gt": ">", "apos": "'", "nbsp": "\u{A0}", "nonbreakingspace": "\u{A0}", "tab": "\t",
    "newline": "\n", "excl": "!", "num": "#", "dollar": "$", "percent": "%", "percnt": "%", "lpar": "(", "rpar": ")", "ast": "*",
    "midast": "*", "plus": "+", "comma": ",", "period": ".", "sol": "/", "colon": ":", "semi": ";", "equals": "=", "quest": "?",
    "commat": "@", "lsqb": "[", "lbrack": "[", "bsol": "\\", "rsqb": "]", "rbrack": "]", "hat": "^", "lowbar": "_", "underbar": "_",
    "grave": "`", "diacriticalgrave": "`", "lcub": "{", "lbrace": "{", "verbar": "|", "vert": "|", "verticalline": "|", "rcub": "}",
    "rbrace": "}", "tilde": "~", "diacriticaltilde": "~", "minus": "-",
  ]
}
