// Owns: the strict grammar of JSON (RFC 8259) over the same tape: for who must know that a text is JSON to everybody, such as a validator.
import CVector
import Runtime

// Offsets go from step to step as values: all of it is one loop, and they stay in registers.
extension JSONTapeParser {
  /// As `parse`, and nothing but JSON passes: UTF-8, one value, no byte order mark.
  mutating func parseStrict() throws(JSONDocumentError) {
    if bytes.count > min(limits.bytesMax, Int(UInt32.max)) { throw fault(.tooManyBytes(limit: limits.bytesMax), at: limits.bytesMax) }
    let text = bytes
    var at = 0
    var isObject = false
    repeat {
      var byte = Self.next(text, &at)
      if isOpen {
        if byte == (isObject ? UInt8(ascii: "}") : UInt8(ascii: "]")) {
          at &+= 1
          close(innermost, end: at)
          isObject = nodes[innermost].kind == .object
          continue
        }
        if nodes[innermost].count > 0 {
          guard byte == UInt8(ascii: ",") else { throw unexpected(at) }
          at &+= 1
          byte = Self.next(text, &at)
        }
        nodes[innermost].count &+= 1
        if isObject {
          guard byte == UInt8(ascii: "\"") else { throw unexpected(at) }
          at = try strictText(.name, text, at &+ 1)
          guard Self.next(text, &at) == UInt8(ascii: ":") else { throw unexpected(at) }
          at &+= 1
          byte = Self.next(text, &at)
        }
      }
      switch byte {
      case UInt8(ascii: "\""): at = try strictText(.text, text, at &+ 1)
      case UInt8(ascii: "{"), UInt8(ascii: "["):
        isObject = byte == UInt8(ascii: "{")
        try begin(isObject ? .object : .array, at: at)
        at &+= 1
      default:
        guard let (kind, end) = Self.plainNumber(text, at, byte) else {
          at = try strictWord(at)
          continue
        }
        try append(kind, Range(uncheckedBounds: (at, end)))
        at = end
      }
    } while isOpen
    _ = Self.next(text, &at)
    if at < text.count { throw unexpected(at) }
  }

  private func unexpected(_ at: Int) -> JSONDocumentError {
    at < bytes.count ? fault(.unexpectedByte(bytes[at]), at: at) : fault(.unexpectedEnd, at: bytes.count)
  }

  /// Goes past white space.
  /// - Returns: the byte that stands there; at the end 0, which no place of the grammar takes.
  @inline(__always)
  private static func next(_ text: UnsafeBufferPointer<UInt8>, _ at: inout Int) -> UInt8 {
    while at < text.count {
      let byte = text[at]
      guard byte <= 0x20, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 else { return byte }
      at &+= 1
    }
    return 0
  }

  /// Reads any number, `true`, `false` or `null`.
  /// - Returns: the offset behind it.
  @inline(never)
  private mutating func strictWord(_ start: Int) throws(JSONDocumentError) -> Int {
    guard start < bytes.count else { throw unexpected(start) }
    switch bytes[start] {
    case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
      var place = start
      guard let end = JSONGrammar.numberEnd(in: UnsafeRawBufferPointer(bytes), from: start, fault: &place) else { throw unexpected(place) }
      try append(kind(of: start..<end), start..<end)
      return end
    case UInt8(ascii: "a")...UInt8(ascii: "z"):
      var end = start
      while end < bytes.count, (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(bytes[end]) { end += 1 }
      let kind = kind(of: start..<end)
      if kind == .text { throw unexpected(start) }
      try append(kind, start..<end)
      return end
    default: throw unexpected(start)
    }
  }

  /// A number that begins with a digit other than zero and has no exponent; nil for all else.
  @inline(__always)
  private static func plainNumber(_ text: UnsafeBufferPointer<UInt8>, _ start: Int, _ first: UInt8) -> (JSONTapeNode.Kind, end: Int)? {
    guard first &- UInt8(ascii: "1") < 9 else { return nil }
    var (end, kind) = (start &+ 1, JSONTapeNode.Kind.integer)
    while end < text.count, text[end] &- UInt8(ascii: "0") < 10 { end &+= 1 }
    if end < text.count, text[end] == UInt8(ascii: ".") {
      let point = end
      (end, kind) = (point &+ 1, .decimal)
      while end < text.count, text[end] &- UInt8(ascii: "0") < 10 { end &+= 1 }
      if end == point &+ 1 { return nil }
    }
    return end < text.count && text[end] | 0x20 == UInt8(ascii: "e") ? nil : (kind, end)
  }

  /// Goes on sixteen bytes at a time while they are plain ASCII without quotes, backslashes and control characters.
  @inline(__always)
  private static func pastPlain(_ text: UnsafeBufferPointer<UInt8>, _ start: Int) -> Int {
    var at = start
    while at &+ 16 <= text.count {
      let others = tg_unplain16(text.baseAddress.unsafelyUnwrapped + at)
      if others != 0 { return at &+ others.trailingZeroBitCount }
      at &+= 16
    }
    return at
  }

  /// - Parameter start: behind the quote.
  /// - Returns: the offset behind the other one.
  @inline(__always)
  private mutating func strictText(
    _ kind: JSONTapeNode.Kind, _ text: UnsafeBufferPointer<UInt8>, _ start: Int
  ) throws(JSONDocumentError) -> Int {
    let end = Self.pastPlain(text, start)
    guard end < text.count, text[end] == UInt8(ascii: "\"") else { return try restOfText(kind, start, from: end) }
    try append(kind, Range(uncheckedBounds: (start, end)))
    return end &+ 1
  }

  /// The same, from a byte on that is not plain.
  @inline(never)
  private mutating func restOfText(_ kind: JSONTapeNode.Kind, _ start: Int, from: Int) throws(JSONDocumentError) -> Int {
    let raw = UnsafeRawBufferPointer(bytes)
    var at = from
    var isMarked = false
    while true {
      at = Self.pastPlain(bytes, at)
      guard at < bytes.count else { throw unexpected(at) }
      let byte = bytes[at]
      if byte == UInt8(ascii: "\"") {
        try append(kind, start..<at, isMarked: isMarked)
        return at + 1
      }
      if byte < 0x20 { throw unexpected(at) }
      if byte == UInt8(ascii: "\\") {
        isMarked = true
        at = try pastEscape(at)
      } else {
        let width = byte < 0x80 ? 1 : JSONGrammar.scalarBytes(in: raw, at: at)
        if width == 0 { throw unexpected(at) }
        at += width
      }
    }
  }

  private func pastEscape(_ at: Int) throws(JSONDocumentError) -> Int {
    guard at + 1 < bytes.count else { throw fault(.unexpectedEnd, at: bytes.count) }
    switch bytes[at + 1] {
    case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"), UInt8(ascii: "b"), UInt8(ascii: "f"), UInt8(ascii: "n"),
      UInt8(ascii: "r"), UInt8(ascii: "t"):
      return at + 2
    case UInt8(ascii: "u"):
      guard at + 6 <= bytes.count, (2..<6).allSatisfy({ UTF8Text.hexDigit(bytes[at + $0]) != nil }) else { throw unexpected(at) }
      return at + 6
    default: throw unexpected(at)
    }
  }
}
