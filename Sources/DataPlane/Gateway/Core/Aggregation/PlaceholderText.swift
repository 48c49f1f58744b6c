// A text with `{placeholders}` for values of the request and of earlier parts. Each value is escaped for the place where it stands.
import APIModel
import Runtime
import VTL

struct PlaceholderText: Sendable {
  enum Source: Sendable {
    case pathParameter(ArraySlice<UInt8>)
    case query(ArraySlice<UInt8>)
    case header(ArraySlice<UInt8>)
    case context(ContextVariable)
    case body(JSONPath)
    case part(Int, JSONPath)
  }

  private enum Piece: Sendable {
    case text([UInt8])
    /// `isQuoted`: it stands within a JSON string.
    case value(Source, name: String, isQuoted: Bool)
  }

  /// The first words of placeholders that are not parts.
  static let reservedNames: [String] = ["query", "header", "context", "body"]

  private let pieces: [Piece]
  /// As the configuration has it.
  let written: String

  var sources: [Source] { pieces.compactMap { if case .value(let source, _, _) = $0 { source } else { nil } } }

  /// Braces around anything but a name with dots and indexes stand for themselves, so JSON needs no escapes.
  init(_ text: String, parameters: [String], parts: [String]) throws(AggregateError) {
    var (pieces, literal): ([Piece], [UInt8]) = ([], [])
    var (rest, flushed): (ArraySlice<UInt8>, Int) = (Array(text.utf8)[...], 0)
    while let byte = rest.popFirst() {
      let word: ArraySlice<UInt8> =
        byte == UInt8(ascii: "{") ? rest.prefix { PercentEncoding.isUnreserved($0) || "[]*:".utf8.contains($0) } : []
      guard !word.isEmpty, rest.dropFirst(word.count).first == UInt8(ascii: "}") else {
        literal.append(byte)
        continue
      }
      let name: String = String(decoding: word, as: UTF8.self)
      let source: Source = try PlaceholderText.source(name, parameters: parameters, parts: parts)
      pieces += [.text(Array(literal[flushed...])), .value(source, name: name, isQuoted: ValueEscaping.endsInString(literal))]
      (rest, flushed) = (rest.dropFirst(word.count + 1), literal.count)
    }
    (self.pieces, written) = (pieces + [.text(Array(literal[flushed...]))], text)
  }

  private static func source(_ name: String, parameters: [String], parts: [String]) throws(AggregateError) -> Source {
    if parameters.contains(name) { return .pathParameter(Array(name.utf8)[...]) }
    let root: String = String(name.prefix { $0 != "." && $0 != "[" })
    let member: String = String(name.dropFirst(root.count + 1))
    func path() throws(AggregateError) -> JSONPath {
      do throws(JSONPathError) { return try JSONPath("$" + name.dropFirst(root.count)) } catch {
        throw AggregateError("`{\(name)}` is not a valid path into JSON: \(error.reason)")
      }
    }
    if root == "query", !member.isEmpty { return .query(Array(member.utf8)[...]) }
    if root == "header", !member.isEmpty { return .header(Array(member.utf8)[...]) }
    if root == "context", let variable = ContextVariable(member) { return .context(variable) }
    if root == "body" { return .body(try path()) }
    if let index = parts.firstIndex(of: root) { return .part(index, try path()) }
    let near: String = NearMiss.nearest(to: root, among: parameters + parts).map { "; did you mean `\($0)`?" } ?? ""
    throw AggregateError(
      "`{\(name)}` is not a parameter of the route, a part, or one of query.NAME, header.NAME, context.NAME and body.MEMBER\(near)")
  }

  /// For a query parameter. Nil if it is one value of the client or of a part, and that is missing. Leaving out a parameter with other text
  /// or with a `context` value could remove a filter, so that fails the part.
  func parameter(_ values: PlaceholderValues) throws(PartFailure) -> [UInt8]? {
    if pieces.count == 3, case .text([]) = pieces[0], case .text([]) = pieces[2], case .value(let source, _, _) = pieces[1] {
      guard case .context = source else { return plain(values) }
    }
    return try joined(values) { text, _ in Array(text) }
  }

