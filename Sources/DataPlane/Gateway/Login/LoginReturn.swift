// Brings a browser back to the address at which its login began. A long address is compressed into cookies of its own.
import Auth
import Proxy
import Runtime

struct LoginReturn {
  /// Within 4 KiB, so much fits beside a compact session.
  private static let shortBytesMax: Int = 256
  /// So much fits into a pending login, beside the provider's URL.
  private static let inlineBytesMax: Int = 2000
  /// So much fits beside a pending login and the provider's URL.
  private static let cookieBytesMax: Int = 2600
  /// So much fits beside the other headers of a redirect.
  private static let redirectBytesMax: Int = 3400
  /// For all addresses of a browser, if no proxy is in front.
  private static let allCookiesBytesMax: Int = 20_000

  let visit: LoginVisit

  /// Whether a response with over 4 KiB of headers may be lost on its way.
  private var hasHeadLimit: Bool { visit.settings.session.isCompact || visit.isProxied }

  /// What the pending login holds. For a long address, it is where the browser goes if the address's cookies are lost.
  func shortened(_ address: String) -> String {
    if address.utf8.count <= (visit.settings.session.isCompact ? LoginReturn.shortBytesMax : LoginReturn.inlineBytesMax) { return address }
    let path: Substring = address.prefix { $0 != "?" }
    return path.utf8.count <= LoginReturn.shortBytesMax ? String(path) : visit.root
  }

  /// Stores an address that the login holds only in part. Addresses give way to logins, because a login works without its address.
  func store(_ address: String, of login: PendingLogin, loginBytes: Int) {
    var free: Int = hasHeadLimit ? visit.cookies.freePendingBytes - loginBytes : LoginReturn.allCookiesBytesMax
    defer { visit.set(cookies: visit.cookies.evictingAddresses(beyond: free)) }
    guard address != login.returnAddress, let text = visit.client.vault.seal(address: address, state: login.state) else { return }
    if hasHeadLimit, text.utf8.count > min(LoginReturn.cookieBytesMax, free) {
      let reason: String = "its \(address.utf8.count) bytes do not fit a front proxy's limits for headers"
      return visit.client.service.warn("a login returns to a shortened address", subject: "\(visit.settings.name) address", reason: reason)
    }
    free -= text.utf8.count
    visit.set(cookies: visit.cookies.setting(address: text, state: login.state))
  }

  func address(of login: PendingLogin) -> String { corrected(stored(state: login.state) ?? login.returnAddress, at: .callback) }

  /// Responds to the callback, after the session's cookies are set. A long address gets its own response if both do not fit one.
  func complete(_ login: PendingLogin) -> Authorization {
    let target: String = address(of: login)
    let bytes: Int = RouteExchangeFilter.of(visit.request.view).authorizerLines.count + target.utf8.count
    guard bytes > LoginReturn.redirectBytesMax, stored(state: login.state) != nil else { return leave(for: target, state: login.state) }
    return visit.redirect(to: "\(visit.address(of: .login))?authorizer=\(visit.settings.name)&resume=\(login.state)")
  }

  /// Nil unless the request follows a redirect of `complete`.
  func resume() -> Authorization? {
    guard let state = visit.parameter("resume"), let target = stored(state: state) else { return nil }
    return leave(for: corrected(target, at: .login), state: state)
  }

  private func leave(for target: String, state: String) -> Authorization {
    visit.set(cookies: visit.cookies.removingAddress(state: state))
    guard hasHeadLimit, target.utf8.count > LoginReturn.redirectBytesMax else { return visit.redirect(to: target) }
    return visit.respond(200, LoginPage.fields, LoginPage.loggedIn.html(link: target, followsLink: true))
  }

  private func stored(state: String) -> String? {
    visit.cookies.address(state: state).flatMap { visit.client.vault.open(address: $0, state: state) }
  }

  /// Only the login's own paths show whether the proxy removes the path of `public_url`. If it does not, the address has that path twice.
  private func corrected(_ address: String, at path: LoginSettings.Path) -> String {
    guard let base = visit.settings.publicPath, !visit.pathInAPI.elementsEqual(visit.settings.path(path).utf8) else { return address }
    return address.hasPrefix(base + base) ? String(address.dropFirst(base.count)) : address
  }
}
