// A user's session: how it begins, is refreshed and ends, and its form inside the cookie. Times are seconds since 1970.
import Runtime

public struct LoginSession: Equatable, Sendable {
  public enum Status: Sendable {
    case valid
    /// It needs a refresh, but may be used if the provider is unavailable.
    case due
    /// It must not be used without a refresh.
    case overdue
    case ended
  }

  /// What a compact session gives up to fit its cookie, in this order.
  public enum Reduction: CaseIterable, Sendable {
    /// Its claims stay.
    case idToken
    case unusedClaims
    /// The elements of a list that its rules do not name, such as a user's other groups.
    case unusedValues
  }

  private static let version: Int64 = 1
  /// These describe the ID token instead of the user.
  private static let tokenClaims: Set<String> = ["nonce", "at_hash", "c_hash", "s_hash"]
  /// Entra ID's internal state.
  private static let opaqueClaims: Set<String> = ["aio", "rh", "uti"]

  /// Names the session in logouts and refreshes. It is not a credential.
  public let id: UInt64
  private let created: Int64
  /// A longer `lifetime` does not extend existing sessions, because their logouts are stored only until this time.
  public let expires: Int64
  /// Goes up with each refresh.
  public private(set) var generation: Int64 = 0
  /// When the cookie was last written.
  public var active: Int64
  private var refreshDue: Int64 = 0
  /// Nil if a compact session has only its claims.
  public private(set) var idToken: String?
  private var claimsWithoutToken: [JSONMember] = []
  /// Stored only if a backend gets it.
  public private(set) var accessToken: String?
  public private(set) var refreshToken: String?
  public private(set) var scopes: [String]
  /// The claims from the userinfo endpoint that the ID token lacks.
  private var userinfo: [JSONMember] = []

  /// OpenID Connect Core §3.1.3.7.
  public init(_ grant: TokenGrant, of login: PendingLogin, id: UInt64, _ settings: LoginSettings, now: Int64) throws(LoginFailure) {
    (self.id, created, expires, active, scopes) = (id, now, now + settings.session.lifetimeSeconds, now, settings.scopes)
    guard let claims = grant.idToken.flatMap(LoginSession.claims) else { throw .refused("the provider returned no ID token") }
    guard claims["nonce"]?.stringValue == login.nonce else { throw .refused("the ID token does not have the nonce of this login") }
    if let age = settings.parameters["max_age"].flatMap({ Double($0) }),
      claims["auth_time"]?.doubleValue ?? 0 < Double(login.started) - age - 60
    {
      throw .refused("the user's authentication is older than max_age")
    }
    try take(grant, claims, settings, now: now)
  }

  /// OpenID Connect Core §12.2.
  public func refreshed(by grant: TokenGrant, _ settings: LoginSettings, now: Int64) throws(LoginFailure) -> LoginSession {
    guard let claims = grant.idToken.map(LoginSession.claims) ?? idClaims, claims["sub"] == idClaims?["sub"] else {
      throw .refused("the new ID token is for another user")
    }
    var next: LoginSession = rotated(by: grant)
    try next.take(grant, claims, settings, now: now)
    return next
  }

  /// Takes only the new refresh token, from a grant that could not be checked. The old one may no longer work.
  public func rotated(by grant: TokenGrant) -> LoginSession {
    var next: LoginSession = self
    (next.generation, next.refreshToken) = (generation + 1, grant.refreshToken ?? refreshToken)
    return next
  }

  private mutating func take(_ grant: TokenGrant, _ claims: TokenClaims, _ settings: LoginSettings, now: Int64) throws(LoginFailure) {
    guard claims["sub"]?.stringValue?.isEmpty == false else { throw .refused("the ID token has no subject") }
    guard claims["aud"] != nil, claims["azp"].map({ $0 == .string(settings.clientID) }) ?? true else {
      throw .refused("the ID token was issued to another client")
    }
    if grant.accessToken == nil, settings.fetchesUserinfo || settings.accessTokenHeader != nil {
      throw .refused("the provider returned no access token for `userinfo` or `access_token_header`; add an API's scope to `scopes`")
    }
    if let info = grant.userinfo, info["sub"] != claims["sub"] { throw .refused("the userinfo response is for another user") }
    let known: Set<String> = Set(claims.members.map(\.name))
    userinfo = grant.userinfo?.members.filter { !known.contains($0.name) } ?? []
    (idToken, refreshToken, scopes) = (grant.idToken ?? idToken, grant.refreshToken ?? refreshToken, grant.scopes ?? scopes)
    accessToken = settings.accessTokenHeader == nil ? nil : grant.accessToken
    let idSeconds: Int64 = Int64(min(max(claims["exp"]?.doubleValue ?? 0, 0), 1e15)) - now
    var seconds: Int64 = grant.lifetimeSeconds ?? (grant.idToken == nil ? 300 : idSeconds)
    if settings.idTokenHeader != nil {
      guard grant.idToken != nil || idSeconds > 0 else { throw .refused("the provider returned no new ID token") }
      seconds = min(seconds, idSeconds)
    }
    // A token must not expire on its way to the backend.
    refreshDue = now + max(2, min(seconds - min(30, seconds / 4), settings.session.refreshSeconds ?? .max))
  }

