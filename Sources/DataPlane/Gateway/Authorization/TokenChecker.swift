// Verifies the JWTs of one authorizer. Each thread caches the tokens that it has verified, so a known token costs one comparison.
import Auth
import Glibc
import Proxy
import Runtime
import Synchronization
import VTL

/// A token whose signature and claims were accepted. Its times and scopes are checked for each request.
final class VerifiedToken: Sendable {
  let validity: TokenValidity
  let scopes: [[UInt8]]
  let identity: CallerIdentity

  init(_ claims: TokenClaims, validity: TokenValidity, style: ClaimStyle) {
    self.validity = validity
    scopes = claims.scopes.map { Array($0.utf8) }
    identity = style.identity(of: claims)
  }

  /// An upper estimate of the memory that claims take in all their forms.
  static func bytes(for claims: TokenClaims, textBytes: Int) -> Int {
    func values(_ value: JSONValue) -> Int {
      (value.objectValue?.map(\.value) ?? value.arrayValue ?? []).reduce(1) { $0 + values($1) }
    }
    return 512 + 5 * textBytes + 160 * values(claims.json) + 64 * claims.scopes.count
  }
}

final class TokenChecker: Sendable {
  enum Failure: Error {
    case rejected(TokenRejection)
    /// The issuer may have a key that this node does not know yet.
    case needsKeys(IssuerKeys)
  }

  private static let lastID: Atomic<UInt64> = Atomic(0)
  /// So much of a token's end is hashed. It is part of the signature, and only tokens with a valid signature are stored.
  private static let hashedBytes: Int = 32

  private let id: UInt64 = TokenChecker.lastID.add(1, ordering: .relaxed).newValue
  private let policy: TokenPolicy
  private let keys: [IssuerKeys]
  private let audiencePattern: JavaPattern?
  private let service: AuthorizerService

  /// - Parameter keys: one for each of the policy's issuers.
  init(_ policy: TokenPolicy, keys: [IssuerKeys], service: AuthorizerService) {
    (self.policy, self.keys, self.service) = (policy, keys, service)
    audiencePattern = policy.audiencePattern.flatMap { try? JavaPattern($0) }
  }

  // SAFETY: `text` is only read, during the call.
  func check(_ text: UnsafeRawBufferPointer) throws(Failure) -> VerifiedToken {
    let local: ThreadTokens = ThreadTokens.current
    // Read before the keys are, so that a token never counts as verified by newer keys than it was.
    let generation: UInt64 = service.keyGeneration.load(ordering: .acquiring)
    let hash: UInt64 = KeyedHash.hash(UnsafeRawBufferPointer(rebasing: text.suffix(TokenChecker.hashedBytes)), key: local.hashKey) &+ id
    if let entry = local.cache.value(for: text, hash: hash), entry.checker == id, entry.generation == generation { return entry.token }
    let bytes = [UInt8](text)
    let (claims, validity): (TokenClaims, TokenValidity) = try verify(bytes[...], local.verifier)
    let token = VerifiedToken(claims, validity: validity, style: policy.style)
    let entry = ThreadTokens.Entry(checker: id, generation: generation, token: token)
    let now: WallTime = SystemTime().wall()
    local.cache.removeSome { $0.token.validity.end <= now }
    local.cache.insert(entry, for: bytes, hash: hash, valueBytes: VerifiedToken.bytes(for: claims, textBytes: bytes.count * 3 / 4))
    return token
  }

  private func verify(_ text: ArraySlice<UInt8>, _ verifier: TokenVerifier) throws(Failure) -> (TokenClaims, TokenValidity) {
    let token: JSONWebToken
    do { token = try JSONWebToken(text) } catch { throw .rejected(error) }
    guard policy.algorithms.contains(token.algorithm) else { throw .rejected(.algorithm) }
    guard let named = token.claims.issuer, let index = policy.issuers.firstIndex(where: { $0.issuer.url.utf8.elementsEqual(named.utf8) })
    else { throw .rejected(.issuer) }
    let testKeys: KeySet? = token.keyID == TestToken.keyID ? service.testKeys : nil
    let candidates: [VerificationKey] = testKeys?.candidates(for: token) ?? keys[index].candidates(for: token)
    guard candidates.contains(where: { verifier.isSigned(token, by: $0) }) else {
      throw candidates.isEmpty || token.keyID == nil ? .needsKeys(keys[index]) : .rejected(.signature)
    }
    if let use = policy.tokenUse, token.claims["token_use"]?.stringValue != use { throw .rejected(.tokenUse) }
    if policy.audiencePattern != nil,
      !token.claims.cognitoAudiences.contains(where: { audiencePattern?.matches(Array($0.utf8)[...]) == true })
    {
      throw .rejected(.audience)
    }
    var rules: TokenRules = policy.issuers[index].rules
    rules.isCognito = policy.tokenUse != nil
    do { return (token.claims, try rules.check(token.claims)) } catch { throw .rejected(error) }
  }
}

/// The verified tokens and OpenSSL contexts of one thread.
private final class ThreadTokens {
  struct Entry {
    let checker: UInt64
    let generation: UInt64
    let token: VerifiedToken
  }

  static let bytesMax: Int = 16 << 20

  let verifier: TokenVerifier = TokenVerifier()
  let hashKey: KeyedHash.Key = KeyedHash.Key(low: .random(in: 0...(.max)), high: .random(in: 0...(.max)))
  var cache: BoundedCache<Entry> = BoundedCache(bytesMax: ThreadTokens.bytesMax)

  // SAFETY: the thread's slot holds one reference. It is not released, because OpenSSL may be gone by the time a worker's thread ends.
  private static let slot: pthread_key_t = {
    var key = pthread_key_t()
    precondition(pthread_key_create(&key, nil) == 0, "cannot create a thread-local slot")
    return key
  }()

  // SAFETY: the slot holds nothing but what is stored here.
  static var current: ThreadTokens {
    if let stored = pthread_getspecific(slot) { return Unmanaged<ThreadTokens>.fromOpaque(stored).takeUnretainedValue() }
    let made = ThreadTokens()
    pthread_setspecific(slot, Unmanaged.passRetained(made).toOpaque())
    return made
  }
}
