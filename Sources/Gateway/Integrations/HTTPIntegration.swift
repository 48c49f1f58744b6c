// Integrations of the types HTTP and HTTP_PROXY.
import Proxy

/// Sends requests to an upstream, through the response cache if the operation has one.
final class HTTPIntegration: StageIntegration {
  private let forward: UnsafePointer<ForwardPlan>
  private let cache: BackendCache?

  /// - Parameter forward: must live as long as the snapshot.
  init(_ forward: UnsafePointer<ForwardPlan>, cache: BackendCache?) {
    self.forward = forward
    self.cache = cache
  }

  // SAFETY: the engine copies the body before `fetch` returns.
  func start(_ request: BackendRequest, for invocation: Invocation, client: ExchangeRef, on worker: Worker, sink: any IntegrationSink) {
    let receiver = sink.httpSink(isHead: request.isHead, passesResponseCache: cache != nil)
    let isSent = request.body.withUnsafeBytes { body in
      worker.fetch(request.head, body: body, like: client, receiver) { cache?.decide($0, invocation, request) ?? .forward(forward) } != nil
    }
    // A mapping has made the head invalid or too large.
    if !isSent { sink.fail(.error(GatewayError(.apiConfigurationError))) }
  }
}