  public func status(_ settings: LoginSettings, now: Int64) -> Status {
    if now >= min(expires, created + settings.session.lifetimeSeconds) || now - active > settings.session.idleSeconds ?? .max {
      return .ended
    }
    if settings.accessTokenHeader != nil && accessToken == nil { return .ended }
    if settings.idTokenHeader != nil && idToken == nil { return .ended }
    if now < refreshDue { return .valid }
    guard refreshToken == nil else { return now < refreshDue + settings.session.graceSeconds ? .due : .overdue }
    return settings.accessTokenHeader == nil && settings.idTokenHeader == nil && settings.session.refreshSeconds == nil ? .valid : .ended
  }

  public func needsRefresh(now: Int64) -> Bool { refreshToken != nil && now >= refreshDue }

  /// Whether the cookie should be written again, to restart the idle timeout.
  public func needsTouch(_ settings: LoginSettings, now: Int64) -> Bool {
    settings.session.idleSeconds.map { now - active >= min(max($0 / 10, 1), 60) } ?? false
  }

  /// The user's claims, and the granted scopes as `scope`.
  public var claims: TokenClaims? {
    guard let token = idClaims else { return nil }
    let members: [JSONMember] = (token.members + userinfo).filter { !LoginSession.tokenClaims.contains($0.name) && $0.name != "scope" }
    return try? TokenClaims(.object(members + [JSONMember("scope", .string(scopes.joined(separator: " ")))]))
  }

  public mutating func reduce(by reduction: Reduction, _ settings: LoginSettings) {
    switch reduction {
    case .idToken:
      guard settings.idTokenHeader == nil else { return }
      let dropped: Set<String> = LoginSession.tokenClaims.union(LoginSession.opaqueClaims)
      claimsWithoutToken = idClaims?.members.filter { !dropped.contains($0.name) || settings.uses($0) } ?? []
      idToken = nil
    case .unusedClaims:
      claimsWithoutToken = claimsWithoutToken.filter(settings.uses)
      userinfo = userinfo.filter(settings.uses)
    case .unusedValues:
      claimsWithoutToken = claimsWithoutToken.map(settings.narrowed)
      userinfo = userinfo.map(settings.narrowed)
    }
  }

  private var idClaims: TokenClaims? {
    guard let idToken else { return try? TokenClaims(.object(claimsWithoutToken)) }
    return LoginSession.claims(of: idToken)
  }

  private static func claims(of token: String) -> TokenClaims? { (try? JSONWebToken(ArraySlice(token.utf8)))?.claims }

  public var encoded: [UInt8] {
    let numbers: [Int64] = [LoginSession.version, Int64(bitPattern: id), created, expires, generation, active, refreshDue]
    let texts: [String?] = [idToken, accessToken, refreshToken, scopes.joined(separator: " ")]
    let values: [JSONValue] = numbers.map { JSONValue($0) } + texts.map { $0.map(JSONValue.string) ?? .null }
    let objects: [[JSONMember]] = idToken == nil ? [userinfo, claimsWithoutToken] : [userinfo]
    return JSONValue.array(values + objects.map(JSONValue.object)).serialized()
  }

  /// Nil for another version. Elements that a later release appends are ignored.
  public init?(_ encoded: [UInt8]) {
    guard let values = (try? JSONValue.parse(encoded))?.arrayValue, values.count >= 12 else { return nil }
    let numbers: [Int64] = values.prefix(7).compactMap(\.intValue)
    guard numbers.count == 7, numbers[0] == LoginSession.version else { return nil }
    (id, created, expires) = (UInt64(bitPattern: numbers[1]), numbers[2], numbers[3])
    (generation, active, refreshDue) = (numbers[4], numbers[5], numbers[6])
    (idToken, accessToken, refreshToken) = (values[7].stringValue, values[8].stringValue, values[9].stringValue)
    scopes = values[10].stringValue?.split(separator: " ").map(String.init) ?? []
    userinfo = values[11].objectValue ?? []
    claimsWithoutToken = values.dropFirst(12).first?.objectValue ?? []
  }
}
