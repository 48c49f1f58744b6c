// The principal: its encoding for other nodes, its part of cache keys, and its values in `$context`.
import Runtime
import Testing
import VTL

@testable import Gateway

@Suite struct PrincipalTests {
  /// Few and short texts, so that values which differ only in where one ends and the next begins are frequent.
  private static func text(_ random: inout SeededRandom) -> String { ["", "a", "b", "ab", "1", "true", "\u{0}"][Int(random.next() % 7)] }

  private static func value(_ random: inout SeededRandom, depth: Int = 0) -> ContextValue {
    switch random.next() % (depth < 2 ? 6 : 4) {
    case 0: .absent
    case 1: .text(text(&random))
    case 2: .integer(Int64(random.next() % 3) - 1)
    case 3: .bool(random.next() % 2 == 0)
    default: .members((0..<random.next() % 3).map { _ in (text(&random), value(&random, depth: depth + 1)) })
    }
  }

  private static func identity(_ random: inout SeededRandom) -> CallerIdentity {
    func bytes() -> [UInt8]? { random.next() % 3 == 0 ? Array(text(&random).utf8) : nil }
    var attributes: [ContextKey: String] = [:]
    for key in [ContextKey.identityUser, .identityUserArn] where random.next() % 3 == 0 { attributes[key] = text(&random) }
    return CallerIdentity(authorizer: value(&random), attributes: attributes, usageKey: bytes(), eventV1: bytes(), eventV2: bytes())
  }

  /// Describes an identity without the encoding under test.
  private static func described(_ identity: CallerIdentity?) -> String {
    guard let identity else { return "nobody" }
    let attributes = identity.attributes.map { "\($0.key) \($0.value.debugDescription)" }.sorted()
    return String(reflecting: (identity.authorizer, attributes, identity.usageKey, identity.eventV1, identity.eventV2))
  }

  @Test func anIdentityCrossesThePeerLinkUnchanged() throws {
    var random = SeededRandom(seed: 38)
    for _ in 0..<300 {
      let sent = Self.identity(&random)
      let received = try #require(IdentityCoding.decode(sent.encoded[...]))
      #expect(Self.described(received) == Self.described(sent) && received.digest == sent.digest)
      #expect(sent.encoded.indices.allSatisfy { IdentityCoding.decode(sent.encoded[..<$0]) == nil }, "a part is no identity")
      #expect(IdentityCoding.decode((sent.encoded + [0])[...]) == nil)
    }
  }

  @Test func nestingBeyondTheLimitIsRefused() {
    let deep = (0...IdentityCoding.depthMax).reduce(ContextValue.absent) { inner, _ in .members([("a", inner)]) }
    #expect(IdentityCoding.decode(CallerIdentity(authorizer: deep).encoded[...]) == nil)
  }

  @Test func differentPrincipalsNeverBeginACacheKeyAlike() {
    var random = SeededRandom(seed: 40)
    var owners: [[UInt8]: String] = [:]
    for _ in 0..<3_000 {
      let principal = Principal(apiKeyName: Self.text(&random), identity: random.next() % 4 == 0 ? nil : Self.identity(&random))
      let sentKey = Self.text(&random)
      let owner = String(reflecting: (principal.apiKeyName, sentKey, Self.described(principal.identity)))
      #expect(owners.updateValue(owner, forKey: principal.cacheKeyMaterial(sentKey: sentKey.utf8)) ?? owner == owner)
    }
    // In sorted order, a key that begins with another one would follow it at once.
    let keys = owners.keys.sorted { $0.lexicographicallyPrecedes($1) }
    #expect(keys.count > 1_000 && zip(keys, keys.dropFirst()).allSatisfy { !$1.starts(with: $0) })
  }

  @Test(arguments: [
    ("authorizer.principalId", "ada"), ("authorizer.claims.level", "3"), ("authorizer.claims.https://a.test/role", "admin"),
    ("authorizer.claims", nil), ("authorizer.claims.level.more", nil), ("authorizer.principal", nil),
    ("identity.clientCert.subjectDN", nil),
  ])
  func nestedValuesAreFoundByTheirPath(_ name: String, _ expected: String?) {
    let claims: ContextValue = .members([("level", .integer(3)), ("https://a.test/role", .text("admin"))])
    let principal = Principal(identity: CallerIdentity(authorizer: .members([("principalId", .text("ada")), ("claims", claims)])))
    #expect(principal.context(nested: name).text.map { String(decoding: $0, as: UTF8.self) } == expected)
  }
}
