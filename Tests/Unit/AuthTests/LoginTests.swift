// The pure core of OpenID Connect login.
import AWSWire
import Runtime
import Testing

@testable import Auth

@Suite struct LoginTests {
  let settings = LoginSettings(name: "staff", issuer: "https://id.test", clientID: "wiki")
  /// The verifier is that of RFC 7636, appendix B.
  let login = PendingLogin(Array("n\ndBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk\nhttps://a.test/cb\n/\n0".utf8), state: "s", now: 0)!

  func response(_ text: String, status: Int = 200) -> HTTPClient.Response { .init(status: status, fields: [], body: Array(text.utf8)) }

  func grant(user: String = "ada", refresh: String = "r") throws -> TokenGrant {
    let token = [#"{"alg":"RS256"}"#, #"{"sub":"\#(user)","aud":"wiki","nonce":"n","exp":300}"#, "sig"]
      .map { Base64Text.urlString($0.utf8) }.joined(separator: ".")
    return try TokenGrant(response(#"{"access_token":"a","expires_in":"600","refresh_token":"\#(refresh)","id_token":"\#(token)"}"#))
  }

  @Test func returnAddressesStayOnTheSite() {
    let browser = BrowserRequest(settings, host: "A.test:443", isSecure: true) { _ in nil }
    let foreign = ["", "x", "//b.test", "/\\b.test", "/\t/b.test", "https://a.test.b.test/", "https://a.test@b.test", "https://a.test//b"]
    let own = ["/": "/", "https://a.test/x?y": "/x?y", "/ä \"": "/%C3%A4%20%22", "/x?" + String(repeating: "y", count: 17_000): "/x"]
    for target in foreign + own.keys { #expect(browser.returnAddress(target.utf8) == own[target], "\(target)") }
  }

  @Test func aSessionPassesThroughItsStates() throws {
    var passing = settings
    passing.idTokenHeader = "Authorization"
    let cases: [(LoginSettings, String, Int64, LoginSession.Status)] = [
      (settings, "r", 569, .valid), (settings, "r", 570, .due), (settings, "r", 870, .overdue), (settings, "r", 43_200, .ended),
      (settings, "", 43_199, .valid), (passing, "r", 270, .due), (passing, "", 270, .ended),
    ]
    for (settings, refresh, now, status) in cases {
      let session = try LoginSession(grant(refresh: refresh), of: login, id: .max, settings, now: 0)
      #expect(LoginSession(session.encoded)?.status(settings, now: now) == status, "at \(now)")
    }
  }

  @Test func theCookieOfVersion1IsRead() {
    let bytes = Array(#"[1,-1,10,20,3,15,18,"id",null,"r","openid email",{"team":"blue"}]"#.utf8)
    #expect(LoginSession(bytes)?.encoded == bytes)
  }

  @Test func aRefreshCannotChangeTheUser() throws {
    let session = try LoginSession(grant(), of: login, id: 1, settings, now: 0)
    #expect(throws: LoginFailure.self) { try session.refreshed(by: grant(user: "bob"), settings, now: 600) }
  }

  @Test func aRefreshTokenIsUsedOnceAndRetriedAfterAPause() throws {
    let old = try LoginSession(grant(), of: login, id: 1, settings, now: 0)
    let new = try old.refreshed(by: grant(refresh: "r2"), settings, now: 600)
    var (table, actions, waiters) = (RefreshTable<Int64>(), [RefreshTable<Int64>.Action](), [[Int64]]())
    let rounds: [([Int64], LoginSession, LoginSession?)] = [([599, 600], old, new), ([601, 1200], new, new), ([1204, 1205], new, nil)]
    for (times, attempt, result) in rounds {
      for now in times { actions.append(table.begin(old, now: now, waiter: now)) }
      waiters.append(table.finish(attempt, with: result, now: times[1]))
    }
    actions.append(table.begin(old, now: 2000, waiter: 0))
    #expect(actions == [.refresh(old), .wait, .respond(new), .refresh(new), .respond(new), .refresh(new), .respond(nil)])
    #expect(waiters == [[599, 600], [1200], [1205]])
  }

  @Test(arguments: [1, 3800, 3801, 30_400, 30_401]) func cookiesAreSplitAndJoined(_ count: Int) {
    let text = String(repeating: "x", count: count)
    let lines = LoginCookies(settings, isSecure: true, sent: []).setting(session: text, seconds: 9) ?? []
    let (own, rest) = LoginCookies.split(ArraySlice("a=1; \(lines.map { $0.prefix { $0 != ";" } }.joined(separator: ";")); b".utf8))
    #expect(LoginCookies(settings, isSecure: true, sent: own).session == (count > 30_400 ? nil : text))
    #expect(rest == Array("a=1; b".utf8))
  }

  @Test func discoveryIsCheckedAndFollowsTheIssuersAddress() throws {
    func provider(issuer: String = "https://id.test", token: String = "https://id.test/t") -> LoginProvider? {
      let text = #"{"issuer":"\#(issuer)","authorization_endpoint":"https://id.test/a?p=1","token_endpoint":"\#(token)"}"#
      return try? LoginProvider(settings, discovery: response(text), at: KeyLocation(issuer: settings.issuer, address: "https://in.test"))
    }
    for bad in [provider(issuer: "https://b.test"), provider(token: "http://localhost/t"), provider(token: "")] { #expect(bad == nil) }
    let url = try #require(provider()).authorizationURL(for: login)
    #expect(url.hasPrefix("https://id.test/a?p=1&") && url.contains("code_challenge=E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM&"))
    #expect(provider()?.request(refreshing: "r").url == "https://in.test/t")
  }

  @Test func logoutsMergeInAnyOrderAndFitTheRegister() {
    let entries = (0..<40).map { (n: UInt64) in LogoutList.Entry(session: .max - n * 4096, expires: 2_000_000_000 - Int64(n)) }
    for order in [entries, entries.reversed()] {
      var list = LogoutList()
      for entry in order { _ = list.merge([entry], now: 0) }
      let bytes = LogoutList.encode(list.entries(now: 0))
      #expect(bytes.count <= 800 && LogoutList.decode(bytes) == Array(entries.prefix(28)))
      #expect(list.contains(.max) && list.entries(now: 2_000_000_000).isEmpty)
    }
  }
}
