// Integrations of the type MOCK.
import Proxy

/// Responds at once with the status that the request template has rendered.
final class MockIntegration: RouteIntegration {
  func start(_ request: BackendRequest, _ caller: IntegrationCaller, sink: any IntegrationSink) {
    guard let response = request.mockResponse else { return sink.fail(.error(.mockWithoutStatus)) }
    sink.complete(response)
  }
}
