// Lets the function host start before the node's metrics exist.
import AWSWire
import Runtime

/// Forwards events to an observer that is set later. No function has a process or a call before then.
public final class DeferredFunctionObserver: FunctionObserver {
  private let observer = Locked<(any FunctionObserver)?>(nil)

  public init() {}

  public var target: (any FunctionObserver)? {
    get { observer.withLock { $0 } }
    set { observer.withLock { $0 = newValue } }
  }

  public func invocationBegan(function: String) { target?.invocationBegan(function: function) }
  public func invocationThrottled(function: String) { target?.invocationThrottled(function: function) }
  public func processCountChanged(function: String, change: Int) { target?.processCountChanged(function: function, change: change) }

  public func invocationEnded(function: String, durationNanoseconds: UInt64, failed: Bool) {
    target?.invocationEnded(function: function, durationNanoseconds: durationNanoseconds, failed: failed)
  }
}
