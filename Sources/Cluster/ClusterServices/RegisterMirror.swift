// A copy of the register's entries for certificates, DNS and records, which any thread can read without waiting for the gossip thread.
import Dispatch
import Gossip
import Runtime

/// On a standalone node it is a plain table. Names are given without the common prefix.
public final class RegisterMirror: Sendable {
  public struct Entry: Sendable {
    public let value: [UInt8]
    /// Milliseconds since 1970.
    public let writtenAt: UInt64

    public func isOlder(than age: Duration) -> Bool { WallTime(nanoseconds: writtenAt * 1_000_000) + age < SystemTime().wall() }
  }

  /// This node as a member of its cluster.
  public struct Membership: Sendable {
    public let loop: GossipLoop
    public let id: MemberID
    public let generation: UInt64
    /// Whether the node is cut off from the other members.
    public let isIsolated: @Sendable () -> Bool

    public init(loop: GossipLoop, id: MemberID, generation: UInt64, isIsolated: @escaping @Sendable () -> Bool) {
      self.loop = loop
      self.id = id
      self.generation = generation
      self.isIsolated = isIsolated
    }
  }

  private struct State {
    var entries: [String: Entry] = [:]
    var cluster: Membership?
    var observers: [@Sendable (String) -> Void] = []
  }

  private static let prefix: [UInt8] = Array("edge/".utf8)
  private static let waitMax: DispatchTimeInterval = .seconds(3)

  private let state: Locked<State> = Locked(State())

  public init() {}

  /// Nil on a standalone node.
  public var cluster: Membership? { state.withLock { $0.cluster } }

  /// Call it before the gossip thread starts.
  public func join(_ cluster: Membership) {
    state.withLock { $0.cluster = cluster }
    let next: (@Sendable (FactEffect) -> Void)? = cluster.loop.onFact
    cluster.loop.onFact = { [weak self] effect in
      // Nodes compete for these names by design, so a lost write is not worth a warning.
      if case .writeLost(let mine, _) = effect, mine.name.starts(with: RegisterMirror.prefix) { return }
      if case .written(let entry) = effect, entry.name.starts(with: RegisterMirror.prefix) { self?.take(entry) }
      next?(effect)
    }
    for entry in cluster.loop.registered(prefix: RegisterMirror.prefix) { take(entry) }
  }

  public func close() { state.withLock { ($0.cluster, $0.observers) = (nil, []) } }

  /// `observer` gets the name of each changed entry, usually on the gossip thread, and must not block.
  public func observe(_ observer: @escaping @Sendable (String) -> Void) { state.withLock { $0.observers.append(observer) } }

  public subscript(name: String) -> [UInt8]? { state.withLock { $0.entries[name]?.value } }

  public func entries(prefix: String) -> [String: Entry] { state.withLock { $0.entries }.filter { $0.key.hasPrefix(prefix) } }

  /// Writes a name, or deletes it with nil. It does not wait, and the change shows here once the register has taken it.
  ///
  /// - Parameter condition: gets the present value. Nothing can change that value between the test and the write.
  public func write(_ name: String, _ value: [UInt8]?, if condition: @escaping @Sendable ([UInt8]?) -> Bool = { _ in true }) {
    guard let loop = cluster?.loop else {
      if condition(self[name]) { set(name, value.map { Entry(value: $0, writtenAt: SystemTime().wall().nanoseconds / 1_000_000) }) }
      return
    }
    loop.post { [self] loop in
      let present: [UInt8]? = self[name]
      guard present != value, condition(present), case .success(let entry) = loop.write(RegisterMirror.prefix + name.utf8, value) else {
        return
      }
      take(entry)
    }
  }

  /// Blocks until earlier writes show here.
  public func flush() { _ = wait { _, done in done() } }

  /// Blocks until earlier writes have been sent to other nodes.
  public func waitUntilSent() { _ = wait { $0.whenTold($1) } }

  /// Blocks until this node knows what the others have written. Returns false if that takes too long.
  public func waitUntilCurrent() -> Bool { wait { $0.whenCompared($1) } }

  private func wait(_ begin: @escaping @Sendable (GossipLoop, @escaping @Sendable () -> Void) -> Void) -> Bool {
    guard let loop = cluster?.loop else { return true }
    let done = DispatchSemaphore(value: 0)
    loop.post { begin($0) { done.signal() } }
    return done.wait(timeout: .now() + RegisterMirror.waitMax) == .success
  }

  private func take(_ entry: RegisterEntry) {
    let name: String = String(decoding: entry.name.dropFirst(RegisterMirror.prefix.count), as: UTF8.self)
    set(name, entry.isDeleted ? nil : Entry(value: entry.value, writtenAt: entry.version.stamp.milliseconds))
  }

  private func set(_ name: String, _ entry: Entry?) {
    let observers: [@Sendable (String) -> Void] = state.withLock { state in
      state.entries[name] = entry
      return state.observers
    }
    for observer in observers { observer(name) }
  }
}
