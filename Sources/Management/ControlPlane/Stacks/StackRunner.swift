// Runs the operations on stacks: those that this node has begun, and those whose node has stopped.
import APIModel
import Dispatch
import Records
import Runtime

/// Each attempt takes the stack's lease again. That fences a change of the previous attempt whose outcome is still open.
final class StackRunner: Sendable {
  /// How long a node that refuses the deployer's key leaves the operation to nodes with another configuration.
  private static let refusalDelay: Duration = .seconds(15)
  private static let pauseSecondsMax: Int = 5

  private struct State {
    /// The stacks that have a job here, and whether another job must follow it.
    var jobs: [String: Bool] = [:]
    /// The stack as it was when this node refused its deployer.
    var refusals: [String: (stack: JSONValue, time: MonotonicTime)] = [:]
  }

  private let environment: StackEnvironment
  private let threads: ThreadPool = ThreadPool(threadsMax: 32, stackBytes: 8 << 20)
  private let state: Locked<State> = Locked(State())

  init(_ environment: StackEnvironment) { self.environment = environment }

  deinit { threads.close() }

  /// Tries for the lease of each unfinished operation once a second, until the node stops.
  /// - Parameter seen: the stacks of the previous round. A newer operation is left to the node that began it.
  func watch(_ store: RecordStore, seen: Set<String> = []) {
    guard !store.isClosed else { return }
    // A lease without an order is from a node that stopped just before it released the lease.
    let keys: [String] = store.keys(prefix: StackOrder.prefix) + store.keys(prefix: Lease.grantPrefix + StackRecord.prefix)
    let names: Set<String> = Set(keys.map { String($0.split(separator: "/").last ?? "") })
    let now: MonotonicTime = SystemTime().monotonic()
    let due: Set<String> = state.withLock { state in
      state.refusals = state.refusals.filter { names.contains($0.key) }
      let refused = state.refusals.filter { now - $0.value.time < StackRunner.refusalDelay }
      return names.intersection(seen).subtracting(state.jobs.keys).subtracting(refused.keys)
    }
    for name in due where !store.isLeaving { start(name, in: store) }
    DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(1)) { [weak self, weak store] in
      if let store { self?.watch(store, seen: names) }
    }
  }

  /// - Parameter store: without a guard.
  func start(_ name: String, in store: RecordStore) {
    guard state.withLock({ $0.jobs.updateValue($0.jobs[name] != nil, forKey: name) }) == nil else { return }
    environment.operations.enter()
    threads.run { [self] in
      // After an error the order is still stored, so `watch` finds it again.
      try? attempt(name, in: store)
      if state.withLock({ $0.jobs.removeValue(forKey: name) }) == true { start(name, in: store) }
      environment.operations.leave()
    }
  }

  private func attempt(_ name: String, in store: RecordStore) throws {
    guard !store.isClosed, let lease = try store.acquireLease(StackRecord.prefix + name) else { return }
    defer { lease.release() }
    try store.requireCurrent()
    guard let order = try store.read(StackOrder.prefix + name).map(StackOrder.init(json:)), let stack = try StackRecord(name, in: store)
    else { return }
    let view: RecordStore
    do { view = try self.view(of: store, for: order.keyID) } catch let error as ControlError where !error.isTransient {
      let earlier = state.withLock { $0.refusals.updateValue((stack.json, SystemTime().monotonic()), forKey: name) }
      guard earlier?.stack == stack.json else { return }
      return try StackJournal(stack, store: store, lease: lease).finish(.abandon, reason: error.message)
    }
    let journal = StackJournal(stack, store: view, lease: lease)
    do { try StackOperation(order, journal, environment).run() } catch {
      guard error as? ControlError != .leaseLost, !store.isLeaving else { return }
      // The lease is held meanwhile, so that no other node tries sooner.
      _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .seconds(min(journal.stack.attempts, StackRunner.pauseSecondsMax)))
      try journal.records.change(stack.key) { transaction in
        guard var current = try StackRecord(name, in: transaction), current.steps != nil else { return }
        current.steps?.interruption = StackOperation.message(error)
        transaction.write(current.key, current.json)
      }
    }
  }

  /// The store with the permissions that the key has on this node now.
  private func view(of store: RecordStore, for keyID: String) throws -> RecordStore {
    guard let host = environment.deployers else { return store }
    let (deployer, reserved): (Deployer, OperatorResources) = try host.permissions(of: keyID)
    if deployer.isReadOnly { throw deployer.refusal("is read-only.") }
    return RecordStore(viewOf: RecordGuard(deployer, reserved: reserved, host: host, store: store))
  }
}

extension ControlError {
  /// Whether the same step may succeed later, or on another node.
  var isTransient: Bool { status == 503 || self == .concurrentModification || self == .leaseLost }
}
