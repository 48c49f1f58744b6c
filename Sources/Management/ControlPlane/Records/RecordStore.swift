// The records as the management APIs use them: transactions that are repeated after a conflict, and views for deployers and leases.
// The module Records replicates them.
import Records
import Runtime

public typealias HeldLease = Records.HeldLease
public typealias RecordStamp = Records.RecordStamp
public typealias RecordConflict = Records.RecordConflict

public final class RecordStore: RecordReader, Sendable {
  private typealias Fence = (lease: HeldLease, beforeCommit: @Sendable (RecordTransaction) throws -> Void)

  /// How often a change is computed again because another one came first.
  private static let attemptsMax: Int = 40

  public let replica: RecordReplica
  /// Set in a deployer's view of the store.
  public let recordGuard: RecordGuard?
  let indexes: [RecordIndex]
  private let fence: Fence?
  private let groups: NamedLocks

  public init(_ replica: RecordReplica) {
    (self.replica, recordGuard, fence, groups) = (replica, nil, nil, NamedLocks())
    indexes = RecordIndex.all()
    for index in indexes { index.follow(replica.records) }
    replica.uploads.notifyUsers(prefix: FunctionRecord.prefix)
  }

  private init(_ store: RecordStore, _ recordGuard: RecordGuard?, _ fence: Fence?) {
    (replica, self.recordGuard, self.fence, groups) = (store.replica, recordGuard, fence, store.groups)
    indexes = store.indexes
  }

  /// A deployer's view, for `bytes`, `keys` and `change`. It lists only what the guard admits, and refuses the rest.
  convenience init(viewOf recordGuard: RecordGuard) { self.init(recordGuard.store, recordGuard, recordGuard.store.fence) }

  /// All records, for work that spans the deployers, such as finding unused uploads. A lease still applies, but not its `beforeCommit`.
  var unguarded: RecordStore { RecordStore(self, nil, fence.map { ($0.lease, { @Sendable _ in }) }) }

  public var isClosed: Bool { replica.isClosed }
  /// Whether the node is stopping, and should take on no work.
  public var isLeaving: Bool { replica.isLeaving }

  // MARK: reading

  /// When this returns, reads show every change that any node acknowledged before. Without it, they show what this node has.
  public func requireCurrent() throws { try ControlError.translating(replica.requireCurrent) }

  public func bytes(_ key: String) throws -> [UInt8]? {
    let stored: [UInt8]? = try ControlError.translating { try replica.records.value(key)?.content }
    guard let recordGuard else { return stored }
    return try recordGuard.shown(key, stored)
  }

  /// Only a guard reads from disk for it.
  public func keys(prefix: String) -> [String] {
    replica.records.summaries(prefix: prefix).map(\.key.description).filter { recordGuard?.admits($0) != false }
  }

  public func count(prefix: String) -> Int { replica.records.count(prefix: prefix) }

  /// Nil if the record does not exist. Reads nothing from disk.
  public func header(_ key: String) -> RecordSummary? { replica.records.summary(key) }

  public func stamp(_ key: String) throws -> RecordStamp? { try replica.records.value(key)?.stamp }

  /// `observer` runs on another thread after records with one of the prefixes were stored here. It must not start a change.
  public func observe(prefixes: [String], _ observer: @escaping RecordObservers.Observer) {
    replica.records.observers.add(prefixes: prefixes, observer)
  }

  // MARK: changing

  /// Runs `body` and commits what it wrote, all or nothing. Blocks until a majority has synced the change, and the live nodes serve it.
  ///
  /// `body` runs again if what it read has changed, so it must have no other effects. It must not start another change. If it writes
  /// nothing or throws, its result is only as current as the last `requireCurrent`.
  /// - Parameter group: changes of one group, such as `api/ID`, wait for each other on this node instead of conflicting.
  public func change<Result>(_ group: String, _ body: (RecordTransaction) throws -> Result) throws -> Result {
    // Without a cluster this waits and fails. The calls of a group must not do that one after the other.
    _ = try ControlError.translating(replica.draft)
    let (result, index): (Result, UInt64) = try groups.withLock(group) { try ControlError.translating { try commit(body) } }
    if index > 0 { replica.waitUntilServed(index) }
    return result
  }

  private func commit<Result>(_ body: (RecordTransaction) throws -> Result) throws -> (Result, UInt64) {
    for _ in 0..<RecordStore.attemptsMax {
      let draft: RecordDraft = try replica.draft()
      if let fence { try draft.require(fence.lease) }
      let transaction: RecordTransaction = RecordTransaction(draft)
      let result: Result = try transaction.run(under: recordGuard, body)
      if !draft.changes.isEmpty { try fence?.beforeCommit(transaction) }
      try recordGuard?.adoptUsedRoles(in: transaction)
      try transaction.checkLimits()
      try BlobStore.confirmReferences(in: transaction)
      if let index = try replica.commit(draft) { return (result, index) }
    }
    throw ControlError.concurrentModification
  }

  // MARK: leases

  /// Nil while the lease is held, also by this node. Call it regularly: a lease that is no longer renewed is granted after ten seconds.
  public func acquireLease(_ name: String) throws -> HeldLease? { try ControlError.translating { try replica.acquireLease(name) } }

  /// A view whose changes throw `ControlError.leaseLost` unless the lease is still held when they are applied.
  /// - Parameter beforeCommit: runs without the guard in each transaction that has written something, after that of this view.
  public func fenced(by lease: HeldLease, beforeCommit: @escaping @Sendable (RecordTransaction) throws -> Void = { _ in }) -> RecordStore {
    let both: @Sendable (RecordTransaction) throws -> Void = { [fence] transaction in
      try fence?.beforeCommit(transaction)
      try beforeCommit(transaction)
    }
    return RecordStore(self, recordGuard, (lease, both))
  }
}

extension ControlError {
  public static let leaseLost: ControlError = ControlError(409, "LeaseLostException", RecordError.leaseLost.description)

  /// Turns the errors of the module Records into those of the management APIs.
  public static func translating<Result>(_ body: () throws -> Result) throws -> Result {
    do { return try body() } catch let error as RecordError {
      switch error {
      case .unavailable(let message): throw unavailable(message)
      case .overLimit(let message): throw limitExceeded(message)
      case .refused(let message): throw conflict(message)
      case .leaseLost: throw leaseLost
      }
    } catch let error as DamagedStorageError { throw unavailable("On this node, \(error). Send the call to another node.") }
  }
}
