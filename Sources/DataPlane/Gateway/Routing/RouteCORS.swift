// The CORS step for `cors:` in the configuration. On a route with a policy it allocates nothing.
import Proxy

/// Finds the policy for a preflight: that of the route which the announced request would match.
final class PreflightTable: Sendable {
  private let routes: RouteTable
  /// By the table's payloads.
  private let policies: [CORSPolicy?]
  private let unmatched: CORSPolicy?

  init(_ routes: RouteTable, policies: [CORSPolicy?], unmatched: CORSPolicy?) {
    (self.routes, self.policies, self.unmatched) = (routes, policies, unmatched)
  }

  func policy(method: ByteView, path: ByteView) -> CORSPolicy? {
    let match = routes.match(method: method.start, methodCount: method.count, path: path.start, pathCount: path.count, into: nil)
    return match.isFound ? policies[Int(match.payload)] : unmatched
  }
}

/// The CORS step of a plain route, or of an operation whose API has `cors`.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. `owned` keeps the policy alive.
final class RouteCORS: RouteFilter, @unchecked Sendable {
  private let owned: CORSPolicy?
  private let policy: Unmanaged<CORSPolicy>?
  /// Nil if all routes have the same policy.
  private let preflights: PreflightTable?

  init(_ policy: CORSPolicy?, preflights: PreflightTable?) {
    (owned, self.policy, self.preflights) = (policy, policy.map { .passUnretained($0) }, preflights)
  }

  func apply(to request: RoutedRequest) -> Step? {
    let view = request.view
    if view.knownMethod == .options, view.only("origin") != nil, let method = view.only("access-control-request-method"),
      let policy = preflights.map({ $0.policy(method: method, path: view.path) }) ?? owned
    {
      // The engine adds the lines only to an edited response, and a route without CORS of its own may have no editor.
      if owned == nil { _ = RouteExchangeFilter.of(view) }
      let preflight = CORSPolicy.Preflight(method: method, headers: view.only("access-control-request-headers"))
      policy.writeHeaders(origin: view.only("origin"), preflight: preflight) { view.addAfterEditing($0) }
      if request.plan.isPlain { return .answer(EmptyResponse.withStatus(204)) }
      return request.respond(request.invocation.named(StageAnswer(status: 204, fields: [], body: [])))
    }
    policy?._withUnsafeGuaranteedRef { policy in
      let isAllowed: Bool = policy.writeHeaders(origin: view.only("origin")) { view.addAfterEditing($0) }
      if isAllowed && policy.listsExposedHeaders { RouteExchangeFilter.of(view).exposesHeaders = true }
    }
    return nil
  }
}
