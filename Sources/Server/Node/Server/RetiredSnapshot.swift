// Owns the end of what was served: freeing thousands of routes takes milliseconds, for which no request should wait.
import Proxy

/// A snapshot that was replaced, held until the workers have let it go.
final class RetiredSnapshot {
  private static let pause: UInt64 = 1_000_000_000
  private var snapshot: Snapshot

  init(_ snapshot: Snapshot) { self.snapshot = snapshot }

  /// Looks every second whether a request still uses it. When none does, its memory goes here, on the thread of `worker`.
  func wait(on worker: Worker) {
    if isKnownUniquelyReferenced(&snapshot) { return }
    worker.after(RetiredSnapshot.pause) { [unowned worker] in self.wait(on: worker) }
  }
}
