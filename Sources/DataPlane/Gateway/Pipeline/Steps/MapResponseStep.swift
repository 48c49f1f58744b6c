// The map response step: receives the integration's response, maps it, and sends it to the client.
import APIModel
import Proxy
import Runtime

/// A request that waits for its integration. Confined to its worker's thread.
final class MapResponseStep {
  let invocation: Invocation
  let reply: LocalReply
  /// Nil if the operation's backend cannot be called.
  private let integration: (any RouteIntegration)?
  /// Whether another node has sent the request for its client.
  private let respondsToPeer: Bool
  /// Nil unless the response may be stored in the stage cache.
  var fill: WholeFill?
  var isCacheHit: Bool = false
  /// The call of the integration, until it has ended.
  var call: IntegrationCall?
  /// Nil until a function streams its result.
  private var stream: FunctionStream?

  init(_ request: RoutedRequest, respondsToPeer: Bool = false) {
    invocation = request.invocation
    reply = request.view.hold()
    integration = request.plan.withRoute { $0.integration }
    self.respondsToPeer = respondsToPeer
  }

  func start(_ request: BackendRequest) {
    guard let client = reply.request, let integration else { return send(invocation.failed(GatewayError(.default5XX, status: 500))) }
    integration.start(request, IntegrationCaller(worker: reply.worker, client: client, invocation: invocation), sink: self)
    if reply.isOpen {
      reply.whenGone { [self] in
        fill?.abandon()
        call.take()?.cancel(on: reply.worker)
      }
    }
    // No response mapping reads it, and the engine has a copy if it needs one.
    invocation.body = []
  }

  func send(_ answer: StageAnswer) {
    guard reply.isOpen else { return }
    // A request gets one response. A stream that has begun can only be broken off.
    if reply.hasBegun { return stream?.isPassing == true ? fail(Fault.upstreamReset) : () }
    invocation.execution?.answers(answer)
    var answer = answer
    answer.fields = withNoteForPeer(answer.fields)
    fill?.decline(status: answer.status)
    reply.send(answer)
  }

  func fail(_ fault: Fault) {
    fill?.fail(fault)
    reply.fail(fault)
  }

  /// Adds what another node needs to pass the response on.
  func withNoteForPeer(_ fields: [MessageField]) -> [MessageField] {
    respondsToPeer ? fields + [StageRelay.note(fields, isHit: isCacheHit, backendStatus: invocation.backendStatus)] : fields
  }
}

extension MapResponseStep: IntegrationSink {
  func attached(_ call: IntegrationCall) { self.call = call }

  func complete(_ response: StageAnswer) {
    call = nil
    guard reply.isOpen else { return }
    // A function that does not stream responds in one piece. Its result must still have the format of a stream.
    if invocation.operation?.integration?.function?.mode == .streamed && !InvokeResponse.isFunctionError(response.fields) {
      if invocation.stage.isFunctionURL { streamData(FunctionURLResponses.prelude(contentType: nil)) }
      streamData(Array(response.body))
      return streamEnded(isComplete: true)
    }
    let answer = invocation.answer(status: response.status, fields: response.fields, body: response.body)
    // The cache stores the function's result, so that each hit is mapped for its own client. An `Event` call (202) has no result.
    if let outcome = invocation.functionOutcome, response.status == 200, response.body.count <= StageCaching.bodyBytesMax,
      mayStore(status: outcome.status, fields: outcome.headers)
    {
      store(status: outcome.status, fields: response.fields, body: Array(response.body))
    }
    send(answer)
  }

  func fail(_ failure: IntegrationFailure) {
    switch failure {
    case .timeout: fail(Fault.requestTimeout)
    case .error(let error): send(invocation.failed(error))
    }
  }

  func streamData(_ piece: [UInt8]) { openStream().add(piece, to: self) }

  func streamEnded(isComplete: Bool) {
    call = nil
    openStream().end(isComplete: isComplete, self)
  }

  func httpSink(isHead: Bool, passesResponseCache: Bool) -> ResponseSink {
    StageSink(self, isHead: isHead, passesResponseCache: passesResponseCache)
  }

  private func openStream() -> FunctionStream {
    if let stream { return stream }
    let opened = FunctionStream()
    stream = opened
    return opened
  }
}
