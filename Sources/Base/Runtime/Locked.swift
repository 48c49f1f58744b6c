// A value behind a lock, for what is rare. The C library's mutex and not the standard library's, whose lock and unlock
// ThreadSanitizer does not see on Linux (its runtime is not instrumented), so that every use would be reported as a race.
import Glibc

/// A value that one thread at a time may touch. For a closure, use `LockedCallback`.
///
/// SAFETY: (@unchecked Sendable) the value is reached through `withLock` alone; both allocations live as long as this.
public struct Locked<Value>: ~Copyable, @unchecked Sendable {
  private let mutex: UnsafeMutablePointer<pthread_mutex_t>
  private let value: UnsafeMutablePointer<Value>

  public init(_ initial: sending Value) {
    if BareClosure.isIn(Value.self) { fatalError("Locked<\(Value.self)> would wrap its closure on each access; use LockedCallback") }
    mutex = .allocate(capacity: 1)
    mutex.initialize(to: pthread_mutex_t())
    pthread_mutex_init(mutex, nil)
    value = .allocate(capacity: 1)
    value.initialize(to: initial)
  }

  deinit {
    pthread_mutex_destroy(mutex)
    mutex.deallocate()
    value.deinitialize(count: 1)
    value.deallocate()
  }

  /// Calls `body` with the value while no other thread has it. Not to be nested.
  public borrowing func withLock<Result, Failure: Error>(
    _ body: (inout sending Value) throws(Failure) -> sending Result
  ) throws(Failure) -> sending Result {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    return try body(&value.pointee)
  }
}
