// The CORS step: responds to preflights. It comes before the credentials are checked, because browsers send none with a preflight.
import Proxy

enum CORSStep {
  @inline(never)
  static func run(_ request: RoutedRequest) -> StepOutcome {
    request.plan.withRoute { $0.cors?.apply(to: request) }.map { .stop($0) } ?? .next
  }
}

/// Responds to preflights by the CORS settings of an HTTP API's stage.
final class StagePreflight: RouteFilter {
  private let listsExposedHeaders: Bool

  init(_ policy: CORSPolicy) { listsExposedHeaders = policy.listsExposedHeaders }

  func apply(to request: RoutedRequest) -> Step? {
    if request.view.knownMethod == .options, let response = request.invocation.preflightResponse { return request.respond(response) }
    if listsExposedHeaders, request.view.last("origin") != nil { RouteExchangeFilter.of(request.view).exposesHeaders = true }
    return nil
  }
}
