// Encrypts and decrypts the cookies of one authorizer, and caches the callers that they stand for.
import Auth
import Proxy
import Runtime

/// A user with a session or a bearer token, in the forms that each request needs.
final class LoginCaller: Sendable {
  /// Nil for a bearer token.
  let session: LoginSession?
  let hasOldKey: Bool
  /// Why the authorizer's rules refuse the user, or nil.
  let refusal: String?
  let token: VerifiedToken
  let headerLines: [UInt8]
  fileprivate let bytes: Int

  init(_ claims: TokenClaims, session: LoginSession?, bearer: String?, hasOldKey: Bool, _ settings: LoginSettings, style: ClaimStyle) {
    (self.session, self.hasOldKey, refusal) = (session, hasOldKey, settings.refusal(of: claims))
    token = VerifiedToken(claims, validity: .always, style: style)
    headerLines = settings.identityHeaders(of: claims, accessToken: bearer ?? session?.accessToken, idToken: session?.idToken)
      .flatMap { Array("\($0.name): ".utf8) + FieldText.safe(ArraySlice($0.value.utf8)) + [13, 10] }
    bytes = VerifiedToken.bytes(for: claims, textBytes: claims.json.serialized().count) + headerLines.count
  }
}

final class LoginVault: Sendable {
  private struct Variant: Hashable {
    let style: ClaimStyle
    let isBearer: Bool
    let keyGeneration: UInt64
  }

  /// SAFETY: (@unchecked Sendable) the cache is a value type of Sendable entries.
  private struct State: @unchecked Sendable {
    var cache: BoundedCache<(variant: Variant, caller: LoginCaller)> = BoundedCache(bytesMax: 32 << 20)
  }

  private let settings: LoginSettings
  private let service: LoginService
  /// Binds cookies to the authorizer, its provider and its client.
  private let context: String
  private let hashKey: KeyedHash.Key = KeyedHash.Key(low: .random(in: 0...(.max)), high: .random(in: 0...(.max)))
  private let state: Locked<State> = Locked(State())

  init(_ settings: LoginSettings, service: LoginService) {
    (self.settings, self.service, context) = (settings, service, "\(settings.name)\n\(settings.issuer)\n\(settings.clientID)")
  }

  /// Nil if the node has no key.
  func seal(_ session: LoginSession) -> String? {
    seal(settings.session.isCompact ? LoginVault.deflated(session.encoded) : session.encoded, as: "session")
  }

  func seal(address: String, state: String) -> String? { seal(LoginVault.deflated(Array(address.utf8)), as: "address \(state)") }

  func seal(_ login: PendingLogin) -> String? { seal(login.encoded, as: "login \(login.state)") }

  func open(session text: String) -> (session: LoginSession, hasOldKey: Bool)? {
    open(text, as: "session").flatMap { opened in LoginSession(LoginVault.inflated(opened.bytes)).map { ($0, opened.hasOldKey) } }
  }

  func open(login text: String, state: String) -> PendingLogin? {
    open(text, as: "login \(state)").flatMap { PendingLogin($0.bytes, state: state, now: LoginService.now) }
  }

  func open(address text: String, state: String) -> String? {
    open(text, as: "address \(state)").map { String(decoding: LoginVault.inflated($0.bytes), as: UTF8.self) }
  }

  /// The session's times are not checked here.
  func caller(cookie text: String, style: ClaimStyle) -> LoginCaller? {
    cached(Array(text.utf8), Variant(style: style, isBearer: false, keyGeneration: service.keyGeneration)) {
      guard let (session, hasOldKey) = open(session: text), let claims = session.claims else { return nil }
      return LoginCaller(claims, session: session, bearer: nil, hasOldKey: hasOldKey, settings, style: style)
    }
  }

  func caller(verifiedBearer text: [UInt8], style: ClaimStyle) -> LoginCaller? {
    cached(text, Variant(style: style, isBearer: true, keyGeneration: 0)) {
      (try? JSONWebToken(text[...])).map {
        LoginCaller($0.claims, session: nil, bearer: String(decoding: text, as: UTF8.self), hasOldKey: false, settings, style: style)
      }
    }
  }

  // SAFETY: the key's bytes are only read, during the calls.
  private func cached(_ key: [UInt8], _ variant: Variant, make: () -> LoginCaller?) -> LoginCaller? {
    // The end is a tag or a signature, and only authentic texts are stored.
    let hash: UInt64 = key.suffix(32).withUnsafeBytes { KeyedHash.hash($0, key: hashKey) } &+ UInt64(truncatingIfNeeded: variant.hashValue)
    let known: LoginCaller? = state.withLock { state in
      key.withUnsafeBytes { state.cache.value(for: $0, hash: hash) }.flatMap { $0.variant == variant ? $0.caller : nil }
    }
    if let known { return known }
    guard let caller = make() else { return nil }
    let now: Int64 = LoginService.now
    state.withLock { state in
      state.cache.removeSome { ($0.caller.session?.expires ?? Int64.max) <= now }
      state.cache.insert((variant, caller), for: key, hash: hash, valueBytes: caller.bytes + key.count)
    }
    return caller
  }

  // SAFETY: the bytes are only read, during the call.
  private static func deflated(_ bytes: [UInt8]) -> [UInt8] { bytes.withUnsafeBytes { Compressor(.deflate)?.finish($0) } ?? bytes }

  /// Compressed bytes start with 0x78 (RFC 1950 §2.2), which no session or address does.
  private static func inflated(_ bytes: [UInt8]) -> [UInt8] {
    guard bytes.first == 0x78 else { return bytes }
    return Array((try? Decompressor.decoded(bytes[...], codings: ArraySlice("deflate".utf8), bytesMax: 1 << 20)) ?? [])
  }

  private func seal(_ bytes: [UInt8], as kind: String) -> String? {
    service.cipher(of: settings.name).map { Base64Text.urlString($0.seal(bytes, context: "\(kind)\n\(context)")) }
  }

  /// Only the canonical spelling is accepted, because the last Base64 digit can have unused bits.
  private func open(_ text: String, as kind: String) -> (bytes: [UInt8], hasOldKey: Bool)? {
    guard let cipher = service.cipher(of: settings.name), let sealed = Base64Text.decodeURL(text),
      let bytes = cipher.open(sealed, context: "\(kind)\n\(context)"), Base64Text.urlString(sealed) == text
    else { return nil }
    return (bytes, !cipher.isSealedWithFirstKey(sealed))
  }
}
