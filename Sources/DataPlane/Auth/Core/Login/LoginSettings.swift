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
    /// Whether the headers of each response must fit a front proxy's 4 KiB.
    public var isCompact: Bool = false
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
  /// Nil: what the provider is known to need.
  public var refreshScopes: [String]?
  /// Added to the authorization request.
  public var parameters: [String: String] = [:]
  public var algorithms: [TokenAlgorithm] = TokenAlgorithm.allCases
  public var leeway: Duration?
  public var fetchesUserinfo: Bool = false
  public var claims: [ClaimRule] = []
  /// By the name of a claim that holds several values in one string.
  public var separators: [String: String] = [:]
  public var emailClaim: String = "email"
  public var trustsUnverifiedEmail: Bool = false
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
  /// The API's root as browsers see it, without a final slash. Nil: the stage or base path of each request.
  public var publicPath: String?
  public var trustedOrigins: [String] = []
  public var paths: [Path: String] = [:]
  public var afterLogout: String?
  public var endsProviderSession: Bool = true
  public var revokesAtLogout: Bool = true
  public var session: Session = Session()

  public init(name: String, issuer: String, clientID: String) { (self.name, self.issuer, self.clientID) = (name, issuer, clientID) }

  public func path(_ path: Path) -> String { paths[path] ?? path.standard }

  /// All request headers that the authorizer may set.
  public var headerNames: [String] { headers.keys.sorted() + [accessTokenHeader, idTokenHeader].compactMap { $0 } }
}
