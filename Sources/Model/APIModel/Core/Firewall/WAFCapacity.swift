// The capacity units of rules (AWS WAF developer guide, "Web ACL capacity units (WCUs)").

public enum WAFCapacity {
  /// Of a web ACL or a rule group.
  public static let limit: Int = 5_000

  /// Statements that transform the same part in the same way pay for that once.
  /// - Parameter group: the capacity of a statement that refers to a rule group.
  public static func units(of rules: [WAFRule], group: (WAFStatement) -> Int) -> Int {
    var seen: Set<WAFInspection> = []
    func cost(_ base: Int, _ part: WAFInspection) -> Int {
      let steps: Int = seen.insert(part).inserted ? 10 * (part.transformations.count + part.preParse.count) : 0
      if case .jsonBody = part.field { return 2 * base + steps }
      return base + steps + (part.field == .allQueryArguments ? 10 : 0)
    }
    func cost(_ statement: WAFStatement) -> Int {
      switch statement {
      case .byteMatch(let part, _, let position): cost(position == .contains || position == .containsWord ? 10 : 2, part)
      case .sqlInjection(let part, let isHigh): cost(isHigh ? 30 : 20, part)
      case .xss(let part): cost(40, part)
      case .size(let part, _, _): cost(1, part)
      case .regex(let part, _): cost(3, part)
      case .patternSet(let part, _): cost(25, part)
      case .ipSet(_, let forwarded): forwarded?.position == .any ? 5 : 1
      case .geo, .asn, .label: 1
      case .and, .or, .not: 0
      case .rate(let rate, _): rate.keys == [.ip] || rate.keys == [.forwardedIP] ? 2 : 2 + 30 * rate.keys.count
      case .ruleGroup, .managedGroup: group(statement)
      }
    }
    return rules.flatMap(\.statement.flattened).reduce(0) { $0 + cost($1) }
  }
}
