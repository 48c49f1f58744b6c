// Computes Signature Version 4 (IAM user guide, "Create a signed AWS API request"), both to sign and to verify.
import Proxy
import Runtime

/// Reuses its buffer, so that a request without a query allocates nothing here. Confined to one thread.
public final class SignatureVerifier {
  public typealias Bytes = RequestBytes.Bytes

  private static let newline: UInt8 = 0x0A
  private let hasher: SHA256Hasher = SHA256Hasher()
  private let normalizesPath: Bool
  /// The canonical request, and then the string to sign.
  private var text: [UInt8] = []

  /// - Parameter normalizesPath: whether `.`, `..` and repeated slashes are resolved before signing, as every service but S3 expects.
  public init(normalizesPath: Bool = true) { self.normalizesPath = normalizesPath }

  /// The key that signs all requests of one scope. Callers should cache it.
  public func signingKey(secret: String, scope: Bytes) -> HMACKey {
    let parts: [[UInt8]] = scope.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).map { Array($0) }
    let first: SHA256Digest = hasher.authenticate(parts[0], key: Array("AWS4\(secret)".utf8))
    return HMACKey(parts.dropFirst().reduce(first) { hasher.authenticate($1, key: $0.bytes) })
  }

  /// Whether `signature` was made for this request with `key`. The caller checks its time and its scope.
  public func matches(_ signature: ReceivedSignature, request: RequestBytes, key: HMACKey) -> Bool {
    func matches(omitting omitted: [String]) -> Bool {
      writeCanonicalRequest(
        request, signedHeaders: signature.signedHeaders, omitting: omitted, payload: declaredPayload(signature, request),
        isS3: signature.service.equals("s3"))
      return HMACKey.isEqual(sign(time: signature.time, scope: signature.scope, key: key), signature.value)
    }
    guard signature.isPresigned else { return matches(omitting: []) }
    // Some clients add the session token after signing.
    return matches(omitting: ["X-Amz-Signature"])
      || (!signature.sessionToken.isEmpty && matches(omitting: ["X-Amz-Signature", "X-Amz-Security-Token"]))
  }

  /// What stands for the body instead of its hash. Only S3 lets a client leave the body unsigned.
  private func declaredPayload(_ signature: ReceivedSignature, _ request: RequestBytes) -> Bytes? {
    guard signature.service.equals("s3") else { return nil }
    guard let declared = request.field("x-amz-content-sha256") else {
      return signature.isPresigned ? ("UNSIGNED-PAYLOAD" as StaticString).bytes : nil
    }
    return declared.equals("UNSIGNED-PAYLOAD") || declared.equals("STREAMING-UNSIGNED-PAYLOAD-TRAILER") ? declared : nil
  }

  func canonicalRequest(_ request: RequestBytes, signedHeaders: Bytes) -> String {
    writeCanonicalRequest(request, signedHeaders: signedHeaders, omitting: [], payload: nil)
    return String(decoding: text, as: UTF8.self)
  }

  func signature(of request: RequestBytes, signedHeaders: Bytes, time: Bytes, scope: Bytes, secret: String) -> SHA256Digest {
    writeCanonicalRequest(request, signedHeaders: signedHeaders, omitting: [], payload: nil)
    return sign(time: time, scope: scope, key: signingKey(secret: secret, scope: scope))
  }

  /// - Parameter isS3: S3's clients sign the path as they send it. All others encode it once more.
  private func writeCanonicalRequest(
    _ request: RequestBytes, signedHeaders: Bytes, omitting omitted: [String], payload: Bytes?, isS3: Bool = false
  ) {
    text.removeAll(keepingCapacity: true)
    append(line: request.method)
    if isS3 { text += request.path } else { CanonicalURI.append(path: request.path, normalizes: normalizesPath, to: &text) }
    text.append(Self.newline)
    CanonicalURI.append(query: request.query, omitting: omitted, to: &text)
    text.append(Self.newline)
    var names: Bytes = signedHeaders
    while !names.isEmpty {
      let name: Bytes = names.take(upTo: ";")
      text.append(contentsOf: name)
      text.append(UInt8(ascii: ":"))
      var isFirst: Bool = true
      for field in request.fields where RequestBytes.isName(field.name, name) {
        if !isFirst { text.append(UInt8(ascii: ",")) }
        isFirst = false
        append(value: field.value)
      }
      text.append(Self.newline)
    }
    text.append(Self.newline)
    append(line: signedHeaders)
    if let payload { return text.append(contentsOf: payload) }
    append(hex: request.bodyDigest ?? hasher.digest(UnsafeRawBufferPointer(request.body)))
  }

  /// Signs the canonical request in `text`.
  private func sign(time: Bytes, scope: Bytes, key: HMACKey) -> SHA256Digest {
    let hash: SHA256Digest = hasher.digest(text)
    text.removeAll(keepingCapacity: true)
    append(line: ("AWS4-HMAC-SHA256" as StaticString).bytes)
    append(line: time)
    append(line: scope)
    append(hex: hash)
    return key.authenticate(text)
  }

  private func append(line: Bytes) {
    text.append(contentsOf: line)
    text.append(Self.newline)
  }

  /// Trims white space, and writes each inner run of it as one space.
  private func append(value: Bytes) {
    var rest: Slice<Bytes> = value.drop { $0 == 0x20 || $0 == 0x09 }
    while !rest.isEmpty {
      let word: Slice<Bytes> = rest.prefix { $0 != 0x20 && $0 != 0x09 }
      text.append(contentsOf: Bytes(rebasing: word))
      rest = rest.dropFirst(word.count).drop { $0 == 0x20 || $0 == 0x09 }
      if !rest.isEmpty { text.append(0x20) }
    }
  }

  // SAFETY: a digest is four words, and each of them fills 16 of the 64 bytes.
  private func append(hex digest: SHA256Digest) {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 64) { out in
      withUnsafeBytes(of: digest) { words in
        for index in 0..<64 {
          let word: UInt64 = words.loadUnaligned(fromByteOffset: index / 16 * 8, as: UInt64.self)
          let digit: UInt8 = UInt8(truncatingIfNeeded: word &>> UInt64(60 - index % 16 * 4)) & 15
          out[index] = digit &+ (digit < 10 ? 0x30 : 0x57)
        }
      }
      text.append(contentsOf: UnsafeBufferPointer(rebasing: out[..<64]))
    }
  }
}
