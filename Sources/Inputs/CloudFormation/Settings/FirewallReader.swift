// Reads the `AWS::WAFv2` resources of a stack, and attaches its web ACLs to stages.
import APIModel
import Runtime

/// A file's resources are read only if an association that is not waived leads to them.
final class FirewallReader {
  private(set) var result: StackFirewall = StackFirewall()
  private let stack: Stack
  /// By `WebACLBundle.key` of the ARN that the template gives them.
  private var declared: [String: Resource] = [:]
  /// By logical id. Without a value, the doubts say why.
  private var known: [String: (value: WAFResource?, doubts: [String])] = [:]

  private var expansion: Expansion { stack.expansion }

  init(_ stack: Stack) {
    self.stack = stack
    let all: [Resource] = stack.allResources.filter { StackFirewall.kind(ofType: $0.type) != nil && !$0.existence.isFalse && !$0.isBound }
    for kind in WAFResource.Kind.allCases {
      for resource in all where StackFirewall.kind(ofType: resource.type) == kind {
        let own: String? = kind == .logging ? resource["ResourceArn"].text : StackFirewall.arn(of: resource)?.text
        guard let arn = expansion[given: resource.id + ".Arn"] ?? own else { continue }
        if let other = declared.updateValue(resource, forKey: WebACLBundle.key(kind, arn)) {
          resource.flaws.append(resource.mistake("\(Shown.text(other.id)) has the same \(kind == .logging ? "ResourceArn" : "Name")"))
        }
        guard expansion.inputs.isUploaded else { continue }
        let (value, doubts): (WAFResource?, [String]) = read(resource, kind)
        expansion.demand(doubts)
        if let value { result.resources.append((resource.id, value)) }
      }
    }
  }

  /// - Parameter drafts: the stack's APIs that the association may concern.
  /// - Returns: why their routes cannot be served.
  func attach(_ association: Resource, to drafts: [APIDraft]) -> [String] {
    guard drafts.isEmpty, !expansion.inputs.isUploaded else { return associate(association, with: drafts) }
    // The target is a stage of another stack, or a resource that is not served here, such as a load balancer.
    let target: Node = association["ResourceArn"]
    guard target.text?.contains(":apigateway:") == true, expansion[given: association.id] != "ignore" else { return [] }
    association.isUsed = true
    guard target.unresolved.isEmpty else { return target.unresolved }
    let doubts: [String] = associate(association, with: [])
    if !doubts.isEmpty { result.failsOtherStack = true }
    return doubts
  }

  private func associate(_ association: Resource, with drafts: [APIDraft]) -> [String] {
    let isUploaded: Bool = expansion.inputs.isUploaded
    let target: (api: String, stage: String)? = association["ResourceArn"].knownText.flatMap(WAFARN.stage)
    let isEnforced: Bool =
      association.type == StackFirewall.associationType && expansion[given: association.id] != "ignore" && !association.isBound
    if drafts.isEmpty, isUploaded, !isEnforced { return [] }
    association.isUsed = true
    guard isEnforced else { return unenforced(association, "which is not enforced here") }
    guard let target, drafts.allSatisfy({ $0.id == target.api && (isUploaded || $0.stages.contains { $0.name == target.stage }) }) else {
      return unenforced(association, "but its ResourceArn is not a known stage")
    }
    guard association.doubts.isEmpty else { return waivable(association, association.doubts) }
    let given: Node = association["WebACLArn"]
    guard let arn = given.knownText else {
      return given.unresolved.isEmpty ? unenforced(association, "but has no WebACLArn") : waivable(association, given.unresolved)
    }
    if let other = result.associations.first(where: { ($0.apiID, $0.stage) == target }) {
      return [association.mistake("a stage has one web ACL, and \(Shown.text(other.logicalID)) attaches another; remove one association")]
    }
    let (text, doubts): (String?, [String]) = isUploaded ? (arn, []) : bundle(arn, for: association)
    guard let text else { return doubts }
    let entry: StackFirewall.Association = .init(logicalID: association.id, apiID: target.api, stage: target.stage, webACL: text)
    let isForeign: Bool = !isUploaded && drafts.allSatisfy { $0.shared != nil }
    if isForeign { result.foreignAssociations.append(entry) } else { result.associations.append(entry) }
    return doubts
  }

  private func waivable(_ association: Resource, _ doubts: [String]) -> [String] {
    result.waivers.append(association.id)
    return doubts
  }

