// The API keys that operators create through the admin listener: shared by all nodes through the register, stored on disk, and put
// into the catalog.
import APIModel
import Admin
import Catalog
import Config
import Dispatch
import Gateway
import Gossip
import Observability
import Runtime
import Storage

/// SAFETY: (@unchecked Sendable) `store`, `isRetryDue` and `isCompactionDue` are used on `queue` only, and the rest is behind the lock.
public final class ManagedKeys: @unchecked Sendable {
  private struct State {
    var book: KeyBook = KeyBook()
    var loop: GossipLoop?
    /// Entries that are not on disk yet, by name.
    var unstored: [String: RegisterEntry] = [:]
    /// Whether one of them changes or deletes an existing key.
    var mayRevoke: Bool = false
    /// Why they are not on disk.
    var fault: String?
    var isFlushQueued: Bool = false
    var isClosed: Bool = false
  }

  private static let retryInterval: DispatchTimeInterval = .seconds(1)
  private static let compactionDelay: DispatchTimeInterval = .seconds(5)

  let node: String
  let log: NodeLog
  let catalog: SharedCatalog
  /// Whether stored keys were lost at this start.
  public let wasDamaged: Bool
  /// Runs changes one after the other. They wait for the register and the disk, which the admin listener must not.
  public let queue: DispatchQueue = DispatchQueue(label: "api keys")
  private let state: Locked<State> = Locked(State())
  private var store: KeyStore
  private var isRetryDue: Bool = false
  private var isCompactionDue: Bool = false

  /// - Parameter data: the node's data folder.
  public init(data: String, node: String, catalog: SharedCatalog, log: NodeLog) throws(StartCheck.Fault) {
    var store = KeyStore(data: data)
    let entries: [RegisterEntry]
    do throws(DataFile.Fault) { entries = try store.load(log: log) } catch { throw StartCheck.Fault(description: error.refusal) }
    (self.store, self.node, self.log, wasDamaged) = (store, node, log, store.wasDamaged)
    self.catalog = catalog
    let now = SystemTime().wall()
    take(entries, areStored: true) { $0.replaces($1, now: now) }
    queue.sync { compactLater() }
  }

  /// Waits until everything is stored, as one file that release 0.1.0 can also read.
  public func close() {
    queue.sync {
      flush()
      store.compact(adopt: adopt, all: allEntries)
      state.withLock { ($0.loop, $0.isClosed) = (nil, true) }
    }
  }

  /// Reads the book without copying it. `body` must be quick.
  func withBook<Value: Sendable>(_ body: (KeyBook) -> Value) -> Value { state.withLock { body($0.book) } }

  public var loop: GossipLoop? { state.withLock { $0.loop } }

  /// Why some changes would not survive a restart of this node; nil if all would.
  public var fault: String? { state.withLock { $0.fault } }

  // MARK: the register

  /// From now on changes go through the cluster's register. Call it before the loop runs.
  public func join(_ loop: GossipLoop) {
    state.withLock { $0.loop = loop }
    loop.restore(allEntries())
    // The register may hold a deletion that could not be written here.
    for entry in loop.registered(prefix: ManagedKey.prefix, includingDeleted: true) { hear(entry) }
  }

  /// Takes in an entry of the register that another node wrote, or this one before a restart.
  public func hear(_ entry: RegisterEntry) {
    guard entry.name.starts(with: ManagedKey.prefix) else { return }
    let now = SystemTime().wall()
    var replaced: RegisterEntry?
    let isTaken: Bool = take([entry]) { new, known in
      replaced = known
      return new.replaces(known, now: now)
    }
    guard isTaken else { return }
    if let replaced { restoreSuspension(replaced, after: entry) }
    let wasQueued = state.withLock { state in
      defer { state.isFlushQueued = true }
      return state.isFlushQueued
    }
    if wasQueued { return }
    queue.async { [self] in
      state.withLock { $0.isFlushQueued = false }
      flush()
    }
  }

  /// The later write wins. So a portal's visitor could undo a suspension by rotating the key on a node that has not heard of it yet.
  private func restoreSuspension(_ replaced: RegisterEntry, after entry: RegisterEntry) {
    guard !entry.descends(from: replaced.version), let old = ManagedKey(replaced.value), let new = ManagedKey(entry.value),
      let name = ManagedKey.name(entry.name)
    else { return }
    let wasSuspendedHere: Bool = old.holder?.approval == .approved && !old.isEnabled && old.node == node
    guard wasSuspendedHere, new.isEnabled, new.digest != old.digest else { return }
    queue.async { [self] in
      if state.withLock({ $0.isClosed }) { return }
      // Another rotation may come in between.
      for _ in 0..<5 where (try? apply(.change(name: name, isEnabled: false, plans: nil))) != nil { return }
      log.error("cannot disable a suspended API key that its owner has rotated; check the key", ["key": .string(name)])
    }
  }

