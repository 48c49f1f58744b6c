// Shows the API keys, usage plans and domains of other origins as read-only records. The catalog has no key's value, so none is shown.
import APIModel
import Catalog
import Runtime

/// A scoped deployer sees no such key or plan. Of domains, it sees those in its grant `hosts`, with the mappings to its `apis`.
final class CatalogRecords {
  /// AWS's own ids have no hyphen.
  private static let idPrefix: String = "tg-"
  /// They follow the stored records in listings, so a client that reads only the first page still finds its own.
  private static let created: Int64 = .max

  private let catalog: SharedCatalog
  private let recordGuard: RecordGuard?
  private lazy var sites: SiteCatalog = catalog.read { $0.sites }
  private lazy var apisByName: [String: [CatalogEntry<CatalogAPI>]] = Dictionary(grouping: sites.apis.entries, by: \.value.name)

  init(_ catalog: SharedCatalog, guardedBy recordGuard: RecordGuard?) { (self.catalog, self.recordGuard) = (catalog, recordGuard) }

  private var isScoped: Bool { recordGuard?.deployer.isScoped == true }

  // MARK: ids

  /// The same on every node. Bytes that a path or an ARN cannot hold are written as `~XX`.
  private static func id(of name: String) -> String {
    var id: [UInt8] = Array(idPrefix.utf8)
    for byte in name.utf8 {
      let isPlain: Bool = (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte) || "._-".utf8.contains(byte)
      if isPlain { id.append(byte) } else { id += ((byte < 16 ? "~0" : "~") + String(byte, radix: 16)).utf8 }
    }
    return String(decoding: id, as: UTF8.self)
  }

