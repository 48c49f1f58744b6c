// One test of a statement's `Condition` (IAM user guide, "IAM JSON policy elements: Condition operators").
import AWSWire
import Runtime

struct PolicyCondition: Sendable {
  private enum Order: String, CaseIterable, Sendable {
    case equal = "Equals"
    case less = "LessThan"
    case lessOrEqual = "LessThanEquals"
    case greater = "GreaterThan"
    case greaterOrEqual = "GreaterThanEquals"

    func holds(_ left: Double, _ right: Double) -> Bool {
      switch self {
      case .equal: left == right
      case .less: left < right
      case .lessOrEqual: left <= right
      case .greater: left > right
      case .greaterOrEqual: left >= right
      }
    }
  }

  private enum Operator: Sendable {
    case string(hasWildcards: Bool, ignoresCase: Bool)
    case arn, bool, address, null
    case number(Order, isDate: Bool)
  }

  private enum Test: Sendable {
    case patterns([PolicyPattern], ignoresCase: Bool)
    case addresses([AddressRange])
    case numbers([Double], Order, isDate: Bool)
    case isAbsent([Bool])
  }

  private static let operators: [String: (kind: Operator, isNegated: Bool)] = {
    var table: [String: (kind: Operator, isNegated: Bool)] = ["Bool": (.bool, false), "Null": (.null, false)]
    for (not, isNegated) in [("", false), ("Not", true)] {
      table["String\(not)Equals"] = (.string(hasWildcards: false, ignoresCase: false), isNegated)
      table["String\(not)EqualsIgnoreCase"] = (.string(hasWildcards: false, ignoresCase: true), isNegated)
      table["String\(not)Like"] = (.string(hasWildcards: true, ignoresCase: false), isNegated)
      for name in ["Arn\(not)Equals", "Arn\(not)Like"] { table[name] = (.arn, isNegated) }
      table["\(not)IpAddress"] = (.address, isNegated)
      for order in isNegated ? [Order.equal] : Order.allCases {
        table["Numeric\(not)\(order.rawValue)"] = (.number(order, isDate: false), isNegated)
        table["Date\(not)\(order.rawValue)"] = (.number(order, isDate: true), isNegated)
      }
    }
    return table
  }()

  let key: ConditionKey
  private let test: Test
  private let isNegated: Bool
  /// The result for a request without the key.
  private let holdsIfAbsent: Bool

  /// Reads the conditions under one operator: `{"aws:SourceIp": [...]}`.
  static func read(operator name: String, _ body: JSONValue, hasVariables: Bool, at path: [String]) throws(PolicyError) -> [PolicyCondition]
  {
    var base: Substring = name[...]
    var holdsIfAbsent: Bool?
    // Every supported key has one value at most, so the set operators differ only for an absent key.
    for (prefix, result) in [("ForAllValues:", true), ("ForAnyValue:", false)] where name.hasPrefix(prefix) {
      (base, holdsIfAbsent) = (base.dropFirst(prefix.count), result)
    }
    if base.hasSuffix("IfExists"), base != "NullIfExists" { (base, holdsIfAbsent) = (base.dropLast("IfExists".count), true) }
    guard let (kind, isNegated) = operators[String(base)] else {
      let near: String? = NearMiss.nearest(to: String(base), among: operators.keys.sorted())
      throw PolicyError(
        path,
        "the condition operator \"\(Shown.text(name))\" is not supported, so the policy cannot be enforced"
          + (near.map { "; did you mean \($0)?" } ?? ""), isUnsupported: true)
    }
    var conditions: [PolicyCondition] = []
    for member in try PolicyDocument.members(of: body, "a condition", at: path) {
      let place: [String] = path + [member.name]
      let values: [String] = try PolicyDocument.strings(member.value, acceptsScalars: true, at: place)
      conditions.append(
        PolicyCondition(
          key: try ConditionKey(member.name, at: place), test: try test(kind, values, hasVariables: hasVariables, at: place),
          isNegated: isNegated, holdsIfAbsent: holdsIfAbsent ?? isNegated))
    }
    return conditions
  }

  private static func test(_ kind: Operator, _ values: [String], hasVariables: Bool, at path: [String]) throws(PolicyError) -> Test {
    func each<Value>(_ expected: String, _ read: (String) -> Value?) throws(PolicyError) -> [Value] {
      try values.map { text throws(PolicyError) in
        guard let value = read(text) else { throw PolicyError(path, "\"\(Shown.text(text))\" is not \(expected)") }
        return value
      }
    }
    func patterns(hasWildcards: Bool, isARN: Bool, ignoresCase: Bool) throws(PolicyError) -> Test {
      let texts: [PolicyText] = try values.map { text throws(PolicyError) in
        try PolicyText(text, hasWildcards: hasWildcards, hasVariables: hasVariables, at: path)
      }
      return .patterns(texts.map { PolicyPattern($0, isARN: isARN, ignoresCase: ignoresCase) }, ignoresCase: ignoresCase)
    }
    switch kind {
    case .string(let hasWildcards, let ignoresCase): return try patterns(hasWildcards: hasWildcards, isARN: false, ignoresCase: ignoresCase)
    case .arn: return try patterns(hasWildcards: true, isARN: true, ignoresCase: false)
    case .bool:
      return .patterns(try each("true or false") { Bool($0.lowercased()) }.map { .text(WildcardPattern(String($0))) }, ignoresCase: true)
    case .null: return .isAbsent(try each("true or false") { Bool($0.lowercased()) })
    case .address: return .addresses(try each("an IP address or a CIDR range") { AddressRange($0) })
    case .number(let order, let isDate):
      return .numbers(try each(isDate ? "a date such as 2030-01-31T12:00:00Z" : "a number") { number($0, isDate) }, order, isDate: isDate)
    }
  }

  /// A date is in seconds since 1970, given as a number or in the W3C profile of ISO 8601.
  private static func number(_ text: String, _ isDate: Bool) -> Double? {
    if let value = Double(text), value.isFinite { return value }
    guard isDate else { return nil }
    let bytes: [UInt8] = Array(text.utf8)
    var full: String = text
    if bytes.count == 7 || bytes.count == 10 { full += "-01T00:00:00Z".dropFirst(bytes.count - 7) }
    if bytes.count > 16, bytes[16] != UInt8(ascii: ":") { full = String(decoding: bytes[..<16] + ":00".utf8 + bytes[16...], as: UTF8.self) }
    return WallTime(iso8601: full).map { Double($0.secondsSinceEpoch) }
  }

  func holds(for request: PolicyRequest) -> Bool {
    switch test {
    case .isAbsent(let expected): return expected.contains(key.value(in: request) == nil)
    case .addresses(let ranges):
      guard let address = key.address(in: request) else { return key.value(in: request) == nil ? holdsIfAbsent : isNegated }
      return ranges.contains { $0.contains(address) } != isNegated
    case .patterns(let patterns, let ignoresCase):
      guard var value = key.value(in: request) else { return holdsIfAbsent }
      if ignoresCase { value = value.lowercased() }
      return value.withUTF8 { text in patterns.contains { $0.matches(text, for: request) } } != isNegated
    case .numbers(let limits, let order, let isDate):
      guard let text = key.value(in: request) else { return holdsIfAbsent }
      guard let value = PolicyCondition.number(text, isDate) else { return isNegated }
      return limits.contains { order.holds(value, $0) } != isNegated
    }
  }
}
