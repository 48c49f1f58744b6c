// An OpenID provider's endpoints, and the requests that the gateway sends to them.
import AWSWire
import Proxy
import Runtime

/// Why a login or a refresh did not succeed. The reason contains no token.
public enum LoginFailure: Error, Equatable, Sendable {
  /// The provider refused the grant, or its tokens are not acceptable.
  case refused(String)
  /// A later attempt may succeed.
  case unavailable(String)

  /// A provider's error (RFC 6749 §4.1.2.1 and §5.2) as text for operators.
  public static func text(error code: String, description: String?) -> String {
    Shown.text(code) + (description.map { ": " + Shown.text($0) } ?? "")
  }

  public var reason: String {
    switch self {
    case .refused(let reason), .unavailable(let reason): reason
    }
  }
}

public struct LoginProvider: Sendable {
  /// The discovery document names each with the suffix `_endpoint`.
  public enum Endpoint: String, CaseIterable, Sendable {
    case authorization, token, userinfo, revocation
    case endSession = "end_session"
  }

  /// The parameters of an authorization request that the configuration must not set.
  public static let reservedParameters: Set<String> = [
    "response_type", "response_mode", "client_id", "redirect_uri", "scope", "state", "nonce", "code_challenge", "code_challenge_method",
  ]

  private let settings: LoginSettings
  private var endpoints: [Endpoint: String]
  private var authentication: LoginSettings.ClientAuthentication

  private init(_ settings: LoginSettings) {
    (self.settings, endpoints, authentication) = (settings, settings.endpoints, settings.clientAuthentication ?? .basic)
  }

  /// Nil if the configuration leaves a required endpoint to discovery.
  public init?(configured settings: LoginSettings) {
    self.init(settings)
    if missingEndpoint != nil { return nil }
  }

  /// OpenID Connect Discovery §3 and §4.3.
  public init(_ settings: LoginSettings, discovery response: HTTPClient.Response, at location: KeyLocation) throws(LoginFailure) {
    self.init(settings)
    guard response.status == 200, let document = try? JSONValue.parse(response.body), let named = document["issuer"]?.stringValue else {
      throw .unavailable("\(location.discoveryURL) is not a discovery document (status \(response.status))")
    }
    let own: String = KeyLocation.withoutSlash(settings.issuer)
    if named.contains("{tenantid}") { throw .unavailable("the discovery document is for all tenants; set `issuer` to that of one tenant") }
    guard named == settings.issuer || location.address != own && KeyLocation.withoutSlash(named) == location.address else {
      throw .unavailable("the discovery document is for the issuer \(Shown.text(named)); set `issuer` to exactly that")
    }
    for endpoint in Endpoint.allCases where endpoints[endpoint] == nil {
      guard var url = document[endpoint.rawValue + "_endpoint"]?.stringValue, !url.isEmpty else { continue }
      // Browsers go to the public address, also if the gateway reaches the provider at another.
      if endpoint != .authorization, endpoint != .endSession, url.hasPrefix(own + "/") { url = location.address + url.dropFirst(own.count) }
      let isDowngrade: Bool = KeyLocation.isSecure(location.address) && !KeyLocation.isSecure(url)
      if let reason = LoginProvider.refusal(of: url) ?? (isDowngrade ? "uses plain HTTP" : nil) {
        throw .unavailable("the \(endpoint.rawValue)_endpoint of the discovery document \(reason)")
      }
      endpoints[endpoint] = url
    }
    if let missingEndpoint { throw .unavailable("the discovery document has no \(missingEndpoint.rawValue)_endpoint") }
    let methods: [LoginSettings.ClientAuthentication] = (document["token_endpoint_auth_methods_supported"]?.arrayValue ?? [])
      .compactMap { $0.stringValue.flatMap(LoginSettings.ClientAuthentication.init) }
    if settings.clientAuthentication == nil, methods == [.post] { authentication = .post }
  }

