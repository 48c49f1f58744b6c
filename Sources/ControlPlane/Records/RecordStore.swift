// The durable records of the management APIs, replicated to every node. One owner node orders the changes to each group of records.
// docs/internals/control-plane.md describes the protocol.
import Dispatch
import Runtime

public final class RecordStore: RecordReader, Sendable {
  /// Receives the keys of changed records, and calls `done` when this node acts on them.
  public typealias Observer = @Sendable (_ keys: [String], _ done: @escaping @Sendable () -> Void) -> Void

  /// How often a change is computed again because another one came first.
  private static let attemptsMax: Int = 40
  /// How long an acknowledgement waits for a node to serve the change.
  private static let observerTimeout: DispatchTimeInterval = .seconds(5)
  static let replicationTimeout: Duration = .seconds(8)
  private static let commitTimeout: Duration = .seconds(15)

  let replica: RecordReplica
  let link: any RecordLink
  let comparisons: Locked<[UInt64: MonotonicTime]> = Locked([:])
  let isClosed: Locked<Bool> = Locked(false)
  let background: DispatchQueue = DispatchQueue(label: "records")
  private let observers: Locked<[(prefixes: [String], notify: Observer)]> = Locked([])
  private let onConflict: @Sendable (RecordConflict) -> Void
  /// Changes to one group wait for each other on this node, so that only those from other nodes cause another attempt.
  private let groupLocks: GroupLocks = GroupLocks()
  /// Set in a deployer's view of the store.
  public let recordGuard: RecordGuard?

  public init(disk: any RecordDisk, link: any RecordLink, onConflict: @escaping @Sendable (RecordConflict) -> Void) throws {
    replica = try RecordReplica(disk: disk)
    self.link = link
    self.onConflict = onConflict
    recordGuard = nil
  }

  /// A deployer's view, for `bytes`, `keys` and `change`. It lists only what the guard admits, and refuses the rest.
  init(viewOf recordGuard: RecordGuard) {
    replica = recordGuard.store.replica
    link = recordGuard.store.link
    onConflict = recordGuard.store.onConflict
    self.recordGuard = recordGuard
  }

  /// All records, for work that spans the deployers, such as finding unused uploads.
  var unguarded: RecordStore { recordGuard?.store ?? self }

  /// Stops comparing with other nodes and releases the observers.
  public func close() {
    isClosed.withLock { $0 = true }
    observers.withLock { $0 = [] }
  }

  // MARK: reading

  public func bytes(_ key: String) throws -> [UInt8]? {
    if let recordGuard { return try recordGuard.shown(key, recordGuard.store.bytes(key)) }
    return try replica.record(Array(key.utf8)).flatMap { $0.header.byteCount == nil ? nil : $0.value }
  }

  public func keys(prefix: String) -> [String] { headers(prefix: prefix).map(\.name) }

  /// Sorted by key. Only a guard reads from disk for it.
  public func headers(prefix: String) -> [RecordHeader] {
    let all: [RecordHeader] = replica.withIndex { $0.headers(prefix: Array(prefix.utf8)) }
    return recordGuard.map { recordGuard in all.filter { recordGuard.admits($0.name) } } ?? all
  }

  public func count(prefix: String) -> Int { replica.withIndex { $0.count(prefix: Array(prefix.utf8)) } }

  /// Nil if the record does not exist. Reads nothing from disk.
  public func header(_ key: String) -> RecordHeader? {
    replica.withIndex { $0[Array(key.utf8)] }.flatMap { $0.byteCount == nil ? nil : $0 }
  }

  public var conflicts: [RecordConflict] { headers(prefix: RecordConflict.prefix).map(RecordConflict.init(stored:)) }

  /// `observer` runs on any thread after records with one of the prefixes were stored here, whichever node changed them.
  public func observe(prefixes: [String], _ observer: @escaping Observer) { observers.withLock { $0.append((prefixes, observer)) } }

  // MARK: changing

