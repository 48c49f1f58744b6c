// Reports single calls of functions, with their log lines, to whatever records requests.

/// Called on the supervisor's thread. It must not block.
public protocol CallTracer: AnyObject, Sendable {
  /// Read for each call, so that a call costs nothing more while it is false.
  var isTracing: Bool { get }

  /// A process has received an event.
  /// - Parameters:
  ///   - traceID: the value of `X-Amzn-Trace-Id` that the function sees.
  ///   - initNanoseconds: the duration of the cold start, for a process's first call.
  /// - Returns: nil if this call is not wanted.
  func trace(function: String, requestID: String, traceID: String, event: [UInt8], initNanoseconds: UInt64?) -> (any CallTrace)?
}

/// One call in flight.
public protocol CallTrace: AnyObject {
  /// A line that the function has written for this call. Lines may still arrive after `end`.
  func log(_ line: String)
  /// - Parameters:
  ///   - result: the response, or the error object with its stack trace. Empty for a stream.
  ///   - failure: the error's type and message.
  func end(result: [UInt8], failure: String?, nanoseconds: UInt64)
}
