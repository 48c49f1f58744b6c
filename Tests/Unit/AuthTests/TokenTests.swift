// Tokens, their rules and the limits around them. Tests/Integration/auth/test_jwt.py covers all algorithms with an independent signer.
import Auth
import Runtime
import Testing

@Suite struct TokenTests {
  private func claims(_ text: String) throws -> TokenClaims { try TokenClaims(try JSONValue.parse(text)) }

  @Test func noChangedByteOfASignedTokenIsAccepted() throws {
    let signer = try #require(TokenSigner(keyID: "a"))
    let keys = try #require(KeySet(json: signer.keySet.serialized()))
    let text = Array(try #require(signer.token(claims: ["sub": "ada"])).utf8)
    let verifier = TokenVerifier()
    func isAccepted(_ text: [UInt8]) -> Bool {
      guard let token = try? JSONWebToken(text[...]) else { return false }
      return keys.candidates(for: token).contains { verifier.isSigned(token, by: $0) }
    }
    #expect(isAccepted(text))
    #expect(!isAccepted(text + "==".utf8))
    for index in text.indices {
      var changed = text
      changed[index] ^= 1
      #expect(!isAccepted(changed), "byte \(index)")
    }
  }

  @Test(arguments: [("use", "enc"), ("e", "AQ"), ("e", "AQAA"), ("n", "AQAB"), ("kty", "oct"), ("alg", "ES256")])
  func aKeyThatMustNotVerifyIsSkipped(name: String, value: String) throws {
    let members = try #require(TokenSigner(keyID: "a")?.keySet["keys"]?[0]?.objectValue)
    let set: JSONValue = ["keys": [.object(members + [JSONMember(name, .string(value))])]]
    #expect(KeySet(json: set.serialized())?.keys.count == 0)
  }

  @Test func aTokenIsValidFromItsStartUntilJustBeforeItsEnd() throws {
    let validity = try TokenRules(audiences: [], leeway: .seconds(10)).check(try claims(#"{"nbf":100,"iat":50,"exp":200}"#))
    #expect([89, 90, 209, 210].map { validity.rejection(at: WallTime(secondsSinceEpoch: $0)) } == [.notYetValid, nil, nil, .expired])
  }

  @Test func audiencesAreComparedByBytes() throws {
    let rules = TokenRules(audiences: ["caf\u{E9}"], requiresExpiry: false)
    #expect(try rules.check(try claims(#"{"aud":"caf\u00e9"}"#)) == .always)
    #expect(throws: TokenRejection.audience) { try rules.check(try claims(#"{"aud":"cafe\u0301"}"#)) }
  }

  @Test func aNestedDuplicateIsRefused() {
    #expect(throws: TokenRejection.duplicateName) { try claims(#"{"realm":[{"role":"user","role":"admin"}]}"#) }
  }

  @Test(arguments: [
    ("https://id.test/a", true), ("http://localhost:9400", true), ("http://127.0.0.2", true), ("http://[::1]:1", true),
    ("http://id.test", false), ("http://127.0.0.1.id.test", false), ("http://localhost@id.test", false), ("id.test", false),
  ])
  func plainHTTPIsForLoopbackOnly(url: String, isAccepted: Bool) { #expect((KeyLocation.refusal(of: url) == nil) == isAccepted) }

  @Test func anAddressReplacesWholePathSegmentsOfAnIssuer() {
    var (catalog, settings) = (AuthorizerCatalog(), IssuerSettings(prefix: "https://id.test/"))
    settings.address = "http://127.0.0.1:5000"
    catalog.issuers = [settings]
    func address(_ issuer: String) -> String { catalog.settings(ofIssuer: issuer).location(of: issuer).address }
    #expect(address("https://id.test/realm") == "http://127.0.0.1:5000/realm")
    #expect(address("https://id.test.other") == "https://id.test.other")
  }

  @Test func unknownKeysCauseABurstOfFetchesAndThenOnePerInterval() {
    var budget = KeyFetchBudget()
    let start = MonotonicTime(nanoseconds: 1_000_000_000)
    #expect((0..<600).filter { budget.take(at: start + .milliseconds(100 * $0)) }.count == KeyFetchBudget.burst + 11)
  }

  @Test func theCacheStaysWithinItsLimitAndKeepsWhatIsUsed() {
    var cache = BoundedCache<Int>(bytesMax: 100_000)
    func value(_ key: [UInt8], _ hash: UInt64) -> Int? { key.withUnsafeBytes { cache.value(for: $0, hash: hash) } }
    cache.insert(-1, for: [0], hash: 0, valueBytes: 100)
    for number in 1...20_000 {
      cache.insert(number, for: Array(String(number).utf8), hash: UInt64(number), valueBytes: number % 900)
      guard cache.bytes <= cache.bytesMax, value([0], 0) == -1 else {
        Issue.record("after \(number) entries")
        return
      }
    }
    #expect(cache.count > 100)
    #expect(value([1], 0) == nil)
  }
}