  private func unenforced(_ association: Resource, at origin: Origin? = nil, _ reason: String) -> [String] {
    let message: String = "\(Shown.text(association.id)) attaches a web ACL, \(reason)"
    return waivable(association, expansion.unenforced(association.id, at: origin ?? association.origin, message))
  }

  private func bundle(_ arn: String, for association: Resource) -> (text: String?, doubts: [String]) {
    var doubts: [String] = []
    func lookup(_ kind: WAFResource.Kind, _ reference: String) -> WAFResource? {
      guard let resource = declared[WebACLBundle.key(kind, kind == .logging ? arn : reference)] else {
        return expansion.inputs.configuredWAFResource(kind, reference)
      }
      doubts += read(resource, kind).doubts
      if !properties(of: resource).unresolved.isEmpty { result.waivers.append(association.id) }
      return read(resource, kind).value
    }
    let owner: Resource = declared[WebACLBundle.key(.webACL, arn)] ?? association
    do throws(WAFError) {
      guard let acl = lookup(.webACL, arn) else { throw WAFError(path: [], reason: "it is neither in the template nor in `waf.web_acls`") }
      var bundle: WebACLBundle = try WebACLBundle(acl, lookup: lookup)
      let review: WebACLReview = expansion.inputs.reviewWebACL(bundle)
      if let error = review.error { throw error }
      let missing: [String] = review.missingWaivers.filter { expansion[given: $0] != "ignore" }
      guard missing.isEmpty else { return (nil, doubts + [refusal(of: owner, needing: missing)]) }
      for warning in review.warnings { owner.warn(warning) }
      bundle.waived = review.waivers
      return (bundle.text, doubts)
    } catch {
      guard doubts.isEmpty else { return (nil, doubts) }
      return (nil, unenforced(association, at: node(at: error.path, in: owner).origin, "which cannot be enforced (\(error))"))
    }
  }

  private func refusal(of acl: Resource, needing names: [String]) -> String {
    result.waivers += names
    let (list, line): (String, String) = (names.joined(separator: ", "), names.map { "\($0): ignore" }.joined(separator: ", "))
    return expansion.cause(
      acl.id + ".Rules", .unsupported, at: acl["Rules"].origin ?? acl.origin,
      "the web ACL \(Shown.text(acl.id)) uses \(list), which this gateway cannot enforce, so its routes are not served; to serve them "
        + "with its other rules, add `values: { \(line) }` to the stack, or `waf: { waive: [\(list)] }` to the configuration")
  }

  private func properties(of resource: Resource) -> Node {
    var all: Node = Node(members: resource.properties.members.map { ($0.name, resource[$0.name]) }, at: resource.origin)
    if !expansion.inputs.isUploaded || all["Scope"].text == "REGIONAL" { all["Scope"] = .null }
    all["Tags"] = .null
    // A file creates no log group, so its ARN is unknown.
    guard !expansion.inputs.isUploaded, let name = all["LogDestinationConfigs"].unresolved.first else { return all }
    let group: String? = stack.allResources.first { $0.id + ".Arn" == name }?["LogGroupName"].knownText
    all["LogDestinationConfigs"] = [Node("arn:aws:logs:::log-group:" + (group ?? "aws-waf-logs-" + expansion.inputs.stackName))]
    return all
  }

  private func node(at path: [String], in resource: Resource) -> Node {
    path.reduce(properties(of: resource)) { node, step in
      (node.isList ? Int(step).flatMap { node.items.dropFirst(max($0, 0)).first } ?? .null : node[step]).or(node)
    }
  }

  private func read(_ resource: Resource, _ kind: WAFResource.Kind) -> (value: WAFResource?, doubts: [String]) {
    if let entry = known[resource.id] { return entry }
    resource.isUsed = true
    let given: Node = properties(of: resource)
    var entry: (value: WAFResource?, doubts: [String]) = (nil, resource.doubts + given.unresolved)
    do throws(WAFError) {
      guard given["Scope"].isNull else { throw WAFError(path: ["Scope"], reason: "must be REGIONAL") }
      if entry.doubts.isEmpty {
        entry.value = try WAFResource(kind, given.json, spelling: .template, identity: StackFirewall.arn(of: resource))
      }
      if let value = entry.value { try expansion.inputs.checkWAFPatterns(value) }
    } catch { entry = (nil, [resource.mistake(at: node(at: error.path, in: resource), error.description)]) }
    for warning in entry.value?.warnings ?? [] { resource.warn(warning) }
    known[resource.id] = entry
    return entry
  }
}
