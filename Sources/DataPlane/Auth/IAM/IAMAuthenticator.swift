// Identifies the caller of a signed request.
import AWSWire
import Runtime

/// Caches the signing keys of recent callers, so a request costs two hashes and one HMAC. Confined to one thread.
public final class IAMAuthenticator {
  /// The credentials of a signature, before the signature has been checked against the body.
  private final class Signer {
    let credential: [UInt8]
    let token: [UInt8]
    let identity: IAMIdentity
    let expiration: WallTime?
    let key: HMACKey

    init(_ signature: ReceivedSignature, identity: IAMIdentity, expiration: WallTime?, key: HMACKey) {
      (credential, token) = (Array(signature.credential), Array(signature.sessionToken))
      (self.identity, self.expiration, self.key) = (identity, expiration, key)
    }
  }

  /// The number of cached signing keys. A new one replaces the one in its slot.
  public static let signersMax: Int = 1_024

  private let verifier: SignatureVerifier = SignatureVerifier()
  private var signers: [Signer?] = []
  /// The directory that the cached keys came from.
  private var directory: IdentityDirectory?
  private var source: (store: IdentityStore, version: Int, directory: IdentityDirectory)?

  public init() {}

  /// The store's current directory. Takes its lock only after a change.
  public func directory(of store: IdentityStore) -> IdentityDirectory {
    let version: Int = store.version
    if let source, source.store === store, source.version == version { return source.directory }
    let directory: IdentityDirectory = store.directory
    source = (store, version, directory)
    return directory
  }

  /// - Parameters:
  ///   - service: what the request must be signed for. Nil accepts any service.
  ///   - region: likewise.
  public func authenticate(
    _ request: SignedRequest, service: String?, region: String? = nil, directory: IdentityDirectory, now: WallTime
  ) throws(AuthenticationFailure) -> IAMIdentity {
    try request.withBytes { request throws(AuthenticationFailure) in
      try authenticate(request, service: service, region: region, directory: directory, now: now)
    }
  }

  public func authenticate(
    _ request: RequestBytes, service: String?, region: String? = nil, directory: IdentityDirectory, now: WallTime
  ) throws(AuthenticationFailure) -> IAMIdentity {
    let (signature, signer): (ReceivedSignature, Signer) = try check(
      request, service: service, region: region, directory: directory, now: now)
    defer { withExtendedLifetime(signature) {} }
    guard verifier.matches(signature, request: request, key: signer.key) else { throw .mismatch }
    let slot: Int = IAMAuthenticator.slot(of: signature)
    if signers[slot] !== signer { signers[slot] = signer }
    return signer.identity
  }

  /// Checks everything that does not need the body, so a request without a known key is refused before its body is read.
  public func checkHead(
    _ request: RequestBytes, service: String?, region: String? = nil, directory: IdentityDirectory, now: WallTime
  ) throws(AuthenticationFailure) {
    _ = try check(request, service: service, region: region, directory: directory, now: now)
  }

  private func check(
    _ request: RequestBytes, service: String?, region: String?, directory: IdentityDirectory, now: WallTime
  ) throws(AuthenticationFailure) -> (ReceivedSignature, Signer) {
    let signature: ReceivedSignature
    do { signature = try ReceivedSignature(request) } catch {
      if case .malformed(let reason) = error { throw AuthenticationFailure(kind: .incomplete, message: reason + ".") }
      throw request.field("authorization") == nil ? .missing : .otherScheme
    }
    if let service, !signature.service.elementsEqual(service.utf8) {
      throw AuthenticationFailure(kind: .invalidSignature, message: "Credential should be scoped to correct service: '\(service)'.")
    }
    if let region, !signature.region.elementsEqual(region.utf8) {
      throw AuthenticationFailure(kind: .invalidSignature, message: "Credential should be scoped to a valid region: '\(region)'.")
    }
    // An unsigned override would let a client turn a presigned GET into a DELETE.
    if request.field("x-http-method-override") != nil, !signature.covers(header: "x-http-method-override") {
      throw .unsignedOverride
    }
    guard signature.isCurrent(at: now) else { throw .untimely(signature, at: now) }
    let signer: Signer = try signer(of: signature, in: directory)
    if let expiration = signer.expiration, expiration <= now { throw .expiredToken }
    return (signature, signer)
  }

  private func signer(of signature: ReceivedSignature, in directory: IdentityDirectory) throws(AuthenticationFailure) -> Signer {
    if self.directory !== directory {
      (self.directory, signers) = (directory, Array(repeating: nil, count: IAMAuthenticator.signersMax))
    }
    if let cached = signers[IAMAuthenticator.slot(of: signature)], cached.credential.elementsEqual(signature.credential),
      cached.token.elementsEqual(signature.sessionToken)
    {
      return cached
    }
    let (keyID, token): (String, String) = (
      String(decoding: signature.keyID, as: UTF8.self), String(decoding: signature.sessionToken, as: UTF8.self)
    )
    guard let (identity, credentials) = directory.resolve(keyID: keyID, token: token) else { throw .unknownKey }
    let key: HMACKey = verifier.signingKey(secret: credentials.secret, scope: signature.scope)
    return Signer(signature, identity: identity, expiration: credentials.expiration, key: key)
  }

  private static func slot(of signature: ReceivedSignature) -> Int {
    Int(signature.keyID.reduce(UInt32(0)) { $0 &* 31 &+ UInt32($1) } % UInt32(signersMax))
  }
}
