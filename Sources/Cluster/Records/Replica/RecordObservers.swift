// Notifies the rest of the node of changed records, and tracks which changes the node already serves.
import Dispatch
import Runtime

public final class RecordObservers: Sendable {
  /// Receives the keys of changed records, and calls `done` when this node acts on them.
  public typealias Observer = @Sendable (_ keys: [String], _ done: @escaping @Sendable () -> Void) -> Void

  private struct State {
    var observers: [(prefixes: [String], notify: Observer)] = []
    /// The keys that have not been passed on yet, and the index that they go up to.
    var queued: (keys: [String], index: UInt64)?
    var notifiedIndex: UInt64 = 0
    /// The entries whose observers are not done. A slow observer delays only its own changes.
    var unfinished: [Int: Range<UInt64>] = [:]
    var waiting: [Int: (index: UInt64, completion: @Sendable () -> Void)] = [:]
    var lastTicket: Int = 0
  }

  /// How long an acknowledgement waits for a node to serve the change.
  static let timeout: Duration = .seconds(5)

  private let state: Locked<State> = Locked(State())
  private let queue: DispatchQueue = DispatchQueue(label: "records-observers")

  /// `observer` runs after records with one of the prefixes were stored here, whichever node changed them. It must not start a change.
  public func add(prefixes: [String], _ observer: @escaping Observer) { state.withLock { $0.observers.append((prefixes, observer)) } }

  /// No observer runs after this.
  func close() {
    state.withLock { $0.observers = [] }
    flush()
  }

  /// The observers have been called for all entries up to this one.
  var notifiedIndex: UInt64 { state.withLock { $0.notifiedIndex } }

  /// Returns when the observers have been called for all that is stored.
  func flush() { queue.sync {} }

  /// - Parameter index: the last applied entry.
  func notify(_ keys: [String], upTo index: UInt64) {
    let isFirst: Bool = state.withLock { state in
      defer { state.queued = ((state.queued?.keys ?? []) + keys, index) }
      return state.queued == nil
    }
    if isFirst { queue.async { [self] in deliverQueued() } }
  }

  /// For changes that have no index.
  func notifyAndWait(_ keys: [String]) {
    _ = queue.sync { deliver(keys) }.wait(timeout: Waiting.deadline(after: RecordObservers.timeout))
  }

  /// Calls `completion` when this node serves the entry, or after `timeout`.
  func whenServed(_ index: UInt64, _ completion: @escaping @Sendable () -> Void) {
    let ticket: Int = nextTicket()
    update { $0.waiting[ticket] = (index, completion) }
    guard state.withLock({ $0.waiting[ticket] != nil }) else { return }
    queue.asyncAfter(deadline: Waiting.deadline(after: RecordObservers.timeout)) { [weak self] in
      self?.state.withLock { $0.waiting.removeValue(forKey: ticket) }?.completion()
    }
  }

  private func deliverQueued() {
    guard let (keys, index) = state.withLock({ $0.queued.take() }) else { return }
    let (pending, ticket): (DispatchGroup, Int) = (deliver(keys), nextTicket())
    let isDone: Bool = pending.wait(timeout: .now()) == .success
    update { state in
      if !isDone { state.unfinished[ticket] = min(state.notifiedIndex, index) + 1..<index + 1 }
      state.notifiedIndex = index
    }
    if !isDone { pending.notify(queue: queue) { [self] in update { $0.unfinished[ticket] = nil } } }
  }

  private func deliver(_ keys: [String]) -> DispatchGroup {
    let (pending, distinct): (DispatchGroup, [String]) = (DispatchGroup(), Set(keys.map(RecordKey.init(_:))).sorted().map(\.description))
    for (prefixes, notify) in state.withLock({ $0.observers }) {
      let matching: [String] = distinct.filter { key in prefixes.contains { key.utf8.starts(with: $0.utf8) } }
      guard !matching.isEmpty else { continue }
      pending.enter()
      notify(matching) { pending.leave() }
    }
    return pending
  }

  private func nextTicket() -> Int { state.withLock { exchange(&$0.lastTicket, with: $0.lastTicket + 1) } }

  private func update(_ change: (inout State) -> Void) {
    let due: [@Sendable () -> Void] = state.withLock { state in
      change(&state)
      let (notified, unfinished): (UInt64, [Range<UInt64>]) = (state.notifiedIndex, Array(state.unfinished.values))
      let served: [Int] = state.waiting.filter { _, wait in wait.index <= notified && !unfinished.contains { $0.contains(wait.index) } }
        .map(\.key)
      return served.compactMap { state.waiting.removeValue(forKey: $0)?.completion }
    }
    for completion in due { completion() }
  }
}
