// Flattens a web ACL's rules and groups into one list, and applies overrides and waivers.
import APIModel

struct RuleCompiler {
  private(set) var statements: StatementCompiler
  private(set) var infos: [RuleInfo] = []
  private(set) var rules: [CompiledRule] = []
  private(set) var warnings: [String] = []
  private(set) var missingWaivers: [String] = []
  private let acl: WebACL
  /// Nil while only the waivers are collected.
  private var reach: RuleReach?

  init(_ resolved: ResolvedWebACL, _ environment: WAFEnvironment) {
    (statements, acl) = (StatementCompiler(resolved, environment), resolved.acl)
  }

  mutating func compile() throws(WAFError) {
    reach = RuleReach(statements.resolved)
    for rule in acl.rules {
      let path: [String] = ["Rules", "\(rule.index)"]
      do { try add(rule) } catch { throw WAFError(path: path, reason: "rule \(statements.rulePath): \(error.reason)") }
      if let name = missingWaivers.first {
        throw WAFError(path: path, reason: "rule \(rule.name): \(name) cannot be enforced outside AWS, and has not been waived")
      }
    }
  }

  mutating func add(_ rule: WAFRule) throws(WAFError) {
    (statements.namespace, statements.rulePath) = (acl.labelNamespace, rule.name)
    if case .ruleGroup(let reference, let overrides) = rule.statement {
      let group: WAFRuleGroup = try statements.require(
        statements.resolved.ruleGroups[reference], "the rule group \(reference) does not exist")
      if let name = overrides.names(notAmong: group.rules.map(\.name)).first {
        throw WAFError(path: [], reason: "the rule group \(group.name) has no rule \(name) to override")
      }
      let parent: Int = beginGroup(rule, id: group.arn, type: "GROUP", scopeDown: nil)
      if group.rules.isEmpty { warn("can never match: its rule group is empty") }
      for member in group.rules {
        (statements.namespace, statements.rulePath) = (group.labelNamespace, "\(rule.name)/\(member.name)")
        try add(plain: member, parent: parent, overrides)
      }
    } else if case .managedGroup(let reference, let scopeDown) = rule.statement {
      try add(rule, managed: reference, scopeDown: scopeDown)
    } else {
      try add(plain: rule, parent: nil, WAFStatement.Overrides())
    }
  }

  private mutating func add(_ rule: WAFRule, managed reference: WAFStatement.ManagedGroup, scopeDown: WAFStatement?) throws(WAFError) {
    let builtIn: ManagedGroups.Group? = ManagedGroups.all.first { reference.vendor == "AWS" && $0.name == reference.name }
    let list: OperatorList? = statements.environment.lists[reference.name]
    if builtIn != nil && list != nil { throw WAFError(path: [], reason: "\(reference.name) is built in, so a list cannot replace it") }
    let isWaived: Bool = list == nil && statements.environment.waived.contains(reference.name)
    guard !isWaived, let group = builtIn ?? list.map({ ManagedGroups.group(reference, from: $0) }) else {
      return requireWaiver(of: reference.name, effect: "the rule is skipped")
    }
    if builtIn != nil {
      warn("\(group.name) is approximated by Tidegate's own rules\(reference.version.map { ", whatever its version (\($0))" } ?? "")")
    }
    // AWS ignores these too, and its groups gain rules over time.
    for name in reference.overrides.names(notAmong: group.rules.map(\.name)) {
      warn("\(group.name) has no rule \(name); its override has no effect")
    }
    let scope: Condition? = try scopeDown.map { part throws(WAFError) in try statements.compile(part) }
    if let warning = reach?.check(scopeDown, terminates: false, statements) { warn(warning) }
    let parent: Int = beginGroup(rule, id: "\(reference.vendor)#\(reference.name)", type: "MANAGED_RULE_GROUP", scopeDown: scope)
    for member in group.rules {
      var visibility: WAFVisibility = rule.visibility
      visibility.metricName = member.name
      let info: RuleInfo = RuleInfo(name: member.name, visibility: visibility, parent: parent, action: WAFAction(.block))
      append(info, try statements.compile(member.check), labels: [member.label], reference.overrides)
    }
  }

  private mutating func beginGroup(_ rule: WAFRule, id: String, type: String, scopeDown: Condition?) -> Int {
    infos.append(RuleInfo(name: rule.name, visibility: rule.visibility, groupID: id, type: type, action: rule.action))
    rules.append(CompiledRule(condition: scopeDown, groupEnd: rules.count + 1))
    return rules.count - 1
  }

  private mutating func add(plain rule: WAFRule, parent: Int?, _ overrides: WAFStatement.Overrides) throws(WAFError) {
    var info: RuleInfo = RuleInfo(name: rule.name, visibility: rule.visibility, parent: parent, action: rule.action)
    if case .rate(let rate, _) = rule.statement { (info.type, info.rate) = ("RATE_BASED", rate) }
    let labels: [String] = rule.labels.map { statements.namespace + $0 }
    let warningCount: Int = warnings.count
    append(info, try statements.compile(rule.statement), of: rule.statement, labels: labels, overrides)
    guard warnings.count == warningCount else { return }
    for case .size(let inspection, _, let bytes) in rule.statement.flattened
    where inspection.field == .body(.inspect) && bytes >= acl.bodyBytesMax {
      warn("only the first \(acl.bodyBytesMax) bytes of a body are measured; use OversizeHandling for larger bodies")
    }
  }

  private mutating func append(
    _ info: RuleInfo, _ condition: Condition, of statement: WAFStatement? = nil, labels: [String], _ overrides: WAFStatement.Overrides
  ) {
    var (info, rule): (RuleInfo, CompiledRule) = (
      info, CompiledRule(condition: condition, labels: labels.map { statements.table.constant($0) })
    )
    info.isExcluded = overrides.excluded.contains(info.name) && overrides.actions[info.name] == nil
    if let action = info.isExcluded ? WAFAction(.count) : overrides.actions[info.name] {
      (info.overriddenAction, info.action) = (info.action?.kind, action)
    }
    let kind: WAFAction.Kind = info.action?.kind ?? .count
    switch kind {
    case .allow: rule.action = .allow
    case .block: rule.action = .block
    case .count: break
    case .captcha, .challenge, .monetize: requireWaiver(of: kind.rawValue, effect: "the rule only counts")
    }
    if case .text(let test) = condition { rule.gate = (test.source, test.traits, test.matcher.bytesMin) }
    if let parent = info.parent {
      (info.groupID, rule.groupOnlyCounts, rules[parent].groupEnd) = (infos[parent].groupID, infos[parent].action != nil, rules.count + 1)
    }
    let terminates: Bool = rule.action != .count && !rule.groupOnlyCounts
    if let statement, let warning = reach?.check(statement, terminates: terminates, statements) { warn(warning) }
    if !terminates { reach?.add(labels: rule.labels) }
    infos.append(info)
    rules.append(rule)
  }

  private mutating func requireWaiver(of name: String, effect: String) {
    if statements.environment.waived.contains(name) { return warn("\(name) is waived, so \(effect)") }
    if !missingWaivers.contains(name) { missingWaivers.append(name) }
  }

  private mutating func warn(_ text: String) { warnings.append("rule \(statements.rulePath): \(text)") }
}

extension WAFStatement.Overrides {
  fileprivate func names(notAmong known: [String]) -> [String] { Set(actions.keys).union(excluded).subtracting(known).sorted() }
}
