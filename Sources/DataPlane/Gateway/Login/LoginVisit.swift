// One request as an `oidc` authorizer sees it: its session, and the responses that a browser gets.
import Auth
import Proxy
import Runtime

/// Valid only as long as its `RoutedRequest`.
struct LoginVisit {
  enum SessionState {
    case active(LoginCaller)
    /// With the reason.
    case absent(String)
    /// The refresh is overdue, and the provider is unavailable.
    case unavailable
  }

  let request: RoutedRequest
  let client: LoginClient
  let browser: BrowserRequest
  let cookies: LoginCookies

  init(_ request: RoutedRequest, _ client: LoginClient) {
    let view: RequestView = request.view
    (self.request, self.client) = (request, client)
    browser = BrowserRequest(client.settings, host: view.authority.text, isSecure: view.exchange.isSecure) { view.last($0)?.text }
    cookies = LoginCookies(client.settings, isSecure: browser.isSecure, sent: (view.filter as? RouteExchangeFilter)?.loginCookies ?? [])
  }

  var settings: LoginSettings { client.settings }
  var isProxied: Bool { request.view.last("x-forwarded-for") != nil }

  /// The API's root as browsers see it, with a final slash.
  var root: String { browser.returnAddress(base + [0x2F]) ?? "/" }

  /// The request's path and query as the browser sent them.
  var publicTarget: [UInt8] { base + Array(pathInAPI) + Array(request.view.query.bytes) }

  /// Without the stage or base path.
  var pathInAPI: ArraySlice<UInt8> { Array(request.view.path.bytes).dropFirst(request.progress.prefix.length) }

  private var base: [UInt8] {
    settings.publicPath.map { Array($0.utf8) } ?? Array(request.view.path.bytes.prefix(request.progress.prefix.length))
  }

  func address(of path: LoginSettings.Path) -> String { root.dropLast() + settings.path(path) }

  /// Nil unless the query has it exactly once.
  func parameter(_ name: String) -> String? {
    let found: [MessageField] = request.invocation.query.filter { $0.name.elementsEqual(name.utf8) }
    return found.count == 1 ? String(decoding: found[0].value, as: UTF8.self) : nil
  }

  /// Suspends the request until `start` has delivered a value.
  func wait<Value: Sendable>(
    for start: (@escaping @Sendable (Value) -> Void) -> Void, then decide: @escaping @Sendable (LoginVisit, Value) -> Authorization
  ) -> Authorization {
    let pending: PendingAuthorization = request.suspend(timeoutNanoseconds: UInt64((client.totalTimeout * 2).wholeNanoseconds))
    start { [client] value in pending.resume { decide(LoginVisit($0, client), value) } }
    return .wait
  }

  // MARK: the session

  /// Finds the session, refreshes it if that is due, and renews its cookie.
  func withSession(style: ClaimStyle, _ decide: @escaping @Sendable (LoginVisit, SessionState) -> Authorization) -> Authorization {
    guard let text = cookies.session else { return decide(self, .absent("the request has no session")) }
    guard let caller = client.vault.caller(cookie: text, style: style), let session = caller.session else {
      return decide(self, .absent("the session cookie is damaged, or is from another authorizer or key"))
    }
    let (logins, now): (LoginService, Int64) = (client.service.logins, LoginService.now)
    guard logins.host?.hasLoggedOut(session.id) == false else { return decide(self, .absent("the session has logged out")) }
    switch session.status(settings, now: now) {
    case .ended: return decide(self, .absent("the session has expired"))
    case .valid:
      return decide(self, caller.hasOldKey || session.needsTouch(settings, now: now) ? store(session, style: style) : .active(caller))
    case .due, .overdue:
      return wait(for: { logins.refresh(session, client, completion: $0) }) { (visit, newest: LoginSession?) in
        decide(visit, newest.map { visit.store($0, style: style) } ?? .absent("the provider has ended the session"))
      }
    }
  }

  /// Writes the session into the response's cookies.
  func store(_ session: LoginSession, style: ClaimStyle) -> SessionState {
    var session: LoginSession = session
    session.active = LoginService.now
    if settings.session.isCompact, !shrink(&session) {
      return .absent("the session is too large for `session.compact`; pass on fewer tokens or claims, or enlarge the proxy's buffer")
    }
    guard let text = client.vault.seal(session), let caller = client.vault.caller(cookie: text, style: style) else { return .unavailable }
    guard let lines = cookies.setting(session: text, seconds: session.expires - session.active) else {
      let limit: Int = LoginCookies.pieceBytes * LoginCookies.piecesMax
      return .absent("the session takes \(text.utf8.count) bytes, and cookies hold \(limit); have the provider send fewer claims")
    }
    if isProxied, text.utf8.count > LoginCookies.pieceBytes {
      let reason: String = "if the front proxy responds with 502, set `session.compact`"
      client.service.warn("a session needs over 4 KiB of headers", subject: "\(settings.name) session", reason: reason)
    }
    set(cookies: lines)
    switch session.status(settings, now: session.active) {
    case .valid, .due: return .active(caller)
    case .overdue: return .unavailable
    case .ended: return .absent("the session has expired")
    }
  }

