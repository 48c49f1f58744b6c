// Runs the `ReplicatedStore` on a queue of its own, and carries out its effects with the real disk, clock and link.
import Dispatch
import Runtime

/// SAFETY: (@unchecked Sendable) the mutable properties are used only on `queue`.
final class StoreDriver: @unchecked Sendable {
  /// The store after its last event.
  struct Summary: Sendable {
    var node: NodeState?
    /// Nil while the store is not running.
    var status: ReplicatedStore.Status?
    var last: LogPosition = LogPosition()
    var hasPendingChanges: Bool = false
    var lastWriteTime: MonotonicTime = .zero
    /// Why the store does not work.
    var failure: String?
  }

  let settings: ReplicationSettings = ReplicationSettings()
  private let disk: any RecordDisk
  private let records: LocalRecords
  private let outboxes: PeerOutboxes
  private let log: RecordLog
  private let queue: DispatchQueue = DispatchQueue(label: "records")
  private let published: Locked<Summary> = Locked(Summary())
  private var store: ReplicatedStore?
  private var waiting: [StoreRequestID: @Sendable (RequestOutcome) -> Void] = [:]
  private var timer: MonotonicTime = .distantFuture
  private var isClosed: Bool = false

  init(_ disk: any RecordDisk, records: LocalRecords, outboxes: PeerOutboxes, log: RecordLog) throws {
    (self.disk, self.records, self.outboxes, self.log) = (disk, records, outboxes, log)
    let node: NodeState? = try disk.view().nodeState()
    published.withLock { $0.node = node }
  }

  var summary: Summary { published.withLock { $0 } }

  /// Starts the store, or starts it again. For the store and its pending requests, that is the same as a crash.
  /// - Parameter decide: runs while nothing else changes the store. If it throws, the store goes on unchanged.
  func start(owner: UInt64, after decide: (Summary) throws -> ClusterTransition? = { _ in nil }) throws {
    try queue.sync {
      guard !isClosed else { throw RecordError.unavailable("This node is stopping. Send the call to another node.") }
      let transition: ClusterTransition? = try decide(summary)
      stop()
      do { try load(owner: owner, after: transition) } catch {
        note(failure: "\(error)")
        throw RecordError.unavailable("This node cannot store records: \(error). Nothing was changed.")
      }
    }
  }

  private func load(owner: UInt64, after requested: ClusterTransition?) throws {
    try disk.makeWritable()
    let isCopy: Bool = try disk.view().nodeState().map { $0.owner != owner } ?? false
    var random: SeededRandom = SeededRandom.fromSystem()
    if let transition = requested ?? (isCopy ? .renewID : nil) {
      try disk.write(transition.batch(for: disk.view(), owner: owner, seed: random.next()))
    }
    try records.publish(nil)
    let stored: NodeState? = try disk.view().nodeState()
    let store: ReplicatedStore = try ReplicatedStore(storage: disk, settings: settings, seed: random.next(), owner: owner, now: Waiting.now)
    self.store = store
    published.withLock { [id = store.id] in $0.node = stored ?? NodeState(id: id) }
    note(failure: nil)
    // A sole voter applies the rest of its log with its first write. No other node may see its status before that.
    carryOutEffects(of: store, writesAtOnce: true)
  }

  func close() {
    queue.sync {
      isClosed = true
      stop()
    }
  }

  private func stop() {
    (store, timer) = (nil, .distantFuture)
    published.withLock { $0.status = nil }
    for completion in exchange(&waiting, with: [:]).values { completion(.unknown) }
  }

  private func note(failure: String?) {
    let before: String? = published.withLock { exchange(&$0.failure, with: failure) }
    if before == nil, let failure { log(.error, "cannot store records, so this node takes no changes until it can", failure) }
    if before != nil && failure == nil { log(.info, "records can be stored again") }
  }

  // MARK: events

  /// Blocks until the request has its outcome.
  /// - Parameter change: nil for a read.
  func perform(_ change: Change?) -> RequestOutcome {
    Waiting.result(within: .milliseconds(2 * settings.requestTimeout)) { request(change, $0) } ?? .unknown
  }

  func request(_ change: Change?, _ completion: @escaping @Sendable (RequestOutcome) -> Void) {
    queue.async { [self] in
      guard let store else { return completion(.refused(.nodeFailing)) }
      waiting[change.map { store.submit($0, now: Waiting.now) } ?? store.read(now: Waiting.now)] = completion
      carryOutEffects(of: store)
    }
  }

  /// Runs `event` on the store's queue, with nil if the store is not running.
  func post(_ event: @escaping @Sendable (ReplicatedStore?) -> Void) {
    queue.async { [self] in
      event(store)
      if let store { carryOutEffects(of: store) }
    }
  }

  // MARK: effects

  /// - Parameter writesAtOnce: otherwise the events that are already queued come before a write, and share the next one.
  private func carryOutEffects(of store: ReplicatedStore, hasWritten: Bool = false, writesAtOnce: Bool = false) {
    var (changed, outcomes): ([RecordKey]?, [(StoreRequestID, RequestOutcome)]) = ([], [])
    var (messages, next): ([(bytes: [UInt8], to: ReplicaID)], StorageBatch?) = ([], nil)
    for effect in store.takeEffects() {
      switch effect {
      case .write(let batch): next = batch
      case .send(let bytes, let receiver): messages.append((bytes, receiver))
      case .finished(let id, let outcome): outcomes.append((id, outcome))
      case .changed(let keys): changed? += keys
      case .replaced: changed = nil
      case .warning(let text): log(.error, "cannot replicate records", text)
      }
    }
    outboxes.send(messages)
    do { if hasWritten { try records.publish(changed) } } catch {
      note(failure: "\(error)")
      return stop()
    }
    if writesAtOnce, let next { return write(next, for: store) }
    published.withLock { [status = store.status, last = store.lastPosition, isPending = store.hasPendingChanges] in
      ($0.status, $0.last, $0.hasPendingChanges) = (status, last, isPending)
      $0.node?.cluster = status.cluster ?? 0
    }
    for (id, outcome) in outcomes { waiting.removeValue(forKey: id)?(outcome) }
    if let next { later(for: store, at: nil) { $0.write(next, for: $1) } }
    // A store without a cluster has nothing to do until a leader contacts it.
    guard store.deadline < timer, store.status.cluster != nil || !waiting.isEmpty else { return }
    timer = store.deadline
    later(for: store, at: timer) { [timer] driver, store in
      guard driver.timer == timer else { return }
      driver.timer = .distantFuture
      store.tick(now: Waiting.now)
      driver.carryOutEffects(of: store)
    }
  }

  private func write(_ batch: StorageBatch, for store: ReplicatedStore) {
    var failure: String?
    do { try disk.write(batch) } catch { failure = "\(error)" }
    note(failure: failure)
    published.withLock { $0.lastWriteTime = Waiting.now }
    store.didWrite(succeeded: failure == nil, now: Waiting.now)
    carryOutEffects(of: store, hasWritten: failure == nil)
  }

  /// Skips the work if the store has been stopped meanwhile.
  private func later(for store: ReplicatedStore, at time: MonotonicTime?, _ work: @escaping (StoreDriver, ReplicatedStore) -> Void) {
    let item: DispatchWorkItem = DispatchWorkItem { [weak self, weak store] in
      if let self, let store, self.store === store { work(self, store) }
    }
    guard let time else { return queue.async(execute: item) }
    queue.asyncAfter(deadline: Waiting.deadline(after: time - Waiting.now), execute: item)
  }
}
