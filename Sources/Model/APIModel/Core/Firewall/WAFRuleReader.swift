// Reads the rules of a web ACL or rule group, and checks what AWS's model cannot express: choices, nesting and uniqueness.
import Runtime

struct WAFRuleReader {
  private static let mediaTypes: [String: String] = [
    "TEXT_PLAIN": "text/plain", "TEXT_HTML": "text/html", "APPLICATION_JSON": "application/json",
  ]
  private static let reservedHeaders: Set<String> = ["content-type", "content-length", "transfer-encoding", "connection", "upgrade"]
  private static let groupStatements: Set<String> = ["RuleGroupReferenceStatement", "ManagedRuleGroupStatement"]

  private let owner: WAFNode
  private(set) var references: [WAFResource.Reference] = []
  private(set) var patterns: [WAFResource.Pattern] = []

  init(_ owner: WAFNode) { self.owner = owner }

  static func visibility(of node: WAFNode) -> WAFVisibility {
    let json: JSONValue = node["VisibilityConfig"].json
    return WAFVisibility(
      metricName: json[text: "MetricName"] ?? "", hasMetrics: json.isTrue("CloudWatchMetricsEnabled"),
      samplesRequests: json.isTrue("SampledRequestsEnabled"))
  }

  mutating func rules(allowsGroups: Bool) throws(WAFError) -> [WAFRule] {
    _ = try owner["Rules"].items(distinctIn: "Name")
    var rules: [WAFRule] = []
    for node in try owner["Rules"].items(distinctIn: "Priority") {
      let isGroup: Bool = WAFRuleReader.groupStatements.contains(try node["Statement"].only("statement").name)
      if isGroup && !allowsGroups { throw node["Statement"].error("a rule group cannot refer to a rule group") }
      let (needed, other): (String, String) = isGroup ? ("OverrideAction", "Action") : ("Action", "OverrideAction")
      guard node[other].given == nil, let choice = node[needed].given else {
        throw (node[other].given ?? node).error("a rule \(isGroup ? "with" : "without") a rule group needs \(needed), and no \(other)")
      }
      if isGroup, let labels = node["RuleLabels"].given { throw labels.error("a rule with a rule group cannot add labels") }
      var rule: WAFRule = WAFRule(
        name: node["Name"].text, priority: node["Priority"].integer, statement: try statement(node["Statement"], isNested: false),
        action: try choice.only("action").name == "None" ? nil : try action(choice),
        labels: node["RuleLabels"].items.map { $0["Name"].text })
      if case .rate = rule.statement, rule.action?.kind == .allow { throw choice.error("a rate-based rule cannot Allow") }
      (rule.visibility, rule.index) = (WAFRuleReader.visibility(of: node), rules.count)
      rules.append(rule)
    }
    return rules.sorted { $0.priority < $1.priority }
  }

  func action(_ choice: WAFNode) throws(WAFError) -> WAFAction {
    let node: WAFNode = try choice.only("action")
    guard let kind = WAFAction.Kind(rawValue: node.name) else { throw node.unsupported }
    guard let custom = node["CustomResponse"].given else {
      return WAFAction(kind, insertedHeaders: try headers(node["CustomRequestHandling"]["InsertHeaders"], reserved: []))
    }
    var response: WAFAction.Response = WAFAction.Response(
      status: custom["ResponseCode"].integer, headers: try headers(custom["ResponseHeaders"], reserved: WAFRuleReader.reservedHeaders))
    if let key = custom["CustomResponseBodyKey"].given {
      guard let body = owner["CustomResponseBodies"][key.text].given else { throw key.error("\(key.text) is not in CustomResponseBodies") }
      guard let type = WAFRuleReader.mediaTypes[body["ContentType"].text] else { throw body["ContentType"].unsupported }
      response.body = WAFAction.Body(contentType: type, content: body["Content"].text)
    }
    return WAFAction(kind, response: response)
  }

