// Owns AWS's signature of requests (IAM user guide, "Create a signed AWS API request"): what is signed, by which key, and whether a
// signature is right. Pure.
import Runtime

/// A request as its signature covers it.
public struct SignedRequest: Sendable {
  public var method: String
  /// As sent, without the query.
  public var path: String
  /// As sent, without the question mark.
  public var query: String
  public var fields: [(name: String, value: String)]
  public var body: [UInt8]
  /// The hash of a body that is not in memory. If set, it stands for `body`.
  public var bodyDigest: SHA256Digest?

  public init(method: String, path: String, query: String, fields: [(name: String, value: String)], body: [UInt8]) {
    (self.method, self.path, self.query, self.fields, self.body) = (method, path, query, fields, body)
  }
}

/// Signs and verifies by Signature Version 4.
public struct SignatureV4 {
  public enum Refusal: Error, Equatable, Sendable {
    /// There is no such signature on the request.
    case missing
    case malformed(String)
    case unknownKey
    /// Signed too long ago, or not yet.
    case expired
    case mismatch
  }

  static let algorithm = "AWS4-HMAC-SHA256"
  private let verifier: SignatureVerifier

  /// - Parameter normalizesPath: whether `.`, `..` and repeated slashes are resolved before signing, as every service but S3 expects.
  public init(normalizesPath: Bool = true) { verifier = SignatureVerifier(normalizesPath: normalizesPath) }

  /// The text whose hash is signed.
  /// - Parameter signed: names of the signed headers, in lower case and sorted.
  public func canonicalRequest(_ request: SignedRequest, signed: [String]) -> String {
    let storage: PinnedBytes = PinnedBytes()
    defer { withExtendedLifetime(storage) {} }
    return request.withBytes { verifier.canonicalRequest($0, signedHeaders: storage.add(signed.joined(separator: ";").utf8)) }
  }

  /// - Parameters:
  ///   - signed: names of the fields that are signed, in lower case and in order.
  ///   - time: `20260131T120000Z`.
  ///   - scope: date, region, service and `aws4_request`, with slashes between them.
  public func signature(of request: SignedRequest, signed: [String], time: String, scope: String, secret: String) -> String {
    let storage: PinnedBytes = PinnedBytes()
    defer { withExtendedLifetime(storage) {} }
    let names: RequestBytes.Bytes = storage.add(signed.joined(separator: ";").utf8)
    return request.withBytes {
      verifier.signature(of: $0, signedHeaders: names, time: storage.add(time.utf8), scope: storage.add(scope.utf8), secret: secret)
    }.description
  }

  /// The fields that sign a request, to be added to it.
  /// - Parameter request: with its `Host`.
  public func sign(
    _ request: SignedRequest, keyID: String, secret: String, region: String, service: String, at now: WallTime
  ) -> [(name: String, value: String)] {
    let time = SignatureV4.text(now)
    let scope = "\(time.prefix(8))/\(region)/\(service)/aws4_request"
    var dated = request
    dated.fields.append(("X-Amz-Date", time))
    let signed = Set(dated.fields.map { $0.name.lowercased() }).sorted()
    let signature = signature(of: dated, signed: signed, time: time, scope: scope, secret: secret)
    return [
      ("X-Amz-Date", time),
      (
        "Authorization",
        "\(SignatureV4.algorithm) Credential=\(keyID)/\(scope), SignedHeaders=\(signed.joined(separator: ";")), Signature=\(signature)"
      ),
    ]
  }

  /// Finds who has signed a request, in its headers or as a presigned URL.
  /// - Parameters:
  ///   - service: that it must be signed for; nil: any.
  ///   - secret: the secret of a key, by its id.
  /// - Returns: the key's id.
  public func verify(
    _ request: SignedRequest, for service: String? = nil, at now: WallTime, secret: (String) -> String?
  ) throws(Refusal) -> String {
    try request.withBytes { request throws(Refusal) in
      let signature: ReceivedSignature = try ReceivedSignature(request)
      defer { withExtendedLifetime(signature) {} }
      if let service, !signature.service.elementsEqual(service.utf8) {
        throw .malformed("The credential is not scoped to the service `\(service)`")
      }
      let keyID: String = String(decoding: signature.keyID, as: UTF8.self)
      guard let secret = secret(keyID) else { throw .unknownKey }
      guard signature.isCurrent(at: now) else { throw .expired }
      let key: HMACKey = verifier.signingKey(secret: secret, scope: signature.scope)
      guard verifier.matches(signature, request: request, key: key) else { throw .mismatch }
      return keyID
    }
  }

  /// `20260131T120000Z`
  public static func text(_ time: WallTime) -> String { String(time.rfc3339.prefix(19)).filter { $0 != "-" && $0 != ":" } + "Z" }
}
