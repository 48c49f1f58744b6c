// Records which bytes of a template's output were printed by references, so that a caller can escape them for the output's format.

/// The output of one reference.
public struct PrintedValue: Equatable, Sendable {
  public let range: Range<Int>
  /// One bit for each ASCII character that the template's own text has put into the variable, as `&` in `#set($form = "$form&a=1")`.
  let authored: UInt128
  /// If the template has assembled the value with `#set`: what references have printed into it. The rest is the template's own text.
  public let parts: [PrintedValue]?

  public init(range: Range<Int>) { self.init(range: range, authored: 0) }

  init(range: Range<Int>, authored: UInt128, parts: [PrintedValue]? = nil) {
    (self.range, self.authored, self.parts) = (range, authored, parts)
  }

  /// For a value without parts.
  func moved(by offset: Int) -> PrintedValue {
    PrintedValue(range: range.lowerBound + offset..<range.upperBound + offset, authored: authored)
  }

  /// Whether the template has built this value from text of its own.
  public var isComposed: Bool { authored != 0 }

  /// Whether the template has built this value from text of its own that contains one of these characters.
  public func isComposed(with characters: StaticString) -> Bool {
    authored != 0 && characters.withUTF8Buffer { authored & ValueMarks.set(of: $0) != 0 }
  }
}

struct ValueMarks {
  private(set) var values: [PrintedValue] = []
  /// By variable slot.
  private var authored: [Int: UInt128] = [:]
  private var assembled: [Int: (text: ArraySlice<UInt8>, parts: [PrintedValue])] = [:]

  init() { values.reserveCapacity(8) }

  mutating func printed(_ range: Range<Int>) {
    if !range.isEmpty { values.append(PrintedValue(range: range)) }
  }

  mutating func printed(_ range: Range<Int>, by reference: Reference, value: Value) {
    if range.isEmpty { return }
    let inner: [PrintedValue]? = parts(of: reference, value: value)?.map { $0.moved(by: range.lowerBound) }
    values.append(PrintedValue(range: range, authored: characters(of: reference), parts: inner))
  }

  mutating func swapValues(with other: inout [PrintedValue]) { swap(&values, &other) }

  /// Nil unless the reference is a variable that still has the text that `#set` assembled.
  func parts(of reference: Reference, value: Value) -> [PrintedValue]? {
    guard !assembled.isEmpty, reference.steps.isEmpty, case .slot(let slot) = reference.variable, let known = assembled[slot],
      case .text(known.text) = value
    else { return nil }
    return known.parts
  }

  /// Marks the whole result of an expression.
  func whole(_ range: Range<Int>, from expression: Expression) -> [PrintedValue] {
    range.isEmpty ? [] : [PrintedValue(range: range, authored: characters(of: expression))]
  }

  mutating func assigned(_ expression: Expression, to target: Reference, value: Value, parts: [PrintedValue]?) {
    guard case .slot(let slot) = target.variable, target.steps.isEmpty else { return }
    let found: UInt128 = characters(of: expression)
    if found != 0 || !authored.isEmpty { authored[slot] = found }
    if case .text(let text) = value, let parts { assembled[slot] = (text, parts) } else if !assembled.isEmpty { assembled[slot] = nil }
  }

  private func characters(of reference: Reference) -> UInt128 {
    guard !authored.isEmpty, case .slot(let slot) = reference.variable else { return 0 }
    return authored[slot] ?? 0
  }

  private func characters(of expression: Expression) -> UInt128 {
    switch expression {
    case .text(let text): ValueMarks.set(of: text)
    case .reference(let reference): characters(of: reference)
    case .binary(.add, let left, let right): characters(of: left) | characters(of: right)
    case .interpolated(let block): characters(of: block)
    case .integer, .double, .number, .bool, .list, .range, .map, .not, .negate, .and, .or, .binary: 0
    }
  }

  private func characters(of block: Block) -> UInt128 {
    block.nodes.reduce(0) { found, node in
      switch node {
      case .text(let text): found | ValueMarks.set(of: text)
      case .reference(let reference): found | characters(of: reference)
      case .each(let loop): found | characters(of: loop.body)
      case .branch(let branch): (branch.arms.map(\.body) + [branch.otherwise].compactMap { $0 }).reduce(found) { $0 | characters(of: $1) }
      case .assign, .call, .define, .evaluate, .leave, .stop: found
      }
    }
  }

  static func set(of text: some Sequence<UInt8>) -> UInt128 { text.reduce(0) { $1 < 128 ? $0 | 1 << UInt128($1) : $0 } }
}
