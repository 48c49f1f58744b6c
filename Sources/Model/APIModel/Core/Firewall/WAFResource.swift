// A checked resource of AWS WAF. The configuration, templates, the management API and stored revisions are all read through this type.
import Runtime

public struct WAFResource: Equatable, Sendable {
  /// The raw values are AWS's names. A kind refers only to earlier ones.
  public enum Kind: String, CaseIterable, Sendable {
    case ipSet = "IPSet"
    case patternSet = "RegexPatternSet"
    case ruleGroup = "RuleGroup"
    case webACL = "WebACL"
    case logging = "LoggingConfiguration"
  }

  public enum Content: Equatable, Sendable {
    case ipSet([AddressRange])
    case patternSet([String])
    case ruleGroup(WAFRuleGroup)
    case webACL(WebACL)
    case logging(WAFLogging)
  }

  public struct Reference: Equatable, Sendable {
    public let kind: Kind
    /// In a configuration, it can also be a name.
    public let arn: String
    public let path: [String]
  }

  public struct Pattern: Equatable, Sendable {
    public let text: String
    public let path: [String]
  }

  /// The longest list in a resource, by its member.
  private static let limits: [String: Int] = ["Addresses": 10_000, "RegularExpressionList": 100, "Rules": WAFCapacity.limit]
  private static let idleMembers: [String] = [
    "CaptchaConfig", "ChallengeConfig", "TokenDomains", "OnSourceDDoSProtectionConfig", "MonetizationConfig", "AnalyticsConfig",
  ]

  public let kind: Kind
  /// As AWS's Get call returns it.
  public let json: JSONValue
  public let content: Content
  public let references: [Reference]
  /// Its regular expressions, whose syntax the module WAF checks.
  public let patterns: [Pattern]

  /// A logging configuration has the ARN of its web ACL.
  public var arn: String { json[text: "ARN"] ?? json[text: "ResourceArn"] ?? "" }
  public var name: String { json[text: "Name"] ?? WAFARN(arn)?.name ?? "" }
  public var warnings: [String] {
    let elsewhere: [String] = json[at: "LogDestinationConfigs"].strings.filter { !$0.contains(":log-group:") }
    return json.picking(WAFResource.idleMembers).members.map { "\($0.name) has no effect here" }
      + elsewhere.map { "records are not sent to \(Shown.text($0)), but to the log group of the same name" }
  }

  /// - Parameter identity: replaces the name, id and ARN in `written`.
  public init(_ kind: Kind, _ written: JSONValue, spelling: WAFSchema, identity: WAFARN? = nil) throws(WAFError) {
    guard written.objectValue != nil else { throw WAFError(path: [], reason: "must be a map") }
    for (member, limit) in WAFResource.limits where written[at: member].elements.count > limit {
      throw WAFError(path: [member], reason: "must have at most \(limit) items")
    }
    let given: JSONValue = written.omitting(["Scope", "Tags", "LockToken"]).merging(identity?.members(of: kind) ?? JSONValue.null)
    do throws(WAFError) {
      let node: WAFNode = WAFNode(json: try spelling.normalized(given, as: kind.rawValue))
      var reader: WAFRuleReader = WAFRuleReader(node)
      let listed: [Pattern] = node["RegularExpressionList"].items.map { Pattern(text: $0["RegexString"].text, path: $0.path) }
      if let empty = listed.first(where: \.text.isEmpty) { throw WAFError(path: empty.path, reason: "needs RegexString") }
      switch kind {
      case .ipSet: content = .ipSet(try WAFResource.addresses(node))
      case .patternSet: content = .patternSet(listed.map(\.text))
      case .ruleGroup: content = .ruleGroup(try WAFResource.ruleGroup(node, &reader))
      case .webACL: content = .webACL(try WAFResource.webACL(node, &reader))
      case .logging: content = .logging(try WAFLogging(node))
      }
      (self.kind, json, references, patterns) = (kind, node.json, reader.references, listed + reader.patterns)
    } catch { throw error.naming(ruleIn: written) }
  }

  private static func addresses(_ set: WAFNode) throws(WAFError) -> [AddressRange] {
    let version: String? = set["IPAddressVersion"].given?.text
    return try set["Addresses"].items.map { item throws(WAFError) in
      guard let range = AddressRange(item.text), version == nil || item.text.contains("/") else {
        throw item.error("\"\(Shown.text(item.text))\" is not an address range, such as 192.0.2.0/24")
      }
      if let version, range.first.isIPv4 != (version == "IPV4") { throw item.error("\(item.text) is not \(version)") }
      return range
    }
  }

  private static func ruleGroup(_ node: WAFNode, _ reader: inout WAFRuleReader) throws(WAFError) -> WAFRuleGroup {
    let rules: [WAFRule] = try reader.rules(allowsGroups: false)
    let used: Int = WAFCapacity.units(of: rules) { _ in 0 }
    guard used <= node["Capacity"].integer, node["Capacity"].integer <= WAFCapacity.limit else {
      throw node["Capacity"].error("must cover the \(used) units that the rules need, and be at most \(WAFCapacity.limit)")
    }
    return WAFRuleGroup(name: node["Name"].text, arn: node["ARN"].text, rules: rules, visibility: WAFRuleReader.visibility(of: node))
  }

  private static func webACL(_ node: WAFNode, _ reader: inout WAFRuleReader) throws(WAFError) -> WebACL {
    if let groups = node["PreProcessFirewallManagerRuleGroups"].given ?? node["PostProcessFirewallManagerRuleGroups"].given {
      throw groups.error("Firewall Manager is not provided here; move these rule groups to Rules")
    }
    var acl: WebACL = WebACL(
      name: node["Name"].text, arn: node["ARN"].text, defaultAction: try reader.action(node["DefaultAction"]),
      rules: try reader.rules(allowsGroups: true), visibility: WAFRuleReader.visibility(of: node))
    let limit: WAFNode = node["AssociationConfig"]["RequestBody"]["API_GATEWAY"]["DefaultSizeInspectionLimit"]
    if let kilobytes = Int(limit.text.dropFirst("KB_".count)) { acl.bodyBytesMax = kilobytes << 10 }
    acl.dataProtections = try node["DataProtectionConfig"]["DataProtections"].items.map { item throws(WAFError) in
      WAFDataProtection(
        field: try item["Field"]["FieldType"].word(), keys: item["Field"]["FieldKeys"].json.strings.map { $0.lowercased() },
        hashes: item["Action"].text == "HASH", excludesMatchDetails: item.json.isTrue("ExcludeRuleMatchDetails"),
        excludesRateDetails: item.json.isTrue("ExcludeRateBasedDetails"))
    }
    return acl
  }
}

extension WAFError {
  /// Adds the name of the rule that the path leads into.
  public func naming(ruleIn owner: JSONValue) -> WAFError {
    guard path.count > 1, path[0] == "Rules", let index = Int(path[1]), index >= 0,
      let name = owner[at: "Rules"].elements.dropFirst(index).first?[text: "Name"]
    else { return self }
    return WAFError(path: path, reason: "in the rule \(Shown.text(name)): \(reason)")
  }
}