  /// Why a URL cannot be an endpoint, or nil.
  public static func refusal(of url: String) -> String? {
    url.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "#") }
      ? KeyLocation.refusal(of: url) : "may contain only visible ASCII without `#`"
  }

  private var missingEndpoint: Endpoint? {
    ([.authorization, .token] + (settings.fetchesUserinfo ? [.userinfo] : [])).first { endpoints[$0] == nil }
  }

  /// OpenID Connect Core §3.1.2.1 and RFC 7636 §4.3.
  public func authorizationURL(for login: PendingLogin) -> String {
    let own: [(String, String?)] = [
      ("response_type", "code"), ("client_id", settings.clientID), ("redirect_uri", login.redirectURI),
      ("scope", settings.scopes.joined(separator: " ")), ("state", login.state), ("nonce", login.nonce),
      ("code_challenge", Base64Text.urlString(SHA256Hasher().digest(login.verifier).bytes)), ("code_challenge_method", "S256"),
    ]
    return url(.authorization, own + settings.parameters.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }) ?? ""
  }

  /// OpenID Connect RP-Initiated Logout §2. Servers refuse long URLs, so a large ID token is left out, and the provider asks the user.
  public func logoutURL(idToken: String?, returningTo address: String?, home: String) -> String? {
    // Cognito does not follow the standard, and shows an error without `logout_uri`.
    if KeyLocation.isUserPool(settings.issuer) {
      return url(.endSession, [("client_id", settings.clientID), ("logout_uri", address ?? home)])
    }
    let hint: String? = idToken.flatMap { $0.utf8.count <= (settings.session.isCompact ? LoginCookies.compactBytesMax : 6000) ? $0 : nil }
    return url(.endSession, [("client_id", settings.clientID), ("id_token_hint", hint), ("post_logout_redirect_uri", address)])
  }

  /// RFC 6749 §4.1.3.
  public func request(redeeming code: String, of login: PendingLogin) -> HTTPClient.Request {
    let grant: [(String, String?)] = [("code", code), ("redirect_uri", login.redirectURI), ("code_verifier", login.verifier)]
    return post(.token, [("grant_type", "authorization_code")] + grant)
  }

  /// RFC 6749 §6.
  public func request(refreshing token: String) -> HTTPClient.Request {
    // Without `scope`, AD FS returns a token that its userinfo endpoint refuses. Some other providers refuse the parameter.
    let needsScopes: Bool = settings.fetchesUserinfo && KeyLocation.withoutSlash(settings.issuer).hasSuffix("/adfs")
    let scopes: [String] = settings.refreshScopes ?? (needsScopes ? settings.scopes : [])
    let scope: String? = scopes.isEmpty ? nil : scopes.joined(separator: " ")
    return post(.token, [("grant_type", "refresh_token"), ("refresh_token", token), ("scope", scope)])
  }

  /// RFC 7009 §2.1. Nil if the provider has no such endpoint.
  public func request(revoking token: String) -> HTTPClient.Request? {
    endpoints[.revocation] == nil ? nil : post(.revocation, [("token", token), ("token_type_hint", "refresh_token")])
  }

  /// OpenID Connect Core §5.3.1.
  public func request(userinfoOf accessToken: String) -> HTTPClient.Request {
    HTTPClient.Request(
      url: endpoints[.userinfo] ?? "", fields: [("Accept", "application/json"), ("Authorization", "Bearer " + accessToken)])
  }

  /// RFC 6749 §2.3.1.
  private func post(_ endpoint: Endpoint, _ parameters: [(String, String?)]) -> HTTPClient.Request {
    var parameters: [(String, String?)] = parameters
    var fields: [(name: String, value: String)] = [("Content-Type", "application/x-www-form-urlencoded"), ("Accept", "application/json")]
    if let secret = settings.clientSecret, authentication == .basic {
      let pair: String = [settings.clientID, secret].map { PercentEncoding.encoded($0.utf8) }.joined(separator: ":")
      fields.append(("Authorization", "Basic " + Base64Text.string(pair.utf8)))
    } else {
      parameters += [("client_id", settings.clientID), ("client_secret", settings.clientSecret)]
    }
    return HTTPClient.Request(method: "POST", url: endpoints[endpoint] ?? "", fields: fields, body: Array(form(parameters).utf8))
  }

  private func url(_ endpoint: Endpoint, _ parameters: [(String, String?)]) -> String? {
    endpoints[endpoint].map { $0 + ($0.contains("?") ? "&" : "?") + form(parameters) }
  }

  private func form(_ parameters: [(String, String?)]) -> String {
    parameters.compactMap { name, value in value.map { PercentEncoding.encoded(name.utf8) + "=" + PercentEncoding.encoded($0.utf8) } }
      .joined(separator: "&")
  }
}
