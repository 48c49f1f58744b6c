// The claims of a JWT (RFC 7519 §4) or of an introspection response (RFC 7662 §2.2).
import Runtime

public struct TokenClaims: Sendable {
  /// An object without duplicate names.
  public let json: JSONValue

  /// Refuses duplicate names at any depth, because a backend might read the other of the two values.
  public init(_ json: JSONValue) throws(TokenRejection) {
    guard json.objectValue != nil else { throw .malformed }
    guard !TokenClaims.hasDuplicate(json) else { throw .duplicateName }
    self.json = json
  }

  public var members: [JSONMember] { json.objectValue ?? [] }
  public var issuer: String? { json["iss"]?.stringValue }

  /// The values of `aud`, or of `client_id` if there is no `aud`.
  public var audiences: [String] { TokenClaims.strings(json["aud"] ?? json["client_id"]) }

  /// The audiences of a Cognito token. An access token names its app client in `client_id`, also if `aud` names a resource (RFC 8707).
  public var cognitoAudiences: [String] {
    audiences + (json["token_use"]?.stringValue == "access" && json["aud"] != nil ? TokenClaims.strings(json["client_id"]) : [])
  }

  /// Whether an introspection response describes a refresh token. RFC 7662 has no member for that, so servers use their own: `token_use`
  /// (Ory Hydra), `token_usage` (OpenIddict), `typ` (Keycloak, also with `Offline`), `tokenName` (PingAM), `purpose` and `token_type`.
  public var isRefreshToken: Bool {
    members.contains { member in
      guard TokenClaims.kindMembers.contains(TokenClaims.letters(member.name)), let kind = member.value.stringValue else { return false }
      let letters: String = TokenClaims.letters(kind)
      return letters == "offline" || letters == "refresh" || letters.hasSuffix("refreshtoken")
    }
  }

  private static let kindMembers: Set<String> = [
    "tokenuse", "tokenusage", "tokentype", "tokentypehint", "tokenname", "typ", "type", "purpose",
  ]

  private static func letters(_ text: String) -> String { text.lowercased().filter(\.isLetter) }

  /// The scopes in `scope` or `scp`, each a list or a text with spaces.
  public var scopes: [String] {
    (TokenClaims.strings(json["scope"]) + TokenClaims.strings(json["scp"])).flatMap { text in
      text.utf8.split(separator: 0x20).map { String(decoding: $0, as: UTF8.self) }
    }
  }

  /// A claim by its name. If no claim has the whole name, dots lead into nested objects: `realm_access.roles`.
  /// In a list of objects they lead into each, so `groups.name` is the list of the names.
  public subscript(path: String) -> JSONValue? { TokenClaims.find(path[...], in: json) }

  private static func find(_ path: Substring, in value: JSONValue) -> JSONValue? {
    if let elements = value.arrayValue {
      let found: [JSONValue] = elements.compactMap { find(path, in: $0) }.flatMap { $0.arrayValue ?? [$0] }.filter { !$0.isNull }
      return found.isEmpty ? .none : .some(.array(found))
    }
    if let member = value[String(path)] { return .some(member) }
    // A name can have dots of its own, as in `https://example.com/roles`.
    for dot in path.indices where path[dot] == "." {
      if let member = value[String(path[..<dot])], let found = find(path[dot...].dropFirst(), in: member) { return .some(found) }
    }
    return .none
  }

  /// The elements of a list, or of a string with separators. Nil for any other claim.
  static func elements(of claim: JSONValue, separator: String?) -> [JSONValue]? {
    guard let separator, let text = claim.stringValue else { return claim.arrayValue }
    // Cognito writes a federated provider's list as `[a, b]`.
    let bare: Substring = text.hasPrefix("[") && text.hasSuffix("]") ? text.dropFirst().dropLast() : text[...]
    let parts: [Substring] = bare.split(separator: separator)
    return parts.map { JSONValue.string(String(decoding: ASCII.trimmed(ArraySlice($0.utf8)), as: UTF8.self)) }
  }

  /// A NumericDate (RFC 7519 §2), or nil if the claim is absent.
  func time(_ name: String) throws(TokenRejection) -> WallTime? {
    guard let value = json[name] else { return nil }
    guard let seconds = value.doubleValue else { throw .malformed }
    return WallTime(secondsSinceEpoch: UInt64(min(max(seconds, 0), 1e15)))
  }

  private static func strings(_ value: JSONValue?) -> [String] {
    guard let value else { return [] }
    return value.stringValue.map { [$0] } ?? value.arrayValue?.compactMap(\.stringValue) ?? []
  }

  private static func hasDuplicate(_ value: JSONValue) -> Bool {
    switch value {
    case .object(let members): value.duplicateName != nil || members.contains { hasDuplicate($0.value) }
    case .array(let elements): elements.contains(where: hasDuplicate)
    case .null, .bool, .number, .string: false
    }
  }
}
