// Owns: the grammar of JSON bodies, strict JSON first and around it what json-smart's permissive mode accepts, which is the parser behind
// API Gateway's `$input` (its messages show through where the service answers 400 "Could not process payload").

/// Makes a tape of a text that somebody else keeps in memory.
// SAFETY: whoever makes a parser keeps `bytes` alive and unchanged while it parses; the tape holds offsets, no pointers.
// SAFETY: every load is preceded by a check of its offset against `bytes.count`.
// SAFETY: `nodes` has room for `room` of them, of which `count` are set; indices come from `count` or from nodes. Whoever asks for the tape
// frees it.
struct JSONTapeParser {
  let bytes: UnsafeBufferPointer<UInt8>
  let limits: JSONDocumentLimits
  private(set) var nodes: UnsafeMutablePointer<JSONTapeNode>
  private var count = 0
  private var room: Int
  private var position = 0
  /// The container that is open and inside all others, by tape index. The one around it is its `next` as long as it is open.
  private(set) var innermost = 0
  private var depth = 0

  private init(_ bytes: UnsafeBufferPointer<UInt8>, limits: JSONDocumentLimits) {
    self.bytes = bytes
    self.limits = limits
    room = bytes.count / 12 + 16
    nodes = .allocate(capacity: room)
  }

  /// Reads a text.
  /// - Parameter isStrict: whether nothing but JSON passes.
  /// - Returns: memory that is the caller's to free.
  static func tape(
    of bytes: UnsafeBufferPointer<UInt8>, limits: JSONDocumentLimits, isStrict: Bool
  ) throws(JSONDocumentError) -> UnsafeBufferPointer<JSONTapeNode> {
    var parser = JSONTapeParser(bytes, limits: limits)
    do {
      if isStrict { try parser.parseStrict() } else { try parser.parse() }
    } catch {
      parser.nodes.deallocate()
      throw error
    }
    return UnsafeBufferPointer(start: parser.nodes, count: parser.count)
  }

  var isOpen: Bool { depth > 0 }

  func fault(_ kind: JSONDocumentError.Kind, at offset: Int) -> JSONDocumentError { JSONDocumentError(kind: kind, offset: offset) }

  private func unexpected() -> JSONDocumentError {
    position < bytes.count ? fault(.unexpectedByte(bytes[position]), at: position) : fault(.unexpectedEnd, at: bytes.count)
  }

  mutating func parse() throws(JSONDocumentError) {
    if bytes.count > min(limits.bytesMax, Int(UInt32.max)) { throw fault(.tooManyBytes(limit: limits.bytesMax), at: limits.bytesMax) }
    // Nearly all bodies are JSON, which the strict grammar reads in half the time.
    if (try? parseStrict()) != nil { return }
    (count, innermost, depth) = (0, 0, 0)
    skipSpace()
    if position == bytes.count { return try append(.object, 0..<0) }
    try parseValue()
    while isOpen { try parseNext() }
  }

  private mutating func skipSpace() {
    while position < bytes.count, bytes[position] <= 0x20 { position += 1 }
  }

  @inline(__always)
  mutating func append(_ kind: JSONTapeNode.Kind, _ range: Range<Int>, isMarked: Bool = false) throws(JSONDocumentError) {
    if count >= limits.nodesMax { throw fault(.tooManyNodes(limit: limits.nodesMax), at: range.lowerBound) }
    if count == room { grow() }
    let (start, end) = (UInt32(truncatingIfNeeded: range.lowerBound), UInt32(truncatingIfNeeded: range.upperBound))
    let next = UInt32(truncatingIfNeeded: count &+ 1)
    (nodes + count).initialize(to: JSONTapeNode(kind: kind, isMarked: isMarked, start: start, end: end, next: next, count: 0))
    count &+= 1
  }

  @inline(never)
  private mutating func grow() {
    let wider = UnsafeMutablePointer<JSONTapeNode>.allocate(capacity: room * 2)
    wider.moveInitialize(from: nodes, count: count)
    nodes.deallocate()
    nodes = wider
    room *= 2
  }

  mutating func begin(_ kind: JSONTapeNode.Kind, at start: Int) throws(JSONDocumentError) {
    if depth >= limits.depthMax { throw fault(.tooDeep(limit: limits.depthMax), at: start) }
    let index = count
    try append(kind, start..<start)
    nodes[index].next = UInt32(truncatingIfNeeded: innermost)
    innermost = index
    depth += 1
  }