  /// - Returns: whether the session now fits a compact cookie.
  private func shrink(_ session: inout LoginSession) -> Bool {
    func fits(_ session: LoginSession) -> Bool { client.vault.seal(session)?.utf8.count ?? 0 <= LoginCookies.compactBytesMax }
    for reduction in LoginSession.Reduction.allCases {
      if fits(session) { return true }
      session.reduce(by: reduction, settings)
      guard reduction != .idToken else { continue }
      let reason: String = "`session.compact` drops unused claims, and then list values that no rule names"
      client.service.warn("a user's claims do not all fit the session", subject: "\(settings.name) session", reason: reason)
    }
    return fits(session)
  }

  /// The cookies are added after the gateway's caches. `private` keeps them out of caches in front of it.
  func set(cookies lines: [String]) {
    guard !lines.isEmpty else { return }
    let filter: RouteExchangeFilter = RouteExchangeFilter.of(request.view)
    if filter.authorizerLines.isEmpty { filter.authorizerLines += "Cache-Control: private\r\n".utf8 }
    for line in lines { filter.authorizerLines += "Set-Cookie: \(line)\r\n".utf8 }
  }

  // MARK: responses

  /// Sends the browser to the provider.
  func beginLogin(returningTo target: some Collection<UInt8>) -> Authorization {
    // The browser would drop the session's cookie, and be sent to the provider again and again.
    if let domain = settings.session.domain, !browser.isWithin(domain: domain) {
      let reason: String = "\(Shown.text(browser.origin)) is outside `session.domain`; use another authorizer for this host"
      report(failure: reason)
      return refuse(.wrongHost, reason: reason, link: root)
    }
    let start: String = browser.returnAddress(target) ?? root
    var generator: SystemRandomNumberGenerator = SystemRandomNumberGenerator()
    let login: PendingLogin = PendingLogin(
      redirectURI: browser.origin + address(of: .callback), returnAddress: LoginReturn(visit: self).shortened(start), now: LoginService.now,
      using: &generator)
    return wait(for: client.withProvider) { visit, provider in
      do throws(LoginFailure) {
        guard let text = visit.client.vault.seal(login) else { throw .unavailable("the node has no key for sessions") }
        let url: String = try provider.get().authorizationURL(for: login)
        visit.set(cookies: visit.cookies.setting(pending: text, state: login.state))
        LoginReturn(visit: visit).store(start, of: login, loginBytes: text.utf8.count)
        return visit.redirect(to: url)
      } catch { return visit.fail(error, retry: start) }
    }
  }

  func report(failure reason: String) {
    client.service.add(.loginFailure)
    client.service.warn("a login failed", subject: settings.name, reason: reason)
  }

  /// Ends a login that did not succeed. It never redirects, because that could loop.
  func fail(_ failure: LoginFailure, retry address: String) -> Authorization {
    report(failure: failure.reason)
    if case .refused = failure { return refuse(.failed, reason: failure.reason, link: address) }
    return refuse(.unavailable, reason: failure.reason, link: address)
  }

  /// A browser gets a page, and any other client the API's usual error. The reason is for operators.
  func refuse(_ page: LoginPage, reason: String, link: String) -> Authorization {
    var error: GatewayError =
      switch page.status {
      case 401: GatewayError(.unauthorized, headers: [MessageField("WWW-Authenticate", "Bearer")])
      case 403: GatewayError(.accessDenied)
      case 500: GatewayError(.authorizerConfigurationError)
      case 503: GatewayError(.overloaded)
      default: GatewayError(.default4XX, message: "Bad Request", status: page.status)
      }
    error.authorizerError = reason
    guard browser.isNavigation, !request.invocation.stage.responses.declares(error.type) else { return .deny(error) }
    request.invocation.error = error
    return respond(page.status, LoginPage.fields + error.headers, page.html(link: link))
  }

  func refuseUser(_ reason: String) -> Authorization { refuse(.denied, reason: reason, link: address(of: .logout)) }

  func refuseOverdue() -> Authorization { refuse(.unavailable, reason: "the provider is unavailable to refresh the session", link: root) }

  func show(_ page: LoginPage, link: String) -> Authorization { respond(page.status, LoginPage.fields, page.html(link: link)) }

  func redirect(to address: String) -> Authorization {
    respond(request.view.knownMethod.isSafe ? 302 : 303, [MessageField("Location", address)], [])
  }

  func respond(_ status: Int, _ fields: [MessageField], _ body: [UInt8]) -> Authorization {
    let all: [MessageField] = fields + [MessageField("Cache-Control", "no-store"), MessageField("X-Content-Type-Options", "nosniff")]
    return .respond(request.invocation.named(StageAnswer(status: status, fields: all, body: body[...])))
  }
}
