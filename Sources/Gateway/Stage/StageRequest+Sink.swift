// A request to a stage as the receiver of its integration's response.
import Proxy

extension StageRequest: IntegrationSink {
  func attached(_ call: IntegrationCall) { self.call = call }

  func complete(_ response: StageAnswer) {
    call = nil
    guard reply.isOpen else { return }
    // A function that does not stream responds in one piece. Its result must still have the format of a stream.
    if invocation.operation?.integration.function?.mode == .streamed && !InvokeResponse.isFunctionError(response.fields) {
      streamData(Array(response.body))
      return streamEnded(isComplete: true)
    }
    let answer = invocation.answer(status: response.status, fields: response.fields, body: response.body)
    // The cache stores the function's result, so that each hit is mapped for its own client. An `Event` call (202) has no result.
    if let store, let outcome = invocation.functionOutcome, response.status == 200, response.body.count <= StageCaching.bodyBytesMax,
      store.keeps(status: outcome.status, fields: outcome.headers)
    {
      store.keep(status: outcome.status, fields: response.fields, body: Array(response.body))
    }
    send(answer)
  }

  func fail(_ failure: IntegrationFailure) {
    switch failure {
    case .timeout: reply.fail(.requestTimeout)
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
