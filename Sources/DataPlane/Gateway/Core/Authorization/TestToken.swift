// The claims of a test token that `tidegate dev` issues: whatever one of the served JWT or Cognito authorizers requires.
import Auth
import Runtime

public struct TestToken: Sendable {
  /// Why no token can be made.
  public struct Failure: Error, Sendable {
    public let message: String
  }

  public static let keyID: String = "tidegate-dev"

  /// Nil if only one authorizer takes tokens.
  public var authorizer: String?
  /// With scopes, a Cognito token is an access token. Without, it is an ID token.
  public var scopes: [String] = []
  /// They replace the generated claims of the same name.
  public var claims: [JSONMember] = []
  public var lifetimeSeconds: Int64 = 3600

  public init() {}

  /// The authorizers of these stages that test tokens are good for.
  public static func authorizers(in stages: [StagePlan]) -> [String] { Set(plans(in: stages).map(\.name)).sorted() }

  /// The tokens that open these routes, the most used first. A Cognito authorizer takes scopes only where the route has some.
  public static func needed(by operations: [OperationPlan]) -> [TestToken] {
    let plans: [JWTAuthorizerPlan] = operations.flatMap(\.access.authorizers).compactMap { $0 as? JWTAuthorizerPlan }
    let groups: [String: [JWTAuthorizerPlan]] = Dictionary(grouping: plans) { $0.name + ($0.policy.tokenUse == "access" ? " " : "") }
    return groups.sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }.map { _, group in
      var token: TestToken = TestToken()
      token.authorizer = group[0].name
      token.scopes = Set(group.compactMap(\.route.scopes.first)).sorted()
      return token
    }
  }

  public func claims(for stages: [StagePlan], now: WallTime) throws(Failure) -> JSONValue {
    let names: [String] = TestToken.authorizers(in: stages)
    guard !names.isEmpty else { throw Failure(message: "no served route has a JWT or Cognito authorizer") }
    let wanted: String? = authorizer ?? (names.count == 1 ? names[0] : nil)
    guard let policy = TestToken.plans(in: stages).first(where: { $0.name == wanted })?.policy, let issuer = policy.issuers.first?.issuer
    else { throw Failure(message: "choose an authorizer with --authorizer: \(names.joined(separator: ", "))") }
    let seconds = Int64(now.secondsSinceEpoch)
    var members: [JSONMember] = [
      JSONMember("iss", .string(issuer.url)), JSONMember("sub", "test-user"), JSONMember("iat", JSONValue(seconds)),
      JSONMember("exp", JSONValue(seconds + lifetimeSeconds)),
    ]
    // A validation expression is usually the client's id itself.
    let audience: JSONValue = .string(issuer.audiences.first ?? policy.audiencePattern?.filter { !"^$".contains($0) } ?? "test-client")
    let isCognito: Bool = policy.tokenUse != nil
    members.append(JSONMember(isCognito && !scopes.isEmpty ? "client_id" : "aud", audience))
    if isCognito || issuer.url.hasPrefix("https://cognito-idp.") {
      members.append(JSONMember("token_use", scopes.isEmpty ? "id" : "access"))
      members.append(JSONMember(scopes.isEmpty ? "cognito:username" : "username", "test-user"))
      members.append(JSONMember("auth_time", JSONValue(seconds)))
      let uuid: String = "00000000-0000-4000-8000-" + String(StableHash.hash("\(now.nanoseconds)") | 1 << 63, radix: 16).suffix(12)
      members += ["event_id", "jti", "origin_jti"].map { JSONMember($0, .string(uuid)) }
    }
    // Code often identifies its user by these claims of an ID token.
    if scopes.isEmpty { members += [JSONMember("email", "test-user@example.com"), JSONMember("email_verified", .bool(true))] }
    if !scopes.isEmpty { members.append(JSONMember("scope", .string(scopes.joined(separator: " ")))) }
    let required: [JSONMember] = issuer.claims.filter(\.isRequired).map { JSONMember($0.name, .string($0.values.first ?? "test")) }
    for member in required + claims { members = members.filter { $0.name != member.name } + [member] }
    return .object(members)
  }

  private static func plans(in stages: [StagePlan]) -> [JWTAuthorizerPlan] {
    stages.flatMap(\.operations).flatMap(\.access.authorizers).compactMap { $0 as? JWTAuthorizerPlan }
  }
}
