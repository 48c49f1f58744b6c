// How claims and a Lambda authorizer's context appear in `$context.authorizer` and in events. The forms follow events recorded from AWS.
import Auth
import Runtime
import VTL

enum ClaimStyle: Hashable, Sendable {
  /// A REST API joins lists with commas. Its Cognito authorizer also writes `exp` and `iat` as dates.
  case rest(writesDates: Bool)
  /// An HTTP API writes lists as `[a b]`. It lists the token's scopes only on routes that require some.
  case http(listsScopes: Bool)
  /// Plain routes send an HTTP API's events, but join lists with commas in `$context`, where they mostly go into headers.
  case plain(listsScopes: Bool)

  func identity(of claims: TokenClaims) -> CallerIdentity {
    let tree: [(name: String, value: ContextValue)] = claims.members.map { ($0.name, contextValue($0.value, of: $0.name)) }
    switch self {
    case .rest: return CallerIdentity(authorizer: .members([("claims", .members(tree))]))
    case .http(let listsScopes), .plain(let listsScopes):
      let texts: [JSONMember] = claims.members.map { JSONMember($0.name, .string(ClaimStyle.bracketed($0.value))) }
      let scopes: JSONValue = listsScopes ? .array(claims.scopes.map { .string($0) }) : .null
      let event: [UInt8] = JSONValue.object([JSONMember("claims", .object(texts)), JSONMember("scopes", scopes)]).serialized()
      return CallerIdentity(
        authorizer: .members([("claims", .members(tree))]), eventV1: event, eventV2: Array(#"{"jwt":"#.utf8) + event + [UInt8(ascii: "}")])
    }
  }

  /// - Parameter milliseconds: how long the function took.
  func identity(of output: AuthorizerOutput, milliseconds: UInt64, takesUsageKey: Bool) -> CallerIdentity {
    let usageKey: [UInt8]? = takesUsageKey ? output.usageKey.map { Array($0.utf8) } : nil
    let principal: [JSONMember] = output.principalID.map { [JSONMember("principalId", .string($0))] } ?? []
    let context: [JSONMember] = (output.context ?? []).filter { principal.isEmpty || $0.name != "principalId" }
    let policy: PolicyDocument? = if case .policy(let document) = output.verdict { document } else { nil }
    guard case .rest = self else {
      let event: JSONValue = ["lambda": output.context.map { .object($0) } ?? .null]
      return CallerIdentity(
        authorizer: ClaimStyle.typed(.object(context + principal)), usageKey: usageKey,
        eventV1: JSONValue.object(context + principal).serialized(), eventV2: event.serialized(), attachment: policy)
    }
    let texts: [JSONMember] = (context + principal).filter { !$0.value.isNull && $0.name != "integrationLatency" }
      .map { JSONMember($0.name, .string(ClaimStyle.joined($0.value))) }
    let event: JSONValue = .object(texts + [JSONMember("integrationLatency", JSONValue(milliseconds))])
    return CallerIdentity(authorizer: ClaimStyle.typed(.object(texts)), usageKey: usageKey, eventV1: event.serialized(), attachment: policy)
  }

  /// The identity that the headers of an authorization endpoint's response describe.
  static func identity(ofHeaders headers: [JSONMember]) -> CallerIdentity {
    let event: JSONValue = ["lambda": .object(headers)]
    return CallerIdentity(authorizer: typed(.object(headers)), eventV2: event.serialized())
  }

  private func contextValue(_ value: JSONValue, of name: String) -> ContextValue {
    if case .rest(let writesDates) = self {
      guard writesDates, name == "exp" || name == "iat", let seconds = value.intValue else { return .text(ClaimStyle.joined(value)) }
      return .text(ClaimStyle.date(WallTime(secondsSinceEpoch: UInt64(max(seconds, 0)))))
    }
    if let members = value.objectValue { return .members(members.map { ($0.name, contextValue($0.value, of: "")) }) }
    if case .http = self { return .text(ClaimStyle.bracketed(value)) }
    return .text(ClaimStyle.joined(value))
  }

  private static func typed(_ value: JSONValue) -> ContextValue {
    switch value {
    case .null: .absent
    case .bool(let flag): .bool(flag)
    case .number(let text): value.intValue.map { .integer($0) } ?? .text(text)
    case .string(let text): .text(text)
    case .array: .text(value.serialized()[...])
    case .object(let members): .members(members.map { ($0.name, typed($0.value)) })
    }
  }

  private static func joined(_ value: JSONValue) -> String {
    value.stringValue ?? value.arrayValue?.map(joined).joined(separator: ",") ?? String(decoding: value.serialized(), as: UTF8.self)
  }

  /// As Go prints values.
  private static func bracketed(_ value: JSONValue) -> String {
    switch value {
    case .null: "<nil>"
    case .bool(let flag): String(flag)
    case .number(let text), .string(let text): text
    case .array(let elements): "[" + elements.map(bracketed).joined(separator: " ") + "]"
    case .object(let members):
      "map[" + members.sorted { $0.name < $1.name }.map { "\($0.name):\(bracketed($0.value))" }.joined(separator: " ") + "]"
    }
  }

  /// `Tue Jun 18 15:00:04 UTC 2024`, from `Tue, 18 Jun 2024 15:00:04 GMT`.
  private static func date(_ time: WallTime) -> String {
    let parts: [Substring] = time.imfFixdate.split(separator: " ")
    return "\(parts[0].dropLast()) \(parts[2]) \(parts[1]) \(parts[4]) UTC \(parts[3])"
  }
}
