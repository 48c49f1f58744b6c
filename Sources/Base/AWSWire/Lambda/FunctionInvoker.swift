// The interface between code that calls a Lambda function and code that runs it, on this node or at AWS.
import Proxy

/// One call of a function.
public struct FunctionRequest: Sendable {
  public enum Mode: Sendable {
    /// `RequestResponse`: the result arrives in one piece.
    case buffered
    /// `InvokeWithResponseStream`: the result arrives as the function writes it.
    case streamed
    /// `Event`: the call is acknowledged with status 202 and runs in the background.
    case event
  }

  /// The event, as JSON.
  public var payload: [UInt8]
  public var mode: Mode
  /// A version or an alias.
  public var qualifier: String?
  /// The value of `X-Amzn-Trace-Id`.
  public var traceID: String?
  /// The value of `X-Amz-Client-Context`: JSON in Base64.
  public var clientContext: String?
  /// The value of `X-Amz-Tenant-Id`.
  public var tenantID: String?
  /// The request id that a local function sees. Nil generates one.
  public var requestID: String?

  public init(payload: [UInt8], mode: Mode = .buffered) {
    self.payload = payload
    self.mode = mode
  }
}

/// What Lambda's Invoke API returns for a call that it accepted.
public struct FunctionResult: Sendable, Equatable {
  /// 200, or 202 for an `event` call.
  public var status: Int
  /// The function's result. If `isFunctionError`, a JSON object with `errorMessage` and usually `errorType`.
  public var payload: [UInt8]
  /// Whether the function failed, timed out or exited (`X-Amz-Function-Error`).
  public var isFunctionError: Bool
  public var requestID: String
  /// The published version that has handled the call. Nil for `$LATEST`.
  public var executedVersion: String?

  public init(status: Int = 200, payload: [UInt8], isFunctionError: Bool = false, requestID: String) {
    self.status = status
    self.payload = payload
    self.isFunctionError = isFunctionError
    self.requestID = requestID
  }
}

/// Why a function was not called at all.
public enum FunctionRejection: Error, Sendable, Equatable {
  /// The queue of a local function is full, or AWS returned 429.
  case throttled
  /// The event is larger than Lambda accepts.
  case payloadTooLarge
  /// The function cannot be started or reached. The reason is for logs, not for clients.
  case unavailable(reason: String)
  /// The Lambda service returned another error, such as 403 or 404.
  case service(status: Int, type: String, message: String)
}

/// Progress of a call. A call ends with exactly one of `completed`, `rejected` and `streamEnded`.
public enum FunctionEvent: Sendable, Equatable {
  case completed(FunctionResult)
  case rejected(FunctionRejection)
  /// Only in `streamed` mode. A streamed call can also end with `completed`, if the function fails early or does not stream.
  case streamBegan(requestID: String, contentType: String?)
  case streamData([UInt8])
  /// `error` describes a failure after the stream began.
  case streamEnded(error: String?)
}

/// A call in flight. Use it only on the thread of the worker that started it.
public protocol FunctionCall: AnyObject {
  /// Stops all further events. A queued call is dropped; a running function finishes, as it does at AWS.
  func cancel()
  /// Asks for no more `streamData` until `resume`. Data that is already on its way is still delivered.
  func pause()
  func resume()
}

/// A function that can be called from any worker.
public protocol FunctionInvoker: AnyObject, Sendable {
  /// Starts a call without blocking. Call it on `worker`'s thread.
  ///
  /// `handler` runs on the same thread, never before this method returns. It is released when the call ends or is cancelled.
  func invoke(_ request: FunctionRequest, on worker: Worker, handler: @escaping (FunctionEvent) -> Void) -> any FunctionCall
  /// Whether a debugger may hold the function at a breakpoint, so that callers must not time out.
  var isDebugged: Bool { get }
}

extension FunctionInvoker {
  public var isDebugged: Bool { false }
}
