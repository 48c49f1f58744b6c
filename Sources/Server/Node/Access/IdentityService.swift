// Keeps a node's identity directory current, and issues temporary credentials.
import APIModel
import AWSWire
import Auth
import Config
import ControlPlane
import Dispatch
import Gossip
import Observability
import Runtime

/// Any thread may use it. Some calls read the disk, so workers use only `store`.
final class IdentityService: Sendable {
  /// The role that a name stands for.
  enum RoleHolder: Equatable {
    /// One of the configuration or its stacks.
    case file
    case record(id: String)

    var id: String? { if case .record(let id) = self { id } else { nil } }
  }

  private struct State {
    var configuration: Configuration?
    var roles: [ExecutionRole] = []
    var uploadedRoles: [ExecutionRole] = []
    var holders: [String: RoleHolder] = [:]
    /// By the name of a retired role that is in use again: the issue time of its functions' credentials.
    var reissued: [String: WallTime] = [:]
    var sessions: [IssuedSessions.Session] = []
    /// Without `sessions`.
    var directory: IdentityDirectory = .empty
    var records: [String: IdentityRecord] = [:]
    /// The records of users and roles with their secrets decrypted.
    var opened: [String: PrincipalSettings] = [:]
    /// Created when it is first needed, so that a node without IAM writes no key file.
    var box: SecretBox?
    var builder: DirectoryBuilder = DirectoryBuilder()
    var removals: IdentityRemovals = IdentityRemovals()
    var problems: Set<String> = []
    var source: (records: RecordStore, log: NodeLog)?
  }

  /// The name under which changes to the records are ordered.
  static let group: String = "identity"
  private static let purpose: String = "iam"

  let store: IdentityStore = IdentityStore()
  private let state: Locked<State> = Locked(State())
  /// The issue time of functions' credentials. It is constant, so that an unchanged function keeps its processes over a reload.
  private let started: WallTime = SystemTime().wall()

  var records: RecordStore? { state.withLock { $0.source?.records } }
  var configured: Configuration.Access { state.withLock { $0.configuration?.access } ?? .init() }

  /// Loads the stored records and follows their changes.
  func attach(_ records: RecordStore, log: NodeLog) {
    state.withLock { $0.source = (records, log) }
    records.observe(prefixes: [IdentityRecord.prefix]) { [weak self] keys, done in
      self?.load(keys)
      done()
    }
    load(records.keys(prefix: IdentityRecord.prefix))
    resealLater()
  }

  /// Serves the users of a configuration and the roles of its functions.
  func publish(_ configuration: Configuration, roles: [ExecutionRole]) {
    let hasNewKeys: Bool = state.withLock { state in
      let isRotated: Bool = state.configuration?.cluster?.keys != configuration.cluster?.keys
      if !isRotated && state.configuration?.access == configuration.access && state.roles == roles
        && state.configuration?.executeAPI == configuration.executeAPI
      {
        return false
      }
      if isRotated { (state.box, state.opened) = (nil, [:]) }
      (state.configuration, state.roles) = (configuration, roles)
      rebuild(&state)
      return isRotated
    }
    if hasNewKeys { resealLater() }
  }

  /// Serves the roles that deployment tools have created through AWS's IAM API.
  func publish(uploadedRoles: [ExecutionRole], holders: [String: RoleHolder]) {
    state.withLock { state in
      guard state.uploadedRoles != uploadedRoles || state.holders != holders else { return }
      state.uploadedRoles = uploadedRoles
      state.holders = holders
      rebuild(&state)
    }
  }

  /// Accepts the credentials that functions have from STS as those of their roles here.
  func publish(sessions: [IssuedSessions.Session]) {
    state.withLock { state in
      state.sessions = sessions
      serve(state)
    }
  }

  private func serve(_ state: State) {
    guard !state.sessions.isEmpty else { return store.replace(state.directory) }
    let principals: [IAMPrincipal] = Array(state.directory.principals.values)
    let roles: [String: IAMPrincipal] = Dictionary(principals.filter { $0.kind == .role }.map { ($0.name, $0) }) { first, _ in first }
    let keys: [IdentityDirectory.AccessKey] = state.sessions.compactMap { session in
      roles[session.subject.localRole].map { .init(session.credentials, owner: $0, session: session.subject.function) }
    }
    store.replace(IdentityDirectory(principals: principals, keys: state.directory.keys.values + keys, sessions: state.directory.sessions))
  }

