// Serves the login, callback, logout and userinfo paths. Several authorizers of an API may share each of them.
import Auth
import Proxy
import Runtime

final class LoginEndpoint: Authorizer {
  struct Plan: AuthorizerPlan {
    let kind: LoginSettings.Path
    /// At least one.
    let logins: [LoginPlan]

    var summary: String { "oidc \(kind.rawValue)" }

    func makeAuthorizer(for site: RouteSite) -> any Authorizer {
      LoginEndpoint(kind, clients: logins.map { $0.client(for: site) }, style: logins[0].style)
    }
  }

  private let kind: LoginSettings.Path
  private let clients: [LoginClient]
  private let style: ClaimStyle

  private init(_ kind: LoginSettings.Path, clients: [LoginClient], style: ClaimStyle) {
    (self.kind, self.clients, self.style) = (kind, clients, style)
  }

  func authorize(_ request: RoutedRequest) -> Authorization {
    let visits: [LoginVisit] = clients.map { LoginVisit(request, $0) }
    let name: String? = visits[0].parameter("authorizer")
    guard
      let visit = visits.first(where: { name == nil ? $0.cookies.session != nil : $0.settings.name == name })
        ?? (name == nil ? visits[0] : nil)
    else { return .deny(GatewayError(.default4XX, message: "This path has no such authorizer", status: 400)) }
    let methods: [String] = kind == .logout ? ["GET", "POST"] : ["GET"]
    guard methods.contains(request.view.method.text) else {
      return visit.respond(405, [MessageField("Allow", methods.joined(separator: ", "))], [])
    }
    switch kind {
    case .login: return LoginReturn(visit: visit).resume() ?? visit.beginLogin(returningTo: (visit.parameter("rd") ?? "").utf8)
    case .callback: return callback(visits)
    case .logout: return logOut(visits, at: visit)
    case .userinfo: return userinfo(visit)
    }
  }

  /// The state must belong to a cookie of this browser (RFC 6749 §10.12), which also names the authorizer.
  private func callback(_ visits: [LoginVisit]) -> Authorization {
    let state: String = visits[0].parameter("state") ?? ""
    guard let visit = visits.first(where: { $0.cookies.pending(state: state) != nil }),
      let login = visit.cookies.pending(state: state).flatMap({ visit.client.vault.open(login: $0, state: state) })
    else {
      clients[0].service.add(.loginFailure)
      return visits[0].refuse(.stale, reason: "the browser has no pending login with this state", link: visits[0].root)
    }
    visit.set(cookies: [visit.cookies.removingPending(state: state)])
    let retry: String = LoginReturn(visit: visit).address(of: login)
    // RFC 9207 §2.4.
    guard visit.parameter("iss") ?? visit.settings.issuer == visit.settings.issuer else {
      return visit.fail(.refused("the callback is from another issuer"), retry: retry)
    }
    guard visit.parameter("error") == nil, let code = visit.parameter("code") else {
      let error: String = LoginFailure.text(error: visit.parameter("error") ?? "no code", description: visit.parameter("error_description"))
      return visit.fail(.refused("the provider returned \(error)"), retry: retry)
    }
    return visit.wait(for: { visit.client.redeem(code, of: login, completion: $0) }) { [style] visit, result in
      do throws(LoginFailure) {
        let session: LoginSession = try result.get()
        guard let claims = session.claims else { throw .refused("the user's claims are malformed") }
        if let reason = visit.settings.refusal(of: claims) {
          visit.report(failure: reason)
          return visit.refuseUser(reason)
        }
        switch visit.store(session, style: style) {
        case .absent(let reason): throw .refused(reason)
        case .unavailable: throw .unavailable("the node has no key for sessions")
        case .active: visit.client.service.add(.login)
        }
        return LoginReturn(visit: visit).complete(login)
      } catch { return visit.fail(error, retry: retry) }
    }
  }

  /// Ends the sessions of all authorizers, and then the provider's session of `main`.
  private func logOut(_ visits: [LoginVisit], at main: LoginVisit) -> Authorization {
    let isPrefetch: Bool = main.request.view.last("sec-purpose") != nil
    if isPrefetch { return main.respond(403, [], []) }
    if main.browser.isForeign { return main.show(.confirmLogout, link: main.address(of: .logout)) }
    guard let host = main.client.service.logins.host else { return .deny(GatewayError(.authorizerConfigurationError)) }
    var (ended, idToken): ([LogoutList.Entry], String?) = ([], nil)
    for visit in visits {
      visit.set(cookies: visit.cookies.removingSession())
      guard let session = visit.cookies.session.flatMap(visit.client.vault.open(session:))?.session, session.expires > LoginService.now,
        !host.hasLoggedOut(session.id)
      else { continue }
      // The margin is for nodes whose clocks are behind.
      ended.append(LogoutList.Entry(session: session.id, expires: session.expires + 300))
      visit.client.service.add(.logout)
      if visit.client === main.client { idToken = session.idToken }
      if visit.settings.revokesAtLogout, let token = session.refreshToken { visit.client.revoke(token) }
    }
    return main.wait { [client = main.client] (done: @escaping @Sendable (LoginProvider?) -> Void) in
      host.logOut(ended) { client.settings.endsProviderSession ? client.withProvider { done(try? $0.get()) } : done(nil) }
    } then: { [idToken] visit, provider in
      let after: String? = visit.settings.afterLogout.map {
        $0.hasPrefix("/") ? "\(visit.browser.origin)\(visit.root.dropLast())\($0)" : $0
      }
      return (provider?.logoutURL(idToken: idToken, returningTo: after, home: visit.browser.origin + visit.root) ?? after).map(
        visit.redirect)
        ?? visit.show(.loggedOut, link: visit.address(of: .login))
    }
  }

  private func userinfo(_ visit: LoginVisit) -> Authorization {
    visit.withSession(style: style) { visit, state in
      switch state {
      case .absent(let reason): return visit.refuse(.required, reason: reason, link: visit.address(of: .login))
      case .unavailable: return visit.refuseOverdue()
      case .active(let caller):
        if let reason = caller.refusal { return visit.refuseUser(reason) }
        return visit.respond(200, [MessageField("Content-Type", "application/json")], caller.session?.claims?.json.serialized() ?? [])
      }
    }
  }
}
