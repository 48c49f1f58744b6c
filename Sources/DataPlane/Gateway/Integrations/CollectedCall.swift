// Calls an integration and collects its whole response, for callers that are not a client's response: authorizers, messages, parts.
import Proxy

extension RouteIntegration {
  /// - Parameters:
  ///   - bodyBytesMax: a longer response fails the call.
  ///   - completion: called once on the caller's worker, possibly before this returns, unless the call is cancelled.
  @discardableResult
  func call(
    _ request: BackendRequest, _ caller: IntegrationCaller, bodyBytesMax: Int = 16 << 20,
    completion: @escaping (Result<StageAnswer, IntegrationFailure>) -> Void
  ) -> CollectedCall {
    let call = CollectedCall(self, caller.worker, bodyBytesMax: bodyBytesMax, completion)
    start(request, caller, sink: call)
    return call
  }
}

/// A call in flight. Confined to its worker's thread.
final class CollectedCall: IntegrationSink {
  /// Stays alive during the call, even if its snapshot is replaced.
  private let integration: any RouteIntegration
  private let worker: Worker
  private let bodyBytesMax: Int
  /// Nil once the call has ended.
  private var completion: ((Result<StageAnswer, IntegrationFailure>) -> Void)?
  private var call: IntegrationCall?
  private var response: StageAnswer = StageAnswer(status: 200, fields: [], body: [])

  fileprivate init(
    _ integration: any RouteIntegration, _ worker: Worker, bodyBytesMax: Int,
    _ completion: @escaping (Result<StageAnswer, IntegrationFailure>) -> Void
  ) {
    self.integration = integration
    self.worker = worker
    self.bodyBytesMax = bodyBytesMax
    self.completion = completion
  }

  /// Ends the call without calling the completion.
  func cancel() {
    completion = nil
    call.take()?.cancel(on: worker)
  }

  func attached(_ call: IntegrationCall) { if completion != nil { self.call = call } }

  func complete(_ response: StageAnswer) { end(response.body.count > bodyBytesMax ? .failure(CollectedCall.tooLarge) : .success(response)) }

  func fail(_ failure: IntegrationFailure) { end(.failure(failure)) }

  func streamData(_ piece: [UInt8]) { append(piece) }

  func streamEnded(isComplete: Bool) { end(isComplete ? .success(response) : .failure(.error(GatewayError(.upstreamReset)))) }

  func httpSink(isHead: Bool, passesResponseCache: Bool) -> ResponseSink { Receiver(self) }

  private static let tooLarge: IntegrationFailure = .error(GatewayError(.integrationFailure, message: "Response too large", status: 502))

  private func append(_ bytes: some Collection<UInt8>) {
    guard completion != nil else { return }
    if response.body.count + bytes.count <= bodyBytesMax { return response.body += bytes }
    call.take()?.cancel(on: worker)
    fail(CollectedCall.tooLarge)
  }

  private func end(_ result: Result<StageAnswer, IntegrationFailure>) {
    call = nil
    completion.take()?(result)
  }

  private final class Receiver: ResponseSink {
    private let call: CollectedCall

    init(_ call: CollectedCall) {
      self.call = call
      super.init()
    }

    override func attached(to fetch: Fetch) { call.attached(.fetch(fetch)) }

    override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
      call.response = StageAnswer(status: status, fields: RequestText.fields(Array(head)), body: [])
      return call.completion == nil ? .drop : .take
    }

    override func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) { call.append(bytes) }

    override func end(_ fault: Fault?, _ worker: Worker) {
      guard let fault else { return call.complete(call.response) }
      let error = GatewayError(fault)
      call.fail(error.type == .integrationTimeout ? .timeout : .error(error))
    }
  }
}
