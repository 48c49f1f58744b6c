// Integrations that call an AWS service: an HTTP call that is signed just before it is sent.
import AWSWire
import Proxy
import Runtime

/// SAFETY: (@unchecked Sendable) it is immutable, and `http` is not changed after the snapshot has been compiled.
final class ServiceIntegration: RouteIntegration, @unchecked Sendable {
  private let http: HTTPIntegration
  private let signer: ServiceSigner

  init(_ http: HTTPIntegration, signer: ServiceSigner) { (self.http, self.signer) = (http, signer) }

  func start(_ request: BackendRequest, _ caller: IntegrationCaller, sink: any IntegrationSink) {
    if send(request, caller, sink, credentials: nil) { return }
    let wait = CredentialWait(self, request, caller, sink)
    sink.attached(.other(wait))
    signer.credentials { [worker = caller.worker] outcome in worker.post { _ in wait.finish(outcome) } }
  }

  /// - Returns: false if no credentials are at hand.
  private func send(
    _ request: BackendRequest, _ caller: IntegrationCaller, _ sink: any IntegrationSink, credentials: AWSCredentials?
  ) -> Bool {
    var request: BackendRequest = request
    let body: ArraySlice<UInt8>? = request.upload == nil ? request.body : nil
    guard let head = signer.sign(request.head, body: body, at: SystemTime().wall(), with: credentials) else { return false }
    request.head = head
    http.start(request, caller, sink: request.translation.map { TranslatingSink($0, sink) } ?? sink)
    return true
  }

  /// A call that waits for credentials, for at most the integration's timeout.
  ///
  /// SAFETY: (@unchecked Sendable) other threads only carry the reference. Its properties are used on the caller's worker.
  private final class CredentialWait: CancellableCall, @unchecked Sendable {
    private let integration: ServiceIntegration
    private let worker: Worker
    private let client: ExchangeMark?
    /// Nil once the wait has ended.
    private var call: (request: BackendRequest, invocation: Invocation?, sink: any IntegrationSink)?
    private var alarm: UInt64 = 0

    init(_ integration: ServiceIntegration, _ request: BackendRequest, _ caller: IntegrationCaller, _ sink: any IntegrationSink) {
      (self.integration, worker, client) = (integration, caller.worker, caller.client.map { ExchangeMark($0) })
      call = (request, caller.invocation, sink)
      alarm = worker.after(integration.http.forward.pointee.requestTimeout) { [self] in call.take()?.sink.fail(.timeout) }
    }

    func finish(_ outcome: Result<AWSCredentials, AWSFailure>) {
      guard let (request, invocation, sink) = call else { return }
      cancel()
      switch outcome {
      case .success(let credentials):
        if let client, client.exchange == nil { return sink.fail(.error(GatewayError(.apiConfigurationError))) }
        let caller = IntegrationCaller(worker: worker, client: client?.exchange, invocation: invocation)
        _ = integration.send(request, caller, sink, credentials: credentials)
      case .failure(let failure):
        invocation?.integrationError = failure.description
        sink.fail(.error(GatewayError(.apiConfigurationError)))
      }
    }

    func cancel() { if call.take() != nil { worker.cancel(alarm: alarm) } }

    // There is no response yet that could be held back.
    func pause() {}

    func resume() {}
  }
}
