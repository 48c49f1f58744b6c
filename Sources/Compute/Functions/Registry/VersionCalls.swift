// Counts this node's calls of the versions that are being rolled out.
import AWSWire
import Runtime

/// Any thread may use it. It has at most one counter for each function.
public final class VersionCalls: Sendable {
  public struct Counter: Sendable {
    /// Differs between nodes and restarts, so that the counts of a rollout can be added up.
    public let id: String = String(UInt64.random(in: 0 ... .max), radix: 36)
    public var calls: Int = 0
    public var errors: Int = 0
    fileprivate let rollout: String
    fileprivate let version: String
    fileprivate var lastRead: MonotonicTime
  }

  /// A counter outlasts the time that another node needs to take over its rollout.
  private static let lifetime: Duration = .seconds(3_600)

  private let counters: Locked<[String: Counter]> = Locked([:])

  public init() {}

  /// The calls that have ended since the rollout's first reading on this node.
  public func read(rollout: String, function: String, version: String) -> Counter {
    let now: MonotonicTime = SystemTime().monotonic()
    return counters.withLock { counters in
      if let known = counters[function], known.rollout == rollout {
        counters[function]?.lastRead = now
        return known
      }
      let counter: Counter = Counter(rollout: rollout, version: version, lastRead: now)
      counters = counters.filter { now - $0.value.lastRead < VersionCalls.lifetime }
      counters[function] = counter
      return counter
    }
  }

  func add(function: String, version: String, failed: Bool) {
    counters.withLock { counters in
      guard counters[function]?.version == version else { return }
      counters[function]?.calls += 1
      if failed { counters[function]?.errors += 1 }
    }
  }
}

/// Observes the processes of one published version, so it also sees a call fail after its caller has given up.
final class VersionObserver: FunctionObserver {
  private let version: String
  private let calls: VersionCalls
  private let next: (any FunctionObserver)?

  init(_ version: String, options: FunctionHostOptions) { (self.version, calls, next) = (version, options.versionCalls, options.observer) }

  func invocationBegan(function: String) { next?.invocationBegan(function: function) }
  func invocationThrottled(function: String) { next?.invocationThrottled(function: function) }
  func processCountChanged(function: String, change: Int) { next?.processCountChanged(function: function, change: change) }

  func invocationEnded(function: String, durationNanoseconds: UInt64, failed: Bool) {
    calls.add(function: function, version: version, failed: failed)
    next?.invocationEnded(function: function, durationNanoseconds: durationNanoseconds, failed: failed)
  }
}