  /// - Parameter end: the offset behind the container.
  mutating func close(_ index: Int, end: Int) {
    innermost = Int(nodes[index].next)
    depth -= 1
    nodes[index].end = UInt32(truncatingIfNeeded: end)
    nodes[index].next = UInt32(truncatingIfNeeded: count)
    if nodes[index].kind == .object, nodes[index].count > 1 { nodes[index].isMarked = hasDuplicates(index) }
  }

  private mutating func close(_ index: Int) {
    position += 1
    close(index, end: position)
  }

  /// Reads what comes next in the innermost container: its end, or one more element or member.
  private mutating func parseNext() throws(JSONDocumentError) {
    let index = innermost
    skipSpace()
    guard position < bytes.count else { throw unexpected() }
    let byte = bytes[position]
    if byte == UInt8(ascii: ",") {
      position += 1
      return
    }
    if nodes[index].kind == .array {
      if byte == UInt8(ascii: "]") { return close(index) }
      if byte == UInt8(ascii: "}") || byte == UInt8(ascii: ":") { throw unexpected() }
      nodes[index].count += 1
      try parseValue()
    } else {
      if byte == UInt8(ascii: "}") { return close(index) }
      try parseName()
      nodes[index].count += 1
      skipSpace()
      guard position < bytes.count, bytes[position] == UInt8(ascii: ":") else { throw unexpected() }
      position += 1
      skipSpace()
      try parseValue()
    }
    if isOpen && innermost == index { try expectSeparator(index) }
  }

  /// What may follow an element or member: a comma, or the end of its container, which stay where they are.
  private mutating func expectSeparator(_ index: Int) throws(JSONDocumentError) {
    skipSpace()
    guard position < bytes.count else { throw unexpected() }
    let end = nodes[index].kind == .array ? UInt8(ascii: "]") : UInt8(ascii: "}")
    guard bytes[position] == UInt8(ascii: ",") || bytes[position] == end else { throw unexpected() }
  }

  private mutating func parseName() throws(JSONDocumentError) {
    switch bytes[position] {
    case UInt8(ascii: "\""), UInt8(ascii: "'"): try parseQuoted(.name)
    case UInt8(ascii: "{"), UInt8(ascii: "["), UInt8(ascii: "]"), UInt8(ascii: ":"): throw unexpected()
    default:
      // A name without quotes goes on to the colon, whatever stands in between.
      let start = position
      while position < bytes.count, bytes[position] != UInt8(ascii: ":") { position += 1 }
      try append(.name, trimmed(start..<position))
    }
  }

  private mutating func parseValue() throws(JSONDocumentError) {
    guard position < bytes.count else { throw unexpected() }
    switch bytes[position] {
    case UInt8(ascii: "{"), UInt8(ascii: "["):
      try begin(bytes[position] == UInt8(ascii: "{") ? .object : .array, at: position)
      position += 1
    case UInt8(ascii: "\""), UInt8(ascii: "'"): try parseQuoted(.text)
    case UInt8(ascii: ":"), UInt8(ascii: "}"), UInt8(ascii: "]"): throw unexpected()
    default: try parseBare()
    }
  }

  private mutating func parseQuoted(_ kind: JSONTapeNode.Kind) throws(JSONDocumentError) {
    let quote = bytes[position]
    let start = position + 1
    var cursor = start
    var isMarked = false
    while true {
      cursor = plainEnd(from: cursor, quote)
      guard cursor < bytes.count else { break }
      if bytes[cursor] == quote {
        position = cursor + 1
        return try append(kind, start..<cursor, isMarked: isMarked)
      }
      isMarked = true
      cursor += 2
    }
    throw fault(.unexpectedEnd, at: bytes.count)
  }

  /// The first offset at which the quote or a backslash stands, or the text's end: eight bytes at a time.
  private func plainEnd(from start: Int, _ quote: UInt8) -> Int {
    let ones: UInt64 = 0x0101_0101_0101_0101
    let (quotes, backslashes) = (ones &* UInt64(quote), ones &* UInt64(UInt8(ascii: "\\")))
    var cursor = start
    let raw = UnsafeRawBufferPointer(bytes)
    while cursor + 8 <= bytes.count {
      let word = raw.loadUnaligned(fromByteOffset: cursor, as: UInt64.self)
      let (a, b) = (word ^ quotes, word ^ backslashes)
      // A byte that is zero borrows from its own top bit.
      if (((a &- ones) & ~a) | ((b &- ones) & ~b)) & (ones &* 0x80) != 0 { break }
      cursor += 8
    }
    while cursor < bytes.count, bytes[cursor] != quote, bytes[cursor] != UInt8(ascii: "\\") { cursor += 1 }
    return cursor
  }

