// Calls the OpenID provider of one authorizer: discovery, the token endpoint, userinfo and revocation.
import AWSWire
import Auth
import Runtime

/// Completions are called once, on any thread.
final class LoginClient: Sendable {
  typealias Completion<Value> = @Sendable (Result<Value, LoginFailure>) -> Void

  struct Options: Hashable, Sendable {
    let settings: LoginSettings
    let idTokens: TokenPolicy
    /// For each call.
    let timeout: Duration
  }

  private struct State: Sendable {
    var provider: Result<LoginProvider, LoginFailure>?
    var nextDiscovery: MonotonicTime = .zero
    /// Non-nil while discovery is in flight.
    var waiters: [Completion<LoginProvider>]?
    var redemptions: Int = 0
  }

  /// For requests that wait for discovery, and for codes that are being redeemed, each.
  private static let waitersMax: Int = 2_000
  private static let overload: LoginFailure = .unavailable("too many logins are waiting for the provider")
  private static let responseBytesMax: Int = 256 << 10

  let options: Options
  let vault: LoginVault
  let service: AuthorizerService
  private let checker: TokenChecker
  /// Used until discovery succeeds, because some providers have no discovery document.
  private let configured: LoginProvider?
  private let state: Locked<State> = Locked(State())

  init(_ options: Options, service: AuthorizerService) {
    (self.options, self.service, checker) = (options, service, service.checker(for: options.idTokens))
    (vault, configured) = (LoginVault(options.settings, service: service.logins), LoginProvider(configured: options.settings))
  }

  var settings: LoginSettings { options.settings }
  /// The longest that a login or a refresh can take.
  var totalTimeout: Duration { options.timeout * 3 + IssuerKeys.requestTimeout * 2 }
  private var source: IssuerKeys.Source { options.idTokens.issuers[0].source }

  /// The last good discovery document is used while a new one is fetched, and if that fails.
  func withProvider(_ completion: @escaping Completion<LoginProvider>) {
    let (known, starts): (Result<LoginProvider, LoginFailure>?, Bool) = state.withLock { state in
      let starts: Bool = state.waiters == nil && SystemTime().monotonic() >= state.nextDiscovery
      if starts { state.waiters = [] }
      guard let count = state.waiters?.count, (try? state.provider?.get()) == nil else { return (state.provider, starts) }
      guard count < LoginClient.waitersMax else { return (.failure(LoginClient.overload), starts) }
      state.waiters?.append(completion)
      return (nil, starts)
    }
    if starts { discover() }
    if let known { completion(known) }
  }

  private func discover() {
    let request: HTTPClient.Request = HTTPClient.Request(url: source.location.discoveryURL, fields: [("Accept", "application/json")])
    send(request) { [self] response throws(LoginFailure) in
      try LoginProvider(settings, discovery: response, at: source.location)
    } completion: { [self] discovered in
      let result: Result<LoginProvider, LoginFailure> = discovered.flatMapError { _ in configured.map { .success($0) } ?? discovered }
      let waiters: [Completion<LoginProvider>] = state.withLock { state in
        let isGood: Bool = (try? discovered.get()) != nil
        if isGood || (try? state.provider?.get()) == nil { state.provider = result }
        state.nextDiscovery = SystemTime().monotonic() + (isGood ? source.refresh : .seconds(1))
        return state.waiters.take() ?? []
      }
      for waiter in waiters { waiter(result) }
    }
  }

  func redeem(_ code: String, of login: PendingLogin, completion: @escaping Completion<LoginSession>) {
    let finish: @Sendable (TokenGrant?, Result<TokenGrant, LoginFailure>) -> Void = { [self] _, result in
      state.withLock { $0.redemptions -= 1 }
      completion(
        Result { () throws(LoginFailure) in
          try LoginSession(try result.get(), of: login, id: .random(in: 0...(.max)), settings, now: LoginService.now)
        })
    }
    let count: Int = state.withLock { exchange(&$0.redemptions, with: $0.redemptions + 1) }
    guard count < LoginClient.waitersMax else { return finish(nil, .failure(LoginClient.overload)) }
    obtain({ $0.request(redeeming: code, of: login) }, credential: code, completion: finish)
  }

