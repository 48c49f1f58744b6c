// The `oidc` authorizer of a route. It admits a session or a bearer token, redirects browsers to the provider, and gives others 401.
import Auth
import Proxy
import Runtime

final class LoginAuthorizer: Authorizer {
  private let client: LoginClient
  private let style: ClaimStyle
  private let route: TokenRoute
  private let headers: IdentityHeaders
  private let bearer: JWTAuthorizer?

  init(_ plan: LoginPlan, client: LoginClient, bearerTokens: TokenChecker?) {
    let (headers, style): (IdentityHeaders, ClaimStyle) = (IdentityHeaders(plan.settings.headerNames), plan.style)
    (self.client, self.style, route, self.headers) = (client, style, plan.route, headers)
    bearer = bearerTokens.map { checker in
      JWTAuthorizer(reader: IdentityReader([.header("authorization")]), checker: checker, route: plan.route) { request, token in
        guard let caller = client.vault.caller(verifiedBearer: token, style: style), caller.refusal == nil else {
          return .deny(GatewayError(.accessDenied, authorizerError: TokenRejection.claim.description))
        }
        return headers.admit(caller, request)
      }
    }
  }

  func authorize(_ request: RoutedRequest) -> Authorization {
    let hasBearer: Bool = request.view.last("authorization")?.hasPrefix(ignoringCase: ByteView("bearer ")) ?? false
    let visit: LoginVisit = LoginVisit(request, client)
    if hasBearer, let bearer, !hasApplicationToken(visit) { return bearer.authorize(request) }
    return visit.withSession(style: style) { [self] visit, state in
      let view: RequestView = visit.request.view
      switch state {
      case .active(let caller): return admit(caller, visit)
      case .unavailable: return visit.refuseOverdue()
      case .absent(let reason):
        guard visit.browser.isNavigation, !hasBearer, view.knownMethod == .get || view.knownMethod == .head else {
          return visit.refuse(.required, reason: reason, link: visit.address(of: .login))
        }
        return visit.beginLogin(returningTo: visit.publicTarget)
      }
    }
  }

  /// A page with a session may send a token of its own, which only the backend can check.
  private func hasApplicationToken(_ visit: LoginVisit) -> Bool {
    guard visit.cookies.session != nil, let header = visit.request.view.last("authorization") else { return false }
    return !visit.settings.isAddressed(by: ASCII.trimmed(Array(header.bytes).dropFirst("bearer ".count)))
  }

  private func admit(_ caller: LoginCaller, _ visit: LoginVisit) -> Authorization {
    let view: RequestView = visit.request.view
    // `SameSite` does not separate the hosts of one domain, and CORS does not apply to WebSockets.
    if visit.browser.isForeign, !view.knownMethod.isSafe || view.wantsUpgrade {
      return visit.refuse(.foreign, reason: "the request comes from an origin that is not in `trusted_origins`", link: visit.root)
    }
    if let reason = caller.refusal { return visit.refuseUser(reason) }
    let decision: Authorization = route.decide(caller.token, at: view.wallTime)
    guard case .allow = decision else { return decision }
    return headers.admit(caller, visit.request)
  }
}
