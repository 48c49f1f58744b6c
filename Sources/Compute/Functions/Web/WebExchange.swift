// One request to a function's web server. It collects the response, or streams it to the caller.
import AWSWire
import Proxy

/// Lives on the supervisor's thread.
///
/// SAFETY: `plan` is freed with this object, which the engine retains as the sink for as long as it reads the plan.
final class WebExchange: ResponseSink, ResponseSource {
  enum Outcome {
    /// The body is empty if it was streamed.
    case response(WebResponse, body: [UInt8])
    case invalidRequest
    case tooLarge(limit: Int)
    case broken(Fault)
  }

  private let supervisor: Supervisor
  private let plan: UnsafeMutablePointer<ForwardPlan> = .allocate(capacity: 1)
  /// Returns the call that receives a response of this status as a stream, if any.
  private let streamsTo: (_ status: Int) -> LocalCall?
  /// Nil once the exchange has ended.
  private var completion: ((Outcome) -> Void)?
  private var fetch: Fetch?
  private var response: WebResponse?
  private var streamedCall: LocalCall?
  private var collected: [UInt8] = []
  private var receivedBytes: Int = 0

  /// - Parameter completion: never runs inside the engine or inside `send`, so it may start the next exchange.
  init(_ supervisor: Supervisor, streamsTo: @escaping (Int) -> LocalCall? = { _ in nil }, completion: @escaping (Outcome) -> Void) {
    self.supervisor = supervisor
    self.streamsTo = streamsTo
    self.completion = completion
    super.init()
  }

  deinit { plan.deallocate() }

  func send(_ request: WebRequest?, to upstream: String) {
    if let request, let index = supervisor.webUpstreams.indexes[upstream] {
      plan.initialize(to: ForwardPlan(upstream: index))
      plan.pointee.isVerbatim = true
      fetch = request.body.withUnsafeBytes { supervisor.worker.fetchAlone(request.head, body: $0, by: plan, self) }
    }
    if fetch == nil { finish(.invalidRequest) }
  }

  func discard() {
    (completion, streamedCall, collected) = (nil, nil, [])
    if let fetch = fetch.take() { supervisor.worker.post { $0.cancel(fetch) } }
  }

  func applyBackPressure() { if let fetch, !isBlocked(supervisor.worker) { supervisor.worker.resume(fetch) } }

  override func isBlocked(_ worker: Worker) -> Bool { streamedCall.map(supervisor.isBehind) ?? false }

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    let response: WebResponse = WebResponse(status: status, head: Array(head))
    self.response = response
    guard completion != nil, let call = streamsTo(status) else { return .take }
    streamedCall = call
    call.isStreaming = true
    supervisor.send(.streamBegan(requestID: call.requestID, contentType: WebResponse.streamType), to: call)
    supervisor.stream(response.prelude, to: call)
    return .take
  }

  override func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) {
    let limit: Int = streamedCall == nil ? supervisor.options.limits.responseBytesMax : supervisor.options.limits.streamBytesMax
    guard completion != nil, receivedBytes <= limit else { return }
    receivedBytes += bytes.count
    if receivedBytes > limit { return finish(.tooLarge(limit: limit)) }
    if let streamedCall { supervisor.stream(Array(bytes), to: streamedCall) } else { collected += bytes }
  }

  override func end(_ fault: Fault?, _ worker: Worker) {
    fetch = nil
    if fault == nil, let response { finish(.response(response, body: collected)) } else { finish(.broken(fault ?? .upstreamReset)) }
  }

  /// The first outcome counts.
  private func finish(_ outcome: Outcome) {
    // SAFETY: the closure runs on the thread that posts it.
    nonisolated(unsafe) let exchange: WebExchange = self
    supervisor.worker.post { _ in
      let completion: ((Outcome) -> Void)? = exchange.completion
      exchange.discard()
      completion?(outcome)
    }
  }
}
