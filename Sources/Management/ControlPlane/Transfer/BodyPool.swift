// Bounds the number of request bodies that are being received, and the disk space that they take.
import Runtime

/// Any thread may use it.
public final class BodyPool: Sendable {
  /// One body's share. It returns to the pool with the last reference.
  public final class Ticket: Sendable {
    private let pool: BodyPool
    private let id: Int

    fileprivate init(_ id: Int, of pool: BodyPool) { (self.id, self.pool) = (id, pool) }

    deinit { pool.remove(id) }

    /// False if the body has to be refused.
    public func grow(to bytes: Int, at now: MonotonicTime) -> Bool { pool.charge(id, bytes: bytes, at: now) }
  }

  private struct Body: Sendable {
    let client: String
    let start: MonotonicTime
    let evict: @Sendable () -> Void
    var bytes: Int = 0

    /// Bytes per nanosecond. A body that has just begun counts as fast.
    func rate(at now: MonotonicTime) -> Double { Double(bytes + 65_536) / Double((now > start ? now.nanoseconds(since: start) : 0) + 1) }
  }

  private struct State {
    var bodies: [Int: Body] = [:]
    var lastID: Int = 0
  }

  private let capacity: Int
  private let minimumBytes: Int
  private let evicts: Bool
  private let state: Locked<State> = Locked(State())

  /// - Parameter evicts: whether a full pool drops another body instead of the one that needs space: the slowest body of the client
  ///   address that holds the most. Callers that fill the pool and then stall cannot keep others out.
  init(capacity: Int, bodiesMax: Int, evicts: Bool) {
    (self.capacity, minimumBytes, self.evicts) = (capacity, capacity / bodiesMax, evicts)
  }

  /// Nil if the pool is full.
  /// - Parameter evict: called at most once, on any thread, when the body has lost its share.
  public func admit(from client: String, at now: MonotonicTime, evict: @escaping @Sendable () -> Void) -> Ticket? {
    let id: Int = state.withLock { state in
      state.lastID += 1
      state.bodies[state.lastID] = Body(client: client, start: now, evict: evict)
      return state.lastID
    }
    return charge(id, bytes: 0, at: now) ? Ticket(id, of: self) : nil
  }

  /// The body is released outside the lock, because its closure may hold the last reference to another ticket.
  private func remove(_ id: Int) { _ = state.withLock { $0.bodies.removeValue(forKey: id) } }

  private func charge(_ id: Int, bytes: Int, at now: MonotonicTime) -> Bool {
    let (fits, evicted): (Bool, [Body]) = state.withLock { state in
      state.bodies[id]?.bytes = bytes
      var evicted: [Body] = []
      while state.bodies[id] != nil, state.bodies.values.reduce(0, { $0 + max($1.bytes, minimumBytes) }) > capacity {
        let loser: Int = (evicts ? victim(among: state.bodies.filter { $0.key != id }, at: now) : nil) ?? id
        if let body = state.bodies.removeValue(forKey: loser), loser != id { evicted.append(body) }
      }
      return (state.bodies[id] != nil, evicted)
    }
    for body in evicted { body.evict() }
    return fits
  }

  private func victim(among bodies: [Int: Body], at now: MonotonicTime) -> Int? {
    let shares: [String: Int] = Dictionary(bodies.values.map { ($0.client, max($0.bytes, minimumBytes)) }, uniquingKeysWith: +)
    let largest: Int? = shares.values.max()
    return bodies.filter { shares[$0.value.client] == largest }.min { $0.value.rate(at: now) < $1.value.rate(at: now) }?.key
  }
}
