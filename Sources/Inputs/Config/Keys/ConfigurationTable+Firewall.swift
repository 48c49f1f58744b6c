// The configuration keys for the web application firewall.

extension ConfigurationTable {
  static let firewall: SectionTable = SectionTable(
    name: "waf", doc: "The web application firewall (docs/guides/waf.md).",
    keys: [
      .init("web_acls", .map(keys: .name, .document), "{}", secret: true, "Web ACLs in the format of AWS WAF, by name."),
      .init("rule_groups", .map(keys: .name, .document), "{}", secret: true, "Rule groups in the format of AWS WAF, by name."),
      .init("ip_sets", .map(keys: .name, .document), "{}", "IP sets by name: lists of addresses and networks, or in AWS's format."),
      .init("pattern_sets", .map(keys: .name, .document), "{}", secret: true, "Lists of regular expressions, or sets in AWS's format."),
      .init("logging", .map(keys: .name, .document), "{}", "Logging configurations in AWS's format, by the name of their web ACL."),
      .optional("log", .text(.accessLog), "A file, `stdout` or a syslog address for the log records of all web ACLs."),
      .optional("country_database", .text(.path), "A file in MaxMind's format, for rules on countries."),
      .optional("asn_database", .text(.path), "A file in MaxMind's format, for rules on autonomous systems."),
      .init("lists", .map(keys: .name, .section(firewallList)), "{}", "Your own data for reputation and bot groups, by the group's name."),
      .init(
        "waive", .list(.text(.nonEmpty), atLeast: 0), "[]",
        "What web ACLs are served without: managed rule groups that cannot be enforced here, `Captcha`, `Challenge` and `Monetize`."),
      .init("count_only", .flag, "false", "Evaluate and report the rules of all web ACLs on this node, but block nothing."),
    ])

  static let firewallList: SectionTable = SectionTable(
    name: "lists", doc: "What a managed rule group blocks instead of AWS's data.",
    keys: [
      .optional("addresses", .text(.path), "A file with an address or network on each line. `#` and `;` start comments."),
      .init("user_agents", .list(.text(.nonEmpty), atLeast: 0), "[]", "Regular expressions for the `User-Agent` header."),
    ])

  static let firewallKey: KeyEntry = .optional("waf", .section(firewall), "Web ACLs, and the data that their rules need.")

  static let webACLKey: KeyEntry = .optional(
    "web_acl", .text(.nonEmpty), "A name from `waf.web_acls`, the ARN of a web ACL of the management API, or `none`.")
}