  /// Runs `body` and commits what it wrote, all or nothing. Blocks until the live nodes have stored and applied the change.
  ///
  /// `body` runs again if another node changed what it read, so it must have no other effects. It must not start another change.
  /// - Parameter group: decides which node orders the change, such as `api/ID`. Always change a record under the same group.
  public func change<Result>(_ group: String, _ body: (RecordTransaction) throws -> Result) throws -> Result {
    if let recordGuard {
      let result: Result = try recordGuard.store.change(group) { try $0.run(under: recordGuard, body) }
      try recordGuard.adoptUsedRoles()
      return result
    }
    groupLocks.lock(group)
    defer { groupLocks.unlock(group) }
    for attempt in 0..<RecordStore.attemptsMax {
      let membership: RecordMembership = try membershipForChange()
      let transaction = RecordTransaction(replica)
      let result: Result = try body(transaction)
      guard let commit = try transaction.commit(group: group) else { return result }
      let owner: RecordNode = membership.owner(of: group)
      switch owner.id == membership.own.id ? commitAsOwner(commit) : try forward(commit, to: owner) {
      case .done: return result
      case .failed(let error): throw error
      case .stale: if owner.id != membership.own.id { _ = synchronize(with: owner) }
      case .notOwner:
        if attempt == RecordStore.attemptsMax - 1 {
          throw ControlError.unavailable("The nodes do not agree yet on the owner of \(group). Nothing was changed. Try again.")
        }
        RecordStore.pause(milliseconds: 50)
      }
    }
    throw ControlError.concurrentModification
  }

  func membershipForChange() throws -> RecordMembership {
    let membership: RecordMembership = link.membership
    guard let reason = membership.refusal else { return membership }
    throw ControlError.unavailable("This node takes no changes: \(reason). Nothing was changed. Send the call to another node.")
  }

  private func forward(_ commit: RecordCommit, to owner: RecordNode) throws -> CommitResult {
    guard let result = request(.commit, commit.bytes, to: owner, timeout: RecordStore.commitTimeout).flatMap(CommitResult.init) else {
      throw ControlError.unavailable(
        "The node \(owner.name), which orders the changes to \(commit.group), did not respond. The change may or may not have been made. "
          + "Try again; another node takes over when \(owner.name) is found to be down.")
    }
    return result
  }

  func commitAsOwner(_ commit: RecordCommit) -> CommitResult {
    let membership: RecordMembership = link.membership
    guard membership.refusal == nil, membership.owner(of: commit.group).id == membership.own.id else { return .notOwner }
    return apply(commit, in: membership)
  }

  /// Stores a change here, and waits for the live nodes to store it.
  func apply(_ commit: RecordCommit, in membership: RecordMembership) -> CommitResult {
    let records: [StoredRecord]
    do {
      let writer: String = "\(membership.own.name)/\(String(membership.own.id, radix: 36))"
      guard let applied = try replica.apply(commit, writer: writer) else { return .stale }
      records = applied
    } catch {
      return .failed(error as? ControlError ?? .unavailable("The node \(membership.own.name) cannot store the change: \(error)."))
    }
    let pending = DispatchGroup()
    let confirmed = Locked<Int>(0)
    let piece: RecordHeader? = records.count == 1 && records[0].header.piece != nil ? records[0].header : nil
    let message: [UInt8] = membership.peers.isEmpty || piece != nil ? [] : RecordWire.bytes(of: records)
    for peer in membership.peers {
      pending.enter()
      replicate(message, or: piece, to: peer, attemptsLeft: 3) { isStored in
        if isStored { confirmed.withLock { $0 += 1 } }
        pending.leave()
      }
    }
    notifyObservers(of: records.map(\.header))
    _ = pending.wait(timeout: .now() + .nanoseconds(Int((RecordStore.replicationTimeout + .seconds(3)).wholeNanoseconds)))
    guard membership.peers.isEmpty || confirmed.withLock({ $0 }) > 0 else {
      return .failed(
        .unavailable(
          "Only the node \(membership.own.name) has stored the change, so it would not survive the loss of that node. "
            + "It spreads when the other nodes respond again."))
    }
    return .done
  }

