// Owns what the gateway needs of whoever counts requests: Node stands behind it, with the cluster's counters or its own. Classes are
// subclassed, not protocols conformed to, for the reason that Application is.
import APIModel
import Proxy
import Runtime

/// Keeps one limit.
///
/// SAFETY: (@unchecked Sendable) called on every worker's thread at once; a subclass changes nothing after `init` but what has locks.
open class RateLimiter: @unchecked Sendable {
  public init() {}

  /// Consumes from the limit. Must not block or allocate.
  /// - Parameters:
  ///   - key: whose requests are counted; the same on every node.
  ///   - cost: units, 1 or more.
  ///   - now: the worker's time.
  open func consume(_ key: UInt64, cost: UInt32, now: WallTime) -> RateVerdict { RateVerdict(.allowed) }

  /// Whether nothing can be consumed now, whatever others know. Must not block or allocate.
  open func isExhausted(_ key: UInt64, cost: UInt32) -> Bool { false }

  /// A request that `consume` said is held has been answered.
  open func release(_ key: UInt64) {}

  /// Asks whom a verdict names.
  /// - Parameter completion: called once with a verdict that is not `undecided`, on any thread.
  open func ask(_ decider: UInt64, _ key: UInt64, cost: UInt32, _ completion: @escaping @Sendable (RateVerdict) -> Void) {
    completion(RateVerdict(.allowed))
  }
}

/// Makes what keeps limits, and remembers who was refused.
///
/// SAFETY: (@unchecked Sendable) what changes is behind a lock.
open class RateLimiters: @unchecked Sendable {
  let metrics: LimitMetrics
  private let refused = Locked(LimitedKeys())
  /// What requests under way are counted in until they are answered, by the number of each; lookup only.
  private let held = Locked<[UInt64: [HeldPlace]]>([:])

  private struct HeldPlace {
    let limiter: RateLimiter
    let key: UInt64
  }

  public init(_ registry: MetricRegistry) { metrics = LimitMetrics(registry) }

  /// What the names that clients choose are hashed with: the same on all nodes that share limits. Asked when a snapshot is compiled.
  open var secret: KeyedHash.Key { KeyedHash.Key(low: 0, high: 0) }

  open func limiter(for limit: RateLimit) -> RateLimiter { RateLimiter() }

  func hold(_ request: RequestView, _ limiter: RateLimiter, _ key: UInt64) {
    var number = request.exchange.pointee.places
    // The serial is the worker's own.
    if number == 0 { number = UInt64(request.worker.index) << 54 ^ request.exchange.pointee.serial }
    held.withLock { $0[number, default: []].append(HeldPlace(limiter: limiter, key: key)) }
    request.setPlaces(number)
  }

  /// A request that holds places has ended.
  func release(_ number: UInt64) {
    for place in held.withLock({ $0.removeValue(forKey: number) }) ?? [] { place.limiter.release(place.key) }
  }

  /// Units left under a key, over all nodes that share its limit; nil where nobody has consumed any lately.
  open func remaining(_ key: UInt64) -> UInt32? { nil }

  /// What became of requests, by the words of `tidegate_limited_requests_total`.
  public var results: [(name: String, counter: CounterHandle)] {
    [
      ("allowed", metrics.allowed), ("refused", metrics.refused), ("dry_run", metrics.dryRun), ("asked", metrics.asked),
      ("key_refused", metrics.keyRefused),
    ]
  }

  /// Those who were refused lately by this node, most often first.
  public func refused(_ count: Int) -> [LimitedKeys.Record] {
    let now = SystemTime().wall().nanoseconds
    return refused.withLock { $0.top(count, now: now) }
  }

  func note(_ key: UInt64, _ describe: () -> (scope: String, name: String, subject: String)) {
    let now = SystemTime().wall().nanoseconds
    refused.withLock { $0.note(key, now: now, describe) }
  }
}

/// What is counted of limits, by each worker in its own cells.
struct LimitMetrics: Sendable {
  let allowed: CounterHandle
  let refused: CounterHandle
  /// Would have been refused.
  let dryRun: CounterHandle
  let asked: CounterHandle
  /// Without an API key that a usage plan lets in.
  let keyRefused: CounterHandle

  init(_ registry: MetricRegistry) {
    func counter(_ result: String) -> CounterHandle {
      let name = "tidegate_limited_requests_total"
      let help =
        "Requests subject to limits or API keys, by result; dry_run: would have been rejected; asked: another node decided."
      do { return try registry.counter(name, help: help, labels: MetricLabels([(name: "result", value: result)])) } catch {
        preconditionFailure("\(name): \(error)")
      }
    }
    allowed = counter("allowed")
    refused = counter("refused")
    dryRun = counter("dry_run")
    asked = counter("asked")
    keyRefused = counter("key_refused")
  }
}
