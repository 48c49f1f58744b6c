// Owns: the way of a purge through the node: from whoever asks, or from the cluster's log, to this node's cache and to all other nodes, and
// back to who waits for them. What a purge does to the tiers is Gateway's, who knows of which entry is Gossip's.
import CEpoll
import Cache
import Dispatch
import Gateway
import Glibc
import Gossip
import Observability
import Runtime
import Synchronization

/// Purges here and everywhere.
///
/// SAFETY: (@unchecked Sendable) what changes after `init` is behind locks or atomic; `thread` is the main thread's.
public final class PurgeService: PurgeSpreader, @unchecked Sendable {
  private struct Waiting {
    var id: String
    var completion: @Sendable (PurgeReport?) -> Void
  }

  private let cache: CacheService
  private let node: String
  private let log: NodeLog
  private let loop = Locked<GossipLoop?>(nil)
  /// What is asked for while this node looks for the others, which are to apply it too; nil before that and behind it.
  private let early = Locked<[@Sendable () -> Void]?>(nil)
  /// When the others had been found, monotonic nanoseconds.
  private let joinedAt = Atomic<UInt64>(0)
  /// Nanoseconds in which everybody's view has all members.
  private static let newFor: UInt64 = 5_000_000_000
  /// When this node last knew all that the others had said, after it had not, monotonic nanoseconds.
  private let backAt = Atomic<UInt64>(0)
  /// Nanoseconds for which it may still have missed what somebody said who did not know yet that it is back.
  private static let backFor = UInt64(RecentKeys.reach) * 1_000_000 + newFor
  // For look-ups only.
  private let waiting = Locked<[LogEntryID: Waiting]>([:])
  /// Names purges of a node that is in no cluster.
  private let serial = Atomic<UInt64>(0)
  /// Fewer than the ledger remembers: with more, it would take what is older than these for purged.
  private static let restoredMax = PurgeLedger.countMax - 1
  private var thread: pthread_t?
  private let isClosed = Atomic<Bool>(false)

  /// - Parameter node: this node's name.
  public init(_ cache: CacheService, node: String, log: NodeLog) {
    self.cache = cache
    self.node = node
    self.log = log
    cache.spreader = self
  }

  // MARK: life

  /// Starts the thread on which purges are applied.
  public func start() {
    let box = Unmanaged.passRetained(self)
    var thread = pthread_t()
    let result = pthread_create(
      &thread, nil,
      { argument in
        let me = Unmanaged<PurgeService>.fromOpaque(argument!).takeRetainedValue()
        tg_name_thread("purge")
        me.cache.purges.run()
        return nil
      }, box.toOpaque())
    precondition(result == 0, "cannot start the purge thread: \(String(cString: strerror(result)))")
    self.thread = thread
  }

  /// Waits until all that was asked for is done, and lets the cluster's log go. After the loop has ended.
  public func stop() {
    guard let thread else { return }
    self.thread = nil
    cache.purges.stop()
    pthread_join(thread, nil)
    // The loop's callbacks hold on to this service: one of the two has to let go.
    loop.withLock { $0 = nil }
  }

  /// From now on purges go through the cluster's log. Before the loop runs.
  func join(_ loop: GossipLoop) {
    let pulse = cache.purges.pulse
    loop.onPulse = { pulse.beat($0) }
    loop.onApart = { pulse.doubt() }
    pulse.onDoubt { [weak loop] number in loop?.post { $0.doubt(number) } }
    cache.purges.set(settled: loop.status.facts.isSettled)
    // What an earlier life has applied is not told again, and copies of what it meant may still come from who has not heard of it.
    cache.purges.restore(
      loop.logEntries.suffix(PurgeService.restoredMax).map { entry in
        let stamp = Int64(clamping: entry.stamp.milliseconds)
        let purge = Purge(decoding: entry.body, stamp: stamp) ?? .all(stamp: stamp)
        return purge.meaning == .away ? .all(stamp: stamp) : purge
      })
    self.loop.withLock { $0 = loop }
    early.withLock { $0 = [] }
  }

  /// The others have been found, or nobody is there.
  public func hasJoined() {
    joinedAt.store(SystemTime().monotonic().nanoseconds, ordering: .relaxed)
    noteBack()
    let waiting = early.withLock { early in
      defer { early = nil }
      return early ?? []
    }
    for purge in waiting { purge() }
  }

  /// This node is about to go: whoever asks for a purge has to ask another one, which can tell the others of it.
  public func close() { isClosed.store(true, ordering: .relaxed) }

  // MARK: asked for here

  public var isNew: Bool {
    early.withLock { $0 != nil } || SystemTime().monotonic().nanoseconds < joinedAt.load(ordering: .relaxed) &+ PurgeService.newFor
  }

