// One item of a list in an event pattern: a literal, or an operator such as `prefix`.
import Runtime

indirect enum ValueMatcher: Sendable {
  case literal(JSONValue)
  case exists(Bool)
  /// The pieces of text between wildcards. A prefix and a suffix have one empty piece.
  case text([[UInt8]], ignoresCase: Bool)
  case range(ClosedRange<Double>)
  case addresses(AddressRange)
  case anythingBut([ValueMatcher])

  private static let wildcardsMax: Int = 5

  init(_ json: JSONValue) throws(TriggerError) {
    guard json.arrayValue == nil else { throw .pattern("A list of values cannot contain a list.") }
    guard let members = json.objectValue else {
      self = .literal(json)
      return
    }
    guard let last = members.last, members.allSatisfy({ $0.name == last.name }) else { throw .pattern("Write one operator per object.") }
    switch last.name {
    case "exists":
      guard let flag = last.value.boolValue else { throw .pattern("exists takes true or false.") }
      self = .exists(flag)
    case "numeric": self = .range(try ValueMatcher.bounds(last.value.elements))
    case "cidr":
      guard let text = last.value.stringValue, text.contains("/"), let range = AddressRange(text) else {
        throw .pattern("cidr takes an address range such as 10.0.0.0/24.")
      }
      self = .addresses(range)
    case "anything-but": self = .anythingBut(try ValueMatcher.exclusions(last.value))
    case _:
      let folded: JSONValue = ["prefix", "suffix"].contains(last.name) ? last.value[at: "equals-ignore-case"] : .null
      self = try ValueMatcher.comparison(last.name, folded.or(last.value), ignoresCase: !folded.isNull)
    }
  }

  var matchesAbsence: Bool { if case .exists(false) = self { true } else { false } }

  func matches(_ value: JSONValue) -> Bool {
    switch self {
    case .literal(let literal):
      if let wanted = literal.intValue, let given = value.intValue { return wanted == given }
      if let wanted = literal.stringValue { return value.stringValue?.utf8.elementsEqual(wanted.utf8) == true }
      return literal == value || literal.doubleValue != nil && literal.doubleValue == value.doubleValue
    case .exists(let flag): return flag
    case .text(let pieces, let ignoresCase):
      return value.stringValue.map { ValueMatcher.matches(pieces, ArraySlice((ignoresCase ? $0.lowercased() : $0).utf8)) } ?? false
    case .range(let range): return value.doubleValue.map(range.contains) ?? false
    case .addresses(let range):
      return value.stringValue.flatMap { $0.contains("/") ? nil : AddressRange($0) }.map { range.contains($0.first) } ?? false
    case .anythingBut(let excluded): return !excluded.contains { $0.matches(value) }
    }
  }

  private static func matches(_ pieces: [[UInt8]], _ text: ArraySlice<UInt8>) -> Bool {
    guard pieces.count > 1, let last = pieces.last else { return text.elementsEqual(pieces[0]) }
    guard text.starts(with: pieces[0]) else { return false }
    var rest: ArraySlice<UInt8> = text.dropFirst(pieces[0].count)
    for piece in pieces.dropFirst().dropLast() {
      guard let found = rest.firstRange(of: piece) else { return false }
      rest = rest[found.upperBound...]
    }
    return rest.suffix(last.count).elementsEqual(last)
  }

  private static func comparison(_ name: String, _ operand: JSONValue, ignoresCase: Bool = false) throws(TriggerError) -> ValueMatcher {
    guard ["prefix", "suffix", "wildcard", "equals-ignore-case"].contains(name) else {
      throw .pattern("There is no operator \(Shown.text(name)).")
    }
    guard let text = operand.stringValue else { throw .pattern("\(name) takes a string.") }
    let bytes: [UInt8] = Array((ignoresCase ? text.lowercased() : text).utf8)
    switch name {
    case "prefix": return .text([bytes, []], ignoresCase: ignoresCase)
    case "suffix": return .text([[], bytes], ignoresCase: ignoresCase)
    case "wildcard": return .text(try pieces(bytes[...]), ignoresCase: false)
    case _: return .text([Array(text.lowercased().utf8)], ignoresCase: true)
    }
  }

  private static func pieces(_ text: ArraySlice<UInt8>) throws(TriggerError) -> [[UInt8]] {
    let (star, backslash): (UInt8, UInt8) = (UInt8(ascii: "*"), UInt8(ascii: "\\"))
    var (pieces, rest): ([[UInt8]], ArraySlice<UInt8>) = ([[]], text)
    while let byte = rest.popFirst() {
      if byte == star {
        guard rest.first != star, pieces.count <= wildcardsMax else {
          throw .pattern("A wildcard has at most \(wildcardsMax) stars, and never two in a row.")
        }
        pieces.append([])
        continue
      }
      guard byte != backslash || rest.first == star || rest.first == backslash else { throw .pattern("Only * and \\ can be escaped.") }
      pieces[pieces.count - 1].append(byte == backslash ? rest.removeFirst() : byte)
    }
    return pieces
  }

  private static func exclusions(_ operand: JSONValue) throws(TriggerError) -> [ValueMatcher] {
    let inner: JSONMember? = operand.members.count == 1 ? operand.members[0] : nil
    let list: JSONValue = inner?.value ?? operand
    guard list != [] else { throw .pattern("anything-but needs a value.") }
    return try (list.arrayValue ?? [list]).map { item throws(TriggerError) in
      guard item.stringValue != nil || item.numberText != nil else { throw .pattern("anything-but takes strings and numbers.") }
      guard let inner else { return .literal(item) }
      if item == "", ["prefix", "suffix"].contains(inner.name) { throw .pattern("anything-but cannot exclude an empty \(inner.name).") }
      return try comparison(inner.name, item)
    }
  }

  private static func bounds(_ items: [JSONValue]) throws(TriggerError) -> ClosedRange<Double> {
    var rest: ArraySlice<JSONValue> = items[...]
    func take(_ sign: JSONValue) -> Double? {
      guard rest.first == sign, let number = rest.dropFirst().first?.doubleValue else { return nil }
      rest = rest.dropFirst(2)
      return number
    }
    let exact: Double? = take("=")
    let lower: Double = exact ?? take(">=") ?? take(">")?.nextUp ?? -Double.infinity
    let upper: Double = exact ?? take("<=") ?? take("<")?.nextDown ?? Double.infinity
    guard !items.isEmpty, rest.isEmpty, lower <= upper else { throw .pattern(#"numeric takes a list such as [">", 0, "<=", 5]."#) }
    return lower...upper
  }
}
