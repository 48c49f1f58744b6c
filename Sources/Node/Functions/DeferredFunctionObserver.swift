// Lets the function host start before the node's metrics exist.
import AWSWire
import Runtime

/// Forwards events to an observer that is set later. No function has a process or a call before then.
final class DeferredFunctionObserver: FunctionObserver {
  private let observer = Locked<(any FunctionObserver)?>(nil)

  var target: (any FunctionObserver)? {
    get { observer.withLock { $0 } }
    set { observer.withLock { $0 = newValue } }
  }

  func invocationBegan(function: String) { target?.invocationBegan(function: function) }
  func invocationThrottled(function: String) { target?.invocationThrottled(function: function) }
  func processCountChanged(function: String, change: Int) { target?.processCountChanged(function: function, change: change) }

  func invocationEnded(function: String, durationNanoseconds: UInt64, failed: Bool) {
    target?.invocationEnded(function: function, durationNanoseconds: durationNanoseconds, failed: failed)
  }
}
