// The STS credentials that functions hold. Every node knows them, so that it can verify calls to IAM routes and to `@connections`.
import AWSWire
import ControlPlane
import Dispatch
import Gossip
import Runtime

/// The issuing node accepts a session at once. The others learn it from an encrypted record. Any thread may use it.
final class IssuedSessions: Sendable {
  struct Session: Sendable {
    let subject: RoleSubject
    let credentials: AWSCredentials

    /// The expiration comes first, so that old records can be deleted without being read.
    var key: String { "\(IssuedSessions.prefix)\(credentials.expiration?.secondsSinceEpoch ?? 0)/\(StableHash.hash(credentials.keyID))" }
  }

  private struct State {
    /// By access key id.
    var sessions: [String: Session] = [:]
    /// By record key: those that this node has yet to store.
    var unstored: [String: Session] = [:]
    var records: RecordStore?
  }

  /// No deployer can read these records.
  static let prefix: String = "aws-session/"
  /// How long a function waits for the other nodes. Without a leader, its credentials work at AWS and on this node.
  private static let sharingTimeout: DispatchTimeInterval = .milliseconds(500)
  private static let batchMax: Int = 100

  private let identities: IdentityService
  private let queue: DispatchQueue = DispatchQueue(label: "issued-sessions")
  private let state: Locked<State> = Locked(State())

  init(_ identities: IdentityService) { self.identities = identities }

  func attach(_ records: RecordStore) {
    state.withLock { $0.records = records }
    records.observe(prefixes: [IssuedSessions.prefix]) { [weak self] keys, done in
      self?.load(keys)
      done()
    }
    loadAll()
  }

  /// Call it when the node's keys have become known or have changed.
  func loadAll() { load(state.withLock { $0.records }?.keys(prefix: IssuedSessions.prefix) ?? []) }

  /// Nil if the key is unknown or has expired.
  subscript(keyID: String) -> Session? {
    state.withLock { $0.sessions[keyID] }.flatMap { ($0.credentials.expiration ?? .distantFuture) > SystemTime().wall() ? $0 : nil }
  }

  /// Does not block. A session that could not be stored before is tried again.
  func add(_ session: Session, completion: @escaping @Sendable () -> Void) {
    accept([session])
    guard let records = state.withLock({ $0.records }), records.header(session.key) == nil else { return completion() }
    let pending: LockedCallback<@Sendable () -> Void> = LockedCallback(completion)
    let finish: @Sendable () -> Void = { pending.take()?() }
    state.withLock { $0.unstored[session.key] = session }
    DispatchQueue.global().asyncAfter(deadline: .now() + IssuedSessions.sharingTimeout, execute: finish)
    queue.async { [self] in
      try? store(in: records)
      finish()
    }
  }

  private func store(in records: RecordStore) throws {
    let batch: [Session] = state.withLock { Array(exchange(&$0.unstored, with: [:]).values.prefix(IssuedSessions.batchMax)) }
    guard !batch.isEmpty, !records.isLeaving else { return }
    let (box, now): (SecretBox, UInt64) = (try identities.box(), SystemTime().wall().secondsSinceEpoch)
    let expired: [String] = records.keys(prefix: IssuedSessions.prefix).filter { IssuedSessions.expiration(ofRecord: $0) < now }
    try records.change(IssuedSessions.prefix) { transaction in
      for key in expired.prefix(IssuedSessions.batchMax) { transaction.delete(key) }
      for session in batch {
        let keys: AWSCredentials = session.credentials
        let texts: [String] = [String(decoding: session.subject.bytes, as: UTF8.self), keys.keyID, keys.secret, keys.sessionToken ?? ""]
        let sealed: [UInt8] = box.seal(JSONValue(strings: texts).serialized(), context: session.key)
        transaction.write(session.key, ["sealed": .string(Base64Text.string(sealed))])
      }
    }
  }

  private func load(_ keys: [String]) {
    guard !keys.isEmpty, let records = state.withLock({ $0.records }), let box = try? identities.box() else { return }
    accept(
      keys.compactMap { (key: String) -> Session? in
        guard let text = (try? records.read(key))?[text: "sealed"], let sealed = Base64Text.decode(text),
          let plain = box.open(sealed, context: key), let texts = (try? JSONValue.parse(plain))?.strings, texts.count == 4,
          let subject = RoleSubject(bytes: Array(texts[0].utf8))
        else { return nil }
        let end: WallTime = WallTime.zero + .seconds(IssuedSessions.expiration(ofRecord: key))
        return Session(
          subject: subject, credentials: AWSCredentials(keyID: texts[1], secret: texts[2], sessionToken: texts[3], expiration: end))
      })
  }

  private func accept(_ sessions: [Session]) {
    state.withLock { state in
      let added: [Session] = sessions.filter { state.sessions[$0.credentials.keyID] == nil }
      guard !added.isEmpty else { return }
      for session in added { state.sessions[session.credentials.keyID] = session }
      let now: WallTime = SystemTime().wall()
      state.sessions = state.sessions.filter { ($0.value.credentials.expiration ?? .distantFuture) > now }
      identities.publish(sessions: Array(state.sessions.values))
    }
  }

  private static func expiration(ofRecord key: String) -> Int64 { Int64(key.dropFirst(prefix.count).prefix { $0 != "/" }) ?? 0 }
}
