// Takes leases for this node, and renews them until they are released.
import Runtime

public final class HeldLease: Sendable {
  let lease: Lease
  private let keeper: LeaseKeeper

  fileprivate init(_ lease: Lease, _ keeper: LeaseKeeper) { (self.lease, self.keeper) = (lease, keeper) }

  /// Blocks. If the cluster cannot be reached, the lease expires instead.
  public func release() { keeper.release([lease], within: .seconds(5)) }
}

final class LeaseKeeper: Sendable {
  private struct State {
    var held: [Lease] = []
    var contenders: [String: LeaseContender] = [:]
    var nextRenewal: MonotonicTime = .zero
  }

  private static let duration: Duration = .seconds(10)

  private let driver: StoreDriver
  private let records: LocalRecords
  private let state: Locked<State> = Locked(State())

  init(_ driver: StoreDriver, _ records: LocalRecords) { (self.driver, self.records) = (driver, records) }

  /// The change that takes the lease, or nil while it is held.
  func claim(_ name: String, for holder: String) throws -> Change? {
    try state.withLock { [view = records.view] state in
      if state.held.contains(where: { $0.name == name }) { return nil }
      let new: LeaseContender = LeaseContender(name: name, holder: holder, duration: LeaseKeeper.duration)
      return try state.contenders[name, default: new].claim(in: view, now: Waiting.now)
    }
  }

  func hold(_ lease: Lease) -> HeldLease {
    state.withLock { $0.held.append(lease) }
    return HeldLease(lease, self)
  }

  /// Call it regularly. It does not block.
  func renew() {
    let due: [Lease] = state.withLock { state in
      guard Waiting.now >= state.nextRenewal else { return [] }
      state.nextRenewal = Waiting.now + LeaseKeeper.duration / 5
      state.contenders = state.contenders.filter { records.summary(Lease.grantPrefix + $0.key) != nil }
      return state.held
    }
    for lease in due {
      driver.request(lease.renewal) { [self] in if case .conflict = $0 { state.withLock { $0.held.removeAll { $0 == lease } } } }
    }
  }

  /// Lets other nodes continue this node's work at once.
  func releaseAll() { release(state.withLock { $0.held }, within: .seconds(1)) }

  fileprivate func release(_ leases: [Lease], within timeout: Duration) {
    state.withLock { $0.held.removeAll(where: leases.contains) }
    let end: MonotonicTime = Waiting.now + timeout
    for lease in leases { _ = Waiting.result(within: end - Waiting.now) { driver.request(lease.release, $0) } }
  }
}
