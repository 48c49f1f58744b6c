// Finds out why a regular expression cannot match. It reads only common syntax, and takes any other pattern to be sound.
import Proxy
import Runtime

struct PatternCheck {
  /// How much of the value the pattern has matched so far.
  private enum Position {
    case unknown
    case start
    case inside
  }

  private struct UnknownSyntax: Error {}

  private static let depthMax: Int = 16

  private let shape: TextShape
  private let workspace: PatternWorkspace
  private let ignoresCase: Bool
  private var rest: ArraySlice<UInt8>

  static func obstacle(to pattern: String, in shape: TextShape, _ workspace: PatternWorkspace) -> String? {
    let ignoresCase: Bool = pattern.hasPrefix("(?i)")
    var check: PatternCheck = PatternCheck(
      shape: shape, workspace: workspace, ignoresCase: ignoresCase, rest: Array(pattern.utf8).dropFirst(ignoresCase ? 4 : 0))
    return try? check.alternatives(at: .unknown, depth: 0)
  }

  /// Nil if one of them can match.
  private mutating func alternatives(at position: Position, depth: Int) throws -> String? {
    guard depth < PatternCheck.depthMax else { throw UnknownSyntax() }
    var obstacle: String? = try sequence(at: position, depth: depth)
    while skip("|") { if try sequence(at: position, depth: depth) == nil { obstacle = nil } }
    return obstacle
  }

  private mutating func sequence(at first: Position, depth: Int) throws -> String? {
    var position: Position = first
    var obstacle: String?
    while let next = rest.first, !"|)".utf8.contains(next) {
      var found: String?
      var after: Position = .unknown
      if skip("^") {
        if position == .inside { found = "has \"^\" after other characters" }
        after = .start
      } else if skip("(?:") || skip("(") {
        found = try alternatives(at: position, depth: depth + 1)
        guard skip(")") else { throw UnknownSyntax() }
      } else if !(skip("$") || skip("\\b") || skip("\\B")) {
        let text: ArraySlice<UInt8> = try atom()
        found = try self.obstacle(toAtom: text, at: position)
        after = .inside
      }
      let isOptional: Bool = try quantifierAllowsNone()
      position = isOptional ? .unknown : after
      if !isOptional, obstacle == nil { obstacle = found }
    }
    return obstacle
  }

  /// A literal, an escape or a class, which matches one byte.
  private mutating func atom() throws -> ArraySlice<UInt8> {
    let whole: ArraySlice<UInt8> = rest
    if skip("[^") || skip("[") {
      repeat { try skipCharacter(refusing: "[") } while !skip("]")
    } else {
      try skipCharacter(refusing: "?*+{")
    }
    return whole.dropLast(rest.count)
  }

  private mutating func skipCharacter(refusing special: String) throws {
    let isEscaped: Bool = skip("\\")
    guard let byte = rest.popFirst(), byte < 0x80 else { throw UnknownSyntax() }
    let isKnown: Bool = isEscaped ? !byte.isWordByte || "dDsSwWtnrf_".utf8.contains(byte) : !special.utf8.contains(byte)
    if !isKnown { throw UnknownSyntax() }
  }

  private mutating func quantifierAllowsNone() throws -> Bool {
    var allowsNone: Bool = skip("?") || skip("*")
    if !allowsNone, !skip("+") {
      guard skip("{") else { return false }
      allowsNone = !(0x31...0x39).contains(rest.first ?? 0)
      rest = rest.drop { $0.isDigit || $0 == UInt8(ascii: ",") }
      guard skip("}") else { throw UnknownSyntax() }
    }
    _ = skip("?") || skip("+")
    return allowsNone
  }

  private func obstacle(toAtom atom: ArraySlice<UInt8>, at position: Position) throws -> String? {
    let bytes: [UInt8] = try matchingBytes(atom)
    if position == .start, shape.isPath, !bytes.contains(where: { "/*".utf8.contains($0) }) {
      return "does not allow the \"/\" with which every path starts"
    }
    guard bytes.allSatisfy({ shape.absentBytes[$0] != nil }) else { return nil }
    return "needs " + (bytes.last.flatMap(shape.absence) ?? "a character of an empty class")
  }

  // SAFETY: each view is read only while its byte is borrowed.
  private func matchingBytes(_ atom: ArraySlice<UInt8>) throws -> [UInt8] {
    if atom.count == 1, let byte = atom.first {
      if byte == UInt8(ascii: ".") { return Array(0...UInt8.max) }
      return ignoresCase && byte.isLetter ? [byte, byte ^ 0x20] : [byte]
    }
    let pattern: RulePattern = try RulePattern((ignoresCase ? "(?i)" : "") + String(decoding: atom, as: UTF8.self))
    return (0...UInt8.max).filter { byte in withUnsafePointer(to: byte) { pattern.search(ByteView($0, 1), workspace) != .no } }
  }

  private mutating func skip(_ text: String) -> Bool {
    guard rest.starts(with: text.utf8) else { return false }
    rest = rest.dropFirst(text.utf8.count)
    return true
  }
}
