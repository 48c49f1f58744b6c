// The memory that requests to the admin listener may use while they are handled and while their responses are sent.
import Dispatch
import Runtime

/// A request reserves its memory before it uses it. Large reservations are served in order, and leave a part to the small ones, so that
/// uploads cannot hold up a revocation. Any thread may use it.
public final class MemoryBudget: Sendable {
  /// Reserved memory. It returns to the budget with the last reference.
  public final class Lease: Sendable {
    private let budget: MemoryBudget
    private let bytes: Locked<Int>

    fileprivate init(_ bytes: Int, of budget: MemoryBudget) {
      self.budget = budget
      self.bytes = Locked(bytes)
    }

    deinit { budget.add(-bytes.withLock { $0 }) }

    /// Never waits, so growing can overdraw the budget. Use that only for memory that is already allocated.
    public func resize(to count: Int) { budget.add(count - bytes.withLock { exchange(&$0, with: count) }) }
  }

  private struct Waiter: Sendable {
    let id: Int
    let bytes: Int
    let completion: @Sendable (Lease?) -> Void
  }

  private struct State {
    var used: Int = 0
    var waiters: [Waiter] = []
    var lastID: Int = 0
  }

  /// What a request without a body counts for.
  public static let baseBytes: Int = 64 << 10
  private static let smallBytesMax: Int = 1 << 20
  private static let waitersMax: Int = 1_024

  private let capacity: Int
  private let largeCapacity: Int
  private let timeout: Duration
  private let timers: DispatchQueue = DispatchQueue(label: "memory-budget")
  private let state: Locked<State> = Locked(State())

  /// - Parameter reserved: the part of `capacity` that only small reservations may use.
  init(capacity: Int, reserved: Int, timeout: Duration) {
    (self.capacity, largeCapacity, self.timeout) = (capacity, capacity - reserved, timeout)
  }

  /// What a body takes once it is parsed. Text such as `[{"":0},{"":0}]` takes the most.
  /// The largest bodies count as more than half of the budget, so that they are parsed one at a time.
  public static func bytes(toParse count: Int) -> Int { min(baseBytes + 48 * count, 96 << 20) }

  /// Nil if the caller would have to wait.
  public func reserveNow(_ wanted: Int) -> Lease? {
    let bytes: Int = min(wanted, largeCapacity)
    let isGranted: Bool = state.withLock { state in
      guard fits(bytes, used: state.used, isFirst: state.waiters.isEmpty) else { return false }
      state.used += bytes
      return true
    }
    return isGranted ? Lease(bytes, of: self) : nil
  }

  /// A reservation beyond the capacity waits until it can have all that large ones may use.
  /// - Parameter completion: called once, on any thread; with nil after the timeout, or if too many are waiting.
  public func reserve(_ wanted: Int, _ completion: @escaping @Sendable (Lease?) -> Void) {
    let id: Int? = state.withLock { state in
      guard state.waiters.count < MemoryBudget.waitersMax else { return nil }
      state.lastID += 1
      state.waiters.append(Waiter(id: state.lastID, bytes: min(wanted, largeCapacity), completion: completion))
      return state.lastID
    }
    guard let id else { return completion(nil) }
    timers.asyncAfter(deadline: .now() + .nanoseconds(Int(timeout.wholeNanoseconds))) { [weak self] in self?.expire(id) }
    add(0)
  }

  private func expire(_ id: Int) {
    let waiter: Waiter? = state.withLock { state in
      guard let index = state.waiters.firstIndex(where: { $0.id == id }) else { return nil }
      return state.waiters.remove(at: index)
    }
    waiter?.completion(nil)
    add(0)
  }

  private func fits(_ bytes: Int, used: Int, isFirst: Bool) -> Bool {
    bytes <= MemoryBudget.smallBytesMax ? used + bytes <= capacity : isFirst && used + bytes <= largeCapacity
  }

  /// Changes the total, and serves the waiters that fit.
  private func add(_ change: Int) {
    let granted: [Waiter] = state.withLock { state in
      state.used += change
      var (granted, waiting): ([Waiter], [Waiter]) = ([], [])
      for waiter in state.waiters {
        if fits(waiter.bytes, used: state.used, isFirst: waiting.isEmpty) {
          state.used += waiter.bytes
          granted.append(waiter)
        } else {
          waiting.append(waiter)
        }
      }
      state.waiters = waiting
      return granted
    }
    for waiter in granted { waiter.completion(Lease(waiter.bytes, of: self)) }
  }
}
