// What an authorizer requires of a token's claims: audience, times and further claims.
import APIModel
import Runtime

/// The time span in which a token is accepted, leeway included.
public struct TokenValidity: Equatable, Sendable {
  public var start: WallTime
  /// The first moment at which the token is refused.
  public var end: WallTime

  public static let always: TokenValidity = TokenValidity(start: .zero, end: .distantFuture)

  @inlinable
  public func rejection(at now: WallTime) -> TokenRejection? { now >= end ? .expired : now < start ? .notYetValid : nil }
}

public struct TokenRules: Sendable {
  /// A new token is often used at once, so an issuer whose clock is slightly ahead must not get it refused.
  static let earlyLeewayMin: Duration = .seconds(5)

  /// The token must name one of these. If empty, the audience is not checked.
  public var audiences: [String]
  public var claims: [ClaimRule]
  public var leeway: Duration
  /// Whether a token without `exp` is refused.
  public var requiresExpiry: Bool
  /// Whether `audiences` are the app clients of a Cognito user pool.
  public var isCognito: Bool = false

  public init(audiences: [String], claims: [ClaimRule] = [], leeway: Duration = .zero, requiresExpiry: Bool = true) {
    (self.audiences, self.claims, self.leeway, self.requiresExpiry) = (audiences, claims, leeway, requiresExpiry)
  }

  /// Checks everything that does not depend on the time, so the result can be cached.
  public func check(_ token: TokenClaims) throws(TokenRejection) -> TokenValidity {
    let expiry: WallTime? = try token.time("exp")
    if expiry == nil && requiresExpiry { throw .noExpiry }
    let start: WallTime = max(try token.time("nbf") ?? .zero, try token.time("iat") ?? .zero)
    let named: [String] = isCognito ? token.cognitoAudiences : token.audiences
    guard audiences.isEmpty || named.contains(where: { TokenRules.contains(audiences, $0) }) else { throw .audience }
    guard claims.allSatisfy({ TokenRules.holds($0, for: token) }) else { throw .claim }
    return TokenValidity(start: start - max(leeway, TokenRules.earlyLeewayMin), end: (expiry ?? .distantFuture) + leeway)
  }

  static func holds(_ rule: ClaimRule, for token: TokenClaims) -> Bool {
    guard let value = token[rule.name], !value.isNull else { return !rule.isRequired }
    if rule.isSingleString && value.stringValue == nil { return false }
    if rule.values.isEmpty { return true }
    // An object is a set of names, such as ZITADEL's roles. `{"admin": false}` grants nothing.
    if let members = value.objectValue {
      return members.contains { contains(rule.values, $0.name) && ($0.value.boolValue ?? !$0.value.members.isEmpty) }
    }
    return (TokenClaims.elements(of: value, separator: rule.separator) ?? [value]).contains { element in
      (element.stringValue ?? element.numberText ?? element.boolValue.map { String($0) }).map { contains(rule.values, $0) } ?? false
    }
  }

  /// Compares bytes. `String` equality would also accept other Unicode spellings.
  public static func contains(_ texts: [String], _ text: String) -> Bool {
    texts.contains { $0 == text && $0.utf8.elementsEqual(text.utf8) }
  }
}
