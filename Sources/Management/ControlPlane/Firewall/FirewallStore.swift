// Finds WAF resources of all origins for one call, and checks a change against the others. The WAF API and stacks share it.
import APIModel
import Catalog
import Runtime
import WAF

struct FirewallStore {
  /// Of each kind.
  private static let countMax: Int = 1_000

  let call: ControlCall
  let host: any FirewallHost
  /// The call's store, or a transaction of it.
  let records: any RecordReader

  func within(_ transaction: RecordTransaction) -> FirewallStore { FirewallStore(call: call, host: host, records: transaction) }

  // MARK: Finding

  /// The resources of configuration files and their stacks that the deployer may see.
  private func configured(_ kind: WAFResource.Kind) -> [CatalogEntry<WAFResource>] {
    host.catalog.read(\.firewall).unordered.filter {
      $0.origin.isConfigured && $0.value.kind == kind && call.deployer.isInScope($0.value.name)
    }
  }

  private func view(of resource: WAFResource) -> FirewallRecord {
    var record: FirewallRecord = FirewallRecord(definition: FirewallRecord.masked(resource.json))
    record.lockToken = WAFARN(resource.arn)?.id ?? ""
    return record
  }

  /// The records that a page of a listing can have.
  func listed(_ kind: WAFResource.Kind, _ window: PageWindow) throws -> [FirewallRecord] {
    let stored: [FirewallRecord] = try call.store.records(in: FirewallRecord.key(kind, ""), window).map(FirewallRecord.init(json:))
    return call.listsConfigured ? stored + configured(kind).map { view(of: $0.value) } : stored
  }

  func stored(_ kind: WAFResource.Kind, _ arn: WAFARN) throws -> FirewallRecord? {
    try records.read(FirewallRecord.key(kind, arn.name)).map(FirewallRecord.init(json:)).flatMap { WAFARN($0.arn)?.id == arn.id ? $0 : nil }
  }

  func find(_ kind: WAFResource.Kind, _ arn: WAFARN, toChange: Bool = false) throws -> FirewallRecord {
    if let record = try stored(kind, arn) { return record }
    let subject: String = "The \(kind.rawValue) \(Shown.text(arn.name))"
    guard let entry = configured(kind).first(where: { $0.value.arn == arn.text }) else {
      throw ControlError.waf("NonexistentItem", "\(subject) with the id \(Shown.text(arn.id)) does not exist.")
    }
    if toChange { throw ControlError.waf("InvalidOperation", entry.origin.readOnlyMessage(subject) + call.listingAdvice) }
    return view(of: entry.value)
  }

  func arn(_ text: String, of kind: WAFResource.Kind? = .webACL) throws -> WAFARN {
    guard let arn = WAFARN(text), kind ?? arn.kind == arn.kind else {
      throw ControlError.waf("InvalidParameter", "\(Shown.text(text)) is not the ARN of a \(kind?.rawValue ?? "WAF resource").")
    }
    return arn
  }

  // MARK: Checking

  /// - Parameter changed: replaces the stored resource with its ARN.
  func bundle(_ acl: WAFResource, with changed: WAFResource? = nil) throws -> WebACLBundle {
    var failure: (any Error)?
    do {
      return try WebACLBundle(acl) { kind, reference in
        guard kind != .logging, let arn = WAFARN(reference) else { return nil }
        if changed?.arn == reference { return changed }
        do {
          if let own = try FirewallRecord.resource(FirewallRecord.key(kind, arn.name), in: records), own.arn == reference { return own }
        } catch { failure = error }
        return configured(kind).first { $0.value.arn == reference }?.value
      }
    } catch { throw failure ?? ControlError.waf("NonexistentItem", error.description) }
  }

  /// A web ACL that has only the rules of `owner`.
  func trialACL(of owner: JSONValue) throws -> WAFResource {
    let visibility: JSONValue = ["SampledRequestsEnabled": false, "CloudWatchMetricsEnabled": false, "MetricName": "trial"]
    let given: JSONValue = owner.picking(["Rules", "CustomResponseBodies"]).merging([
      "DefaultAction": ["Allow": [:]], "VisibilityConfig": visibility,
    ])
    return try WAFResource(.webACL, given, spelling: .api, identity: WAFARN.trial)
  }

