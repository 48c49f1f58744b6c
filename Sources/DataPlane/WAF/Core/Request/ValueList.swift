// The values that have been extracted from a request, and the decoding that managed rules and detectors apply to them.
import APIModel
import Proxy
import Runtime

struct ValueList {
  struct Value {
    let text: ByteView
    /// Only decoded values are scanned. Others are taken to have all traits.
    let traits: UInt64
  }

  let arena: TextArena = TextArena(blockBytes: 256 << 10)
  private(set) var values: [Value] = []
  /// The union of the traits of the values that were added since it was cleared.
  var traits: UInt64 = 0
  /// A decoded value is stored only if it has one of these traits. Nil stores all.
  var wanted: UInt64?
  private let scanner: TraitScanner = .shared

  mutating func reset() {
    values.removeAll(keepingCapacity: values.count < 4096)
    arena.reset()
  }

  mutating func add(_ text: ByteView) { values.append(Value(text: text, traits: .max)) }

  /// Adds a value as an application receives it, and also what a second decoding would make of it.
  @inline(__always)
  mutating func add(decoding text: ByteView) { add(text, traits: scanner.traits(of: text)) }

  mutating func add(urlEncoded text: ByteView) {
    let found: UInt64 = scanner.traits(of: text)
    if found & (scanner.escape | scanner.plus | scanner.quote) == 0 { return add(text, traits: found) }
    add(field: WAFTransformation.urlDecodeUni.apply(to: text, in: arena))
  }

  /// An argument, a cookie or a part of a form may hold JSON, such as the variables of a GraphQL query.
  @inline(never)
  private mutating func add(field text: ByteView) {
    let arena: TextArena = arena
    add(decoding: text)
    _ = BodyFormats.readJSONStrings(text, arena) { add(decoding: $0) }
  }

  @inline(__always)
  private mutating func add(_ text: ByteView, traits found: UInt64) {
    store(text, traits: found)
    if found & scanner.escape != 0 { add(unescaping: text) }
  }

  @inline(__always)
  private mutating func store(_ text: ByteView, traits found: UInt64) {
    if let wanted, found & wanted == 0 { return }
    append(text, traits: found)
  }

  @inline(never)
  private mutating func append(_ text: ByteView, traits found: UInt64) {
    traits |= found
    values.append(Value(text: text, traits: found))
  }

  @inline(never)
  private mutating func add(unescaping text: ByteView) {
    var decoded: ByteView = text
    func apply(_ transformation: WAFTransformation, ifFound marker: Unicode.Scalar) {
      if decoded.cut(at: marker).after != nil { decoded = transformation.apply(to: decoded, in: arena) }
    }
    apply(.urlDecodeUni, ifFound: "%")
    apply(.htmlEntityDecode, ifFound: "&")
    if decoded.cut(at: "\\").after != nil {
      decoded = arena.text(bytesMax: decoded.count) { $0.put(decoded, replacing: Escapes.javaScriptKeepingLetters) }
    }
    apply(.removeNulls, ifFound: "\0")
    if decoded.count != text.count { store(decoded, traits: scanner.traits(of: decoded)) }
  }

  /// Adds the names and values of a query string, a form or a `Cookie` header.
  mutating func add(pairs text: ByteView, separator: Unicode.Scalar) {
    for pair in text.parts(separator) {
      let (name, value) = pair.trimmedStart.cut(at: "=")
      add(urlEncoded: name)
      if let value { add(urlEncoded: value) }
    }
  }

  /// Adds the values of a body. A detector reads only the first tokens of a text, so it needs them one by one.
  /// JSON is recognized under any type, because many backends ignore the type.
  mutating func add(body: ByteView, type: ByteView) {
    let arena: TextArena = arena
    let isJSON: Bool = BodyFormats.readJSONStrings(body, arena) { add(decoding: $0) }
    if type.count == 0 || type.has("application/x-www-form-urlencoded", at: 0) {
      if !isJSON { add(pairs: body, separator: "&") } else { add(pairs: body.cut(at: "&").after ?? .empty, separator: "&") }
      // Markup is no form, whatever its type says.
      if type.count > 0 && body.cut(at: "<").after == nil { return }
    } else if type.has("multipart/", at: 0) {
      if BodyFormats.readMultipart(body, type: type, { add(field: $0) }) { return }
    } else if !isJSON && type.find(literal: "xml") != nil && body.trimmedStart[0] == "<" {
      return BodyFormats.readXML(body, arena) { add(decoding: $0) }
    }
    if !isJSON { add(decoding: body) }
  }

  /// Adds a text and the values in it for a detector statement, whose own transformations decide what is decoded.
  mutating func add(piecesOf text: ByteView) {
    let arena: TextArena = arena
    let isJSON: Bool = BodyFormats.readJSONStrings(text, arena) { add($0) }
    if !isJSON { add(text) }
    if text[0] == "/" { for segment in text.parts("/") { add(segment) } }
    for pair in text.parts("&") { if let value = pair.cut(at: "=").after { add(value) } }
    if text.has("--", at: 0) { for line in text.parts("\n") where !line.has("--", at: 0) { add(line.trimmed) } }
  }
}
