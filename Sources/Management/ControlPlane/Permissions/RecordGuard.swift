// Decides which records a deployer may read. Every service reads through it, so a scope also filters listings and what stacks refer to.
import APIModel
import Runtime

/// It lives for one call, or for one operation on a stack. `RecordWriteCheck` decides on writes.
public final class RecordGuard: Sendable {
  /// What a record's key shows of its owner.
  enum Subject {
    /// The key has the name that a scope applies to.
    case named(String)
    /// The name is this member of the record.
    case member(String)
    /// An API, or a stage, deployment or document of it.
    case api(id: String)
    case domain(String)
    case logGroup(String)
    /// Only reached through a record that has an owner, or without secrets.
    case shared
    case conflict
    /// No management API shows it, such as a user of the admin API.
    case other
  }

  private static let namedPrefixes: [String] = [
    RolloutRecord.prefix,
    FunctionRecord.prefix, LayerCalls.prefix, IAMService.prefix, "events/", StackRecord.prefix, StackRecord.templatePrefix,
    StackOrder.prefix, UndoStep.prefix, ChangeSetCalls.prefix, S3Service.bucketPrefix, S3Service.objectPrefix,
    S3Service.versionPrefix, ManagedPolicy.prefix, SchedulerService.prefix, SchedulerService.groupPrefix,
  ]
  private static let apiPrefixes: [String] = [
    RecordKey.apis, RecordKey.stages, "deployment/", RecordKey.documents, "gateway/documentation/",
  ]
  private static let stageLogPrefixes: [String] = ["API-Gateway-Execution-Logs_", "API-Gateway-Access-Logs_"]

  let deployer: Deployer
  let reserved: OperatorResources
  let host: any DeployerHost
  /// Without a guard.
  let store: RecordStore
  /// Whether each API is in the scope, by id. An API's record can be large, and has many others under it.
  private let knownAPIs: Locked<[String: Bool]> = Locked([:])
  /// The keys of the roles that the functions of the current change run as without a grant.
  let usedRoles: Locked<Set<String>> = Locked([])

  init(_ deployer: Deployer, reserved: OperatorResources, host: any DeployerHost, store: RecordStore) {
    (self.deployer, self.reserved, self.host, self.store) = (deployer, reserved, host, store)
  }

  static func subject(of key: String) -> Subject {
    func rest(_ prefix: String) -> String? {
      key.utf8.starts(with: prefix.utf8) ? String(decoding: key.utf8.dropFirst(prefix.utf8.count), as: UTF8.self) : nil
    }
    func name(after prefixes: [String]) -> String? { prefixes.lazy.compactMap(rest).first.map(firstSegment) }
    if let name = name(after: namedPrefixes) { return .named(name) }
    if let kind = FirewallRecord.kind(ofKey: key), let name = rest(FirewallRecord.key(kind, "")) { return .named(name) }
    if let name = rest(StoredParameter.prefix) { return .named(name) }
    if let id = name(after: apiPrefixes) { return .api(id: id) }
    if name(after: [RecordKey.keys, RecordKey.plans, "gateway/vpclink"]) != nil { return .member("name") }
    if rest(RecordKey.clientCertificates) != nil { return .member("_scope") }
    if rest(TriggerRecord.prefix) != nil { return .member("function") }
    if rest(S3Service.uploadPrefix) != nil { return .member("object") }
    if let name = rest(RecordKey.domains) { return .domain(name) }
    if let name = rest("loggroup/") { return .logGroup(name) }
    if key == RecordKey.account || rest(RecordKey.keyValue(digest: "")) != nil { return .shared }
    return rest(RecordConflict.prefix) == nil ? .other : .conflict
  }

  private static func firstSegment(_ text: String) -> String {
    String(decoding: text.utf8.prefix { $0 != UInt8(ascii: "/") }, as: UTF8.self)
  }

  /// Whether the deployer may use the record as it is stored. A record that has its name inside is open while it does not exist.
  func admits(_ key: String) -> Bool {
    switch RecordGuard.subject(of: key) {
    case .named(let name): return deployer.isInScope(name)
    case .member(let member):
      return !deployer.isScoped || store.header(key) == nil || deployer.isInScope((try? store.read(key))?[text: member] ?? "")
    case .api(let id): return !deployer.isScoped || isInScope(api: id) ?? (store.header(key) == nil)
    case .domain(let name): return !deployer.isScoped || deployer.allows(GrantUse(.hosts, name))
    case .logGroup(let name): return refusal(ofLogGroup: name) == nil
    case .shared: return true
    case .conflict: return !deployer.isScoped && !deployer.isReadOnly
    case .other: return false
    }
  }

