// Owns how a node counts requests: with the other nodes by gossip's counters, or alone. What is limited is Gateway's to say.
import APIModel
import Config
import Gateway
import Gossip
import Observability
import Runtime

/// SAFETY: (@unchecked Sendable) `loop` is written once, before clients are listened to, and lives as long as the process serves; the
/// store and the key are behind locks.
public final class NodeLimiters: RateLimiters, @unchecked Sendable {
  private let key: Locked<KeyedHash.Key>
  /// The counts of limits that each node keeps for itself, and of a node without others.
  fileprivate let own = SharedCounters(MemberID(0))
  var loop: Unmanaged<GossipLoop>?
  /// Requests at once, as `own`.
  fileprivate let ownConcurrency = SharedConcurrency {}
  private let store: Locked<QuotaStore?> = Locked(nil)

  public init(_ registry: MetricRegistry, random: inout SeededRandom) {
    key = Locked(KeyedHash.Key(low: random.next(), high: random.next()))
    super.init(registry)
  }

  /// All nodes with one key in use make the same keys of what clients say. While a key is changed they may differ, and each of the two
  /// groups counts for itself.
  public func use(_ ring: KeyRing, cluster: String) {
    let derived = ring.inUse.limitKey(cluster: cluster)
    key.withLock { $0 = derived }
  }

  public func join(_ loop: GossipLoop) { self.loop = .passRetained(loop) }

  /// From now on, stores the quota counts in the data folder.
  public func keepQuotas(in data: String, log: NodeLog) {
    guard store.withLock({ $0 == nil }) else { return }
    let opened = QuotaStore(data: data, quotas, log: log)
    store.withLock { $0 = opened }
  }

  /// Why quota counts would not survive a restart; nil if they would.
  public var fault: String? { store.withLock { $0 }?.fault }

  /// See `QuotaStore.flush`.
  public func flush(_ completion: @escaping @Sendable (String?) -> Void) {
    guard let store = store.withLock({ $0 }) else { return completion("the node has not opened its quota counts yet") }
    store.flush(completion)
  }

  public func closeStore() { store.withLock { $0 }?.close() }

  /// When nobody counts any more.
  public func close() {
    loop?.release()
    loop = nil
  }

  public override var secret: KeyedHash.Key { key.withLock { $0 } }

  public override func limiter(for limit: RateLimit) -> RateLimiter {
    if let period = limit.quotaPeriod { return QuotaLimiter(limit.units, in: period, self) }
    return limit.algorithm == .concurrent ? ConcurrencyLimiter(limit, self) : CountedLimiter(limit, self)
  }

  /// What is used of quotas.
  public var quotas: SharedQuotas { counters.quotas }

  /// Those of all nodes, where there are others.
  var counters: SharedCounters { loop?._withUnsafeGuaranteedRef { $0.counters } ?? own }

  public override func remaining(_ key: UInt64) -> UInt32? {
    let now = SystemTime().wall().nanoseconds
    let left = loop?._withUnsafeGuaranteedRef { $0.level(of: key) } ?? own.level(of: key, now: now)
    return left.map { UInt32(max(0, min($0, 0x1p32 - 1))) }
  }
}

/// One limit on a node's counters.
///
/// SAFETY: (@unchecked Sendable) nothing changes after `init`.
private final class CountedLimiter: RateLimiter, @unchecked Sendable {
  private let policy: CounterPolicy
  private let isShared: Bool
  private let owner: Unmanaged<NodeLimiters>

  init(_ limit: RateLimit, _ owner: NodeLimiters) {
    let kind: CounterPolicy.Kind = limit.algorithm == .slidingWindow ? .slidingWindow : .bucket
    guard let policy = CounterPolicy(kind, limit: limit.units, period: limit.period, burst: limit.burst) else {
      preconditionFailure("a limit that passed the check cannot be counted: \(limit)")
    }
    self.policy = policy
    isShared = limit.isShared
    self.owner = .passRetained(owner)
    super.init()
  }

  deinit { owner.release() }

  override func consume(_ key: UInt64, cost: UInt32, now: WallTime) -> RateVerdict {
    owner._withUnsafeGuaranteedRef { owner in
      if isShared, let loop = owner.loop {
        return RateVerdict(loop._withUnsafeGuaranteedRef { $0.consume(key, cost: cost, policy: policy, now: now) })
      }
      return RateVerdict(owner.own.consume(key, cost: cost, policy: policy, now: now.nanoseconds, mode: .local))
    }
  }

  override func ask(_ decider: UInt64, _ key: UInt64, cost: UInt32, _ completion: @escaping @Sendable (RateVerdict) -> Void) {
    owner._withUnsafeGuaranteedRef { owner in
      guard let loop = owner.loop else { return completion(consume(key, cost: cost, now: SystemTime().wall())) }
      loop._withUnsafeGuaranteedRef {
        $0.ask(MemberID(decider), key, cost: cost, policy: policy, patience: timeoutNanoseconds) { completion(RateVerdict($0)) }
      }
    }
  }

  /// If a busy owner responds late, its stand-in counts the request too. A long window would keep that error, so it waits longer.
  private var timeoutNanoseconds: UInt64 { policy.kind == .slidingWindow && policy.period >= 60_000_000_000 ? 250_000_000 : 20_000_000 }
}

/// A limit on requests at once.
///
/// SAFETY: (@unchecked Sendable) nothing changes after `init`.
private final class ConcurrencyLimiter: RateLimiter, @unchecked Sendable {
  private let limit: UInt32
  private let isShared: Bool
  private let owner: Unmanaged<NodeLimiters>

  init(_ limit: RateLimit, _ owner: NodeLimiters) {
    self.limit = limit.units
    isShared = limit.isShared
    self.owner = .passRetained(owner)
    super.init()
  }

  deinit { owner.release() }

  override func consume(_ key: UInt64, cost: UInt32, now: WallTime) -> RateVerdict {
    owner._withUnsafeGuaranteedRef { owner in
      let began: (isAllowed: Bool, isCounted: Bool)
      let used: UInt64
      if isShared, let loop = owner.loop?.takeUnretainedValue() {
        (began, used) = (loop.begin(key, limit: limit), loop.inFlight(key))
      } else {
        (began, used) = (owner.ownConcurrency.begin(key, limit: limit), owner.ownConcurrency.inFlight(key))
      }
      let left = limit - UInt32(min(used, UInt64(limit)))
      var verdict = RateVerdict(began.isAllowed ? .allowed : .denied, remaining: left)
      verdict.isHeld = began.isCounted
      return verdict
    }
  }

  override func release(_ key: UInt64) {
    owner._withUnsafeGuaranteedRef { owner in
      if isShared, let loop = owner.loop { loop._withUnsafeGuaranteedRef { $0.end(key) } } else { owner.ownConcurrency.end(key) }
    }
  }
}

extension RateVerdict {
  init(_ decision: CounterDecision) {
    self.init(.denied, remaining: decision.remaining, reset: decision.reset, retryAfter: decision.retryAfter)
    switch decision.verdict {
    case .allowed: outcome = .allowed
    case .denied: break
    case .ask(let member): (outcome, decider) = (.undecided, member.value)
    }
  }
}
