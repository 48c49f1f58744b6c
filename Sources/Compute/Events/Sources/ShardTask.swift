// Pauses and retries for a chain of callbacks that works on a leased shard.
import Runtime

/// Each method calls either `next` or, once the lease's signal has stopped, `end`.
struct ShardTask: Sendable {
  let stream: StreamPoller
  let shard: String
  let lease: SourceLease
  let end: Step

  /// The activity under which the status has the function's failures. Other errors are under `shard`.
  var callActivity: String { "function " + shard }

  func pause(_ duration: Duration, then next: @escaping Step) {
    lease.signal.after(duration) { if lease.signal.isStopped { end() } else { next() } }
  }

  /// The first attempt is made even after a stop, so that a batch which has succeeded gets its checkpoint.
  func retry<Value: Sendable>(
    failures: Int = 0, _ operation: @escaping @Sendable (@escaping Completion<Value>) -> Void,
    then next: @escaping @Sendable (Value) -> Void
  ) {
    operation { result in
      switch result {
      case .success(let value):
        stream.source.status.withLock { $0.clear(shard) }
        next(value)
      case .failure(let error):
        stream.source.report(error, in: shard)
        pause(SourceClient.delay(after: failures + 1, endingWith: error)) { retry(failures: failures + 1, operation, then: next) }
      }
    }
  }

  func retry<Value: Sendable>(blocking body: @escaping @Sendable () throws -> Value, then next: @escaping @Sendable (Value) -> Void) {
    retry({ (completion: @escaping Completion<Value>) in SourceThreads.blocking(body, then: completion) }, then: next)
  }
}
