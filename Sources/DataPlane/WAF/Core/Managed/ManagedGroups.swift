// Tidegate's approximations of AWS's managed rule groups. AWS publishes the names, labels and size limits, but not the rules.
import APIModel
import Runtime

indirect enum ManagedCheck: Sendable {
  case signature(Signature, DecodedPart)
  case statement(WAFStatement)
  case clients([AddressRange])
  case all([ManagedCheck])
  case any([ManagedCheck])
  case not(ManagedCheck)

  static func header(_ name: String, matches pattern: String) -> ManagedCheck {
    .statement(.regex(WAFInspection(field: .singleHeader(name)), pattern: "(?i)" + pattern))
  }

  static func size(of field: WAFField, over bytes: Int) -> ManagedCheck {
    .statement(.size(WAFInspection(field: field), .greater, bytes: bytes))
  }
}

public enum ManagedGroups {
  /// Its action is Block.
  public struct Rule: Sendable {
    public let name: String
    /// Fully qualified.
    public let label: String
    let check: ManagedCheck
  }

  public struct Group: Sendable {
    public let name: String
    public let capacity: Int
    public let labelNamespace: String
    public let rules: [Rule]

    fileprivate init(_ name: String, capacity: Int, namespace: String, _ rules: [[Rule]]) {
      (self.name, self.capacity, labelNamespace) = (name, capacity, "awswaf:managed:\(namespace):")
      self.rules = rules.joined().map { Rule(name: $0.name, label: "awswaf:managed:\(namespace):\($0.label)", check: $0.check) }
    }
  }

  /// The end of a rule's label. Its name has the same in upper case.
  private enum Suffix: String {
    case arguments = "QueryArguments"
    case query = "QueryString"
    case path = "URIPath"
    case body = "Body"
    case cookie = "Cookie"
    case header = "Header"

    var part: DecodedPart {
      switch self {
      case .arguments, .query: .query
      case .path: .path
      case .body: .body
      case .cookie: .cookies
      case .header: .headers
      }
    }
  }

  public static let all: [Group] = [common, knownBadInputs, sqlDatabase, adminProtection]

  private static let common: Group = Group(
    "AWSManagedRulesCommonRuleSet", capacity: 700, namespace: "aws:core-rule-set",
    [
      rule("NoUserAgent", .header, .not(.size(of: .singleHeader("user-agent"), over: 0))),
      [Rule(name: "UserAgent_BadBots_HEADER", label: "BadBots_Header", check: .header("user-agent", matches: ManagedPatterns.scanners))],
      rule("SizeRestrictions", .query, .size(of: .queryString, over: 2048)),
      rule("SizeRestrictions_Cookie", .header, .size(of: .singleHeader("cookie"), over: 10_240)),
      rule("SizeRestrictions", .body, .size(of: .body(.inspect), over: 8192)),
      rule("SizeRestrictions", .path, .size(of: .uriPath, over: 1024)),
      rules("EC2MetaDataSSRF", .metadataService, [.body, .cookie, .path, .arguments]),
      rules("GenericLFI", .localFile, [.arguments, .path]),
      rules("GenericLFI", .localFileInBody, [.body]),
      rules("RestrictedExtensions", .restrictedExtension, [.path, .arguments]),
      rules("GenericRFI", .remoteFile, [.arguments, .body, .path]),
      rules("CrossSiteScripting", .xss, [.cookie, .arguments, .body, .path]),
    ])

  private static let knownBadInputs: Group = Group(
    "AWSManagedRulesKnownBadInputsRuleSet", capacity: 200, namespace: "aws:known-bad-inputs",
    [
      rules("JavaDeserializationRCE", .java, [.header, .body, .path, .query]),
      [Rule(name: "Host_localhost_HEADER", label: "Host_Localhost_Header", check: localhost)],
      [Rule(name: "PROPFIND_METHOD", label: "Propfind_Method", check: .statement(propfind))],
      rules("ExploitablePaths", .exploitablePath, [.path]),
      rules("Log4JRCE", .log4j, [.header, .query, .body, .path]),
      rules("ReactJSRCE", .react, [.body]),
    ])

  private static let sqlDatabase: Group = Group(
    "AWSManagedRulesSQLiRuleSet", capacity: 200, namespace: "aws:sql-database",
    [
      rules("SQLi", .sqlInjection, [.arguments]), rules("SQLiExtendedPatterns", .sqlPattern, [.arguments]),
      rules("SQLi", .sqlInjection, [.body]), rules("SQLiExtendedPatterns", .sqlPattern, [.body]),
      rules("SQLi", .sqlInjection, [.cookie, .path]), rules("SQLiExtendedPatterns", .sqlPatternInHeader, [.header]),
      [Rule(name: "SQLiExtendedPatterns_URIPATH", label: "SQLiExtendedPatterns_UriPath", check: .signature(.sqlPattern, .path))],
    ])

  private static let adminProtection: Group = Group(
    "AWSManagedRulesAdminProtectionRuleSet", capacity: 100, namespace: "aws:admin-protection",
    [rules("AdminProtection", .adminPath, [.path])])

  private static let propfind: WAFStatement = .byteMatch(WAFInspection(field: .method), search: Array("PROPFIND".utf8), position: .exactly)

  /// It spares a developer who calls `localhost:3000` on the same machine.
  private static let localhost: ManagedCheck = .all([
    .header("host", matches: #"^localhost\.?(?::|$)"#),
    .not(.all([.clients(["127.0.0.0/8", "::1"].compactMap { AddressRange($0) }), .header("host", matches: ":")])),
  ])

  /// The published rule that an operator's list stands for, by the name of its group.
  private static let listRules: [String: (namespace: String, rule: String, label: String)] = [
    "AWSManagedRulesAmazonIpReputationList": ("aws:amazon-ip-list", "AWSManagedIPReputationList", "AWSManagedIPReputationList"),
    "AWSManagedRulesAnonymousIpList": ("aws:anonymous-ip-list", "AnonymousIPList", "AnonymousIPList"),
    "AWSManagedRulesBotControlRuleSet": ("aws:bot-control", "CategoryMiscellaneous", "bot:category:miscellaneous"),
  ]

  static func group(_ reference: WAFStatement.ManagedGroup, from list: OperatorList) -> Group {
    let names = listRules[reference.name] ?? ("\(reference.vendor.lowercased()):\(reference.name)", "OperatorList", "OperatorList")
    let check: ManagedCheck = .any([.clients(list.addresses)] + list.userAgents.map { .header("user-agent", matches: $0) })
    return Group(reference.name, capacity: 0, namespace: names.namespace, [[Rule(name: names.rule, label: names.label, check: check)]])
  }

  private static func rule(_ stem: String, _ suffix: Suffix, _ check: ManagedCheck) -> [Rule] {
    [Rule(name: "\(stem)_\(suffix.rawValue.uppercased())", label: "\(stem)_\(suffix.rawValue)", check: check)]
  }

  private static func rules(_ stem: String, _ signature: Signature, _ suffixes: [Suffix]) -> [Rule] {
    suffixes.flatMap { rule(stem, $0, .signature(signature, $0.part)) }
  }
}
