// Integrations of the type MOCK.
import Proxy

/// Responds at once with the status that the request template has rendered.
final class MockIntegration: StageIntegration {
  func start(_ request: BackendRequest, for invocation: Invocation, client: ExchangeRef, on worker: Worker, sink: any IntegrationSink) {
    guard let response = request.mockResponse else { return sink.fail(.error(GatewayError(.apiConfigurationError))) }
    sink.complete(response)
  }
}
