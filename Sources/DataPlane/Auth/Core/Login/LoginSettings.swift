// The settings of an `oidc` authorizer, which logs browsers in with OpenID Connect.
import APIModel
import Runtime

public struct LoginSettings: Hashable, Sendable {
  /// A path that the gateway serves on each API that uses the authorizer.
  public enum Path: String, CaseIterable, Sendable {
    case login, callback, logout, userinfo

    public var configurationKey: String { rawValue + "_path" }
    public var standard: String { "/oauth2/" + rawValue }
  }

  /// How the client's secret is sent (OpenID Connect Core §9).
  public enum ClientAuthentication: String, CaseIterable, Sendable {
    case basic = "client_secret_basic"
    case post = "client_secret_post"
  }

  public struct Session: Hashable, Sendable {
    public var lifetimeSeconds: Int64 = 12 * 3600
    public var idleSeconds: Int64?
    /// The longest time between refreshes. Nil: the lifetime of the provider's tokens.
    public var refreshSeconds: Int64?
    /// How long a refresh may be overdue while the provider is unavailable.
    public var graceSeconds: Int64 = 300
    public var domain: String?
    /// `SameSite=None` instead of `Lax`.
    public var isCrossSite: Bool = false
    /// In Base64. If empty, the node's keys are used.
    public var keys: [String] = []
  }

  public let name: String
  public var issuer: String
  public var clientID: String
  /// Nil for a public client.
  public var clientSecret: String?
  /// Nil: as the discovery document says.
  public var clientAuthentication: ClientAuthentication?
  /// They replace those of the discovery document.
  public var endpoints: [LoginProvider.Endpoint: String] = [:]
  public var scopes: [String] = ["openid", "profile", "email"]
  /// Added to the authorization request.
  public var parameters: [String: String] = [:]
  public var algorithms: [TokenAlgorithm] = TokenAlgorithm.allCases
  public var leeway: Duration?
  public var fetchesUserinfo: Bool = false
  public var claims: [ClaimRule] = []
  /// In lower case.
  public var emailDomains: [String] = []
  /// If empty, bearer tokens are not accepted.
  public var bearerAudiences: [String] = []
  /// The claim for each header name.
  public var headers: [String: String] = [
    "X-Forwarded-User": "sub", "X-Forwarded-Email": "email", "X-Forwarded-Groups": "groups",
    "X-Forwarded-Preferred-Username": "preferred_username",
  ]
  public var accessTokenHeader: String?
  public var idTokenHeader: String?
  /// The site's origin as browsers see it. Nil: that of each request.
  public var publicOrigin: String?
  public var trustedOrigins: [String] = []
  public var paths: [Path: String] = [:]
  public var afterLogout: String?
  public var endsProviderSession: Bool = true
  public var session: Session = Session()

  public init(name: String, issuer: String, clientID: String) { (self.name, self.issuer, self.clientID) = (name, issuer, clientID) }

  public func path(_ path: Path) -> String { paths[path] ?? path.standard }

  /// All request headers that the authorizer may set.
  public var headerNames: [String] { headers.keys.sorted() + [accessTokenHeader, idTokenHeader].compactMap { $0 } }

  /// Why a user with these claims may not pass, or nil.
  public func refusal(of user: TokenClaims) -> String? {
    if let name = claims.first(where: { !TokenRules.holds($0, for: user) })?.name {
      return user[name].map { _ in "the claim `\(name)` has none of the required values" } ?? "the provider sent no claim `\(name)`"
    }
    if user.hasUnverifiedEmail && (!emailDomains.isEmpty || claims.contains { $0.name == "email" }) {
      return "the email address is unverified"
    }
    let email: [UInt8] = (user["email"]?.stringValue ?? "").utf8.map(ASCII.lowercased)
    let parts: [ArraySlice<UInt8>] = email.split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
    if emailDomains.isEmpty || parts.count == 2 && emailDomains.contains(where: { $0.utf8.elementsEqual(parts[1]) }) { return nil }
    return email.isEmpty ? "the provider sent no claim `email`" : "the email address is not in `email_domains`"
  }

  /// The headers that tell a backend who is calling. The values may still contain control characters.
  public func identityHeaders(of user: TokenClaims, accessToken: String?, idToken: String?) -> [(name: String, value: String)] {
    func text(_ value: JSONValue) -> String { value.stringValue ?? String(decoding: value.serialized(), as: UTF8.self) }
    // A group named `a,admins` must not read as two groups.
    func element(_ value: JSONValue) -> String { text(value).unicodeScalars.map { $0 == "," ? "%2C" : String($0) }.joined() }
    var fields: [(name: String, value: String)] = headers.sorted { $0.key < $1.key }.compactMap { name, claim in
      guard let value = user[claim], !value.isNull, claim != "email" || !user.hasUnverifiedEmail else { return nil }
      return (name, value.arrayValue?.map(element).joined(separator: ",") ?? text(value))
    }
    for case (let name?, let token?) in [(accessTokenHeader, accessToken), (idTokenHeader, idToken)] {
      fields.append((name, name.lowercased() == "authorization" ? "Bearer " + token : token))
    }
    return fields
  }
}

extension TokenClaims {
  /// Cognito writes the claim as a string, and Entra ID omits it.
  fileprivate var hasUnverifiedEmail: Bool { json["email_verified"].map { $0 == .bool(false) || $0 == .string("false") } ?? false }
}
