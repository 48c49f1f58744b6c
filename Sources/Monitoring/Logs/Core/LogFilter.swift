// The filter patterns of CloudWatch Logs (its user guide, "Filter pattern syntax"): terms, regular expressions and JSON conditions.
import Runtime
import VTL

public indirect enum LogFilter: Sendable {
  public struct Invalid: Error, Equatable {
    public let reason: String
  }

  public enum Operand: Sendable {
    case number(Double)
    /// The text between the stars.
    case text([String])
    case expression(JavaPattern)
  }

  public enum Test: Sendable {
    case compare(String, Operand)
    case equals(JSONValue)
    case isAbsent
  }

  case all([LogFilter])
  case any([LogFilter])
  case not(LogFilter)
  case term([UInt8])
  case expression(JavaPattern)
  /// The conditions on a message that is JSON.
  case json(LogFilter)
  case member(path: [String], Test)

  static let patternBytesMax: Int = 1_024

  public init(_ pattern: String) throws(Invalid) {
    guard pattern.utf8.count <= LogFilter.patternBytesMax else {
      throw Invalid(reason: "it is longer than \(LogFilter.patternBytesMax) bytes")
    }
    var reader: LogFilterReader = LogFilterReader(pattern)
    self = try reader.filter()
  }

  func matches(_ message: String) -> Bool { matches(Array(message.utf8), root: .null) }

  private func matches(_ message: [UInt8], root: JSONValue) -> Bool {
    switch self {
    case .all(let filters): return filters.allSatisfy { $0.matches(message, root: root) }
    case .any(let filters): return filters.contains { $0.matches(message, root: root) }
    case .not(let filter): return !filter.matches(message, root: root)
    case .term(let term): return term.isEmpty || message.firstRange(of: term) != nil
    case .expression(let pattern): return pattern.matches(message[...])
    case .json(let filter):
      // Lambda's runtimes put a time, a request id and a level before the JSON.
      guard let start = message.firstIndex(of: UInt8(ascii: "{")), let root = try? JSONValue.parse(Array(message[start...])) else {
        return false
      }
      return filter.matches(message, root: root)
    case .member(let path, let test):
      let values: [JSONValue] = path.reduce([root]) { values, step in
        values.flatMap { value -> [JSONValue] in
          if step == "*" { return value.arrayValue ?? value.objectValue?.map(\.value) ?? [] }
          return (value[step] ?? Int(step).flatMap { value[$0] }).map { [$0] } ?? []
        }
      }
      switch test {
      case .isAbsent: return values.isEmpty
      case .equals(let expected): return values.contains(expected)
      case .compare(let sign, let operand): return values.contains { LogFilter.compare($0, sign, operand) }
      }
    }
  }

  private static func compare(_ value: JSONValue, _ sign: String, _ operand: Operand) -> Bool {
    guard let text = value.stringValue ?? value.numberText ?? value.boolValue.map(String.init) else { return false }
    switch operand {
    case .expression(let pattern): return pattern.matches(ArraySlice(text.utf8)) == (sign == "=")
    case .text(let pieces): return matches(text[...], pieces) == (sign == "=")
    case .number(let limit):
      guard let number = Double(text) else { return sign == "!=" }
      return sign == "!=" ? number != limit : number == limit ? sign.hasSuffix("=") : sign.hasPrefix(number < limit ? "<" : ">")
    }
  }

  private static func matches(_ text: Substring, _ pieces: [String]) -> Bool {
    guard pieces.count > 1 else { return text == pieces[0] }
    guard text.hasPrefix(pieces[0]) else { return false }
    var rest: Substring = text.dropFirst(pieces[0].count)
    for piece in pieces.dropFirst().dropLast() where !piece.isEmpty {
      guard let found = rest.firstRange(of: piece) else { return false }
      rest = rest[found.upperBound...]
    }
    return rest.hasSuffix(pieces[pieces.count - 1])
  }
}

private struct LogFilterReader {
  private static let depthMax: Int = 32
  private var rest: Substring

  init(_ pattern: String) { rest = pattern[...] }

