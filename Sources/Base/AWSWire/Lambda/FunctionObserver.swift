// The events from which the `AWS/Lambda` metrics are computed.

/// Receives the events of local functions. Methods are called from any thread and must not block.
public protocol FunctionObserver: AnyObject, Sendable {
  /// A process has received an event.
  func invocationBegan(function: String)
  /// Follows each `invocationBegan` exactly once.
  func invocationEnded(function: String, durationNanoseconds: UInt64, failed: Bool)
  /// A call was rejected because the function's queue was full.
  func invocationThrottled(function: String)
  /// A process of the function was started (`change` is 1) or has ended (`change` is -1).
  func processCountChanged(function: String, change: Int)
}
