// The threads that all queues and streams share. A poller is a chain of callbacks, and holds no thread while it waits.
import Dispatch

typealias Step = @Sendable () -> Void
/// Runs once, on `SourceThreads.steps`, and never inside the call that takes it.
typealias Completion<Value: Sendable> = @Sendable (Result<Value, any Error>) -> Void

/// A chain has one job at a time, so the limits on triggers, shards and batches bound the pools' queues.
enum SourceThreads {
  /// Its jobs must not block.
  static let steps: ThreadPool = ThreadPool(threadsMax: 4, stackBytes: 2 << 20)
  /// Its jobs only hand a step to `steps`.
  static let timers: DispatchQueue = DispatchQueue(label: "source-timers")
  private static let waiters: ThreadPool = ThreadPool(threadsMax: 16, stackBytes: 2 << 20)

  /// For work without a callback form, such as a change of the record store.
  static func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value, then completion: @escaping Completion<Value>) {
    waiters.run {
      let result: Result<Value, any Error> = Result { try work() }
      steps.run { completion(result) }
    }
  }

  /// `StopSignal.after` is the timer that a stop cuts short.
  static func after(_ duration: Duration, _ step: @escaping Step) {
    timers.asyncAfter(deadline: .now() + duration / .seconds(1)) { steps.run(step) }
  }
}