  private func replicate(
    _ message: [UInt8], or piece: RecordHeader?, to peer: RecordNode, attemptsLeft: Int, completion: @escaping @Sendable (Bool) -> Void
  ) {
    let start: MonotonicTime = SystemTime().monotonic()
    let finish: @Sendable (Bool) -> Void = { [self] isStored in
      // The link to a node that has just joined takes a moment to exist.
      guard !isStored, attemptsLeft > 1, SystemTime().monotonic() - start < .seconds(1) else { return completion(isStored) }
      DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(40)) { [self] in
        replicate(message, or: piece, to: peer, attemptsLeft: attemptsLeft - 1, completion: completion)
      }
    }
    if let piece { return announce(piece, to: peer, timeout: RecordStore.replicationTimeout, completion: finish) }
    link.send(.put, message, to: peer, timeout: RecordStore.replicationTimeout) { finish($0 != nil) }
  }

  /// Stores the versions that are newer than this node's, and waits for the observers.
  public func merge(_ records: [StoredRecord]) throws {
    let (changed, conflicts): ([RecordHeader], [RecordConflict]) = try replica.merge(records)
    conflicts.forEach(onConflict)
    // A record that arrived a moment ago by another way may not be served yet, so the observers hear of all.
    notifyObservers(of: records.map(\.header) + changed.filter { $0.key.starts(with: RecordConflict.prefix.utf8) })
  }

  private func notifyObservers(of headers: [RecordHeader]) {
    let (keys, pending): ([String], DispatchGroup) = (headers.map(\.name), DispatchGroup())
    for (prefixes, notify) in observers.withLock({ $0 }) {
      let matching: [String] = keys.filter { key in prefixes.contains(where: key.hasPrefix) }
      guard !matching.isEmpty else { continue }
      pending.enter()
      notify(matching) { pending.leave() }
    }
    _ = pending.wait(timeout: .now() + RecordStore.observerTimeout)
  }

  func request(_ kind: RecordRequest, _ body: [UInt8], to node: RecordNode, timeout: Duration) -> [UInt8]? {
    RecordStore.wait(atMost: timeout) { link.send(kind, body, to: node, timeout: timeout, completion: $0) } ?? nil
  }

  /// Blocks until `start` has called its completion. Nil if it does not.
  static func wait<Value: Sendable>(atMost timeout: Duration, _ start: (@escaping @Sendable (Value) -> Void) -> Void) -> Value? {
    let response = Locked<Value?>(nil)
    let arrival = DispatchSemaphore(value: 0)
    start { value in
      response.withLock { $0 = .some(value) }
      arrival.signal()
    }
    // The link does not call back once the node's workers have stopped.
    _ = arrival.wait(timeout: .now() + .nanoseconds(Int((timeout + .seconds(1)).wholeNanoseconds)))
    return response.withLock { $0 }
  }

  private static func pause(milliseconds: Int) { _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .milliseconds(milliseconds)) }
}

/// One mutex for each name that is in use.
private final class GroupLocks: Sendable {
  private let locks: Locked<[String: (semaphore: DispatchSemaphore, users: Int)]> = Locked([:])

  func lock(_ name: String) {
    locks.withLock { locks -> DispatchSemaphore in
      let semaphore: DispatchSemaphore = locks[name]?.semaphore ?? DispatchSemaphore(value: 1)
      locks[name] = (semaphore, (locks[name]?.users ?? 0) + 1)
      return semaphore
    }.wait()
  }

  func unlock(_ name: String) {
    locks.withLock { locks in
      locks[name]?.semaphore.signal()
      locks[name]?.users -= 1
      if locks[name]?.users == 0 { locks[name] = nil }
    }
  }
}
