// Reads the signature of a request from its `Authorization` header or, for a presigned URL, from its query.
import Runtime

/// A well-formed signature that has not been verified yet.
///
/// SAFETY: the views point into the request or into `storage`, and are valid as long as the request's bytes and this value are.
public struct ReceivedSignature {
  public typealias Bytes = RequestBytes.Bytes
  public typealias Refusal = SignatureV4.Refusal

  /// Seconds by which the clocks may differ.
  public static let skewMax: Int64 = 300
  /// The longest life of a presigned URL, in seconds: one week.
  public static let lifetimeMax: Int64 = 604_800
  public static let credentialBytesMax: Int = 256
  public static let signedHeadersMax: Int = 128

  /// The access key id and the scope.
  public let credential: Bytes
  public let keyID: Bytes
  /// The date, region, service and `aws4_request`, with slashes between them.
  public let scope: Bytes
  public let region: Bytes
  public let service: Bytes
  /// Empty unless the credentials are temporary.
  public let sessionToken: Bytes
  /// When the request was signed, in seconds since 1970.
  public let seconds: Int64
  /// For how many seconds the signature is valid.
  public let lifetime: Int64
  public let isPresigned: Bool
  let time: Bytes
  let signedHeaders: Bytes
  let value: SHA256Digest
  private let storage: PinnedBytes?

  /// The text of the signature's parts, wherever they came from.
  private struct Parts {
    var credential: Bytes?
    var signedHeaders: Bytes?
    var signature: Bytes?
    var time: Bytes?
    var token: Bytes?
    var lifetime: Int64 = ReceivedSignature.skewMax
    var isPresigned: Bool = false
    var storage: PinnedBytes?
  }

  public init(_ request: RequestBytes) throws(Refusal) {
    let parts: Parts =
      if let found = try ReceivedSignature.headerParts(request) { found } else { try ReceivedSignature.queryParts(request) }
    func required(_ part: Bytes?, _ name: StaticString) throws(Refusal) -> Bytes {
      if let part { return part }
      throw .malformed(
        parts.isPresigned
          ? "AWS query-string parameters must include 'X-Amz-\(name)'" : "Authorization header requires '\(name)' parameter")
    }
    credential = try required(parts.credential, "Credential")
    signedHeaders = try required(parts.signedHeaders, "SignedHeaders")
    let signature: Bytes = try required(parts.signature, "Signature")
    guard let time = parts.time else {
      throw .malformed("Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header")
    }
    guard let seconds = ReceivedSignature.seconds(time) else { throw .malformed("Date must be in ISO-8601 'basic format'") }
    var rest: Bytes = credential
    keyID = rest.take(upTo: "/")
    scope = rest
    let date: Bytes = rest.take(upTo: "/")
    (region, service) = (rest.take(upTo: "/"), rest.take(upTo: "/"))
    guard credential.count <= ReceivedSignature.credentialBytesMax, !keyID.isEmpty, rest.equals("aws4_request") else {
      throw .malformed("Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term")
    }
    guard date.elementsEqual(time[..<8]) else {
      throw .malformed("Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP")
    }
    try ReceivedSignature.check(signedHeaders: signedHeaders)
    guard let value = ReceivedSignature.digest(hex: signature) else { throw .malformed("Signature must be 64 hexadecimal digits") }
    (self.time, self.seconds, self.value, sessionToken) = (time, seconds, value, parts.token ?? Bytes(start: nil, count: 0))
    (lifetime, isPresigned, storage) = (parts.lifetime, parts.isPresigned, parts.storage)
  }

  /// - Parameter name: in lower case.
  public func covers(header name: StaticString) -> Bool {
    var names: Bytes = signedHeaders
    while !names.isEmpty {
      if names.take(upTo: ";").equals(name) { return true }
    }
    return false
  }

  public func isCurrent(at now: WallTime) -> Bool {
    (-ReceivedSignature.skewMax...lifetime).contains(Int64(now.secondsSinceEpoch) - seconds)
  }

  /// Nil if the request has no `Authorization` header of this algorithm.
  private static func headerParts(_ request: RequestBytes) throws(Refusal) -> Parts? {
    guard var rest = request.field("authorization"), rest.take(upTo: " ").equals("AWS4-HMAC-SHA256") else { return nil }
    guard request.fields.count(where: { RequestBytes.isName($0.name, ("authorization" as StaticString).bytes) }) == 1 else {
      throw .malformed("The request has more than one Authorization header")
    }
    var parts: Parts = Parts(time: request.field("x-amz-date"), token: request.field("x-amz-security-token"))
    while !rest.isEmpty {
      var value: Bytes = Bytes(rebasing: rest.take(upTo: ",").drop { $0 == 0x20 })
      while value.last == 0x20 { value = Bytes(rebasing: value.dropLast()) }
      let name: Bytes = value.take(upTo: "=")
      if name.equals("Credential") { try set(&parts.credential, value) }
      if name.equals("SignedHeaders") { try set(&parts.signedHeaders, value) }
      if name.equals("Signature") { try set(&parts.signature, value) }
    }
    if parts.time == nil, let date = request.field("date") {
      let storage: PinnedBytes = PinnedBytes()
      (parts.time, parts.storage) = (storage.add(basicFormat(of: String(decoding: date, as: UTF8.self)).utf8), storage)
    }
    return parts
  }