  func requireAccess(to key: String) throws {
    if admits(key) { return }
    switch RecordGuard.subject(of: key) {
    case .domain(let name): throw deployer.refusal(to: "use the domain \(Shown.text(name))", needs: [GrantUse(.hosts, name)])
    case .logGroup(let name): throw refusal(ofLogGroup: name) ?? deployer.refusal(outOfScope: key)
    case .named, .member, .api: throw deployer.refusal(outOfScope: key)
    case .shared, .conflict, .other: throw deployer.refusal("may not use \(Shown.text(key)).")
    }
  }

  /// A stored value as the deployer may see it.
  func shown(_ key: String, _ bytes: [UInt8]?) throws -> [UInt8]? {
    try requireAccess(to: key)
    // IAM returns every member of a role's record.
    let isRole: Bool = key.hasPrefix(IAMService.prefix)
    guard let bytes, isRole || deployer.isReadOnly else { return bytes }
    let record: JSONValue = try RecordGuard.parse(bytes)
    return (isRole ? record.omitting([Deployer.authorMember]) : RecordMask.masked(record, key: key)).serialized()
  }

  static func parse(_ bytes: [UInt8]) throws -> JSONValue {
    try JSONValue.parse(bytes, limits: JSONLimits(depthMax: 256, bytesMax: .max, valuesMax: .max))
  }

  /// Makes the deployer the author of the `usedRoles` that release 0.2.0 stored, so that new code does not inherit their access.
  func adoptUsedRoles(in transaction: RecordTransaction) throws {
    for key in usedRoles.withLock({ exchange(&$0, with: []) }) {
      guard var role = try transaction.read(key), Deployer(authorOf: role) == nil else { continue }
      role[at: Deployer.authorMember] = deployer.stamp
      transaction.write(key, role)
    }
  }

  /// Whether the deployer has been granted an API of the configuration.
  func grants(api id: String) -> Bool { deployer.allows(api: id, named: reserved.apis[id] ?? id) }

  /// Nil if no such API is stored.
  func isInScope(api id: String) -> Bool? {
    if let known = knownAPIs.withLock({ $0[id] }) { return known }
    guard store.header(RecordKey.api(id)) != nil else { return nil }
    let result: Bool = deployer.isInScope((try? store.read(RecordKey.api(id)))?[text: "name"] ?? "")
    knownAPIs.withLock { $0[id] = result }
    return result
  }

  /// Nil if the deployer may read, write and delete the group.
  public func refusal(ofLogGroup name: String) -> ControlError? {
    func refusal(_ uses: [GrantUse]) -> ControlError? {
      uses.isEmpty ? nil : deployer.refusal(to: "use the log group \(Shown.text(name))", needs: uses)
    }
    let outOfScope: ControlError = deployer.refusal(outOfScope: "the log group \(name)")
    let writers: [String] = reserved.logGroups[name]?.sorted() ?? []
    if let error = refusal(writers.compactMap { reserved.missingGrant(forAPI: $0, of: deployer) }) { return error }
    if let prefix = RecordGuard.stageLogPrefixes.first(where: { name.hasPrefix($0) }) {
      let id: String = RecordGuard.firstSegment(String(name.dropFirst(prefix.count)))
      // The logs of an API with plain routes have its name in the place of an id.
      if let configured = reserved.apis[id] != nil ? id : reserved.apis.first(where: { $0.value == id })?.key {
        return refusal(reserved.missingGrant(forAPI: configured, of: deployer).map { [$0] } ?? [])
      }
      return !deployer.isScoped || isInScope(api: id) == true ? nil : outOfScope
    }
    if name == "/tidegate/access" {
      // It has the requests of all APIs.
      let isOpen: Bool = deployer.allows(GrantUse(.apis, "*")) || !deployer.isScoped && reserved.apis.isEmpty
      return refusal(isOpen ? [] : [GrantUse(.apis, "*")])
    }
    let parts: [Substring] = name.split(separator: "/", maxSplits: 2)
    let own: String = name.hasPrefix("/aws/") && parts.count == 3 ? String(parts[2]) : String(name.drop { $0 == "/" })
    if name.hasPrefix("/aws/lambda/") && reserved.functions.contains(own) {
      return refusal([GrantUse(.functions, own)].filter { !deployer.allows($0) })
    }
    // AWS WAF prescribes the start of its groups' names.
    return deployer.isInScope(own) || deployer.isInScope(String(own.trimmingPrefix("aws-waf-logs-"))) ? nil : outOfScope
  }
}