  /// A word, a number, or a text without quotes: to the end of the element or member, or of the whole text.
  private mutating func parseBare() throws(JSONDocumentError) {
    let start = position
    if isOpen {
      let end = nodes[innermost].kind == .array ? UInt8(ascii: "]") : UInt8(ascii: "}")
      while position < bytes.count, bytes[position] != UInt8(ascii: ","), bytes[position] != end { position += 1 }
    } else {
      position = bytes.count
    }
    let range = trimmed(start..<position)
    try append(kind(of: range), range)
  }

  private func trimmed(_ range: Range<Int>) -> Range<Int> {
    var end = range.upperBound
    while end > range.lowerBound, bytes[end - 1] <= 0x20 { end -= 1 }
    return range.lowerBound..<end
  }

  func kind(of range: Range<Int>) -> JSONTapeNode.Kind {
    func isWord(_ word: StaticString) -> Bool {
      range.count == word.utf8CodeUnitCount && (0..<range.count).allSatisfy { bytes[range.lowerBound + $0] == word.utf8Start[$0] }
    }
    guard !range.isEmpty else { return .text }
    switch bytes[range.lowerBound] {
    case UInt8(ascii: "n"): return isWord("null") ? .null : .text
    case UInt8(ascii: "t"): return isWord("true") ? .yes : .text
    case UInt8(ascii: "f"): return isWord("false") ? .no : .text
    default: return numberKind(of: range)
    }
  }

  private func numberKind(of range: Range<Int>) -> JSONTapeNode.Kind {
    var cursor = range.lowerBound
    let end = range.upperBound
    func skipDigits() -> Bool {
      let start = cursor
      while cursor < end, Spelling.isDigit(bytes[cursor]) { cursor += 1 }
      return cursor > start
    }
    if bytes[cursor] == UInt8(ascii: "-") { cursor += 1 }
    guard skipDigits() else { return .text }
    if cursor == end { return .integer }
    if bytes[cursor] == UInt8(ascii: ".") {
      cursor += 1
      if !skipDigits() { return .text }
    }
    if cursor < end, bytes[cursor] | 0x20 == UInt8(ascii: "e") {
      cursor += 1
      if cursor < end, bytes[cursor] == UInt8(ascii: "+") || bytes[cursor] == UInt8(ascii: "-") { cursor += 1 }
      if !skipDigits() { return .text }
    }
    return cursor == end ? .decimal : .text
  }

  /// Whether a name occurs twice, asked exactly only where a coarse look at lengths and three bytes of names cannot rule it out.
  private func hasDuplicates(_ object: Int) -> Bool {
    var seen: UInt64 = 0
    var cursor = object + 1
    var isSuspect = false
    while cursor < count {
      let node = nodes[cursor]
      let length = Int(node.end &- node.start)
      if node.isMarked { isSuspect = true }
      if length > 0 {
        let (first, middle, last) = (bytes[Int(node.start)], bytes[Int(node.start) + length / 2], bytes[Int(node.end) - 1])
        let look = UInt64(length) << 24 | UInt64(first) << 16 | UInt64(middle) << 8 | UInt64(last)
        let bit: UInt64 = 1 << ((look &* 0x9E37_79B9_7F4A_7C15) >> 58)
        if seen & bit != 0 { isSuspect = true }
        seen |= bit
      } else {
        isSuspect = true
      }
      cursor = Int(nodes[cursor + 1].next)
    }
    if !isSuspect { return false }
    if nodes[object].count <= Self.pairsMax, let found = hasPair(object) { return found }
    var names = Set<[UInt8]>()
    cursor = object + 1
    while cursor < count {
      let node = nodes[cursor]
      let raw = Array(bytes[Int(node.start)..<Int(node.end)])
      if !names.insert(node.isMarked ? JSONEscapes.decoded(raw[...]) : raw).inserted { return true }
      cursor = Int(nodes[cursor + 1].next)
    }
    return false
  }

  /// Objects up to this size have their names compared with each other.
  private static let pairsMax: UInt32 = 32

  /// Whether two names are the same; nil where one has escapes.
  private func hasPair(_ object: Int) -> Bool? {
    var cursor = object + 1
    while cursor < count {
      let node = nodes[cursor]
      if node.isMarked { return nil }
      var other = object + 1
      while other < cursor {
        let earlier = nodes[other]
        if earlier.end - earlier.start == node.end - node.start && isSame(earlier, node) { return true }
        other = Int(nodes[other + 1].next)
      }
      cursor = Int(nodes[cursor + 1].next)
    }
    return false
  }

  private func isSame(_ one: JSONTapeNode, _ other: JSONTapeNode) -> Bool {
    for offset in 0..<Int(one.end - one.start) where bytes[Int(one.start) + offset] != bytes[Int(other.start) + offset] { return false }
    return true
  }
}
