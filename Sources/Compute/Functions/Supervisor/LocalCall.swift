// One call of a local function, shared by the caller's thread and the supervisor's.
import AWSWire
import Proxy

/// SAFETY: (@unchecked Sendable) only the caller's thread touches `handler`. Only the supervisor's thread touches the other variables.
final class LocalCall: FunctionCall, @unchecked Sendable {
  let mode: FunctionRequest.Mode
  /// The worker that receives the events. Nil if `handler` runs on the supervisor's thread.
  let worker: Worker?
  private let inbox: SupervisorInbox
  private var handler: ((FunctionEvent) -> Void)?

  /// Its payload is released when the call ends.
  var request: FunctionRequest
  var requestID: String = ""
  /// Set while the call is queued or running.
  var pool: FunctionPool?
  /// Set while the call is running.
  var process: FunctionProcess?
  /// The response that is being received.
  var upload: (any ResponseSource)?
  /// Whether the caller has been sent the start of a stream.
  var isStreaming: Bool = false
  /// False after a cancellation and after the last event.
  var wantsEvents: Bool = true
  var isPaused: Bool = false
  /// Streamed bytes that the caller has not received yet.
  var unconsumedBytes: Int = 0
  /// In monotonic nanoseconds.
  var submittedAt: UInt64 = 0
  var startedAt: UInt64 = 0
  /// Set for the first call of a process.
  var initDuration: UInt64?
  /// The trace id that the function sees. Empty until the event is sent.
  var traceID: String = ""
  var trace: (any CallTrace)?
  /// The state of `EventPipe`.
  var number: UInt32 = 0
  var pipePosition: Int = 0
  /// The state of `CallQueue`.
  var isQueued: Bool = false
  var next: LocalCall?
  unowned var previous: LocalCall?

  init(_ request: FunctionRequest, inbox: SupervisorInbox, worker: Worker?, handler: @escaping (FunctionEvent) -> Void) {
    mode = request.mode
    self.request = request
    self.inbox = inbox
    self.worker = worker
    self.handler = handler
  }

  func cancel() {
    guard handler != nil else { return }
    handler = nil
    inbox.post(.cancel(self))
  }

  func pause() { if handler != nil { inbox.post(.pause(self, true)) } }

  func resume() { if handler != nil { inbox.post(.pause(self, false)) } }

  /// Runs the handler. Call it on the caller's thread.
  func deliver(_ event: FunctionEvent) {
    guard let handler else { return }
    if event.endsCall { self.handler = nil }
    handler(event)
    if case .streamData(let bytes) = event { inbox.post(.consumed(self, bytes.count)) }
  }
}

/// Receives a function's response: from its runtime, or from its web server.
protocol ResponseSource: AnyObject {
  /// Drops the rest of the response, because its call has ended.
  func discard()
  /// Reads from the function only while the caller keeps up.
  func applyBackPressure()
}

extension FunctionEvent {
  var endsCall: Bool {
    switch self {
    case .completed, .rejected, .streamEnded: true
    case .streamBegan, .streamData: false
    }
  }
}
