// Integrations of the types HTTP and HTTP_PROXY.
import Proxy

/// Sends requests to an upstream, through the response cache if the operation has one.
final class HTTPIntegration: RouteIntegration {
  let upstream: String
  /// Lives as long as this object, which must outlive its calls.
  let forward: UnsafePointer<ForwardPlan>
  /// Set while the snapshot is compiled.
  var cache: BackendCache?

  init(upstream: String, _ plan: ForwardPlan) {
    let forward = UnsafeMutablePointer<ForwardPlan>.allocate(capacity: 1)
    forward.initialize(to: plan)
    self.forward = UnsafePointer(forward)
    self.upstream = upstream
  }

  deinit { forward.deallocate() }

  // SAFETY: the engine copies the body before `fetch` returns.
  func start(_ request: BackendRequest, _ caller: IntegrationCaller, sink: any IntegrationSink) {
    let isSent = request.body.withUnsafeBytes { body in
      guard let client = caller.client else { return startAlone(request, body: body, caller.worker, sink) }
      let cached = caller.invocation.flatMap { invocation in cache.map { ($0, invocation) } }
      let receiver = sink.httpSink(isHead: request.isHead, passesResponseCache: cached != nil)
      return caller.worker.fetch(request.head, body: body, like: client, relay: request.upload, receiver) { view in
        cached.map { $0.decide(view, $1, request) } ?? .forward(forward)
      } != nil
    }
    // A mapping has made the head invalid or too large, or a reload has moved the upstream.
    if !isSent { sink.fail(.error(.invalidMappedHead)) }
  }

  /// Sends a request that no client exchange stands behind, through the worker's current snapshot.
  private func startAlone(_ request: BackendRequest, body: UnsafeRawBufferPointer, _ worker: Worker, _ sink: any IntegrationSink) -> Bool {
    let receiver = sink.httpSink(isHead: request.isHead, passesResponseCache: false)
    guard let fetch = worker.fetchAlone(request.head, body: body, by: forward, named: upstream, receiver) else { return false }
    receiver.attached(to: fetch)
    return true
  }
}
