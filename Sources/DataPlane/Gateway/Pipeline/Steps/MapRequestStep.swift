// The map request step: applies parameter mappings and the request template.
import Proxy

enum MapRequestStep {
  @inline(never)
  static func run(_ request: RoutedRequest) -> StepOutcome {
    guard case .proxy(let proxy) = request.plan.target else {
      return request.plan.steps.contains(.readBody) ? map(request) : mapWithBody(request)
    }
    return proxy._withUnsafeGuaranteedRef { proxy in
      guard proxy.streams(request) else { return mapWithBody(request) }
      return proxy.mapDirectly(request) ? .next : mapHead(request, for: proxy)
    }
  }

  private static func map(_ request: RoutedRequest) -> StepOutcome {
    let invocation = request.invocation
    switch invocation.mapRequest() {
    case .answer(let answer): return .stop(request.respond(answer))
    case .send(let mapped):
      invocation.mappedRequest = mapped
      return .next
    }
  }

  /// For a request that cannot stream although its route usually does.
  @inline(never)
  private static func mapWithBody(_ request: RoutedRequest) -> StepOutcome {
    request.view.exchange.isHeld ? map(request) : ReadBodyStep.collect(request) { map($0) }
  }

  /// Maps the head through the request's context, and leaves the body to the engine.
  @inline(never)
  private static func mapHead(_ request: RoutedRequest, for proxy: StreamingProxy) -> StepOutcome {
    // If the mapping fails, `map` responds. That ends the exchange, so `request` must not be used afterwards.
    let invocation: Invocation = request.invocation
    invocation.streamedBodyBytes = max(request.view.contentLength, 0)
    let outcome = map(request)
    guard let mapped = invocation.mappedRequest.take() else { return outcome }
    return proxy.adopt(mapped, for: request) ? .next : .stop(request.fail(GatewayError.invalidMappedHead))
  }
}