  /// The catalog's name for an id; nil for an id of the AWS API.
  static func name(of id: String) -> String? {
    guard id.hasPrefix(idPrefix) else { return nil }
    let parts: [Substring] = id.dropFirst(idPrefix.count).split(separator: "~", omittingEmptySubsequences: false)
    var bytes: [UInt8] = Array(parts[0].utf8)
    for part in parts.dropFirst() { bytes += [UInt8(part.prefix(2), radix: 16) ?? 0] + part.dropFirst(2).utf8 }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// An id as listings sort it. The catalog has its keys and plans in the order of their names.
  static func sortable(id: String, of record: JSONValue) -> String {
    guard record["id"] != nil, record["_created"]?.intValue == created, let name = name(of: id) else { return id }
    return idPrefix + name
  }

  static func planName(of id: String) -> String { name(of: id) ?? CatalogPlan.name(awsID: id) }

  // MARK: reading

  /// The record with a key, and why it cannot be changed. Nil if no other origin has it, or if the deployer may not see it.
  func find(_ key: String) -> (record: JSONValue, refusal: String)? {
    let id: String = String(key.drop { $0 != "/" }.dropFirst())
    if key.hasPrefix(RecordKey.domains) {
      guard let entry = sites.configuredDomain(id), recordGuard?.admits(key) != false else { return nil }
      return (record(entry), entry.origin.readOnlyMessage("The domain \(id)"))
    }
    guard !isScoped, let name = CatalogRecords.name(of: id) else { return nil }
    if key.hasPrefix(RecordKey.keys), let entry = catalog.read({ $0.access.listed(name) }), entry.origin.isOperator {
      return (record(entry), entry.origin.readOnlyMessage("The API key \(Shown.text(name))"))
    }
    guard key.hasPrefix(RecordKey.plans), let entry = catalog.read({ $0.access.plans[name] }), entry.origin.isOperator else { return nil }
    return (record(entry), entry.origin.readOnlyMessage("The usage plan \(Shown.text(name))"))
  }

  /// What is served in the place of a stored domain that has to yield. Nil for any other record.
  func replacement(of key: String, stored: [UInt8]) -> JSONValue? {
    let host: String = String(key.dropFirst(RecordKey.domains.count))
    guard key.hasPrefix(RecordKey.domains), sites.conflict(at: host) != nil, let record = try? JSONValue.parse(stored) else { return nil }
    let notice: JSONValue = ["domainNameStatusMessage": "The configuration has this host, so the stored mappings are not served."]
    let parts: [String] = ["_mappings", "_rules"]
    return record.omitting(parts).merging(find(key)?.record.picking(parts) ?? [:]).merging(notice)
  }

  /// The name after which a listing continues. Nil if it has nothing more of other origins.
  private func lastName(_ window: PageWindow, prefix: String) -> String? {
    guard recordGuard?.deployer.compatibility.listsConfigured != false else { return nil }
    return window.last(under: String(sortable: CatalogRecords.created) + prefix)
  }

  /// The API keys that a page of a listing can have.
  /// - Parameter plan: the id of a plan that they must be in.
  func apiKeys(_ window: PageWindow, plan: String?, named start: String) -> [JSONValue] {
    guard !isScoped, let last = lastName(window, prefix: CatalogRecords.idPrefix) else { return [] }
    let (access, plan): (KeyCatalog, String?) = (catalog.read { $0.access }, plan.map(CatalogRecords.planName))
    func isListed(_ name: String) -> Bool {
      guard let entry = access.listed(name), entry.origin.isOperator, entry.value.displayName.hasPrefix(start) else { return false }
      return plan.map { entry.value.key.plans.contains($0) } ?? true
    }
    let names: [String] = access.keys.ids(after: last, count: window.count, from: { $0.isOperator }, where: isListed)
    return names.compactMap(access.listed).map(record)
  }

  /// The plans or domains that a page of a listing can have.
  func records(in folder: String, _ window: PageWindow, where isListed: (_ key: String, _ record: JSONValue) -> Bool) -> [JSONValue] {
    let isDomains: Bool = folder == RecordKey.domains
    guard let last = lastName(window, prefix: isDomains ? "" : CatalogRecords.idPrefix) else { return [] }
    var found: [String: JSONValue] = [:]
    func add(_ name: String) -> Bool {
      let key: String = folder + (isDomains ? name : CatalogRecords.id(of: name))
      guard let record = find(key)?.record, isListed(key, record) else { return false }
      found.updateValue(record, forKey: name)
      return true
    }
    if isDomains {
      for table in [sites.domains, sites.unservedDomains] {
        _ = table.ids(after: last, count: window.count, from: { $0.isConfigured }, where: add)
      }
    } else if folder == RecordKey.plans {
      let plans: CatalogTable<CatalogPlan> = catalog.read { $0.access.plans }
      _ = plans.ids(after: last, count: window.count, from: { $0.isConfigured }, where: add)
    }
    return found.sorted { SortedStrings.precedes($0.key, $1.key) }.map { $0.value }
  }

  // MARK: records

  /// AWS's clients drop members that they do not know, so the origin is a tag.
  private func frame(_ origin: ResourceOrigin) -> JSONValue {
    ["tags": ["tidegate:origin": .string(origin.label)], "_created": JSONValue(CatalogRecords.created)]
  }

  private func record(_ entry: KeyCatalog.Key) -> JSONValue {
    let plans: [String] = entry.value.key.plans.map { name in
      let isStored: Bool = catalog.read { $0.access.plans[name]?.origin == .awsAPI }
      return isStored ? String(name.dropFirst(CatalogPlan.name(awsID: "").count)) : CatalogRecords.id(of: name)
    }
    let record: JSONValue = [
      "id": .string(CatalogRecords.id(of: entry.id)), "name": .string(entry.value.displayName), "enabled": .bool(entry.value.key.isEnabled),
      "createdDate": 0, "lastUpdatedDate": 0, "stageKeys": [], "_plans": JSONValue(strings: plans),
    ]
    return record.merging(frame(entry.origin))
  }

  private func record(_ entry: CatalogEntry<CatalogPlan>) -> JSONValue {
    let plan: UsagePlan = entry.value.plan
    var record: JSONValue = ["id": .string(CatalogRecords.id(of: entry.id))]
    let stages: [JSONValue] = plan.apis.map(StageReference.init).flatMap { target -> [JSONValue] in
      var methods: JSONValue = .null
      for (route, limits) in plan.methodLimits(of: target.description).sorted(by: { $0.key < $1.key }) {
        methods[at: route.split(separator: " ").reversed().joined(separator: "/")] = throttle(limits)
      }
      return apis(target.api).flatMap { api in
        (target.stage.map { [$0] } ?? api.value.stages).map { stage -> JSONValue in
          var item: JSONValue = ["apiId": .string(api.id), "stage": .string(stage)]
          item[at: "throttle"] = methods
          return item
        }
      }
    }
    record[text: "name"] = entry.value.displayName
    record[at: "apiStages"] = .array(stages)
    record[at: "throttle"] = throttle(plan.limits)
    if let quota = plan.quota, let period = quota.quotaPeriod {
      record[at: "quota"] = [
        "limit": JSONValue(quota.units), "offset": JSONValue(period.offset), "period": .string(period.unit.rawValue.uppercased()),
      ]
    }
    return record.merging(frame(entry.origin))
  }

  /// AWS has one rate for each plan or method, so the first is shown.
  private func throttle(_ limits: [RateLimit]) -> JSONValue {
    guard let limit = limits.first(where: { $0.algorithm != .concurrent && !$0.isDryRun }) else { return .null }
    return ["burstLimit": JSONValue(limit.burst), "rateLimit": JSONValue(Double(limit.units) * 1e9 / Double(limit.period))]
  }

  private func record(_ entry: CatalogEntry<DomainDefinition>) -> JSONValue {
    func visibleID(_ target: StageReference) -> String? {
      guard let api = apis(target.api).first(where: \.origin.isConfigured) else { return nil }
      return !isScoped || recordGuard?.grants(api: api.id) == true ? api.id : nil
    }
    var record = DomainRecord(settings: entry.value)
    record.name = entry.id
    // A policy or a rule may compare a header with a shared secret.
    record.policy = nil
    if entry.value.routingMode == nil, !entry.value.rules.isEmpty { record.routingMode = .rulesThenMappings }
    for mapping in entry.value.mappings {
      let id: String = CatalogRecords.id(of: mapping.path)
      record.mappings[id] = visibleID(mapping.target).map {
        DomainRecord.Mapping(id: id, path: mapping.path, apiID: $0, stage: mapping.target.stage)
      }
    }
    for (index, var rule) in entry.value.rules.enumerated() {
      guard let api = visibleID(rule.target) else { continue }
      if recordGuard?.grants(api: api) != true || recordGuard?.deployer.isReadOnly == true {
        rule.condition = RouteCondition(headers: rule.condition.headers.map { ($0.name, RecordMask.text) })
      }
      let id: String = CatalogRecords.id(of: String(index + 1))
      record.rules[id] = DomainRecord.Rule(showing: rule, id: id, apiID: api)
    }
    return record.json.merging(frame(entry.origin))
  }

  private func apis(_ nameOrID: String) -> [CatalogEntry<CatalogAPI>] { sites.apis[nameOrID].map { [$0] } ?? apisByName[nameOrID] ?? [] }
}
