// Finds the rules of a web ACL that can never match, and the statements that cannot. It sees the rules in the order of evaluation.
import APIModel
import Proxy
import Runtime

extension WAFARN {
  /// Of a web ACL that exists only to check the rules of a rule group.
  public static let trial: WAFARN = WAFARN(.webACL, name: "trial", id: "0", region: "", account: "")
}

final class RuleReach {
  private static let reasonsMax: Int = 3

  private let resolved: ResolvedWebACL
  private let logic: StatementLogic
  private let workspace: PatternWorkspace = PatternWorkspace()
  /// Those that later rules can see.
  private var labels: [ByteView] = []
  private var hasGeoLabels: Bool = false
  /// The rules that end the evaluation. Without a statement, a rule matches every request.
  private var terminators: [(name: String, statement: WAFStatement?)] = []
  private var reasons: [String] = []

  init(_ resolved: ResolvedWebACL) {
    self.resolved = resolved
    logic = StatementLogic(ipSets: resolved.ipSets)
  }

  func add(labels added: [ByteView]) { labels += added }

  /// - Parameter statement: nil for a rule group without a scope-down statement.
  /// - Returns: the warning for the rule that `compiler` is at.
  func check(_ statement: WAFStatement?, terminates: Bool, _ compiler: StatementCompiler) -> String? {
    reasons = []
    let result: Truth = statement.map { truth(of: $0, compiler) } ?? .yes
    let listed: String = reasons.prefix(RuleReach.reasonsMax).joined(separator: "; also, ")
    if result == .no { return "can never match: \(reasons.isEmpty ? "its NotStatement negates what every request matches" : listed)" }
    if let earlier = terminator(before: statement) {
      return "can never match: the earlier rule \(earlier) ends the evaluation of every request that it would match; check Priority"
    }
    // A label that is missing now can be there for a later rule.
    let readsLabels: Bool = statement?.flattened.contains { if case .label = $0 { true } else { false } } ?? false
    if terminates, result == .yes || !readsLabels { terminators.append((compiler.rulePath, result == .yes ? nil : statement)) }
    return reasons.isEmpty ? nil : "has a statement that never matches as intended: \(listed)"
  }

  private func terminator(before statement: WAFStatement?) -> String? {
    if let last = terminators.last, last.statement == nil { return last.name }
    guard let statement, !logic.isExhausted else { return nil }
    return terminators.first { earlier in earlier.statement.map { logic.implies(statement, $0) } ?? true }?.name
  }

  /// `unknown` if it depends on the request.
  private func truth(of statement: WAFStatement, _ compiler: StatementCompiler) -> Truth {
    switch statement {
    case .byteMatch(let inspection, let search, let position):
      let check: SearchCheck = SearchCheck(search: search, position: position, field: inspection.field, shape: shape(inspection))
      if let obstacle = check.obstacle { return truth(of: inspection, obstacle: "SearchString \(check.misspelling ?? obstacle)") }
      if let misspelling = check.misspelling { reasons.append("SearchString \(misspelling)") }
      let isEveryPath: Bool = check.shape.isPath && search == [UInt8(ascii: "/")] && (position == .startsWith || position == .contains)
      return isEveryPath ? .yes : truth(of: inspection, obstacle: nil)
    case .size(let inspection, let comparison, let bytes): return truth(of: inspection, comparison, bytes: bytes)
    case .regex(let inspection, let pattern):
      return truth(
        of: inspection, obstacle: PatternCheck.obstacle(to: pattern, in: shape(inspection), workspace).map { "RegexString \($0)" })
    case .patternSet(let inspection, let reference): return truth(of: inspection, patterns: resolved.patternSets[reference] ?? [])
    case .sqlInjection(let inspection, _), .xss(let inspection):
      return truth(of: inspection, obstacle: shape(inspection).digest.map { "no attack can be detected after \($0)" })
    case .ipSet(let reference, let forwarded):
      return resolved.ipSets[reference]?.isEmpty == true && forwarded?.fallbackMatches != true ? never("its IP set is empty") : .unknown
    case .geo:
      hasGeoLabels = true
      return .unknown
    case .label(let key, let isNamespace): return truth(ofLabel: key, isNamespace: isNamespace, compiler)
    case .and(let parts):
      let result: Truth = Truth.all(parts.map { truth(of: $0, compiler) }) { $0 }
      return result == .unknown && logic.contradict(parts) ? never("the parts of its AndStatement exclude each other") : result
    case .or(let parts):
      let result: Truth = Truth.any(parts.map { truth(of: $0, compiler) }) { $0 }
      let opposites: [WAFStatement] = parts.map { part in if case .not(let inner) = part { inner } else { WAFStatement.not(part) } }
      return result == .unknown && logic.contradict(opposites) ? .yes : result
    case .not(let part): return truth(of: part, compiler).negated
    case .rate(let rate, let scopeDown):
      var results: [Truth] = [scopeDown.map { truth(of: $0, compiler) } ?? .yes]
      for case .labelNamespace(let key) in rate.keys { results.append(truth(ofLabel: key, isNamespace: true, compiler)) }
      for case .header(let name, _) in rate.keys { results.append(truth(of: WAFInspection(field: .singleHeader(name)), obstacle: nil)) }
      return results.contains(.no) ? .no : .unknown
    case .asn, .ruleGroup, .managedGroup: return .unknown
    }
  }

