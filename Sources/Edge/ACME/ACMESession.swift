// Signed requests to one certificate authority (RFC 8555 §6 and §7.3). Every call blocks.
import AWSWire
import Proxy
import Runtime

/// For one thread and one piece of work.
public final class ACMESession {
  /// Credentials that tie the account to a customer of the authority (RFC 8555 §7.3.4).
  public struct ExternalAccount: Sendable, Equatable {
    public let keyID: String
    public let key: [UInt8]

    public init(keyID: String, key: [UInt8]) { (self.keyID, self.key) = (keyID, key) }
  }

  struct Response {
    let json: JSONValue
    let body: [UInt8]
    let location: String?
    let retryAfter: Int64?
  }

  private static let nonceAttemptsMax: Int = 8
  private static let timeout: Duration = .seconds(30)

  let accountKey: PrivateKey
  private let http: HTTPClient
  private let directoryURL: String
  private var directory: JSONValue = .null
  private var nonce: String?
  private var accountURL: String?

  /// Fetches the directory.
  public init(directory url: String, accountKey: PrivateKey, http: HTTPClient) throws(ACMEError) {
    (directoryURL, self.accountKey, self.http) = (url, accountKey, http)
    directory = try send("cannot read the ACME directory", url).json
  }

  var offersAdvice: Bool { directory["renewalInfo"] != nil }

  /// Finds the key's account, or creates it and agrees to the authority's terms of service.
  public func register(email: String?, external: ExternalAccount?) throws(ACMEError) {
    let url: String = try resource("newAccount")
    var request: [JSONMember] = [JSONMember("termsOfServiceAgreed", true)]
    if let email { request.append(JSONMember("contact", [.string("mailto:\(email)")])) }
    if let external {
      let header: JSONValue = ["alg": "HS256", "kid": .string(external.keyID), "url": .string(url)]
      let binding: JSONValue = try ACMESession.signed(header, accountKey.jwk) { SHA256Hasher().authenticate($0, key: external.key).bytes }
      request.append(JSONMember("externalAccountBinding", binding))
    }
    accountURL = try post("cannot register the account", url, .object(request)).location
    if accountURL == nil { throw ACMEError("the authority did not name the account") }
  }

  /// The window in which the authority wants a certificate renewed (RFC 9773), or nil if it offers no such information.
  public func renewalWindow(of renewalID: String) throws(ACMEError) -> (window: ClosedRange<Int64>, retryAfter: Int64?)? {
    guard offersAdvice else { return nil }
    let base: String = try resource("renewalInfo")
    let response: Response = try send("cannot read renewal information", base + (base.hasSuffix("/") ? "" : "/") + renewalID)
    let times: [Int64] = ["start", "end"].compactMap { response.json["suggestedWindow"]?[$0]?.stringValue.flatMap(Timestamp.rfc3339) }
    guard times.count == 2, times[0] <= times[1] else { throw ACMEError("the authority's renewal information has no valid window") }
    return (times[0]...times[1], response.retryAfter)
  }

  func resource(_ name: String) throws(ACMEError) -> String {
    guard let url = directory[name]?.stringValue else { throw ACMEError("\(directoryURL) is no ACME directory: it lacks \(name)") }
    return url
  }

  /// - Parameters:
  ///   - action: what the error says has failed.
  ///   - payload: nil reads the resource (POST-as-GET).
  func post(_ action: String, _ url: String, _ payload: JSONValue? = nil) throws(ACMEError) -> Response {
    var attempts: Int = 0
    while true {
      if nonce == nil { _ = try send("cannot get a nonce", try resource("newNonce")) }
      let identity: JSONMember = accountURL.map { JSONMember("kid", .string($0)) } ?? JSONMember("jwk", accountKey.jwk)
      let header: [JSONMember] = [
        JSONMember("alg", "ES256"), JSONMember("nonce", .string(nonce.take() ?? "")), JSONMember("url", .string(url)),
      ]
      let body: JSONValue = try ACMESession.signed(.object(header + [identity]), payload, sign: accountKey.sign)
      attempts += 1
      do { return try send(action, url, body: body.serialized()) } catch {
        guard error.type == "badNonce", attempts < ACMESession.nonceAttemptsMax else { throw error }
      }
    }
  }

  private func send(_ action: String, _ url: String, body: [UInt8]? = nil) throws(ACMEError) -> Response {
    guard url.hasPrefix("https://") || directoryURL.hasPrefix("http://") else { throw ACMEError("\(action): the URL is not https") }
    let fields: [(name: String, value: String)] = body == nil ? [] : [("Content-Type", "application/jose+json")]
    let request = HTTPClient.Request(
      method: body == nil ? "GET" : "POST", url: url, fields: fields, body: body ?? [], timeout: Self.timeout)
    let response: HTTPClient.Response
    do { response = try http.sendAndWait(request) } catch { throw ACMEError("\(action): \(error)") }
    nonce = response.field("replay-nonce") ?? nonce
    let json: JSONValue = (try? JSONValue.parse(response.body)) ?? .null
    let retryAfter: Int64? = response.field("retry-after").flatMap { Timestamp.retryAfter($0, now: SystemTime().seconds) }
    guard (200..<300).contains(response.status) else {
      throw ACMEError(action, problem: json, status: response.status, retryAfter: retryAfter)
    }
    return Response(json: json, body: response.body, location: response.field("location"), retryAfter: retryAfter)
  }

  /// A JWS in the flattened JSON form (RFC 7515 §7.2.2).
  private static func signed(
    _ header: JSONValue, _ payload: JSONValue?, sign: ([UInt8]) throws(ACMEError) -> [UInt8]
  ) throws(ACMEError)
    -> JSONValue
  {
    let (protected, content): (String, String) = (
      Base64Text.urlString(header.serialized()), Base64Text.urlString(payload?.serialized() ?? [])
    )
    let signature: String = Base64Text.urlString(try sign(Array("\(protected).\(content)".utf8)))
    return ["protected": .string(protected), "payload": .string(content), "signature": .string(signature)]
  }
}

extension SystemTime {
  /// Seconds since 1970, the unit of certificate records.
  public var seconds: Int64 { Int64(wall().secondsSinceEpoch) }
}