  private func headers(_ list: WAFNode, reserved: Set<String>) throws(WAFError) -> [WAFAction.Header] {
    guard list.json.elements.count <= 10 else { throw list.error("must have at most 10 items") }
    return try list.items(distinctIn: "Name").map { header throws(WAFError) in
      let (name, value): (WAFNode, WAFNode) = (header["Name"], header["Value"])
      if reserved.contains(name.text.lowercased()) { throw name.error("a rule cannot set \(name.text)") }
      if value.text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) { throw value.error("cannot contain control characters") }
      return WAFAction.Header(name: name.text, value: value.text)
    }
  }

  // MARK: Statements

  private mutating func statement(_ choice: WAFNode, isNested: Bool = true) throws(WAFError) -> WAFStatement {
    let node: WAFNode = try choice.only("statement")
    if isNested, node.name == "RateBasedStatement" || WAFRuleReader.groupStatements.contains(node.name) {
      throw node.error("cannot be nested in another statement")
    }
    let scopeDown: WAFStatement? = node["ScopeDownStatement"].given == nil ? nil : try statement(node["ScopeDownStatement"])
    switch node.name {
    case "AndStatement", "OrStatement":
      var parts: [WAFStatement] = []
      for item in node["Statements"].items { parts.append(try statement(item)) }
      if parts.isEmpty { throw node["Statements"].error("is empty") }
      return node.name == "AndStatement" ? .and(parts) : .or(parts)
    case "NotStatement": return .not(try statement(node["Statement"]))
    case "RateBasedStatement": return .rate(try rate(node), scopeDown: scopeDown)
    case "RuleGroupReferenceStatement": return .ruleGroup(reference: reference(.ruleGroup, node), overrides: try overrides(node))
    case "ManagedRuleGroupStatement":
      let group: WAFStatement.ManagedGroup = WAFStatement.ManagedGroup(
        vendor: node["VendorName"].text, name: node["Name"].text, version: node["Version"].given?.text, overrides: try overrides(node))
      return .managedGroup(group, scopeDown: scopeDown)
    case _: return try match(node)
    }
  }

  private mutating func match(_ node: WAFNode) throws(WAFError) -> WAFStatement {
    switch node.name {
    case "ByteMatchStatement":
      let search: [UInt8] = Base64Text.decode(node["SearchString"].text) ?? []
      return .byteMatch(try WAFInspection(node), search: search, position: try node["PositionalConstraint"].word())
    case "SqliMatchStatement": return .sqlInjection(try WAFInspection(node), isHighSensitivity: node["SensitivityLevel"].text == "HIGH")
    case "XssMatchStatement": return .xss(try WAFInspection(node))
    case "SizeConstraintStatement":
      return .size(try WAFInspection(node), try node["ComparisonOperator"].word(), bytes: node["Size"].integer)
    case "RegexMatchStatement":
      patterns.append(WAFResource.Pattern(text: node["RegexString"].text, path: node["RegexString"].path))
      return .regex(try WAFInspection(node), pattern: node["RegexString"].text)
    case "RegexPatternSetReferenceStatement": return .patternSet(try WAFInspection(node), reference: reference(.patternSet, node))
    case "IPSetReferenceStatement": return .ipSet(reference: reference(.ipSet, node), forwarded: try forwarded(node))
    case "GeoMatchStatement":
      guard let codes = node["CountryCodes"].given else { throw node.error("needs CountryCodes") }
      return .geo(countries: codes.json.strings, forwarded: try forwarded(node))
    case "AsnMatchStatement": return .asn(numbers: node["AsnList"].items.map { UInt32($0.integer) }, forwarded: try forwarded(node))
    case "LabelMatchStatement": return .label(key: node["Key"].text, isNamespace: node["Scope"].text == "NAMESPACE")
    case _: throw node.unsupported
    }
  }

  private mutating func reference(_ kind: WAFResource.Kind, _ node: WAFNode) -> String {
    references.append(WAFResource.Reference(kind: kind, arn: node["ARN"].text, path: node.path))
    return node["ARN"].text
  }

  private func forwarded(_ statement: WAFNode) throws(WAFError) -> WAFStatement.ForwardedIP? {
    guard let node = statement["ForwardedIPConfig"].given ?? statement["IPSetForwardedIPConfig"].given else { return nil }
    return WAFStatement.ForwardedIP(
      header: node["HeaderName"].text.lowercased(), fallbackMatches: node["FallbackBehavior"].text == "MATCH",
      position: try node["Position"].given?.word() ?? .first)
  }

  private func overrides(_ node: WAFNode) throws(WAFError) -> WAFStatement.Overrides {
    var result: WAFStatement.Overrides = WAFStatement.Overrides(excluded: node["ExcludedRules"].items.map { $0["Name"].text })
    for item in try node["RuleActionOverrides"].items(distinctIn: "Name") {
      result.actions[item["Name"].text] = try action(item["ActionToUse"])
    }
    return result
  }

  private func rate(_ node: WAFNode) throws(WAFError) -> WAFStatement.Rate {
    let (window, type): (Int, String) = (node["EvaluationWindowSec"].given?.integer ?? 300, node["AggregateKeyType"].text)
    guard [60, 120, 300, 600].contains(window) else { throw node["EvaluationWindowSec"].error("must be 60, 120, 300 or 600") }
    guard (type == "CUSTOM_KEYS") == (node["CustomKeys"].given != nil) else {
      throw node["AggregateKeyType"].error("must be CUSTOM_KEYS if there are CustomKeys, and only then")
    }
    if type == "CONSTANT", node["ScopeDownStatement"].given == nil {
      throw node.error("needs ScopeDownStatement for the key type CONSTANT")
    }
    let keys: [WAFStatement.RateKey] =
      type == "IP" ? [.ip] : type == "FORWARDED_IP" ? [.forwardedIP] : try node["CustomKeys"].items.map(key)
    if keys.contains(.forwardedIP), node["ForwardedIPConfig"].given == nil { throw node.error("needs ForwardedIPConfig") }
    return WAFStatement.Rate(limit: node["Limit"].integer, windowSeconds: window, keys: keys, forwarded: try forwarded(node))
  }

  private func key(_ choice: WAFNode) throws(WAFError) -> WAFStatement.RateKey {
    let node: WAFNode = try choice.only("key")
    let steps: [WAFTransformation] = try WAFInspection.steps(node["TextTransformations"])
    switch node.name {
    case "IP": return .ip
    case "ForwardedIP": return .forwardedIP
    case "ASN": return .asn
    case "HTTPMethod": return .method
    case "Header": return .header(node["Name"].text.lowercased(), steps)
    case "Cookie": return .cookie(node["Name"].text, steps)
    case "QueryArgument": return .queryArgument(node["Name"].text.lowercased(), steps)
    case "QueryString": return .queryString(steps)
    case "UriPath": return .uriPath(steps)
    case "LabelNamespace": return .labelNamespace(node["Namespace"].text)
    case "JA3Fingerprint": return .ja3(fallbackMatches: node["FallbackBehavior"].text == "MATCH")
    case "JA4Fingerprint": return .ja4(fallbackMatches: node["FallbackBehavior"].text == "MATCH")
    case _: throw node.unsupported
    }
  }
}
