// Checks what a transaction writes against the deployer's scope and grants, and records who wrote it.
import APIModel
import AWSWire
import Runtime

/// Only what a change adds needs a grant. So a key can always disable, detach and delete what is in its scope, and a record of release
/// 0.2.0 keeps its access until it is deployed again.
struct RecordWriteCheck {
  let recordGuard: RecordGuard
  let transaction: RecordTransaction

  private var deployer: Deployer { recordGuard.deployer }
  private var reserved: OperatorResources { recordGuard.reserved }

  func run() throws {
    for (key, bytes) in transaction.changes {
      if deployer.isReadOnly { throw deployer.refusal("is read-only.") }
      try recordGuard.requireAccess(to: key)
      if deployer.isScoped { try checkName(key, bytes) }
      guard let check = check(for: key) else { continue }
      let old: JSONValue = try transaction.storedBytes(key).map(RecordGuard.parse) ?? JSONValue.null
      var new: JSONValue = try bytes.map(RecordGuard.parse) ?? JSONValue.null
      guard bytes != nil || key.hasPrefix(RecordKey.domains) else { continue }
      let isAuthor: Bool = try check(key, old, &new)
      guard bytes != nil else { continue }
      new[at: Deployer.authorMember] = isAuthor ? deployer.stamp : old[at: Deployer.authorMember]
      transaction.write(key, new)
    }
  }

  /// A check gets the stored and the new record, and returns whether the deployer becomes the author.
  private func check(for key: String) -> ((String, JSONValue, inout JSONValue) throws -> Bool)? {
    switch key.prefix(while: { $0 != "/" }) + "/" {
    case RecordKey.stages: { try stage($0, from: $1, to: $2) }
    case RecordKey.domains: { try domain(String($0.dropFirst(RecordKey.domains.count)), from: $1, to: &$2) }
    case RecordKey.plans: { try plan(from: $1, to: $2) }
    case RecordKey.keys: { try apiKey(from: $1, to: $2) }
    case FunctionRecord.prefix: { try function(String($0.dropFirst(FunctionRecord.prefix.count)), from: $1, to: $2) }
    case IAMService.prefix: { try role(String($0.dropFirst(IAMService.prefix.count)), from: $1, to: $2) }
    case TriggerRecord.prefix: { try trigger(from: $1, to: $2) }
    case _: nil
    }
  }

  /// A record that has its name inside must not be created outside the scope, or renamed out of it.
  private func checkName(_ key: String, _ bytes: [UInt8]?) throws {
    if key == RecordKey.account { throw deployer.refusal(outOfScope: "the account's settings") }
    let member: String
    switch RecordGuard.subject(of: key) {
    case .member(let name): member = name
    case .api(let id) where key == RecordKey.api(id): member = "name"
    case .api, .named, .domain, .logGroup, .shared, .conflict, .other: return
    }
    guard let bytes else { return }
    let name: String = try RecordGuard.parse(bytes).string(member)
    if !deployer.isInScope(name) { throw deployer.refusal(outOfScope: "the name \"\(name)\"") }
  }

  private func require(_ use: GrantUse, to action: String) throws {
    if !deployer.allows(use) { throw deployer.refusal(to: action, needs: [use]) }
  }

  private func requireAPI(_ id: String, to verb: String) throws {
    if let use = reserved.missingGrant(forAPI: id, of: deployer) {
      throw deployer.refusal(to: "\(verb) the API \(id) of the configuration", needs: [use])
    }
    try requireScope(ofAPI: id)
  }

  private func requireScope(ofAPI id: String) throws {
    guard deployer.isScoped else { return }
    let isOutside: Bool = recordGuard.isInScope(api: id) == false || reserved.missingGrant(forAPI: id, of: deployer) != nil
    if isOutside { throw deployer.refusal(outOfScope: "the API \(id)") }
  }

  private func stage(_ key: String, from old: JSONValue, to new: JSONValue) throws -> Bool {
    func destination(_ stage: JSONValue) -> String { StageRecord(json: stage).accessLog.destination ?? "" }
    let arn: [Substring] = destination(new).split(separator: ":", omittingEmptySubsequences: false)
    if destination(new) != destination(old), arn.count >= 7, let error = recordGuard.refusal(ofLogGroup: String(arn[6])) { throw error }
    // What decides where the routes lead. The members of an object have no order.
    func deployed(_ json: JSONValue) -> [[String: String]] {
      let stage: StageRecord = StageRecord(json: json)
      return [
        ["stage": stage.deploymentID ?? "", "canary": stage.canary?.deploymentID ?? ""], stage.variables.json.textMap,
        stage.v2Variables.json.textMap, stage.canary?.variables.json.textMap ?? [:],
      ]
    }
    guard old.isNull || deployed(old) != deployed(new) else { return false }
    let missing: [GrantUse] =
      try ServedStage(key: key, records: transaction).map { recordGuard.host.missingGrants(for: $0, of: deployer) } ?? []
    if !missing.isEmpty { throw deployer.refusal(to: "deploy what the routes of this stage call", needs: missing) }
    return true
  }