  /// Puts entries into the book and the catalog. Serving does not wait for the disk.
  /// - Parameter replaces: whether an entry replaces the known one of its name.
  /// - Returns: whether any was taken.
  @discardableResult
  func take(_ entries: [RegisterEntry], areStored: Bool = false, if replaces: (RegisterEntry, RegisterEntry) -> Bool) -> Bool {
    state.withLock { state in
      catalog.update { catalog in
        var isTaken: Bool = false
        for entry in entries {
          guard let name = ManagedKey.name(entry.name), state.book.entries[name].map({ replaces(entry, $0) }) ?? true else { continue }
          if !areStored {
            state.mayRevoke = state.mayRevoke || catalog.access.adminKey(name) != nil
            state.unstored[name] = entry
          }
          state.book.put(entry, as: name, into: &catalog.access)
          isTaken = true
        }
        return isTaken
      }
    }
  }

  // MARK: the disk

  /// Stores what is not stored yet, and retries until that succeeds. Call it on `queue`; `fault` has the result.
  public func flush() {
    let (batch, mayRevoke) = state.withLock { state -> ([String: RegisterEntry], Bool) in
      defer { (state.unstored, state.mayRevoke) = ([:], false) }
      return (state.isClosed ? [:] : state.unstored, state.mayRevoke)
    }
    if batch.isEmpty { return }
    let hadFailed = fault != nil
    do throws(DataFile.Fault) {
      try store.store(Array(batch.values), adopt: adopt, all: allEntries)
      // Release 0.1.0 reads only the snapshot, and must not accept a revoked key after a crash and a rollback.
      if mayRevoke && store.isSmall { store.compact(adopt: adopt, all: allEntries) }
      if mayRevoke { compactLater() }
      state.withLock { $0.fault = nil }
      if hadFailed { log.info("API keys are stored on disk again") }
    } catch {
      state.withLock { state in
        state.unstored.merge(batch) { newer, _ in newer }
        state.mayRevoke = state.mayRevoke || mayRevoke
        state.fault = error.description
      }
      if !hadFailed { log.error("changes to API keys are not stored and would not survive a restart", ["reason": .string("\(error)")]) }
      retryLater()
    }
  }

  /// Takes in what another process on the same data folder has stored, so that a change does not build on a key that was deleted there.
  /// Call it on `queue`. A read error shows in the next `flush`.
  public func catchUp() { adopt((try? store.readForeignChanges()) ?? []) }

  /// Writes all keys again if something else has changed or deleted their files. Call it on `queue`.
  /// - Returns: why that failed.
  public func repairFiles() -> String? {
    catchUp()
    if store.canAppend || state.withLock({ $0.isClosed || $0.book.entries.isEmpty }) { return nil }
    do throws(DataFile.Fault) { try store.store([], adopt: adopt, all: allEntries) } catch { return error.description }
    return nil
  }

  /// Which of the key files in a data folder is unusable; nil if none.
  public static func damage(in data: String) -> String? { KeyStore(data: data).damage() }

  private func adopt(_ entries: [RegisterEntry]) { take(entries, areStored: true) { $0.overrides($1) } }

  private func compactLater() {
    guard store.hasJournal, !isCompactionDue else { return }
    isCompactionDue = true
    queue.asyncAfter(deadline: .now() + ManagedKeys.compactionDelay) { [weak self] in
      guard let self, !state.withLock({ $0.isClosed }) else { return }
      isCompactionDue = false
      store.compact(adopt: adopt, all: allEntries)
      compactLater()
    }
  }

  private func retryLater() {
    if isRetryDue { return }
    isRetryDue = true
    queue.asyncAfter(deadline: .now() + ManagedKeys.retryInterval) { [weak self] in
      self?.isRetryDue = false
      self?.flush()
    }
  }

  private func allEntries() -> [RegisterEntry] {
    let now = SystemTime().wall().nanoseconds / 1_000_000
    let entries = state.withLock { state in
      state.book.forgetDeletions(before: now - min(now, RegisterLimits().tombstoneAge))
      return state.book.entries
    }
    return Array(entries.values)
  }
}
