// The calls of the WAF API that only report: capacity, managed rule groups, sampled requests and limited addresses.
import APIModel
import Runtime
import WAF

struct WAFReports {
  private struct Query {
    let window: JSONValue
    let start: Double?
    let end: Double?
    let metric: String?
    let webACLName: String
    let webACLID: String
    let rule: String
    let outerRule: String?

    init(json: JSONValue) {
      window = json[at: "TimeWindow"]
      start = json[at: "TimeWindow"][at: "StartTime"].doubleValue
      end = json[at: "TimeWindow"][at: "EndTime"].doubleValue
      metric = json[text: "RuleMetricName"]
      webACLName = json.string("WebACLName")
      webACLID = json.string("WebACLId")
      rule = json.string("RuleName")
      outerRule = json[text: "RuleGroupRuleName"]
    }
  }

  /// A sampled request or a limited address, as a node reports it.
  private struct Observation {
    let sample: JSONValue
    let time: Double?
    let weight: Int?
    let rule: String?
    let address: String

    init(json: JSONValue) {
      sample = json[at: "sample"]
      time = json[at: "sample"][at: "Timestamp"].doubleValue
      weight = json[at: "sample"].integer("Weight")
      rule = json[text: "rule"]
      address = json.string("address")
    }
  }

  private static let version: JSONValue = "Version_1.0"

  let store: FirewallStore
  let body: JSONValue
  let input: WAFInput

  private var call: ControlCall { store.call }

  func run() throws -> JSONValue {
    switch call.operation {
    case "CheckCapacity":
      // The call has no response bodies for actions to refer to.
      let rules: [JSONValue] = input.rules.map {
        !WAFRuleSummary(json: $0).blocks ? $0 : $0.merging(["Action": ["Block": [:]]])
      }
      return ["Capacity": JSONValue(try store.bundle(store.trialACL(of: ["Rules": .array(rules)])).capacity)]
    case "ListAvailableManagedRuleGroups":
      let groups: [JSONValue] = ManagedGroups.all.map {
        [
          "VendorName": "AWS", "Name": .string($0.name), "VersioningSupported": false,
          "Description": "Approximates AWS's group of this name.",
        ]
      }
      return try WAFService.page(groups, as: "ManagedRuleGroups", by: "Name", input)
    case "ListAvailableManagedRuleGroupVersions":
      _ = try managedGroup()
      return ["Versions": [["Name": WAFReports.version]], "CurrentDefaultVersion": WAFReports.version]
    case "DescribeManagedRuleGroup": return try managedGroup()
    case "GetSampledRequests": return try sampledRequests()
    case "GetRateBasedStatementManagedKeys": return try limitedAddresses()
    case _: throw WAFService.unsupported(call)
    }
  }

  private func managedGroup() throws -> JSONValue {
    guard input.vendor == "AWS", let group = ManagedGroups.all.first(where: { $0.name == input.name }) else {
      throw ControlError.waf("NonexistentItem", "The managed rule group \(input.name ?? "") is not provided here.")
    }
    let rules: [JSONValue] = group.rules.map { ["Name": .string($0.name), "Action": ["Block": [:]]] }
    let labels: [JSONValue] = group.rules.map { ["Name": .string($0.label)] }
    return [
      "VersionName": WAFReports.version, "Capacity": JSONValue(group.capacity), "LabelNamespace": .string(group.labelNamespace),
      "Rules": .array(rules), "AvailableLabels": .array(labels), "ConsumedLabels": [],
    ]
  }

  /// Samples hold clients' data, as logs do.
  private func observed(_ member: String, of arn: WAFARN, metric: String?) throws -> [Observation] {
    if call.deployer.isReadOnly { throw call.deployer.refusal("is read-only, and cannot see clients' requests.") }
    let acl: FirewallRecord = try store.find(.webACL, arn)
    if try store.stored(.webACL, arn) == nil, !call.deployer.allows(GrantUse(.apis, "*")) {
      throw call.deployer.refusal(to: "see the requests of a web ACL of the configuration", needs: [GrantUse(.apis, "*")])
    }
    return store.host.samples(of: acl.arn, metric: metric).flatMap { $0[at: member].elements }.map(Observation.init(json:))
  }

  private func sampledRequests() throws -> JSONValue {
    let query: Query = Query(json: body)
    let start: Double = query.start ?? 0
    let end: Double = query.end ?? 0
    guard start <= end else { throw WAFError(path: ["TimeWindow"], reason: "ends before it starts") }
    func time(_ sample: Observation) -> Double { sample.time ?? 0 }
    // Clients round times down to whole seconds.
    let samples: [Observation] = try observed("samples", of: store.arn(input.webACL ?? ""), metric: query.metric).filter {
      (start..<end + 1).contains(time($0))
    }.sorted { time($0) > time($1) }
    return [
      "SampledRequests": .array(samples.prefix(input.limit ?? 0).map(\.sample)), "TimeWindow": query.window,
      "PopulationSize": JSONValue(samples.reduce(0) { $0 + ($1.weight ?? 1) }),
    ]
  }

  private func limitedAddresses() throws -> JSONValue {
    let query: Query = Query(json: body)
    let arn: WAFARN = WAFARN(
      .webACL, name: query.webACLName, id: query.webACLID, region: call.scope.region, account: call.scope.account)
    func rule(_ name: String, in owner: FirewallRecord) -> WAFRuleSummary? { owner.rules.first { $0.name == name } }
    var (owner, path): (FirewallRecord, String) = (try store.find(.webACL, arn), query.rule)
    if let outer = query.outerRule {
      let reference: String = rule(outer, in: owner)?.groupARN ?? ""
      guard let group = WAFARN(reference) else { throw ControlError.waf("NonexistentItem", "No rule \(outer) refers to a rule group.") }
      (owner, path) = (try store.find(.ruleGroup, group), "\(outer)/\(path)")
    }
    guard let type = rule(query.rule, in: owner)?.rateKey else {
      throw ControlError.waf("NonexistentItem", "There is no rate-based rule \(path).")
    }
    guard type.hasSuffix("IP") else { throw ControlError.waf("UnsupportedAggregateKeyType", "The rule \(path) does not count by address.") }
    let limited: [Observation] = try observed("limited", of: arn, metric: nil).filter { $0.rule == path }
    let ranges: Set<AddressRange> = Set(limited.compactMap { AddressRange($0.address) })
    func keys(_ version: String) -> JSONValue {
      let own: [String] = ranges.filter { $0.first.isIPv4 == (version == "IPV4") }.map(\.description)
      return ["IPAddressVersion": .string(version), "Addresses": JSONValue(strings: own.sorted())]
    }
    return ["ManagedKeysIPV4": keys("IPV4"), "ManagedKeysIPV6": keys("IPV6")]
  }
}