  /// `json` is null for a deletion.
  private func domain(_ name: String, from stored: JSONValue, to json: inout JSONValue) throws -> Bool {
    let old = DomainRecord(json: stored)
    var new = DomainRecord(json: json)
    for mapping in old.mappings where new.mappings[mapping.name] != mapping.value { try requireScope(ofAPI: mapping.value.apiID) }
    for rule in old.rules where new.rules[rule.name] != rule.value {
      for api in rule.value.definitions.map(\.target.api) { try requireScope(ofAPI: api) }
    }
    if json.isNull { return false }
    // They decide who can call every API of the domain.
    let hasNewSettings: Bool = old.settings != new.settings
    var isAuthor: Bool = hasNewSettings
    new.mappingAuthors = [:]
    for mapping in new.mappings {
      let isNew: Bool = hasNewSettings || old.mappings[mapping.name] != mapping.value
      if isNew { try requireAPI(mapping.value.apiID, to: "map") }
      new.mappingAuthors[mapping.name] = isNew ? deployer.stamp : old.mappingAuthors[mapping.name]
      isAuthor = isAuthor || isNew
    }
    new.ruleAuthors = [:]
    let present: DomainDefinition? = deployer.isScoped ? ServedDomain(record: stored).definition : nil
    for rule in new.rules {
      let isNew: Bool = hasNewSettings || old.rules[rule.name] != rule.value
      for definition in isNew ? rule.value.definitions : [] { try check(definition, in: present) }
      new.ruleAuthors[rule.name] = isNew ? deployer.stamp : old.ruleAuthors[rule.name]
      isAuthor = isAuthor || isNew
    }
    if isAuthor, let use = reserved.missingGrant(forHost: name, of: deployer) {
      throw deployer.refusal(to: "take the host \(name), which overlaps a host of the configuration or of an API", needs: [use])
    }
    json = new.json
    return isAuthor
  }

  /// A rule takes requests from the mappings and the later rules at or below its base path, so their APIs must be in the scope too.
  private func check(_ rule: DomainDefinition.Rule, in domain: DomainDefinition?) throws {
    func covers(_ path: String) -> Bool { rule.basePath.isEmpty || (path + "/").hasPrefix(rule.basePath + "/") }
    try requireAPI(rule.target.api, to: "route to")
    guard let domain else { return }
    for mapping in domain.mappings where covers(mapping.path) { try requireScope(ofAPI: mapping.target.api) }
    for other in domain.rules where other.priority > rule.priority && covers(other.basePath) { try requireScope(ofAPI: other.target.api) }
  }

  private func plan(from old: JSONValue, to new: JSONValue) throws -> Bool {
    guard old.isNull || !Set(UsagePlanOperations.stageNames(new)).isSubset(of: UsagePlanOperations.stageNames(old)) else { return false }
    for stage in UsagePlanRecord(json: new).stages { try requireAPI(stage.apiID, to: "give a usage plan") }
    return true
  }

  private func apiKey(from old: JSONValue, to new: JSONValue) throws -> Bool {
    // It would take the place of the operator's key.
    if old.isNull && recordGuard.host.isOperatorKey(value: APIKeyRecord(json: new).value) {
      throw ControlError.conflict("API Key already exists")
    }
    for id in Set(APIKeyRecord(json: new).planIDs).subtracting(APIKeyRecord(json: old).planIDs) {
      for stage in try transaction.read(RecordKey.plans + id, as: UsagePlanRecord.self)?.stages ?? [] {
        try requireAPI(stage.apiID, to: "issue a key for")
      }
    }
    return old.isNull
  }

  private func function(_ name: String, from old: JSONValue, to new: JSONValue) throws -> Bool {
    if old.isNull && reserved.functions.contains(name) {
      try require(GrantUse(.functions, name), to: "create the function \(name), whose name the configuration uses")
    }
    let before: FunctionRecord = FunctionRecord(json: old)
    let changed: [NamedValues<FunctionVersion>.Entry] = FunctionRecord(json: new).versions.filter { before.versions[$0.name] != $0.value }
    for version in changed {
      guard let role = PackagedFunction(version: version.value).definition.role?.name else { continue }
      if isOperatorRole(role) || !deployer.isInScope(role) {
        try require(GrantUse(.roles, role), to: "run a function as the role \(role)")
      } else {
        recordGuard.usedRoles.withLock { _ = $0.insert(IAMService.prefix + role) }
      }
    }
    return !changed.isEmpty
  }

  private func trigger(from old: JSONValue, to new: JSONValue) throws -> Bool {
    let before: TriggerRecord = TriggerRecord(json: old)
    let after: TriggerRecord = TriggerRecord(json: new)
    let name: String = after.function
    func destinations(_ record: TriggerRecord) -> Set<String> { Set(AsyncSettings(json: record.asyncSettings)?.destinations ?? []) }
    for arn in destinations(after).subtracting(before.function == name ? destinations(before) : []) {
      try TriggerRecord.requireAuthor(deployer, of: FunctionRecord(name, in: transaction), named: name)
      if let other = FunctionReference(arn) { try recordGuard.requireAccess(to: FunctionRecord.prefix + other.name) }
    }
    let hasSource: Bool = !after.mapping.isNull || !after.notification.isNull
    let isRedirected: Bool = before.function != name || before.mapping != after.mapping || before.notification != after.notification
    guard hasSource, isRedirected || after.isEnabled && !before.isEnabled else { return false }
    try TriggerRecord.requireAuthor(deployer, of: FunctionRecord(name, in: transaction), named: name)
    return true
  }

  private func role(_ name: String, from old: JSONValue, to new: JSONValue) throws -> Bool {
    let before: RoleRecord = RoleRecord(json: old)
    let after: RoleRecord = RoleRecord(json: new)
    let hasNewDocument: Bool =
      after.inline.contains { before.inline[$0.name] != $0.value } || after.managed.contains { before.managed[$0.name] != $0.value }
    let isWider: Bool = old.isNull || hasNewDocument || !Set(after.attached).isSubset(of: before.attached)
    if isWider && isOperatorRole(name) { try require(GrantUse(.roles, name), to: "change the operator's role \(name)") }
    return isWider
  }

  private func isOperatorRole(_ name: String) -> Bool { reserved.roles.contains(name) || recordGuard.host.hasAdminRole(name) }
}
