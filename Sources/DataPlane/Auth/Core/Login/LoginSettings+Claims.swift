// What an `oidc` authorizer does with a user's claims: its rules, the headers for backends, and which claims a session needs.
import APIModel
import Runtime

extension LoginSettings {
  /// Refreshes and the rules on addresses read these.
  private static let essentialClaims: [String] = ["iss", "sub", "aud", "azp", "exp", "email_verified"]

  /// Why a user with these claims may not pass, or nil.
  public func refusal(of user: TokenClaims) -> String? {
    if let name = claims.first(where: { !TokenRules.holds($0, for: user) })?.name {
      return user[name].map { _ in "the claim `\(name)` has none of the required values" } ?? "the provider sent no claim `\(name)`"
    }
    let needsEmail: Bool = !emailDomains.isEmpty || claims.contains { isEmail($0.name) }
    if needsEmail, distrustsEmail(of: user) { return "the email address is unverified; see `trust_unverified_email`" }
    if emailDomains.isEmpty { return nil }
    guard let address = email(of: user) else { return "the provider sent no claim `\(emailClaim)`; see `email_claim`" }
    return isInDomains(address) ? nil : "the email address is not in `email_domains`"
  }

  /// The headers that tell a backend who is calling. The values may still contain control characters.
  public func identityHeaders(of user: TokenClaims, accessToken: String?, idToken: String?) -> [(name: String, value: String)] {
    func text(_ value: JSONValue) -> String { value.stringValue ?? String(decoding: value.serialized(), as: UTF8.self) }
    // A group named `a,admins` must not read as two groups.
    func element(_ value: JSONValue) -> String { text(value).unicodeScalars.map { $0 == "," ? "%2C" : String($0) }.joined() }
    var fields: [(name: String, value: String)] = headers.sorted { $0.key < $1.key }.compactMap { name, claim in
      guard let value = user[claim], !value.isNull, !isEmail(claim) || !distrustsEmail(of: user) else { return nil }
      if claim == emailClaim, let address = email(of: user) { return (name, address) }
      return (name, TokenClaims.elements(of: value, separator: separators[claim])?.map(element).joined(separator: ",") ?? text(value))
    }
    for case (let name?, let token?) in [(accessTokenHeader, accessToken), (idTokenHeader, idToken)] {
      fields.append((name, name.lowercased() == "authorization" ? "Bearer " + token : token))
    }
    return fields
  }

  /// Whether a bearer token claims to be the provider's token for this API. It is not verified here.
  public func isAddressed(by token: ArraySlice<UInt8>) -> Bool {
    guard let named = (try? JSONWebToken(token))?.claims else { return false }
    return named.issuer == issuer && named.audiences.contains { bearerAudiences.contains($0) }
  }

  /// The claims that rules and headers read.
  public var claimNames: [String] { claims.map(\.name) + Array(headers.values) + [emailClaim] }

  func uses(_ claim: JSONMember) -> Bool {
    (LoginSettings.essentialClaims + claimNames).contains { ($0 + ".").hasPrefix(claim.name + ".") }
  }

  /// Keeps those elements of a list that pass one of the rules for it.
  func narrowed(_ claim: JSONMember) -> JSONMember {
    let rules: [ClaimRule] = claims.filter { ($0.name + ".").hasPrefix(claim.name + ".") }
    guard !rules.isEmpty, let elements = TokenClaims.elements(of: claim.value, separator: separators[claim.name]) else { return claim }
    let passing: [JSONValue] = elements.filter { element in
      guard let alone = try? TokenClaims(.object([JSONMember(claim.name, .array([element]))])) else { return false }
      return rules.contains { TokenRules.holds($0, for: alone) }
    }
    return JSONMember(claim.name, .array(passing))
  }

  private func isEmail(_ claim: String) -> Bool { claim == "email" || claim == emailClaim }

  /// Cognito writes `email_verified` as a string, and Entra ID omits it.
  private func distrustsEmail(of user: TokenClaims) -> Bool {
    guard !trustsUnverifiedEmail, let verified = user["email_verified"] else { return false }
    return verified.boolValue == false || verified.stringValue?.lowercased() == "false"
  }

  /// Azure AD B2C sends a list of addresses.
  private func email(of user: TokenClaims) -> String? {
    guard let claim = user[emailClaim] else { return nil }
    let addresses: [String] = (TokenClaims.elements(of: claim, separator: separators[emailClaim]) ?? [claim]).compactMap(\.stringValue)
    return addresses.first(where: isInDomains) ?? addresses.first
  }

  private func isInDomains(_ address: String) -> Bool {
    let parts: [ArraySlice<UInt8>] = address.utf8.map(ASCII.lowercased).split(
      separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
    return parts.count == 2 && emailDomains.contains { $0.utf8.elementsEqual(parts[1]) }
  }
}
