// Owns AWS's signature of requests (IAM user guide, "Create a signed AWS API request"): what is signed, by which key, and whether a
// signature is right. Pure.
import Proxy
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

  public init(method: String, path: String, query: String, fields: [(name: String, value: String)], body: [UInt8]) {
    (self.method, self.path, self.query, self.fields, self.body) = (method, path, query, fields, body)
  }

  func field(_ name: String) -> String? { fields.first { $0.name.lowercased() == name }?.value }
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
  /// Seconds by which the clocks may differ.
  private static let skewMax: Int64 = 300
  private let hasher = SHA256Hasher()
  private let normalizesPath: Bool

  /// - Parameter normalizesPath: whether `.`, `..` and repeated slashes are resolved before signing, as every service but S3 expects.
  public init(normalizesPath: Bool = true) { self.normalizesPath = normalizesPath }

  /// The text whose hash is signed.
  /// - Parameter signed: names of the signed headers, in lower case and sorted.
  public func canonicalRequest(_ request: SignedRequest, signed: [String]) -> String {
    let lines = signed.map { name -> String in
      let values = request.fields.filter { $0.name.lowercased() == name }.map { SignatureV4.trimmed($0.value) }
      return "\(name):\(values.joined(separator: ","))\n"
    }
    return [
      request.method, CanonicalURI.path(request.path, normalizes: normalizesPath), CanonicalURI.query(request.query), lines.joined(),
      signed.joined(separator: ";"), hasher.digest(request.body).description,
    ].joined(separator: "\n")
  }

  /// - Parameters:
  ///   - signed: names of the fields that are signed, in lower case and in order.
  ///   - time: `20260131T120000Z`.
  ///   - scope: date, region, service and `aws4_request`, with slashes between them.
  public func signature(of request: SignedRequest, signed: [String], time: String, scope: String, secret: String) -> String {
    let canonical = canonicalRequest(request, signed: signed)
    let text = [SignatureV4.algorithm, time, scope, hasher.digest(canonical).description].joined(separator: "\n")
    var key = Array("AWS4\(secret)".utf8)
    for part in scope.split(separator: "/") { key = hasher.authenticate(Array(part.utf8), key: key).bytes }
    return hasher.authenticate(Array(text.utf8), key: key).description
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

  /// Finds who has signed a request.
  /// - Parameters:
  ///   - service: that it must be signed for; nil: any.
  ///   - secret: the secret of a key, by its id.
  /// - Returns: the key's id.
  public func verify(
    _ request: SignedRequest, for service: String? = nil, at now: WallTime, secret: (String) -> String?
  ) throws(Refusal) -> String {
    guard let text = request.field("authorization"), text.hasPrefix(SignatureV4.algorithm + " ") else { throw .missing }
    var parts: [String: String] = [:]
    for part in text.dropFirst(SignatureV4.algorithm.count + 1).split(separator: ",") {
      let pair = part.split(separator: "=", maxSplits: 1)
      if pair.count == 2 { parts[String(pair[0].drop { $0 == " " })] = String(pair[1]) }
    }
    guard let credential = parts["Credential"]?.split(separator: "/", omittingEmptySubsequences: false), credential.count == 5,
      let names = parts["SignedHeaders"], let given = parts["Signature"].flatMap({ SHA256Digest(hex: $0) })
    else { throw .malformed("Authorization lacks a credential, signed headers or a signature") }
    if let service, credential[3] != service { throw .malformed("The credential is not scoped to the service `\(service)`") }
    let signed = names.split(separator: ";").map(String.init)
    guard signed.contains("host") else { throw .malformed("Host is not signed") }
    guard let time = request.field("x-amz-date"), let seconds = SignatureV4.seconds(time), time.hasPrefix(credential[1]) else {
      throw .malformed("X-Amz-Date is missing, or of another day than the credential")
    }
    guard let secret = secret(String(credential[0])) else { throw .unknownKey }
    guard abs(seconds - Int64(now.nanoseconds / 1_000_000_000)) <= SignatureV4.skewMax else { throw .expired }
    let scope = credential[1...].joined(separator: "/")
    let right = signature(of: request, signed: signed, time: time, scope: scope, secret: secret)
    // As values of a fixed size, whose comparison tells nothing that helps to guess.
    guard SHA256Digest(hex: right) == given else { throw .mismatch }
    return String(credential[0])
  }

  // MARK: forms

  /// `20260131T120000Z`
  static func text(_ time: WallTime) -> String { String(time.rfc3339.prefix(19)).filter { $0 != "-" && $0 != ":" } + "Z" }

  private static func seconds(_ text: String) -> Int64? {
    let bytes = Array(text.utf8)
    guard bytes.count == 16, bytes[8] == UInt8(ascii: "T"), bytes[15] == UInt8(ascii: "Z") else { return nil }
    func number(_ range: Range<Int>) -> Int64? { Int64(String(decoding: bytes[range], as: UTF8.self)) }
    guard let year = number(0..<4), let month = number(4..<6), let day = number(6..<8), let hour = number(9..<11),
      let minute = number(11..<13), let second = number(13..<15), year >= 1970, (1...12).contains(month)
    else { return nil }
    return WallTime.days(year: year, month: month, day: day) * 86_400 + hour * 3600 + minute * 60 + second
  }

  /// Inner white space counts once.
  private static func trimmed(_ value: String) -> String { value.split(whereSeparator: { $0 == " " || $0 == "\t" }).joined(separator: " ") }
}
