// The element tree of a response in AWS's query protocol. It reads only the XML that such responses use: no DTD and no mixed content.
import Runtime

public struct ResponseElement: Equatable {
  private static let depthMax: Int = 64
  private static let elementsMax: Int = 200_000
  private static let entities: [String: UInt32] = ["lt": 0x3C, "gt": 0x3E, "amp": 0x26, "quot": 0x22, "apos": 0x27]

  public let name: String
  public var text: String = ""
  public var children: [ResponseElement] = []

  public subscript(name: String) -> ResponseElement? { children.first { $0.name == name } }

  /// Nil if the text is malformed or exceeds a limit. Attributes are ignored.
  public static func parse(_ xml: [UInt8]) -> ResponseElement? {
    var open: [ResponseElement] = []
    var rest: ArraySlice<UInt8> = xml[...]
    var count: Int = 0
    while let start = rest.firstIndex(of: UInt8(ascii: "<")) {
      if !open.isEmpty { open[open.count - 1].text += unescaped(rest[..<start]) }
      rest = rest[(start + 1)...]
      let isData: Bool = rest.starts(with: "![CDATA[".utf8)
      let closing: String = isData ? "]]>" : rest.starts(with: "!--".utf8) ? "-->" : ">"
      guard let end = rest.indices.first(where: { rest[$0...].starts(with: closing.utf8) }) else { return nil }
      let tag: ArraySlice<UInt8> = rest[..<end]
      rest = rest[(end + closing.utf8.count)...]
      if isData, !open.isEmpty { open[open.count - 1].text += String(decoding: tag.dropFirst(8), as: UTF8.self) }
      if tag.first == UInt8(ascii: "!") || tag.first == UInt8(ascii: "?") { continue }
      let isEnd: Bool = tag.first == UInt8(ascii: "/")
      let name = String(decoding: tag.dropFirst(isEnd ? 1 : 0).prefix { !ASCII.isBlank($0) && $0 != UInt8(ascii: "/") }, as: UTF8.self)
      if !isEnd {
        count += 1
        guard open.count < depthMax, count <= elementsMax else { return nil }
        open.append(ResponseElement(name: name))
        if tag.last != UInt8(ascii: "/") { continue }
      }
      guard let element = open.popLast(), element.name == name else { return nil }
      if open.isEmpty { return element }
      open[open.count - 1].children.append(element)
    }
    return nil
  }

  private static func unescaped(_ bytes: ArraySlice<UInt8>) -> String {
    let pieces: [ArraySlice<UInt8>] = bytes.split(separator: UInt8(ascii: "&"), omittingEmptySubsequences: false)
    var text: String = String(decoding: pieces[0], as: UTF8.self)
    for piece in pieces.dropFirst() {
      let bytes: ArraySlice<UInt8> = piece.prefix(10).prefix { $0 != UInt8(ascii: ";") }
      let entity: String = String(decoding: bytes, as: UTF8.self)
      let number: UInt32? =
        entity.hasPrefix("#x")
        ? UInt32(entity.dropFirst(2), radix: 16) : entity.hasPrefix("#") ? UInt32(entity.dropFirst()) : entities[entity]
      let scalar: UnicodeScalar? = number.flatMap { UnicodeScalar($0) }
      text.unicodeScalars.append(scalar ?? "&")
      text += String(decoding: scalar == nil ? piece : piece.dropFirst(bytes.count + 1), as: UTF8.self)
    }
    return text
  }
}