  /// `completion` gets nil if the provider has ended the session.
  func refresh(_ session: LoginSession, completion: @escaping LoginService.Waiter) {
    service.add(.sessionRefresh)
    let token: String = session.refreshToken ?? ""
    obtain({ $0.request(refreshing: token) }, credential: token) { [self] received, result in
      do throws(LoginFailure) { completion(try session.refreshed(by: try result.get(), settings, now: LoginService.now)) } catch {
        service.add(.sessionRefreshFailure)
        guard case .unavailable(let reason) = error else {
          service.warn("a refresh was refused; the user has to log in again", subject: settings.name, reason: error.reason)
          return completion(nil)
        }
        service.warn("cannot refresh a session; it gets status 503 after `session.grace`", subject: settings.name, reason: reason)
        completion(received.map(session.rotated) ?? session)
      }
    }
  }

  func revoke(_ refreshToken: String) {
    withProvider { [self] provider in
      guard let request = try? provider.get().request(revoking: refreshToken) else { return }
      send(request, read: { $0.status }) { [self] result in
        guard (try? result.get()) != 200 else { return }
        service.warn(
          "cannot revoke a refresh token at logout", subject: settings.name, reason: "the revocation endpoint did not return 200")
      }
    }
  }

  /// Calls the token endpoint, verifies the ID token and adds the userinfo.
  private func obtain(
    _ request: @escaping @Sendable (LoginProvider) -> HTTPClient.Request, credential: String,
    completion: @escaping @Sendable (_ received: TokenGrant?, _ checked: Result<TokenGrant, LoginFailure>) -> Void
  ) {
    withProvider { [self] found in
      let provider: LoginProvider
      do throws(LoginFailure) { provider = try found.get() } catch { return completion(nil, .failure(error)) }
      send(request(provider)) { [self] response throws(LoginFailure) in
        try TokenGrant(response, hiding: [settings.clientSecret ?? "", credential])
      } completion: { [self] result in
        guard case .success(let grant) = result else { return completion(nil, result) }
        verify(grant.idToken, mayWait: true) { [self] failure in
          guard failure == nil, settings.fetchesUserinfo, let token = grant.accessToken else {
            return completion(grant, failure.map { .failure($0) } ?? result)
          }
          send(provider.request(userinfoOf: token), read: grant.adding) { completion(grant, $0) }
        }
      }
    }
  }

  private func verify(_ idToken: String?, mayWait: Bool, completion: @escaping @Sendable (LoginFailure?) -> Void) {
    guard let idToken else { return completion(nil) }
    // SAFETY: the checker only reads the bytes during the call.
    let result: Result<VerifiedToken, TokenChecker.Failure> = Array(idToken.utf8).withUnsafeBytes { text in
      Result { () throws(TokenChecker.Failure) in try checker.check(text) }
    }
    switch result {
    case .success(let token): completion(token.validity.rejection(at: SystemTime().wall()).map { .refused("invalid ID token: \($0)") })
    case .failure(.rejected(let rejection)): completion(.refused("invalid ID token: \(rejection)"))
    case .failure(.needsKeys(let keys)):
      if mayWait, keys.awaitFetch({ { self.verify(idToken, mayWait: false, completion: completion) } }) { return }
      completion(.unavailable("cannot verify the ID token: \(keys.rejection)"))
    }
  }

  private func send<Value>(
    _ request: HTTPClient.Request, read: @escaping @Sendable (HTTPClient.Response) throws(LoginFailure) -> Value,
    completion: @escaping Completion<Value>
  ) {
    var request: HTTPClient.Request = request
    (request.timeout, request.bodyBytesMax) = (options.timeout, LoginClient.responseBytesMax)
    service.client(trustPath: source.trustPath).send(request) { outcome in
      completion(Result { () throws(LoginFailure) in try read(try outcome.mapError { LoginFailure.unavailable($0.description) }.get()) })
    }
  }
}