  /// For a header. Nil if a value is missing.
  func plain(_ values: PlaceholderValues) -> [UInt8]? { try? joined(values) { text, _ in Array(text) } }

  /// For a path. A parameter of the route stays as the client encoded it, so a greedy one keeps its slashes.
  func path(_ values: PlaceholderValues) throws(PartFailure) -> [UInt8] {
    let path: [UInt8] = try joined(values) { text, source in
      if case .pathParameter(let name) = source, let sent = values.sentPathParameter(name) { return Array(sent) }
      return text.isEmpty ? nil : Array(PercentEncoding.encoded(text).utf8)
    }
    if path.withUnsafeBufferPointer(PercentEncoding.hasDotSegment) { throw .invalidValue("the path", isFromClient: !usesParts) }
    return path
  }

  /// For a form body.
  func form(_ values: PlaceholderValues) throws(PartFailure) -> [UInt8] {
    try joined(values) { text, _ in Array(PercentEncoding.encoded(text).utf8) }
  }

  /// Within a string a value is escaped text, and must exist. Elsewhere it is a JSON value, or `null`.
  func json(_ values: PlaceholderValues) throws(PartFailure) -> [UInt8] {
    var result: [UInt8] = []
    for piece in pieces {
      switch piece {
      case .text(let text): result += text
      case .value(let source, _, isQuoted: false): result += values.json(source)
      case .value(let source, let name, isQuoted: true):
        guard let text = values.text(source) else { throw PlaceholderText.missing(name, source) }
        for byte in UTF8Repair.repaired(text) { ValueEscaping.append(byte, inString: &result) }
      }
    }
    return result
  }

  private var usesParts: Bool { sources.contains { if case .part = $0 { true } else { false } } }

  private func joined(_ values: PlaceholderValues, _ escape: (ArraySlice<UInt8>, Source) -> [UInt8]?) throws(PartFailure) -> [UInt8] {
    if pieces.count == 1, case .text(let text) = pieces[0] { return text }
    var result: [UInt8] = []
    result.reserveCapacity(96)
    for piece in pieces {
      switch piece {
      case .text(let text): result += text
      case .value(let source, let name, _):
        guard let text = values.text(source).flatMap({ escape($0, source) }) else { throw PlaceholderText.missing(name, source) }
        result += text
      }
    }
    return result
  }

  private static func missing(_ name: String, _ source: Source) -> PartFailure {
    if case .part = source { .invalidValue("{\(name)}", isFromClient: false) } else { .invalidValue("{\(name)}", isFromClient: true) }
  }
}

/// Where placeholders find their values.
struct PlaceholderValues {
  let invocation: Invocation
  /// The request's body, if it is JSON and a placeholder reads it.
  var body: JSONDocument?
  /// By part. Nil until a part has succeeded, and for parts that no placeholder reads.
  var results: [JSONDocument?]

  func sentPathParameter(_ name: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    invocation.encodedPathParameters.last { $0.name == name }?.value
  }

  func text(_ source: PlaceholderText.Source) -> ArraySlice<UInt8>? {
    switch source {
    case .pathParameter(let name): invocation.parameter(name, in: .path)
    case .query(let name): invocation.parameter(name, in: .querystring)
    case .header(let name): invocation.field(name)
    case .context(let variable): invocation.context(variable)
    case .body, .part: selection(source).flatMap { $0.isMissing || $0.isNull ? nil : $0.text[...] }
    }
  }

  func json(_ source: PlaceholderText.Source) -> [UInt8] {
    if let found = selection(source) { return found.json }
    return (text(source).map { JSONValue.string(String(decoding: $0, as: UTF8.self)) } ?? .null).serialized()
  }

  private func selection(_ source: PlaceholderText.Source) -> JSONSelection? {
    switch source {
    case .body(let path): body.flatMap { try? path.read($0) }
    case .part(let index, let path): results[index].flatMap { try? path.read($0) }
    case .pathParameter, .query, .header, .context: nil
    }
  }
}