  /// Refuses a resource that this node could not enforce.
  /// - Returns: its record, and what is accepted without effect.
  func checked(_ resource: WAFResource, replacing old: FirewallRecord?) throws -> (record: FirewallRecord, warnings: [String]) {
    var (record, warnings): (FirewallRecord, [String]) = (FirewallRecord(definition: resource.json), resource.warnings)
    record.tags = old?.tags ?? []
    if old == nil, call.store.count(prefix: FirewallRecord.key(resource.kind, "")) >= FirewallStore.countMax {
      throw ControlError.waf("LimitsExceeded", "There can be at most \(FirewallStore.countMax) resources of one kind.")
    }
    switch resource.content {
    case .ipSet, .patternSet: try resource.checkPatterns()
    case .webACL, .ruleGroup:
      let bundle: WebACLBundle = try bundle(resource.kind == .webACL ? resource : trialACL(of: resource.json))
      let review: WebACLReview = try host.review(bundle)
      if let refusal = review.refusal { throw refusal }
      (record.capacity, warnings) = (bundle.capacity, warnings + review.warnings)
    case .logging(let settings):
      let acl: FirewallRecord = try find(.webACL, arn(resource.arn), toChange: true)
      record.definition[text: "ResourceArn"] = acl.arn
      if let refusal = call.store.recordGuard?.refusal(ofLogGroup: settings.group) { throw refusal }
    }
    return (record, warnings)
  }

  /// A change to a rule group can break the web ACLs that override its rules.
  func checkUsers(of group: WAFResource) throws {
    let whole: FirewallStore = FirewallStore(call: call, host: host, records: call.store.unguarded)
    for acl in try users(of: group.arn, among: [.webACL]) {
      guard let error = try host.review(whole.bundle(acl, with: group)).error else { continue }
      throw ControlError.waf("InvalidParameter", "A web ACL that uses the rule group could no longer be enforced: \(error.reason)")
    }
  }

  /// Includes the keys outside the deployer's scope. In a transaction, the listing makes any change under the prefix a conflict.
  private func everyKey(_ prefix: String) -> [String] {
    Set(records.keys(prefix: prefix) + call.store.unguarded.keys(prefix: prefix)).sorted()
  }

  private func users(of arn: String, among kinds: [WAFResource.Kind]) throws -> [WAFResource] {
    try kinds.flatMap { everyKey(FirewallRecord.key($0, "")) }.compactMap { try FirewallRecord.resource($0, in: call.store.unguarded) }
      .filter { $0.references.contains { $0.arn == arn } }
  }

  // MARK: Changing

  /// Deletes a resource that nothing uses, and with a web ACL its logging configuration.
  func delete(_ key: String, lockToken: String? = nil) throws {
    try call.change(key) { transaction in
      guard let kind = FirewallRecord.kind(ofKey: key), let record = try transaction.read(key).map(FirewallRecord.init(json:)) else {
        return
      }
      if let lockToken { try FirewallStore.require(lockToken, of: record) }
      if kind != .logging, try within(transaction).isUsed(record.arn, kind) {
        let user: String = kind == .webACL ? "a stage" : "a web ACL or rule group"
        throw ControlError.waf("AssociatedItem", "The \(kind.rawValue) \(record.name) is still used by \(user).")
      }
      transaction.delete(key)
      if kind == .webACL { transaction.delete(FirewallRecord.key(.logging, record.name)) }
    }
  }

  private func isUsed(_ arn: String, _ kind: WAFResource.Kind) throws -> Bool {
    guard kind == .webACL else { return try !users(of: arn, among: [.ruleGroup, .webACL]).isEmpty }
    return try host.configuredStages.contains { $0.webACL == arn }
      || everyKey(RecordKey.stages).contains { try call.store.unguarded.read($0, as: StageRecord.self)?.webACL == arn }
  }

  static func require(_ lockToken: String, of record: FirewallRecord) throws {
    guard lockToken != record.lockToken else { return }
    throw ControlError.waf("OptimisticLock", "The resource has changed since you read it. Get it again, and use its new LockToken.")
  }

  /// Sets or, with nil, removes the web ACL of a stored stage.
  /// - Parameter expected: leaves a stage alone that is missing or has another web ACL than this.
  func associate(_ acl: String?, withStage key: String, ifItHas expected: String? = nil) throws {
    let api: String = String(key.dropFirst(RecordKey.stages.count).prefix { $0 != "/" })
    if let origin = host.catalog.read({ $0.sites.apis[api]?.origin }), origin.isConfigured {
      throw ControlError.waf("InvalidOperation", origin.readOnlyMessage("The API \(api)") + " Its setting `web_acl` takes an ARN.")
    }
    call.auditedResource = call.auditedResource ?? key
    try call.change(RecordKey.api(api)) { transaction in
      let old: StageRecord? = try transaction.read(key, as: StageRecord.self)
      guard expected == nil || old?.webACL == expected else { return }
      guard var stage = old else { throw ControlError.waf("NonexistentItem", "The \(Shown.text(key)) does not exist.") }
      stage.webACL = try acl.map { try within(transaction).find(.webACL, arn($0)).arn }
      if stage != old { transaction.write(key, stage.json) }
    }
  }
}
