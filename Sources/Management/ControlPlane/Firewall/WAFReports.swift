// The calls of the WAF API that only report: capacity, managed rule groups, sampled requests and limited addresses.
import APIModel
import Runtime
import WAF

struct WAFReports {
  private static let version: JSONValue = "Version_1.0"

  let store: FirewallStore
  let body: JSONValue

  private var call: ControlCall { store.call }

  func run() throws -> JSONValue {
    switch call.operation {
    case "CheckCapacity":
      // The call has no response bodies for actions to refer to.
      let rules: [JSONValue] = body[at: "Rules"].elements.map {
        $0["Action"]?["Block"] == nil ? $0 : $0.merging(["Action": ["Block": [:]]])
      }
      return ["Capacity": JSONValue(try store.bundle(store.trialACL(of: ["Rules": .array(rules)])).capacity)]
    case "ListAvailableManagedRuleGroups":
      let groups: [JSONValue] = ManagedGroups.all.map {
        [
          "VendorName": "AWS", "Name": .string($0.name), "VersioningSupported": false,
          "Description": "Approximates AWS's group of this name.",
        ]
      }
      return try WAFService.page(groups, as: "ManagedRuleGroups", by: "Name", body)
    case "ListAvailableManagedRuleGroupVersions":
      return ["Versions": [["Name": try managedGroup()[at: "VersionName"]]], "CurrentDefaultVersion": WAFReports.version]
    case "DescribeManagedRuleGroup": return try managedGroup()
    case "GetSampledRequests": return try sampledRequests()
    case "GetRateBasedStatementManagedKeys": return try limitedAddresses()
    case _: throw WAFService.unsupported(call)
    }
  }

  private func managedGroup() throws -> JSONValue {
    guard body[text: "VendorName"] == "AWS", let group = ManagedGroups.all.first(where: { $0.name == body[text: "Name"] }) else {
      throw ControlError.waf("NonexistentItem", "The managed rule group \(body.string("Name")) is not provided here.")
    }
    let rules: [JSONValue] = group.rules.map { ["Name": .string($0.name), "Action": ["Block": [:]]] }
    let labels: [JSONValue] = group.rules.map { ["Name": .string($0.label)] }
    return [
      "VersionName": WAFReports.version, "Capacity": JSONValue(group.capacity), "LabelNamespace": .string(group.labelNamespace),
      "Rules": .array(rules), "AvailableLabels": .array(labels), "ConsumedLabels": [],
    ]
  }

  /// Samples hold clients' data, as logs do.
  private func observed(_ member: String, of arn: WAFARN, metric: String?) throws -> [JSONValue] {
    if call.deployer.isReadOnly { throw call.deployer.refusal("is read-only, and cannot see clients' requests.") }
    let acl: FirewallRecord = try store.find(.webACL, arn)
    if try store.stored(.webACL, arn) == nil, !call.deployer.allows(GrantUse(.apis, "*")) {
      throw call.deployer.refusal(to: "see the requests of a web ACL of the configuration", needs: [GrantUse(.apis, "*")])
    }
    return store.host.samples(of: acl.arn, metric: metric).flatMap { $0[at: member].elements }
  }

  private func sampledRequests() throws -> JSONValue {
    let window: JSONValue = body[at: "TimeWindow"]
    let (start, end): (Double, Double) = (window["StartTime"]?.doubleValue ?? 0, window["EndTime"]?.doubleValue ?? 0)
    guard start <= end else { throw WAFError(path: ["TimeWindow"], reason: "ends before it starts") }
    func time(_ sample: JSONValue) -> Double { sample["Timestamp"]?.doubleValue ?? 0 }
    // Clients round times down to whole seconds.
    let samples: [JSONValue] = try observed("samples", of: store.arn(body.string("WebAclArn")), metric: body[text: "RuleMetricName"])
      .map { $0[at: "sample"] }.filter { (start..<end + 1).contains(time($0)) }.sorted { time($0) > time($1) }
    return [
      "SampledRequests": .array(Array(samples.prefix(body.integer("MaxItems") ?? 0))), "TimeWindow": window,
      "PopulationSize": JSONValue(samples.reduce(0) { $0 + ($1.integer("Weight") ?? 1) }),
    ]
  }

  private func limitedAddresses() throws -> JSONValue {
    let arn: WAFARN = WAFARN(
      .webACL, name: body.string("WebACLName"), id: body.string("WebACLId"), region: call.scope.region, account: call.scope.account)
    func statement(_ name: String, in owner: FirewallRecord) -> JSONValue {
      owner.definition[at: "Rules"].elements.first { $0[text: "Name"] == name }?["Statement"] ?? JSONValue.null
    }
    var (owner, path): (FirewallRecord, String) = (try store.find(.webACL, arn), body.string("RuleName"))
    if let outer = body[text: "RuleGroupRuleName"] {
      let reference: String = statement(outer, in: owner)[at: "RuleGroupReferenceStatement"].string("ARN")
      guard let group = WAFARN(reference) else { throw ControlError.waf("NonexistentItem", "No rule \(outer) refers to a rule group.") }
      (owner, path) = (try store.find(.ruleGroup, group), "\(outer)/\(path)")
    }
    guard let type = statement(body.string("RuleName"), in: owner)[at: "RateBasedStatement"][text: "AggregateKeyType"] else {
      throw ControlError.waf("NonexistentItem", "There is no rate-based rule \(path).")
    }
    guard type.hasSuffix("IP") else { throw ControlError.waf("UnsupportedAggregateKeyType", "The rule \(path) does not count by address.") }
    let limited: [JSONValue] = try observed("limited", of: arn, metric: nil).filter { $0[text: "rule"] == path }
    let ranges: Set<AddressRange> = Set(limited.compactMap { AddressRange($0.string("address")) })
    func keys(_ version: String) -> JSONValue {
      let own: [String] = ranges.filter { $0.first.isIPv4 == (version == "IPV4") }.map(\.description)
      return ["IPAddressVersion": .string(version), "Addresses": JSONValue(strings: own.sorted())]
    }
    return ["ManagedKeysIPV4": keys("IPV4"), "ManagedKeysIPV6": keys("IPV6")]
  }
}
