// One match of a rule on one listener and host, compiled.
import APIModel
import Proxy
import Runtime

typealias GroupMatchRef = UnsafePointer<GroupMatch>

/// It holds no counted references, because all workers read it.
///
/// SAFETY: its `CompiledGroup` owns it and everything that it points to.
struct GroupMatch {
  enum Kind { case fallback, prefix, pattern, exact }

  /// The hash of the listener's id.
  var listener: UInt64 = 0
  /// As `GroupSocket.hostKey` writes it.
  var host: ByteView = ByteView("")
  var kind: Kind
  /// The `DecodedPath` of an exact match, or of a prefix without its trailing slashes.
  var path: ByteView = ByteView("")
  /// Empty for any.
  var method: ByteView = ByteView("")
  var expression: Unmanaged<RouteExpression>?
  var condition: Unmanaged<GroupCondition>?
  /// The higher one takes precedence.
  var score: UInt64 = 0
  /// Unique in its group, in the order of the rules.
  var position: Int32 = 0
  var rule: Int32
  /// Whether its rule demands anything of callers.
  var isProtected: Bool
  var plan: RoutePlanRef
  var group: Unmanaged<CompiledGroup>

  var compiledRule: CompiledGroup.Rule { group._withUnsafeGuaranteedRef { $0.rules[Int(rule)] } }

  /// The Gateway API's order of precedence (`HTTPRouteRule.matches`).
  static func score(of match: RequestMatch, kind: Kind, length: Int) -> UInt64 {
    let tests: [[RouteCondition.Test]?] = [match.condition?.headers, match.condition?.query, match.condition?.cookies]
    let tier: UInt64 = kind == .exact ? 2 : kind == .fallback ? 0 : 1
    let path: UInt64 = tier << 32 | UInt64(UInt32(clamping: kind == .exact ? 0 : match.rank ?? length))
    return tests.reduce(path << 1 | (match.method == nil ? 0 : 1)) { $0 << 8 | UInt64(UInt8(clamping: $1?.count ?? 0)) }
  }

  func precedes(_ other: GroupMatch) -> Bool {
    if score != other.score { return score > other.score }
    let (own, others): (CompiledGroup, CompiledGroup) = (group.takeUnretainedValue(), other.group.takeUnretainedValue())
    if own === others { return position < other.position }
    return (own.source.created, own.source.name) < (others.source.created, others.source.name)
  }
}

/// A condition with its regular expressions.
final class GroupCondition: Sendable {
  private let condition: RouteCondition
  private let expressions: [RoutePattern: RouteExpression]

  init(_ condition: RouteCondition) throws(RouteRuleError) {
    var expressions: [RoutePattern: RouteExpression] = [:]
    for pattern in (condition.headers + condition.query + condition.cookies).compactMap(\.pattern.expression) {
      expressions[pattern] = try RouteExpression(pattern)
    }
    (self.condition, self.expressions) = (condition, expressions)
  }

  /// - Parameter query: without its question mark.
  /// - Returns: nil if an expression has reached its limit.
  func holds(for head: HeadText, query: ByteView) -> Bool? {
    var isDecided: Bool = true
    let holds: Bool = condition.holds(query: query, head) { pattern, value in
      guard let source = pattern.expression else { return pattern.matches(value) }
      guard isDecided, let outcome = expressions[source]?.match(value) else { return false }
      if case .undecided = outcome { isDecided = false }
      if case .matches = outcome { return true }
      return false
    }
    return isDecided ? holds : nil
  }
}