  /// The box for secrets. Throws if the node's key file cannot be read or created.
  func box() throws(DataFile.Fault) -> SecretBox { try state.withLock { state throws(DataFile.Fault) in try IdentityService.box(&state) } }

  private static func box(_ state: inout State) throws(DataFile.Fault) -> SecretBox {
    if let box = state.box { return box }
    guard let configuration = state.configuration else { throw DataFile.Fault("the node has not started yet") }
    let box: SecretBox = try SecretBox(configuration, purpose: purpose)
    state.box = box
    return box
  }

  // MARK: Credentials

  /// The credentials of a function, valid on every node for as long as the role exists.
  /// - Parameter configuration: the one that is being compiled, which may have newer keys than the published one.
  func credentials(
    of role: ExecutionRole, function: String, isUploaded: Bool, in configuration: Configuration
  ) throws(DataFile.Fault) -> AWSCredentials? {
    let account: String? = configuration.access.principals.first { $0.kind == .role && $0.name == role.name }?.account
    let arn: String = "arn:aws:iam::\(account ?? configuration.executeAPI.account):role/\(role.name)"
    let issuer: SessionIssuer = SessionIssuer(keys: try SecretBox(configuration, purpose: IdentityService.purpose).derivedKeys)
    // No role has the empty id, so the credentials of a role that does not exist never become valid.
    let holder: RoleHolder = isUploaded ? state.withLock { $0.holders[role.name] } ?? .record(id: "") : .file
    let issued: WallTime = holder == .file ? issueTime(ofRole: role.name) : started
    var session = SessionIssuer.Session(principalARN: arn, name: function, issued: issued, expiration: nil)
    session.roleID = holder.id
    return issuer.issue(session)
  }

  /// For a retired role, this is when it was first used again. The time of its removal would be too early for nodes that reloaded later.
  private func issueTime(ofRole name: String) -> WallTime {
    state.withLock { state in
      guard let retired = state.removals.retiredRoles[name], retired > started else { return started }
      if let known = state.reissued[name], known >= retired { return known }
      let now: WallTime = max(SystemTime().wall(), retired)
      state.reissued[name] = now
      return now
    }
  }

  /// Nil if there is no such user or role.
  func session(_ kind: IAMPrincipal.Kind, _ name: String, sessionName: String, seconds: Int64) -> (IAMIdentity, AWSCredentials)? {
    let (directory, now): (IdentityDirectory, WallTime) = (store.directory, SystemTime().wall())
    guard let principal = directory.principals.values.first(where: { $0.kind == kind && $0.name == name }) else { return nil }
    // The node that created the user may have a clock that is ahead of this one's.
    let issued: WallTime = max(now, directory.sessions.start(of: principal))
    let session = SessionIssuer.Session(principalARN: principal.arn, name: sessionName, issued: issued, expiration: now + .seconds(seconds))
    return directory.sessions.issue(session).map {
      (IAMIdentity(principal, accessKeyID: $0.keyID, session: sessionName, issued: issued), $0)
    }
  }

  // MARK: Records

  /// Reads under the lock, so that an older version cannot overwrite a newer one.
  private func load(_ keys: [String]) {
    state.withLock { state in
      for key in keys {
        state.opened[key] = nil
        do { state.records[key] = try state.source?.records.read(key).flatMap { IdentityRecord(key: key, json: $0) } } catch {
          state.records[key] = nil
          state.source?.log.error("cannot read an IAM record; it is disabled", ["record": .string(key), "reason": .string("\(error)")])
        }
      }
      rebuild(&state)
    }
  }

