// Reads the section `waf` with the files that it names, and checks every `web_acl` against it.
import APIModel
import Runtime
import WAF

struct FirewallSection {
  private static let keys: [(name: String, kind: WAFResource.Kind)] = [
    ("ip_sets", .ipSet), ("pattern_sets", .patternSet), ("rule_groups", .ruleGroup), ("logging", .logging), ("web_acls", .webACL),
  ]
  private static let listBytesMax: Int = 32 << 20

  private let root: ConfigurationSection
  private(set) var settings: FirewallSettings = FirewallSettings()
  /// False after an error or a skipped file, when a missing set or database would only repeat the cause.
  private var isComplete: Bool = true

  init(_ root: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    self.root = root
    checkAttachments(&checker)
    guard let section = root.section("waf") else { return }
    readShared(section, &checker)
    for (key, kind) in FirewallSection.keys {
      for member in section[key]?.map ?? [] {
        let source: FirewallDocument? = FirewallDocument(member.value, kind, &checker)
        do throws(WAFError) {
          if let source { try add(kind, named: member.key, source, &checker) } else { isComplete = false }
        } catch {
          source?.report(error, &checker)
          isComplete = isComplete && kind == .webACL
        }
      }
    }
  }

  private mutating func add(
    _ kind: WAFResource.Kind, named name: String, _ source: FirewallDocument, _ checker: inout ConfigurationChecker
  ) throws(WAFError) {
    let scope: ConfigurationSection? = root.section("execute_api")
    let arn: WAFARN = WAFARN(
      kind == .logging ? .webACL : kind, name: name, id: FunctionTrigger.id(name: name, scope: "file"), region: scope?.text("region") ?? "",
      account: scope?.text("account") ?? "")
    let defaults: JSONValue = kind == .logging ? ["LogDestinationConfigs": [.string("arn:aws:logs:::log-group:aws-waf-logs-\(name)")]] : [:]
    let resource: WAFResource = try WAFResource(kind, source.json(over: defaults), spelling: source.spelling, identity: arn)
    try resource.checkPatterns()
    settings.resources[WebACLBundle.key(kind, name)] = resource
    var warnings: [String] = resource.warnings + source.warnings
    if kind == .webACL, isComplete {
      var bundle: WebACLBundle = try WebACLBundle(resource, lookup: settings.resource)
      let review: WebACLReview = settings.shared.environment.review(bundle)
      if let refusal = review.refusal { throw refusal }
      (bundle.waived, warnings) = (review.waivers, warnings + review.warnings)
      settings.bundles[name] = bundle.text
    }
    for warning in warnings { checker.warn(source.value.mark, source.value.path, warning) }
  }

  private mutating func readShared(_ section: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    settings.log = section.text("log").flatMap { $0 == "off" ? nil : $0 }
    settings.shared.waived = Set(section.texts("waive"))
    if let flag = section["count_only"], flag.flag == true {
      settings.shared.countsOnly = true
      checker.warn(flag.mark, flag.path, "web ACLs block no request on this node")
    }
    for key in ["country_database", "asn_database"] {
      guard let value = section[key] else { continue }
      if let path = value.text, checker.mayRead(path) {
        do { settings.shared.databases[key] = FirewallSettings.Database(content: try GeoDatabase(path: path)) } catch {
          checker.fault(value.mark, value.path, "\(error)")
        }
      }
      isComplete = isComplete && settings.shared.databases[key] != nil
    }
    for member in section["lists"]?.map ?? [] {
      guard let list = member.value.section else { continue }
      if list["addresses"] == nil, list.texts("user_agents").isEmpty {
        checker.fault(list.mark, list.path, "needs `addresses` or `user_agents`")
      }
      for item in list["user_agents"]?.list ?? [] {
        if let reason = item.text.flatMap(WebACLProgram.patternError) { checker.fault(item.mark, item.path, reason) }
      }
      settings.shared.lists[member.key] = OperatorList(
        addresses: list["addresses"].map { FirewallSection.addresses(in: $0, &checker) } ?? [], userAgents: list.texts("user_agents"))
    }
  }

  private static func addresses(in value: CheckedValue, _ checker: inout ConfigurationChecker) -> [AddressRange] {
    guard let path = value.text, checker.mayRead(path) else { return [] }
    var ranges: [AddressRange] = []
    do throws(Quantities.Refusal) {
      let bytes: [UInt8] = Array(try NamedFile.read(path, bytesMax: listBytesMax).get().trimmingPrefix("\u{FEFF}".utf8))
      for (index, line) in bytes.split(separator: 0x0A, omittingEmptySubsequences: false).enumerated() {
        for word in line.prefix(while: { $0 != UInt8(ascii: "#") && $0 != UInt8(ascii: ";") }).split(whereSeparator: { $0 <= 0x20 }) {
          guard let range = AddressRange(String(decoding: word, as: UTF8.self)) else {
            throw .init("has an invalid address in line \(index + 1)")
          }
          ranges.append(range)
        }
      }
      if ranges.isEmpty { checker.warn(value.mark, value.path, "`\(Shown.text(path))` has no address, so it blocks nothing") }
    } catch { checker.fault(value.mark, value.path, "`\(Shown.text(path))` \(error.reason)") }
    return ranges
  }

  private func checkAttachments(_ checker: inout ConfigurationChecker) {
    let acls: [CheckedValue.Member] = root.section("waf")?["web_acls"]?.map ?? []
    var (names, used): (Set<String>, Set<String>) = (Set(acls.map(\.key)), [])
    func require(_ name: String, _ mark: YAMLMark, _ path: String) {
      guard !names.contains(name) else { return }
      checker.fault(
        mark, path, "`\(Shown.text(name))` is not in `waf.web_acls`", suggestion: NearMiss.nearest(to: name, among: acls.map(\.key)))
    }
    for member in root.section("waf")?["logging"]?.map ?? [] { require(member.key, member.mark, member.value.path) }
    names.insert("none")
    let hasDeployers: Bool = root.section("admin")?.texts("deployers").isEmpty == false
    root.replacingWebACLs { value in
      used.insert(value.text ?? "")
      if WAFARN(value.text ?? "")?.kind != .webACL { require(value.text ?? "", value.mark, value.path) }
      return nil
    }
    for acl in acls {
      if acl.key == "none" { checker.fault(acl.mark, acl.value.path, "`none` stands for no web ACL; choose another name") }
      // Templates and deployers can attach it too.
      guard !used.contains(acl.key), !hasDeployers, root.sections("stacks").isEmpty else { continue }
      checker.warn(acl.mark, acl.value.path, "protects nothing; add `web_acl: \(acl.key)` to an API, a stage or a route")
    }
  }
}
