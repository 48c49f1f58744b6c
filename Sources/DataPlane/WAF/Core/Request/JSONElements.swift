// Reads the keys and scalar values of a JSON body, which may be cut off or invalid.
import APIModel
import CVector
import Proxy
import Runtime

/// Unlike the parsers that build a document, it reports everything before the first error, and has no limit on nesting.
struct JSONElements {
  enum Ending { case complete, cutOff, invalid }

  private struct Level {
    /// Nil in an array.
    var key: ByteView?
    var index: Int = 0
  }

  private enum Expected { case value, key, separator }

  private var levels: [Level] = []

  /// - Parameter pointers: the decoded segments of the JSON pointers that select subtrees.
  mutating func read(
    _ text: ByteView, pointers: [[ByteView]], scope: WAFField.Scope, _ arena: TextArena, _ visit: (ByteView) -> Void
  ) -> Ending {
    levels.removeAll(keepingCapacity: true)
    var (rest, expected): (ByteView, Expected) = (JSONElements.withoutPreamble(text), .value)
    while rest.count > 0 {
      var length: Int = 1
      switch (rest[0], expected) {
      case ("}", _), ("]", _):
        guard let level = levels.popLast(), (level.key == nil) == (rest[0] == "]") else { return .invalid }
        expected = .separator
      case (",", .separator) where !levels.isEmpty:
        levels[levels.count - 1].index += 1
        expected = levels[levels.count - 1].key == nil ? .value : .key
      case ("{", .value), ("[", .value):
        levels.append(Level(key: rest[0] == "{" ? .empty : nil))
        expected = rest[0] == "{" ? .key : .value
      case ("\"", .key):
        let key = JSONElements.string(rest, arena)
        if scope != .value && isSelected(by: pointers, depth: levels.count - 1) { visit(key.text) }
        (levels[levels.count - 1].key, rest, expected) = (key.text, rest.from(key.length).trimmedStart, .value)
        if rest.count > 0 && rest[0] != ":" { return .invalid }
      case (_, .value):
        guard let value = rest[0] == "\"" ? JSONElements.string(rest, arena) : scalar(rest) else { return .invalid }
        if scope != .key && isSelected(by: pointers, depth: levels.count) { visit(value.text) }
        if value.length > rest.count { return .cutOff }
        (length, expected) = (value.length, .separator)
      default: return .invalid
      }
      rest = rest.from(length).trimmedStart
    }
    return levels.isEmpty && expected == .separator ? .complete : .cutOff
  }

  private func isSelected(by pointers: [[ByteView]], depth: Int) -> Bool {
    pointers.contains { pointer in
      pointer.count <= depth
        && zip(pointer, levels).allSatisfy { segment, level in level.key?.isEqual(to: segment) ?? (Int(segment.text) == level.index) }
    }
  }

  private func scalar(_ text: ByteView) -> (text: ByteView, length: Int)? {
    var (end, fault): (Int, Int) = (0, 0)
    while text[end].isWordByte || text[end] == "-" || text[end] == "+" || text[end] == "." { end += 1 }
    let word: ByteView = text.upTo(end)
    let isLiteral: Bool = word.equals(ignoringCase: "true") || word.equals(ignoringCase: "false") || word.equals(ignoringCase: "null")
    if isLiteral || end == text.count && !levels.isEmpty { return (word, end) }
    return JSONGrammar.numberEnd(in: UnsafeRawBufferPointer(word.buffer), from: 0, fault: &fault) == end ? (word, end) : nil
  }

  /// Without a byte order mark and leading white space.
  static func withoutPreamble(_ text: ByteView) -> ByteView {
    text.from(text.starts(with: ByteView(literal: "\u{FEFF}")) ? 3 : 0).trimmedStart
  }

  /// Decodes the string that `text` starts with. The length exceeds that of `text` if the closing quote is missing.
  @inline(__always)
  static func string(_ text: ByteView, _ arena: TextArena) -> (text: ByteView, length: Int) {
    var (end, hasEscapes): (Int, Bool) = (1, false)
    while end < text.count {
      if end &+ 16 < text.count { end &+= (tg_unplain16(text.start + end) | 0x10000).trailingZeroBitCount }
      if text[end] == "\"" { break }
      if text[end] == "\\" { (end, hasEscapes) = (end &+ 1, true) }
      end &+= 1
    }
    let raw: ByteView = ByteView(text.start + 1, min(end, text.count) &- 1)
    return (hasEscapes ? unescaped(raw, arena) : raw, end &+ 1)
  }

  @inline(never)
  private static func unescaped(_ raw: ByteView, _ arena: TextArena) -> ByteView {
    arena.text(bytesMax: raw.count) { $0.put(raw, replacing: Escapes.json) }
  }
}
