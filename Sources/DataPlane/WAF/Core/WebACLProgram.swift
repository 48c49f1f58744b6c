// A compiled web ACL. All workers share it.
import APIModel
import Proxy

/// A rule of the web ACL or of one of its groups.
public struct RuleInfo: Sendable {
  public let name: String
  public let visibility: WAFVisibility
  /// For a rule in a group, the index of the web ACL's rule that refers to the group.
  public internal(set) var parent: Int?
  /// `AWS#AWSManagedRulesCommonRuleSet` or an ARN, for a group's rules and for the rule that refers to it.
  public internal(set) var groupID: String?
  /// `REGULAR`, `RATE_BASED`, `GROUP` or `MANAGED_RULE_GROUP`.
  public internal(set) var type: String = "REGULAR"
  /// After any override of this rule. For a reference to a group, its `OverrideAction`.
  public internal(set) var action: WAFAction?
  /// The group's own action, if the web ACL overrides it.
  public internal(set) var overriddenAction: WAFAction.Kind?
  /// Whether `ExcludedRules` names it.
  public internal(set) var isExcluded: Bool = false
  public internal(set) var rate: WAFStatement.Rate?
}

/// What the evaluator needs of a rule.
struct CompiledRule {
  /// For a reference to a group, its scope-down statement.
  var condition: Condition?
  var action: WAFMatch.Action = .count
  var labels: [ByteView] = []
  /// For a reference to a group, the index after the group's rules, which follow it.
  var groupEnd: Int?
  /// Whether the result of the rule's group is overridden to Count.
  var groupOnlyCounts: Bool = false
  /// What a source needs for the rule to match. Checking that first avoids reference counting.
  var gate: (source: Int, traits: UInt64, bytesMin: Int)?
}

/// SAFETY: (@unchecked Sendable) nothing changes after `init`. The buffers and the constants that they point to live as long as the object.
public final class WebACLProgram: @unchecked Sendable {
  public static let rateRulesMax: Int = 64
  public static let headerPrefix: String = "x-amzn-waf-"

  public let acl: WebACL
  public let environment: WAFEnvironment
  /// In the order of evaluation. A group's rules follow the rule that refers to it.
  public let rules: [RuleInfo]
  public let warnings: [String]
  /// One for each rate-based rule.
  public let rateLimits: [RateLimit]
  public let usesFingerprints: Bool
  /// One more than the rules inspect, which shows whether a body is oversize.
  public let bodyBytesNeeded: Int
  let compiled: UnsafeMutableBufferPointer<CompiledRule>
  let sources: UnsafeMutableBufferPointer<ValueSource>
  private let constants: TextArena

  public init(_ resolved: ResolvedWebACL, environment: WAFEnvironment = WAFEnvironment()) throws(WAFError) {
    var compiler: RuleCompiler = RuleCompiler(resolved, environment)
    try compiler.compile()
    let statements: StatementCompiler = compiler.statements
    (acl, self.environment, rules, warnings) = (resolved.acl, environment, compiler.infos, compiler.warnings)
    (rateLimits, usesFingerprints) = (statements.rateLimits, statements.table.usesFingerprints)
    (constants, bodyBytesNeeded) = (statements.table.constants, resolved.acl.bodyBytesMax + 1)
    (compiled, sources) = (.allocate(capacity: compiler.rules.count), .allocate(capacity: statements.table.sources.count))
    _ = compiled.initialize(from: compiler.rules)
    _ = sources.initialize(from: statements.table.sources)
  }

  deinit {
    compiled.deinitialize().deallocate()
    sources.deinitialize().deallocate()
  }

  /// The managed groups and actions that cannot be enforced, and that the operator has neither waived nor replaced by a list.
  public static func waiversNeeded(_ resolved: ResolvedWebACL, _ environment: WAFEnvironment) -> [String] {
    var compiler: RuleCompiler = RuleCompiler(resolved, environment)
    for rule in resolved.acl.rules { try? compiler.add(rule) }
    return compiler.missingWaivers
  }

  /// Why a regular expression does not compile, or nil.
  public static func patternError(_ pattern: String) -> String? {
    do { _ = try RulePattern(pattern) } catch { return error.reason }
    return nil
  }

  /// A rule's name, after that of the rule that refers to its group.
  public func path(ofRule index: Int) -> String { (rules[index].parent.map { rules[$0].name + "/" } ?? "") + rules[index].name }
}
