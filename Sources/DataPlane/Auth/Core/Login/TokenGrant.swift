// What a provider has returned for an authorization code or a refresh token.
import AWSWire
import Runtime

public struct TokenGrant: Sendable {
  private static let limits: JSONLimits = JSONLimits(depthMax: 16)
  /// These errors of RFC 6749 §5.2 concern the gateway or the provider, so they end no user's session.
  private static let temporaryErrors: Set<String> = ["invalid_client", "unauthorized_client", "server_error", "temporarily_unavailable"]

  /// Azure AD B2C returns none unless a scope names an API.
  public let accessToken: String?
  /// The caller verifies its signature, issuer, audience and times.
  public let idToken: String?
  public let refreshToken: String?
  let lifetimeSeconds: Int64?
  let scopes: [String]?
  private(set) var userinfo: TokenClaims?

  /// RFC 6749 §5.1.
  /// - Parameter credentials: those of the request, which some providers quote in their errors.
  public init(_ response: HTTPClient.Response, hiding credentials: [String] = []) throws(LoginFailure) {
    let json: JSONValue = (try? JSONValue.parse(response.body, limits: TokenGrant.limits)) ?? .null
    if let code = json["error"]?.stringValue {
      let description: String? = credentials.filter { !$0.isEmpty }.reduce(json["error_description"]?.stringValue) {
        $0?.replacing($1, with: "***")
      }
      let reason: String = "the token endpoint returned the error \(LoginFailure.text(error: code, description: description))"
      // This is how Auth0 reports a wrong client secret.
      if response.status == 401, code == "access_denied" { throw .unavailable(reason) }
      let isTemporary: Bool = response.status >= 500 || response.status == 429 || TokenGrant.temporaryErrors.contains(code)
      throw isTemporary ? .unavailable(reason) : .refused(reason)
    }
    func token(_ name: String) -> String? {
      json[name]?.stringValue.flatMap { !$0.isEmpty && $0.utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7F } ? $0 : nil }
    }
    guard response.status == 200, token("access_token") != nil || token("id_token") != nil else {
      throw .unavailable("the token endpoint returned no token (status \(response.status))")
    }
    let access: String? = token("access_token")
    (accessToken, idToken, refreshToken) = (access, token("id_token"), token("refresh_token"))
    // Some providers write the number as a string.
    let seconds: Double = json["expires_in"].flatMap { $0.doubleValue ?? $0.stringValue.flatMap { Double($0) } } ?? 0
    lifetimeSeconds = seconds >= 1 ? Int64(min(seconds, 1e9)) : nil
    // Cognito may grant fewer scopes than were requested, and lists them only in the access token.
    let granted: JSONValue? = json["scope"] ?? (try? JSONWebToken(ArraySlice((access ?? "").utf8)))?.claims["scope"]
    scopes = granted?.stringValue?.split(separator: " ").map(String.init)
  }

  /// OpenID Connect Core §5.3.2.
  public func adding(userinfo response: HTTPClient.Response) throws(LoginFailure) -> TokenGrant {
    if response.status == 401 || response.status == 403 {
      throw .refused("the userinfo endpoint refused the access token; check `scopes` and `refresh_scopes`")
    }
    guard response.status == 200, let claims = try? TokenClaims(JSONValue.parse(response.body, limits: TokenGrant.limits)) else {
      throw .unavailable("the userinfo endpoint returned no JSON object (status \(response.status))")
    }
    var grant: TokenGrant = self
    grant.userinfo = claims
    return grant
  }
}
