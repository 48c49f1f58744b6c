// A web ACL of AWS WAF, and the rule groups and sets that its rules refer to (AWS WAFV2 API reference, "Data Types").
import Runtime

public struct WebACL: Equatable, Sendable {
  public var name: String
  public var arn: String
  /// Allow or Block.
  public var defaultAction: WAFAction
  /// Sorted by priority.
  public var rules: [WAFRule]
  public var visibility: WAFVisibility
  /// How much of a body the rules inspect.
  public var bodyBytesMax: Int = 16_384
  public var dataProtections: [WAFDataProtection] = []

  public init(name: String, arn: String, defaultAction: WAFAction, rules: [WAFRule], visibility: WAFVisibility) {
    (self.name, self.arn, self.defaultAction, self.rules, self.visibility) = (name, arn, defaultAction, rules, visibility)
  }

  /// The prefix of the labels that its own rules add.
  public var labelNamespace: String { "awswaf:\(account(of: arn)):webacl:\(name):" }
}

public struct WAFRuleGroup: Equatable, Sendable {
  public var name: String
  public var arn: String
  /// Sorted by priority. None refers to a rule group.
  public var rules: [WAFRule]
  public var visibility: WAFVisibility

  public init(name: String, arn: String, rules: [WAFRule], visibility: WAFVisibility) {
    (self.name, self.arn, self.rules, self.visibility) = (name, arn, rules, visibility)
  }

  /// The prefix of the labels that its rules add.
  public var labelNamespace: String { "awswaf:\(account(of: arn)):rulegroup:\(name):" }
}

private func account(of arn: String) -> Substring {
  arn.split(separator: ":", omittingEmptySubsequences: false).dropFirst(4).first ?? "000000000000"
}

/// A web ACL with everything that its rules refer to. The keys are the references as the statements spell them.
public struct ResolvedWebACL: Equatable, Sendable {
  public var acl: WebACL
  public var ruleGroups: [String: WAFRuleGroup] = [:]
  public var ipSets: [String: [AddressRange]] = [:]
  public var patternSets: [String: [String]] = [:]

  public init(_ acl: WebACL) { self.acl = acl }
}

/// An error in a web ACL, a rule group or a set.
public struct WAFError: Error, Equatable, Sendable, CustomStringConvertible {
  /// Member names and list indices from the resource's root, such as `Rules`, `2`, `Statement`.
  public var path: [String]
  public var reason: String

  public init(path: [String], reason: String) { (self.path, self.reason) = (path, reason) }

  /// For example `Rules[2].Statement`.
  public var location: String {
    path.map { Shown.text($0) }.reduce("") { Int($1) != nil ? "\($0)[\($1)]" : $0.isEmpty ? $1 : "\($0).\($1)" }
  }

  public var description: String { path.isEmpty ? reason : "\(location): \(reason)" }
}
