// Splits JSON, multipart and XML bodies into their values. The readers accept broken and cut-off input, and take linear time.
import Proxy

enum BodyFormats {
  /// Visits every string of a text that starts like JSON.
  /// - Returns: whether only numbers, words and JSON's punctuation lie between the strings.
  @inline(__always)
  static func readJSONStrings(_ body: ByteView, _ arena: TextArena, _ visit: (ByteView) -> Void) -> Bool {
    let text: ByteView = JSONElements.withoutPreamble(body)
    guard text[0] == "{" || text[0] == "[" || text[0] == "\"" else { return false }
    var (at, isJSON): (Int, Bool) = (0, text[0] != "\"")
    while at < text.count {
      let byte: UInt8 = text[at]
      if byte == "\"" {
        let string = JSONElements.string(ByteView(text.start + at, text.count &- at), arena)
        visit(string.text)
        at &+= string.length
        continue
      }
      if !isJSONSyntax(byte) { isJSON = false }
      at &+= 1
    }
    return isJSON
  }

  /// White space, `+,-.:[]{}`, digits, `E` and the letters of `true`, `false` and `null`, as a bit for each ASCII code.
  @inline(__always)
  private static func isJSONSyntax(_ byte: UInt8) -> Bool {
    let bits: UInt64 = byte < 64 ? 0x07FF_7801_0000_2600 : byte < 128 ? 0x283C_5062_2800_0020 : 0
    return (bits &>> UInt64(byte)) & 1 != 0
  }

  /// Visits the names, file names and contents of the parts (RFC 7578). It skips the contents of binary files.
  /// - Returns: whether the body starts with its boundary.
  static func readMultipart(_ body: ByteView, type: ByteView, _ visit: (ByteView) -> Void) -> Bool {
    guard let parameter = type.parts(";").first(where: { $0.trimmed.has("boundary=", at: 0) }),
      let boundary = parameter.trimmed.from(9).parts("\"").first(where: { _ in true })
    else { return false }
    var rest: ByteView = body
    while rest.count > 0 {
      let end: Int = delimiter(boundary, in: rest) ?? rest.count
      let part: ByteView = rest.upTo(end)
      let headers: ByteView = part.upTo(part.find(literal: "\r\n\r\n") ?? 0)
      let content: ByteView = part.from(headers.count).trimmed
      for piece in headers.parts("\"") { visit(piece) }
      if headers.find(literal: "; filename=\"") == nil || content.cut(at: "\0").after == nil { visit(content) }
      rest = rest.from(end + 2 + boundary.count)
    }
    return delimiter(boundary, in: body) == 0
  }

  private static func delimiter(_ boundary: ByteView, in text: ByteView) -> Int? {
    text.parts("\n").first { $0.has("--", at: 0) && $0.from(2).starts(with: boundary) }.map { $0.start - text.start }
  }

  /// Visits texts, attribute values and tags. The XSS detector reports every XML declaration and every `xmlns`, so declarations
  /// are skipped and `xmlns` becomes `ns`.
  static func readXML(_ body: ByteView, _ arena: TextArena, _ visit: (ByteView) -> Void) {
    var rest: ByteView = body
    while rest.count > 0 {
      let text: ByteView = rest.cut(at: "<").before
      visit(text.trimmed)
      rest = rest.from(text.count)
      if rest.has("<![cdata[", at: 0) {
        let end: Int = rest.find(literal: "]]>") ?? rest.count
        visit(rest.upTo(end).from(9))
        rest = rest.from(end + 3)
        continue
      }
      var (end, quote): (Int, Int?) = (0, nil)
      while end < rest.count && (quote != nil || rest[end] != ">") {
        if let open = quote, rest[end] == rest[open] {
          visit(rest.upTo(end).from(open + 1))
          quote = nil
        } else if quote == nil && rest[1] != "!" && (rest[end] == "\"" || rest[end] == "'") {
          quote = end
        }
        end += 1
      }
      let tag: ByteView = rest.upTo(end + 1)
      let isDeclaration: Bool = tag.has("<?xml ", at: 0) || tag.has("<xml>", at: 0)
      if quote != nil || !isDeclaration && tag[1] != "/" {
        visit(arena.text(bytesMax: tag.count) { $0.put(tag) { text, _ in text.has("xmlns", at: 0) ? 3 : nil } })
      }
      rest = rest.from(end + 1)
    }
  }
}
