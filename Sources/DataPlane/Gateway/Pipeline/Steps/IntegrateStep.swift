// The integrate step: hands the request to whatever produces the route's responses.
import Proxy
import Runtime

enum IntegrateStep {
  @inline(__always)
  static func run(_ request: RoutedRequest) -> Step {
    let view = request.view
    if request.progress.isPurge { return purge(request) }
    switch request.plan.target {
    case .forward(let forward):
      if view.hasDotSegment { return .fault(.malformed) }
      watchForChanges(request)
      return view.exchange.isHeld ? forwardWithBody(request, forward) : .forward(forward)
    case .ready(let response): return .answer(response)
    case .integration: return call(request)
    case .proxy(let proxy):
      if view.exchange.isHeld { return call(request) }
      watchForChanges(request)
      return .forward(proxy._withUnsafeGuaranteedRef { $0.forward })
    case .handler: return request.plan.withRoute { $0.handler?.handle(request) } ?? .fault(.internalError)
    case .unmatched, .select:
      return request.plan.isPlain ? .fault(.routeNotFound) : request.fail(GatewayError(.missingAuthenticationToken))
    }
  }

  @inline(__always)
  private static func watchForChanges(_ request: RoutedRequest) {
    if request.plan.invalidatesCache && !request.view.knownMethod.isSafe { request.view.watchResponse() }
  }

  @inline(never)
  private static func purge(_ request: RoutedRequest) -> Step {
    let cache = request.progress.application.takeUnretainedValue().cache
    return request.plan.withRoute(\.caching).flatMap { cache?.decidePurge(request.view, $0) } ?? .fault(.internalError)
  }

  /// Forwards a request whose body an authorizer has read.
  @inline(never)
  private static func forwardWithBody(_ request: RoutedRequest, _ forward: UnsafePointer<ForwardPlan>) -> Step {
    let invocation = request.invocation
    let body = invocation.body
    invocation.body = []
    request.view.hold().forward(by: forward, body: body)
    return .held
  }

  @inline(never)
  private static func call(_ request: RoutedRequest) -> Step {
    guard let mapped = request.invocation.mappedRequest.take() else { return .fault(.internalError) }
    watchForChanges(request)
    MapResponseStep(request).start(mapped)
    return .held
  }
}

extension RequestView {
  /// Whether the path has a `.` or `..` segment, by which a backend could see another path than the route did.
  @inline(__always)
  var hasDotSegment: Bool {
    let path = path
    return PercentEncoding.hasDotSegment(UnsafeBufferPointer(start: path.start, count: path.count))
  }
}