  private func truth(of inspection: WAFInspection, _ comparison: WAFStatement.Comparison, bytes: Int) -> Truth {
    // With `OversizeHandling: MATCH`, a size beyond the limit is the usual way to block large bodies.
    if matchesAnyway(inspection.field) { return .unknown }
    let value: TextShape = shape(inspection)
    let sizes: [Int] = [value.lengths.lowerBound, value.lengths.upperBound, bytes].filter { value.lengths.contains($0) }
    let results: [Bool] = sizes.map { comparison.holds($0, bytes) }
    let alwaysPresent: [WAFField] = [.method, .uriPath, .queryString, .body(.inspect)]
    if !results.contains(false), alwaysPresent.contains(inspection.field) { return .yes }
    let advice: String = bytes >= resolved.acl.bodyBytesMax ? "; use OversizeHandling for larger bodies" : ""
    let obstacle: String = "Size is never \(comparison.rawValue) \(bytes), because the inspected value has \(value.lengthText)\(advice)"
    return truth(of: inspection, obstacle: results.contains(true) ? nil : obstacle)
  }

  private func truth(of inspection: WAFInspection, patterns: [String]) -> Truth {
    let value: TextShape = shape(inspection)
    let obstacles: [String] = patterns.enumerated().compactMap { index, pattern in
      PatternCheck.obstacle(to: pattern, in: value, workspace).map { "pattern \(index + 1) of its set \($0)" }
    }
    if obstacles.count == patterns.count { return truth(of: inspection, obstacle: obstacles.first ?? "its pattern set is empty") }
    reasons += obstacles
    return truth(of: inspection, obstacle: nil)
  }

  private func truth(of inspection: WAFInspection, obstacle: String?) -> Truth {
    guard let reason = obstacle ?? absence(of: inspection.field) else { return .unknown }
    reasons.append(reason)
    return matchesAnyway(inspection.field) ? .unknown : .no
  }

  private func truth(ofLabel key: String, isNamespace: Bool, _ compiler: StatementCompiler) -> Truth {
    let isGeo: Bool = hasGeoLabels && (key.hasPrefix("awswaf:clientip") || key.hasPrefix("awswaf:forwardedip"))
    let isFromUnknownACL: Bool = resolved.acl.arn == WAFARN.trial.text && key.hasPrefix("awswaf:")
    if isGeo || isFromUnknownACL || labels.contains(where: compiler.labelKey(key, isNamespace: isNamespace).matches) { return .unknown }
    return never("no earlier rule with the action Count adds the label \(Shown.text(key))")
  }

  /// Why no request has this part.
  private func absence(of field: WAFField) -> String? {
    if field == .uriFragment(fallbackMatches: false) { return "browsers do not send the UriFragment" }
    var names: [String] = []
    if case .singleHeader(let name) = field { names = [name] }
    if case .headers(.included(let included), _, _) = field { names = included }
    let hasValidName: Bool = names.contains { name in name.utf8.allSatisfy { $0.isWordByte || "!#$%&'*+-.^`|~".utf8.contains($0) } }
    return hasValidName ? nil : names.first.map { "\"\(Shown.text($0))\" is not a header name" }
  }

  /// Whether a fallback or the oversize handling can make a statement match.
  private func matchesAnyway(_ field: WAFField) -> Bool {
    switch field {
    case .headers(_, _, let oversize), .cookies(_, _, let oversize), .headerOrder(let oversize), .body(let oversize): oversize == .match
    case .jsonBody(_, _, let invalid, let oversize): invalid == .match || oversize == .match
    case .ja3(let matches), .ja4(let matches), .uriFragment(let matches): matches
    case .method, .uriPath, .queryString, .allQueryArguments, .singleQueryArgument, .singleHeader: false
    }
  }

  private func shape(_ inspection: WAFInspection) -> TextShape { TextShape(inspection, bodyBytesMax: resolved.acl.bodyBytesMax) }

  private func never(_ reason: String) -> Truth {
    reasons.append(reason)
    return .no
  }
}
