// Writes values into an access log line, so that no text from a request can end the line, a string, a column or an element.
import Proxy
import Runtime

extension TextBuffer {
  mutating func append(logged number: UInt64?) {
    if let number { append(decimal: number) } else { append(UInt8(ascii: "-")) }
  }

  mutating func append(logged text: String?, in syntax: AccessLogFormat.Syntax) {
    append(logged: text.map { Array($0.utf8)[...] }, in: syntax)
  }

  mutating func append(logged value: ArraySlice<UInt8>?, in syntax: AccessLogFormat.Syntax) {
    (value ?? []).withByteView { append(logged: $0, bytesMax: .max, in: syntax) }
  }

  /// Appends a text, cut to `bytesMax`.
  @inline(__always)
  mutating func append(logged text: ByteView, bytesMax: Int, in syntax: AccessLogFormat.Syntax) {
    let shown = ByteView(text.start, min(text.count, bytesMax))
    if syntax == .jsonValues { append(UInt8(ascii: "\"")) } else if text.count == 0 { return append(UInt8(ascii: "-")) }
    if syntax == .xml || syntax == .csv { append(marked: shown, in: syntax) } else { append(escaped: shown) }
    if shown.count < text.count { append("…") }
    if syntax == .jsonValues { append(UInt8(ascii: "\"")) }
  }

  /// Appends a text of a known length that needs no escaping.
  ///
  /// - Parameter write: writes exactly `count` bytes.
  @inline(__always)
  mutating func append(fixed count: Int, in syntax: AccessLogFormat.Syntax, _ write: (UnsafeMutablePointer<UInt8>) -> Void) {
    guard syntax == .jsonValues else { return write(claim(count)) }
    // SAFETY: the quotes and the text fill what was claimed.
    let out = claim(count &+ 2)
    (out[0], out[count &+ 1]) = (UInt8(ascii: "\""), UInt8(ascii: "\""))
    write(out + 1)
  }

  /// - Parameter write: writes at most `bytesMax` bytes and returns their number.
  // SAFETY: the text is read only from the room that it was written to.
  @inline(__always)
  mutating func append(formatted bytesMax: Int, in syntax: AccessLogFormat.Syntax, _ write: (UnsafeMutablePointer<UInt8>) -> Int) {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: bytesMax) { room in
      append(logged: ByteView(room.baseAddress!, write(room.baseAddress!)), bytesMax: .max, in: syntax)
    }
  }

  /// As `append(escaped:)`; what would end a column is escaped too, and markup becomes entities.
  // SAFETY: every offset is below the text's count.
  @inline(never)
  private mutating func append(marked text: ByteView, in syntax: AccessLogFormat.Syntax) {
    // A spreadsheet would run the cell as a formula. It shows a cell that begins with an apostrophe as text.
    if syntax == .csv, let first = text.bytes.first(where: { $0 != 0x20 }), "=+-@".utf8.contains(first) { append(UInt8(ascii: "'")) }
    var start = 0
    for index in 0..<text.count {
      guard let escape = syntax.escape(text.start[index]) else { continue }
      append(escaped: ByteView(text.start + start, index - start))
      append(escape)
      start = index + 1
    }
    append(escaped: ByteView(text.start + start, text.count - start))
  }

  /// The contents of a JSON string. Printable ASCII, which is what requests are made of, is copied without allocating.
  // SAFETY: every offset is below the text's count.
  @inline(__always)
  private mutating func append(escaped text: ByteView) {
    var index = 0
    while index &+ 8 <= text.count, !TextBuffer.hasSpecial(UnsafeRawPointer(text.start + index).loadUnaligned(as: UInt64.self)) {
      index &+= 8
    }
    while index < text.count, text.start[index] &- 0x20 < 0x5f, text.start[index] != 0x22, text.start[index] != 0x5c { index &+= 1 }
    if index == text.count { append(UnsafeBufferPointer(start: text.start, count: text.count)) } else { append(escapedSlowly: text) }
  }

  @inline(never)
  private mutating func append(escapedSlowly text: ByteView) {
    var writer = JSONWriter()
    writer.write(quoted: text.bytes)
    append(TerminalText.escaped(writer.bytes).dropFirst().dropLast())
  }

  /// Whether one of eight bytes may not stand in a JSON string as it is, or is no ASCII (S. E. Anderson, "Bit Twiddling Hacks": "Determine
  /// if a word has a zero byte", "… a byte less than n"). May say so of a byte behind one that may not.
  @inline(__always)
  private static func hasSpecial(_ word: UInt64) -> Bool {
    let ones: UInt64 = 0x0101_0101_0101_0101
    let high = ones &* 0x80
    func zeros(_ x: UInt64) -> UInt64 { (x &- ones) & ~x }
    let isLow = (word &- ones &* 0x20) & ~word
    return (word | isLow | zeros(word ^ ones &* 0x22) | zeros(word ^ ones &* 0x5c) | zeros(word ^ ones &* 0x7f)) & high != 0
  }
}

extension AccessLogFormat.Syntax {
  fileprivate func escape(_ byte: UInt8) -> StaticString? {
    switch (self, Unicode.Scalar(byte)) {
    case (.xml, "&"): "&amp;"
    case (.xml, "<"): "&lt;"
    case (.xml, ">"): "&gt;"
    case (.xml, "\""): "&quot;"
    case (.xml, "'"): "&apos;"
    case (.csv, ","): "\\u002c"
    case (.csv, "\""): "\\u0022"
    case _: nil
    }
  }
}