  private static func queryParts(_ request: RequestBytes) throws(Refusal) -> Parts {
    guard request.query.contains(UInt8(ascii: "X")) else { throw .missing }
    let storage: PinnedBytes = PinnedBytes()
    var parts: Parts = Parts(isPresigned: true, storage: storage)
    var (algorithm, expires): (Bytes?, Bytes?) = (nil, nil)
    for (name, value) in CanonicalURI.parameters(request.query) {
      switch String(decoding: name, as: UTF8.self) {
      case "X-Amz-Algorithm": try set(&algorithm, storage.add(value))
      case "X-Amz-Credential": try set(&parts.credential, storage.add(value))
      case "X-Amz-SignedHeaders": try set(&parts.signedHeaders, storage.add(value))
      case "X-Amz-Signature": try set(&parts.signature, storage.add(value))
      case "X-Amz-Date": try set(&parts.time, storage.add(value))
      case "X-Amz-Security-Token": try set(&parts.token, storage.add(value))
      case "X-Amz-Expires": try set(&expires, storage.add(value))
      case _: break
      }
    }
    guard let algorithm else { throw .missing }
    guard algorithm.equals("AWS4-HMAC-SHA256") else { throw .malformed("X-Amz-Algorithm must be AWS4-HMAC-SHA256") }
    guard parts.time != nil else { throw .malformed("AWS query-string parameters must include 'X-Amz-Date'") }
    if let expires {
      guard let lifetime = Int64(String(decoding: expires, as: UTF8.self)), (1...lifetimeMax).contains(lifetime) else {
        throw .malformed("X-Amz-Expires must be a number of seconds from 1 to \(lifetimeMax)")
      }
      parts.lifetime = lifetime
    }
    return parts
  }

  private static func set(_ part: inout Bytes?, _ value: Bytes) throws(Refusal) {
    guard part == nil else { throw .malformed("A part of the signature occurs twice") }
    part = value
  }

  /// The order also rules out repetitions, which would multiply the size of the canonical request.
  private static func check(signedHeaders: Bytes) throws(Refusal) {
    var (rest, previous): (Bytes, Bytes) = (signedHeaders, Bytes(start: nil, count: 0))
    var (count, hasHost): (Int, Bool) = (0, false)
    while !rest.isEmpty {
      let name: Bytes = rest.take(upTo: ";")
      guard previous.lexicographicallyPrecedes(name), count < signedHeadersMax else {
        throw .malformed("SignedHeaders must be a sorted list of at most \(signedHeadersMax) different names")
      }
      (previous, count, hasHost) = (name, count + 1, hasHost || name.equals("host"))
    }
    guard hasHost else { throw .malformed("'Host' or ':authority' must be a 'SignedHeader' in the AWS Authorization") }
  }

  /// Reads `20260131T120000Z`.
  private static func seconds(_ text: Bytes) -> Int64? {
    guard text.count == 16, text[8] == UInt8(ascii: "T"), text[15] == UInt8(ascii: "Z") else { return nil }
    func number(_ range: Range<Int>, _ valid: ClosedRange<Int64>) -> Int64? {
      guard text[range].allSatisfy({ $0 &- 0x30 < 10 }) else { return nil }
      let value: Int64 = text[range].reduce(0) { $0 * 10 + Int64($1 - 0x30) }
      return valid.contains(value) ? value : nil
    }
    guard let year = number(0..<4, 1970...2500), let month = number(4..<6, 1...12), let day = number(6..<8, 1...31),
      let hour = number(9..<11, 0...23), let minute = number(11..<13, 0...59), let second = number(13..<15, 0...60)
    else { return nil }
    return WallTime.days(year: year, month: month, day: day) * 86_400 + hour * 3600 + minute * 60 + second
  }

  /// Converts `Sat, 31 Jan 2026 12:00:00 GMT` to `20260131T120000Z`, and returns other text unchanged.
  private static func basicFormat(of date: String) -> String {
    let words: [Substring] = date.split(separator: " ")
    let months: [Substring] = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(separator: " ")
    guard words.count == 6, let month = months.firstIndex(of: words[2]), ["GMT", "-0000", "+0000"].contains(words[5]) else { return date }
    return "\(words[3])\(month < 9 ? "0" : "")\(month + 1)\(words[1])T\(words[4].filter { $0 != ":" })Z"
  }

  private static func digest(hex text: Bytes) -> SHA256Digest? {
    guard text.count == 2 * SHA256Digest.byteCount else { return nil }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: SHA256Digest.byteCount) { out in
      for index in 0..<SHA256Digest.byteCount {
        guard let high = PercentEncoding.digit(text[2 * index]), let low = PercentEncoding.digit(text[2 * index + 1]) else { return nil }
        out[index] = high << 4 | low
      }
      return SHA256Digest(UnsafeRawPointer(out.baseAddress!))
    }
  }
}

extension UnsafeBufferPointer<UInt8> {
  /// Removes and returns the bytes before the first separator, or all of them. The separator is removed too.
  mutating func take(upTo separator: Unicode.Scalar) -> Self {
    let end: Int = firstIndex(of: UInt8(ascii: separator)) ?? count
    defer { self = Self(rebasing: self[Swift.min(end + 1, count)...]) }
    return Self(rebasing: self[..<end])
  }

  func equals(_ text: StaticString) -> Bool { count == text.utf8CodeUnitCount && elementsEqual(text.bytes) }
}