  private func rebuild(_ state: inout State) {
    guard let configuration = state.configuration else { return }
    var (box, problems): (SecretBox?, [String]) = (nil, [])
    if !(configuration.access.principals.isEmpty && state.records.isEmpty && state.roles.isEmpty && state.uploadedRoles.isEmpty) {
      do { box = try IdentityService.box(&state) } catch { problems.append("stored and temporary credentials are refused: \(error)") }
    }
    var stored: Configuration.Access = Configuration.Access()
    for (key, record) in state.records {
      guard record.kind != .policy else {
        stored.policies[record.name] = record.json["document"]?.stringValue
        continue
      }
      let settings: PrincipalSettings = state.opened[key] ?? record.settings(box: box)
      stored.principals.append(settings)
      if settings.keys.count == record.accessKeys.count {
        state.opened[key] = settings
      } else {
        problems.append("an access key of the user \(record.name) cannot be decrypted; restore the key that sealed it, or replace it")
      }
    }
    let starts: [String: WallTime] = sessionStarts(&state, configuration)
    var issuer: SessionIssuer = SessionIssuer(keys: box?.derivedKeys ?? [], starts: starts)
    issuer.roleIDs = state.holders.compactMapValues(\.id)
    issuer.retiredRoles = state.removals.retiredRoles
    state.reissued = state.reissued.filter { issuer.retiredRoles[$0.key] != nil }
    state.directory = state.builder.directory(
      configuration.access, stored: stored, roles: state.roles + state.uploadedRoles, account: configuration.executeAPI.account,
      sessions: issuer)
    serve(state)
    problems += state.builder.problems
    for problem in problems where !state.problems.contains(problem) {
      state.source?.log.error("some IAM credentials are refused", ["reason": .string(problem)])
    }
    state.problems = Set(problems)
  }

  /// For each name, when it was last removed or created. The time of creation also reaches a node that has missed the removal.
  private func sessionStarts(_ state: inout State, _ configuration: Configuration) -> [String: WallTime] {
    var (sources, created): ([String: IdentityRemovals.Source], [String: WallTime]) = ([:], [:])
    for role in state.roles + state.uploadedRoles { sources["role/\(role.name)"] = .stack }
    for record in state.records.values where record.kind != .policy {
      let name: String = "\(record.kind.rawValue)/\(record.name)"
      (sources[name], created[name]) = (.adminAPI, record.created)
    }
    for principal in configuration.access.principals {
      let name: String = "\(principal.kind.rawValue)/\(principal.name)"
      (sources[name], created[name]) = (.configuration, nil)
    }
    let filed: Set<String> = configuration.access.roleNames.union(state.roles.map(\.name))
    do { try state.removals.update(sources, filedRoles: filed, in: configuration.node.data, now: SystemTime().wall()) } catch {
      state.source?.log.error(
        "cannot record removed IAM users; after a restart, a reused name may accept their temporary credentials",
        ["reason": .string("\(error)")])
    }
    return created.merging(state.removals.times) { max($0, $1) }
  }

  /// Seals the secrets under the first cluster key, so that they outlast the removal of the previous one.
  private func resealLater(attemptsLeft: Int = 60) {
    DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(attemptsLeft == 60 ? 0 : 1_000)) { [weak self] in
      guard let self, let records, state.withLock({ $0.records.values.contains { !$0.accessKeys.isEmpty } }), let box = try? box() else {
        return
      }
      let stale: [String] = state.withLock { $0.records.filter { $0.value.hasSecrets(underOlderKeyOf: box) }.map(\.key) }
      guard !stale.isEmpty else { return }
      do {
        try records.change(IdentityService.group) { transaction in
          for key in stale {
            guard var record = try transaction.read(key).flatMap({ IdentityRecord(key: key, json: $0) }) else { continue }
            record.accessKeys = record.accessKeys.map { [record] stored in
              record.opened(stored, with: box).map { stored.setting("sealed", record.sealed($0.secret, id: $0.keyID, with: box)) } ?? stored
            }
            transaction.write(key, record.json)
          }
        }
      } catch {
        if attemptsLeft > 1 { return resealLater(attemptsLeft: attemptsLeft - 1) }
        state.withLock { $0.source?.log }?.error(
          "cannot encrypt the IAM secrets with the new cluster key; restart this node before you remove the old key",
          ["reason": .string("\(error)")])
      }
    }
  }

  /// What `GET /iam` shows: everything but secrets.
  var listing: JSONValue {
    let (configured, records, roles) = state.withLock {
      ($0.configuration?.access ?? .init(), Array($0.records.values), $0.roles + $0.uploadedRoles)
    }
    return IdentityViews.listing(configured, records: records, roles: roles, directory: store.directory)
  }
}
