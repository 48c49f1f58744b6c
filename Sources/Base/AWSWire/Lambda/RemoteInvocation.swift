// One call of a remote function: it obtains credentials, sends the signed request and passes events on with flow control.
import Runtime

/// SAFETY: (@unchecked Sendable) `reader` and `session` are used by one thread at a time: the caller's, the provider's, then the
/// client's, each handing over through a lock. What the caller can change later is in `flow`.
final class RemoteInvocation: ServiceOperation, @unchecked Sendable {
  /// Runs on any thread. It must call `consumed` once the events have been handled.
  typealias Delivery = @Sendable (RemoteInvocation, [FunctionEvent]) -> Void

  private struct Flow: Sendable {
    /// Nil once it was sent or cancelled.
    var request: FunctionRequest?
    var isPaused: Bool = false
    /// Bytes of stream data that the caller has not handled yet.
    var backlog: Int = 0

    var isBlocked: Bool { isPaused || backlog >= RemoteInvocation.backlogBytesMax }
  }

  private static let backlogBytesMax: Int = 256 << 10

  private let function: FunctionReference
  private let provider: CredentialProvider
  private let deliver: Delivery
  private let flow: Locked<Flow>
  private var reader: InvokeResponseReader
  private var session: CredentialProvider.Session?

  init(_ request: FunctionRequest, to function: FunctionReference, provider: CredentialProvider, deliver: @escaping Delivery) {
    (self.function, self.provider, self.deliver) = (function, provider, deliver)
    flow = Locked(Flow(request: request))
    reader = InvokeResponseReader(mode: request.mode)
  }

  // MARK: the caller's side

  func start() {
    if flow.withLock({ $0.request?.payload.count ?? 0 }) > InvokeRequest.payloadBytesMax {
      return deliver(self, [.rejected(.payloadTooLarge)])
    }
    provider.session { [self] outcome in
      switch outcome {
      case .success(let found):
        session = found
        reader.sessionToken = found.credentials.sessionToken
        provider.http.start(self)
      case .failure(let failure): finish(failure)
      }
    }
  }

  func cancel() {
    flow.withLock { $0.request = nil }
    provider.http.cancel(self)
  }

  func setPaused(_ isPaused: Bool) { changeFlow { $0.isPaused = isPaused } }

  func consumed(_ events: [FunctionEvent]) {
    let bytes: Int = RemoteInvocation.dataBytes(in: events)
    if bytes > 0 { changeFlow { $0.backlog -= bytes } }
  }

  private func changeFlow(_ change: @Sendable (inout Flow) -> Void) {
    let isUnblocked: Bool = flow.withLock { flow in
      let wasBlocked: Bool = flow.isBlocked
      change(&flow)
      return wasBlocked && !flow.isBlocked
    }
    if isUnblocked { provider.http.resume(self) }
  }

  // MARK: the client's side

  func makeRequest() throws(AWSFailure) -> ServiceRequest {
    guard let request = flow.withLock({ $0.request.take() }), let session else { throw AWSFailure("the call was cancelled") }
    return try InvokeRequest.make(
      request, to: function, credentials: session.credentials, settings: session.settings, at: SystemTime().wall())
  }

  /// After the final event the rest of the response is always read, so that the connection can be used again.
  var isBlocked: Bool { !reader.hasEnded && flow.withLock { $0.isBlocked } }

  func receive(head: ServiceResponse) {
    if head.status == 403, head.fields["x-amzn-errortype"]?.hasPrefix("AccessDenied") != true { provider.reportRejection() }
    reader.receive(head: head)
  }

  func receive(body: UnsafeRawBufferPointer) throws(AWSFailure) {
    try reader.receive(body: body)
    flush()
  }

  func finish(_ failure: AWSFailure?) {
    reader.finish(failure)
    flush()
  }

  private func flush() {
    let events: [FunctionEvent] = reader.takeEvents()
    if events.isEmpty { return }
    let bytes: Int = RemoteInvocation.dataBytes(in: events)
    if bytes > 0 { flow.withLock { $0.backlog += bytes } }
    deliver(self, events)
  }

  private static func dataBytes(in events: [FunctionEvent]) -> Int {
    events.reduce(0) { total, event in if case .streamData(let data) = event { total + data.count } else { total } }
  }
}
