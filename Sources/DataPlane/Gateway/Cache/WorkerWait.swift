// A worker's wait for what another thread does, with a bound.
import Proxy

/// Goes on once, on the worker's thread: when it is ended, or its time is over.
///
/// SAFETY: (@unchecked Sendable) `then` is touched on the worker's thread alone.
final class WorkerWait: @unchecked Sendable {
  private let worker: Worker
  private var then: (() -> Void)?

  init(_ worker: Worker, within nanoseconds: UInt64, _ then: @escaping () -> Void) {
    (self.worker, self.then) = (worker, then)
    worker.after(nanoseconds) { self.then.take()?() }
  }

  /// From any thread.
  func end() { worker.post { _ in self.then.take()?() } }
}