  mutating func filter() throws(LogFilter.Invalid) -> LogFilter {
    if take("[") { throw .init(reason: "space-delimited patterns are not supported; use terms or a JSON pattern") }
    if take("{") {
      let filter: LogFilter = try alternatives(depth: 0)
      guard take("}"), rest.allSatisfy(\.isWhitespace) else { throw expected("a closing brace at the end") }
      return .json(filter)
    }
    var (required, optional): ([LogFilter], [LogFilter]) = ([], [])
    while !rest.allSatisfy(\.isWhitespace) {
      let (isOptional, isExcluded): (Bool, Bool) = (take("?"), take("-"))
      let term: LogFilter = if take("%") { .expression(try expression()) } else { .term(Array(try word(endingAt: "").utf8)) }
      if isOptional { optional.append(term) } else { required.append(isExcluded ? .not(term) : term) }
    }
    // AWS ignores the optional terms if there are others.
    return required.isEmpty && !optional.isEmpty ? .any(optional) : .all(required)
  }

  private mutating func alternatives(depth: Int) throws(LogFilter.Invalid) -> LogFilter {
    guard depth < LogFilterReader.depthMax else { throw .init(reason: "it is nested more than \(LogFilterReader.depthMax) levels deep") }
    var choices: [LogFilter] = []
    repeat {
      var parts: [LogFilter] = []
      repeat {
        let isNested: Bool = take("(")
        if isNested { parts.append(try alternatives(depth: depth + 1)) } else { parts.append(try condition()) }
        if isNested, !take(")") { throw expected("a closing parenthesis") }
      } while take("&&")
      choices.append(.all(parts))
    } while take("||")
    return .any(choices)
  }

  private mutating func condition() throws(LogFilter.Invalid) -> LogFilter {
    guard take("$") else { throw expected("a selector such as $.level") }
    let path: [String] = try word(endingAt: "=!<>").split { ".[]'".contains($0) }.map(String.init)
    if take("NOT") {
      guard take("EXISTS") else { throw expected("EXISTS") }
      return .member(path: path, .isAbsent)
    }
    if take("IS") {
      for (name, value) in [("NULL", JSONValue.null), ("TRUE", true), ("FALSE", false)] where take(name) {
        return .member(path: path, .equals(value))
      }
      throw expected("NULL, TRUE or FALSE")
    }
    guard let sign = ["!=", "<=", ">=", "=", "<", ">"].first(where: { take($0) }) else { throw expected("a comparison") }
    let operand: LogFilter.Operand
    if take("%") {
      operand = .expression(try expression())
    } else {
      let isQuoted: Bool = rest.first == "\""
      let text: String = try word(endingAt: ")}&|")
      if text.isEmpty && !isQuoted { throw expected("a value") }
      if let number = Double(text), !isQuoted, number.isFinite { return .member(path: path, .compare(sign, .number(number))) }
      operand = .text(text.split(separator: "*", omittingEmptySubsequences: false).map(String.init))
    }
    guard sign == "=" || sign == "!=" else { throw .init(reason: "\(sign) needs a number") }
    return .member(path: path, .compare(sign, operand))
  }

  /// Reads up to the closing percent sign. The expression may match anywhere.
  private mutating func expression() throws(LogFilter.Invalid) -> JavaPattern {
    let text: Substring = rest.prefix { $0 != "%" }
    rest = rest.dropFirst(text.count)
    guard take("%") else { throw expected("a closing percent sign") }
    do { return try JavaPattern("(?s).*?(?:\(text)).*") } catch { throw .init(reason: error.reason) }
  }

  /// A word, or text in double quotes.
  private mutating func word(endingAt stops: String) throws(LogFilter.Invalid) -> String {
    guard take("\"") else {
      let word: Substring = rest.prefix { !$0.isWhitespace && !stops.contains($0) }
      rest = rest.dropFirst(word.count)
      return String(word)
    }
    var text: String = ""
    while let character = rest.popFirst() {
      if character == "\"" { return text }
      text.append(character == "\\" ? rest.popFirst() ?? character : character)
    }
    throw expected("a closing quote")
  }

  /// Skips white space, and then `token` if it is next.
  private mutating func take(_ token: String) -> Bool {
    rest = rest.drop(while: \.isWhitespace)
    guard rest.hasPrefix(token) else { return false }
    rest = rest.dropFirst(token.count)
    return true
  }

  private func expected(_ what: String) -> LogFilter.Invalid { .init(reason: "expected \(what) before \"\(Shown.text(String(rest)))\"") }
}