  public func purge(_ purge: Purge, within nanoseconds: UInt64, _ completion: @escaping @Sendable (PurgeReport?) -> Void) {
    if cache.purges.isFull || isClosed.load(ordering: .relaxed) { return completion(nil) }
    let isEarly = early.withLock { early in
      guard let count = early?.count, count < PurgeQueue.waitingMax else { return false }
      early?.append { [self] in self.purge(purge, within: nanoseconds, completion) }
      return true
    }
    if isEarly { return }
    guard let loop = loop.withLock({ $0 }) else {
      let id = "\(purge.stamp).\(serial.wrappingAdd(1, ordering: .relaxed).newValue)"
      say(purge, id)
      return cache.apply(purge) { [node] in completion(PurgeReport(id: id, applied: [node], awaited: [])) }
    }
    loop.post { [self] in append(purge, within: nanoseconds, to: $0, completion) }
  }

  /// On the loop's thread.
  private func append(
    _ purge: Purge, within nanoseconds: UInt64, to loop: GossipLoop, _ completion: @escaping @Sendable (PurgeReport?) -> Void
  ) {
    let entry: LogEntry
    do throws(LogRefusal) { entry = try loop.append(purge.encoded) } catch { preconditionFailure("a purge is no entry: \(error)") }
    let id = PurgeService.name(entry)
    waiting.withLock { $0[entry.id] = Waiting(id: id, completion: completion) }
    // The log's stamp counts, so that all nodes mean the same moment.
    var stamped = purge
    stamped.stamp = Int64(clamping: entry.stamp.milliseconds)
    say(stamped, id)
    cache.apply(stamped) { [weak loop] in loop?.post { $0.applied(entry.id) } }
    loop.awaitReceipts(of: entry, within: nanoseconds)
  }

  public func note(_ purges: [Purge], _ done: @escaping @Sendable () -> Void) {
    guard let loop = loop.withLock({ $0 }) else { return done() }
    loop.post { loop in
      for purge in purges {
        do throws(LogRefusal) { _ = try loop.append(purge.encoded) } catch { preconditionFailure("a purge is no entry: \(error)") }
      }
      done()
    }
  }

  private static func name(_ entry: LogEntry) -> String { "\(entry.stamp)-\(entry.stream.origin)" }

  private func say(_ purge: Purge, _ id: String) {
    let (kind, text) = purge.description
    // Of keys there may be many, and nobody asked for them.
    if case .key = purge.meaning { return }
    log.info("purge", ["id": .string(id), "kind": .string(kind), "what": text.map { .string($0) } ?? .null, "soft": .bool(purge.isSoft)])
  }

  // MARK: told by the cluster, on the loop's thread

  /// An entry that another node appended.
  func heard(_ entry: LogEntry, _ loop: GossipLoop) {
    let stamp = Int64(clamping: entry.stamp.milliseconds)
    let known = Purge(decoding: entry.body, stamp: stamp)
    // A later build's purge may mean anything.
    if known == nil { log.warning("cannot read a purge; clearing the whole cache", ["id": .string(PurgeService.name(entry))]) }
    let purge = known ?? .all(stamp: stamp)
    say(purge, PurgeService.name(entry))
    var meant = purge
    // Whoever has known for long what the others do was not away.
    if case .away = purge.meaning, !cache.isSettled || isJustBack { meant = .all(stamp: stamp) }
    cache.apply(meant) { [weak loop] in loop?.post { $0.applied(entry.id) } }
  }

  /// Purges were missed that nobody can tell any more.
  func missed() {
    log.warning("missed purges are no longer in the purge log; clearing the local cache")
    cache.apply(.all(stamp: Int64(SystemTime().wall().nanoseconds / 1_000_000)))
  }

  /// All purges that were missed are on their way.
  func settled() {
    noteBack()
    cache.purges.after { [cache] in cache.purges.set(settled: true) }
  }

  /// All that was appended before a doubt began is on its way.
  func undoubted(_ number: UInt64) {
    noteBack()
    cache.purges.after { [cache] in cache.purges.pulse.settle(number) }
  }

  private func noteBack() { backAt.store(SystemTime().monotonic().nanoseconds, ordering: .relaxed) }
  private var isJustBack: Bool {
    SystemTime().monotonic().nanoseconds < backAt.load(ordering: .relaxed) &+ PurgeService.backFor
  }

  func acknowledged(_ receipt: LogReceipt, _ members: [MemberStatus]) {
    guard let waiting = waiting.withLock({ $0.removeValue(forKey: receipt.id) }) else { return }
    func names(_ ids: [MemberID]) -> [String] {
      ids.map { id in members.first { $0.id == id }?.record.name ?? id.description }.sorted()
    }
    waiting.completion(PurgeReport(id: waiting.id, applied: names(receipt.applied), awaited: names(receipt.awaited)))
  }

  /// Does something that must not be done before what was heard so far is applied: keeping that it was heard.
  func after(_ work: @escaping @Sendable () -> Void) { cache.purges.after(work) }

  /// Whether there is something that purges may have missed while the node was down.
  var mayHaveMissed: Bool { cache.mayHaveKept }

  /// Whether what they mean lies on disks too.
  var outlivesRestarts: Bool { cache.hasDisk }

  /// Waits until what was heard so far is applied.
  func flush() {
    let done = DispatchSemaphore(value: 0)
    cache.purges.after { done.signal() }
    done.wait()
  }
}
