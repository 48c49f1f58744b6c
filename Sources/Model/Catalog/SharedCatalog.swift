// A node's catalog behind a lock, and the observers that are notified of its changes.
import Runtime

public final class SharedCatalog: Sendable {
  private struct Observer: Sendable {
    let version: @Sendable (ResourceCatalog) -> Int
    let notify: @Sendable () -> Void
  }

  private let state: Locked<(catalog: ResourceCatalog, observers: [Observer])> = Locked((ResourceCatalog(), []))

  public init() {}

  /// `body` holds the lock, so it must be quick. For longer work, return a table: it is copied only if it changes meanwhile.
  public func read<Value: Sendable>(_ body: (ResourceCatalog) -> Value) -> Value { state.withLock { body($0.catalog) } }

  /// Readers see all changes of `body` or none.
  @discardableResult
  public func update<Value: Sendable>(_ body: (inout ResourceCatalog) -> Value) -> Value {
    let (result, notified): (Value, [Observer]) = state.withLock { state in
      let before: [Int] = state.observers.map { $0.version(state.catalog) }
      let result: Value = body(&state.catalog)
      return (result, zip(state.observers, before).filter { $0.version(state.catalog) != $1 }.map(\.0))
    }
    for observer in notified { observer.notify() }
    return result
  }

  /// Calls `notify` after each update that changes `version`, on the updating thread and outside the lock.
  public func observe(_ version: @escaping @Sendable (ResourceCatalog) -> Int, notify: @escaping @Sendable () -> Void) {
    state.withLock { $0.observers.append(Observer(version: version, notify: notify)) }
  }

  /// Releases the observers, which usually hold on to the catalog's owner.
  public func close() { state.withLock { $0.observers = [] } }
}
