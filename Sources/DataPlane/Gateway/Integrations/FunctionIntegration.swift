// Integrations that call a Lambda function, on this node or at AWS.
import AWSWire
import Proxy

/// Calls a function and enforces the integration's timeout.
final class FunctionIntegration: RouteIntegration {
  private let invoker: any FunctionInvoker
  private let timeoutNanoseconds: UInt64

  init(_ invoker: any FunctionInvoker, timeoutNanoseconds: UInt64) {
    self.invoker = invoker
    self.timeoutNanoseconds = timeoutNanoseconds
  }

  func start(_ request: BackendRequest, _ caller: IntegrationCaller, sink: any IntegrationSink) {
    guard let request = request.function else { return sink.fail(.error(GatewayError(.apiConfigurationError))) }
    let call = Call(caller, sink)
    sink.attached(.other(call))
    call.begin(request, invoker, timeoutNanoseconds: timeoutNanoseconds)
  }

  /// One call in flight. Confined to its worker's thread.
  private final class Call: CancellableCall {
    private let invocation: Invocation?
    private let client: ExchangeMark?
    private let worker: Worker
    private let started: UInt64
    /// Nil once the call has ended.
    private var sink: (any IntegrationSink)?
    private var call: (any FunctionCall)?
    private var alarm: UInt64?

    init(_ caller: IntegrationCaller, _ sink: any IntegrationSink) {
      invocation = caller.invocation
      client = caller.client.map { ExchangeMark($0) }
      worker = caller.worker
      self.sink = sink
      started = worker.now
    }

    func begin(_ request: FunctionRequest, _ invoker: any FunctionInvoker, timeoutNanoseconds: UInt64) {
      alarm = worker.after(timeoutNanoseconds) { [self] in if !invoker.isDebugged { timeOut() } }
      call = invoker.invoke(request, on: worker) { [self] in handle($0) }
    }

    func cancel() {
      call?.cancel()
      _ = end()
    }

    func pause() { call?.pause() }

    func resume() { call?.resume() }

    private func handle(_ event: FunctionEvent) {
      switch event {
      case .completed(let result):
        let response = StageAnswer(result)
        responded(response.status, response.fields)
        end()?.complete(response)
      case .rejected(let rejection):
        if case .service(let status, _, _) = rejection { responded(status, []) }
        let (error, reason) = rejection.failure
        end()?.fail(.error(invocation?.integrationFailed(error, reason) ?? error))
      case .streamBegan(let requestID, let contentType):
        responded(200, InvokeResponse.fields(requestID: requestID))
        if invocation?.stage.isFunctionURL == true { sink?.streamData(FunctionURLResponses.prelude(contentType: contentType)) }
      case .streamData(let piece):
        sink?.streamData(piece)
        // Once the client has the response's head, only the function's own timeout applies.
        if invocation?.functionOutcome != nil { stopAlarm() }
      case .streamEnded(let error):
        if let error { invocation?.integrationError = "the function failed while streaming: \(error)" }
        end()?.streamEnded(isComplete: error == nil)
      }
    }

    private func timeOut() {
      recordLatency()
      call?.cancel()
      end()?.fail(.timeout)
    }

    private func responded(_ status: Int, _ fields: [MessageField]) {
      recordLatency()
      invocation?.answered(status, fields)
    }

    /// The engine reads 0 as "no backend responded".
    private func recordLatency() { client?.exchange?.pointee.backendElapsed = max(worker.now &- started, 1) }

    private func stopAlarm() {
      if let alarm = alarm.take() { worker.cancel(alarm: alarm) }
    }

    /// Releases everything that refers to this call.
    ///
    /// - Returns: the sink, unless the call had ended before.
    private func end() -> (any IntegrationSink)? {
      stopAlarm()
      call = nil
      return sink.take()
    }
  }
}
