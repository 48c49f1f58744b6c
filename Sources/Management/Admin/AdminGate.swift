// Authenticates requests to the admin listener. It refuses callers without a valid secret, cross-site requests from a browser (CSRF,
// detected by Content-Type, Host and Origin), and DNS rebinding (detected by Host).
import AWSWire
import Gateway
import Proxy
import Runtime
import Telemetry

public struct AdminGate: Sendable {
  /// How a `Host` or `Origin` relates to this listener.
  public enum Standing: Equatable, Sendable {
    /// One of the listener's own names, with its port.
    case own
    /// An address, or `localhost` with another port (as after forwarding a port): nobody can make those resolve elsewhere.
    case literal
    /// Any other name.
    case foreign
    /// HTTP/1.0 without Host: no browser's.
    case absent
  }

  private let port: UInt16
  private let host: String
  private let address: SocketAddress?
  private let token: [UInt8]?
  private let readToken: [UInt8]?
  private let trustsCertificates: Bool
  private let operators: [String]
  private let accessKeys: [String: String]
  private let certifiedNames: [String]

  init(_ options: AdminOptions) {
    port = options.listen.port
    host = options.listen.host
    address = SocketAddress(host: options.listen.host, port: 0)
    token = options.token.map { Array($0.utf8) }
    readToken = options.readToken.map { Array($0.utf8) }
    trustsCertificates = options.trustsCertificates
    operators = options.operators
    accessKeys = options.accessKeys
    certifiedNames = options.certifiedNames.map { $0.lowercased() }
  }

  // MARK: who asks

  enum Admission: Equatable {
    /// Nothing is asked for: only this machine reaches the listener.
    case open
    /// By the token, which no browser adds by itself.
    case token
    /// By a token that changes nothing.
    case readToken
    /// By a client certificate, which a browser may add by itself.
    case certificate
    /// By one that changes nothing.
    case readCertificate
    case refused

    var changesNothing: Bool { self == .readToken || self == .readCertificate }
  }

  func admission(_ request: LocalRequest) -> Admission {
    if let given = AdminGate.secret(request) {
      if let token, AdminGate.isEqual(given, token) { return .token }
      if let readToken, AdminGate.isEqual(given, readToken) { return .readToken }
    }
    if trustsCertificates, let subject = request.clientSubject { return isOperator(subject) ? .certificate : .readCertificate }
    return token == nil && !trustsCertificates ? .open : .refused
  }

  /// - Parameter subject: as RFC 4514 writes it: `CN=ann,O=Acme`.
  private func isOperator(_ subject: String) -> Bool {
    var parts: [[UInt8]] = [[]]
    var isEscaped = false
    // Byte by byte: a character may hide the backslash before it.
    for byte in subject.utf8 {
      if byte == UInt8(ascii: ",") && !isEscaped { parts.append([]) } else { parts[parts.count - 1].append(byte) }
      isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
    }
    return operators.contains { $0 == "*" || $0.utf8.elementsEqual(subject.utf8) || parts.contains(Array($0.utf8)) }
  }

  /// Why an AWS client's request for metrics is refused; nil when it is not. Where nobody is asked for a secret, any signature will do.
  /// - Parameter bodyDigest: stands for a body that is not in memory.
  func refusalToClient(_ request: LocalRequest, now: WallTime, bodyDigest: SHA256Digest? = nil) -> AWSFault? {
    switch admission(request) {
    case .token, .readToken, .certificate, .readCertificate: return nil
    case .open:
      // A page elsewhere may send such a call, and learns nothing.
      if request.fields.contains(where: { $0.name.lowercased() == "origin" && !isOwn(origin: $0.value, isSecure: request.isSecure) }) {
        return AWSFault("AccessDenied", "The Origin header does not match the admin listener.", status: 403)
      }
      if standing(ofHost: request.authority, isSecure: request.isSecure) != .foreign { return nil }
      return AWSFault("AccessDenied", "The Host header does not name the admin listener; use its IP address.", status: 403)
    case .refused: break
    }
    var signed = SignedRequest(
      method: request.method, path: request.path, query: request.query,
      fields: request.fields.contains { $0.name.lowercased() == "host" } ? request.fields : request.fields + [("Host", request.authority)],
      body: request.body)
    signed.bodyDigest = bodyDigest
    do throws(SignatureV4.Refusal) {
      _ = try SignatureV4().verify(signed, for: "monitoring", at: now) { accessKeys[$0] }
      return nil
    } catch {
      switch error {
      case .missing:
        return AWSFault("MissingAuthenticationToken", "The request must be signed by a key of `admin.access_keys`.", status: 403)
      case .malformed(let reason): return AWSFault("IncompleteSignature", "\(reason).")
      case .unknownKey: return AWSFault("InvalidClientTokenId", "The access key is not in `admin.access_keys`.", status: 403)
      case .expired: return AWSFault("RequestExpired", "The signature's time differs from this node's clock by more than five minutes.")
      case .mismatch: return AWSFault("SignatureDoesNotMatch", "The signature does not match the key's secret.", status: 403)
      }
    }
  }

  /// The credentials of `Authorization: Bearer …` (RFC 6750 §2.1), or the password of `Basic …` (RFC 7617 §2), for which browsers can ask
  /// without a script; schemes know no case.
  private static func secret(_ request: LocalRequest) -> [UInt8]? {
    guard let value = request.field("authorization"), let space = value.utf8.firstIndex(of: 0x20) else { return nil }
    let credentials = Array(value.utf8[value.utf8.index(after: space)...])
    switch value[..<space].lowercased() {
    case "bearer": return credentials.isEmpty ? nil : credentials
    case "basic":
      guard let text = Base64Text.decode(credentials[...]), let colon = text.firstIndex(of: UInt8(ascii: ":")) else { return nil }
      return Array(text[(colon + 1)...])
    case _: return nil
    }
  }

  /// Takes time in proportion to what was sent, whatever of it is right.
  static func isEqual(_ given: [UInt8], _ secret: [UInt8]) -> Bool {
    guard !secret.isEmpty else { return given.isEmpty }
    var difference = given.count ^ secret.count
    for (i, byte) in given.enumerated() { difference |= Int(byte ^ secret[i % secret.count]) }
    return difference == 0
  }

  // MARK: by which name

  func standing(ofHost text: String, isSecure: Bool) -> Standing {
    if text.isEmpty { return .absent }
    guard let (name, given) = AdminGate.split(text) else { return .foreign }
    let literal = SocketAddress(host: name, port: 0)
    let isLocal = name == "localhost" || literal?.isLoopback == true
    let listensEverywhere = address?.isUnspecified == true
    let isCertified = isSecure && certifiedNames.contains { $0 == name || $0 == "*" + name.drop { $0 != "." } }
    let isConfigured = name == host || isCertified || (literal != nil && (literal == address || listensEverywhere))
    if (isLocal || isConfigured) && (given ?? (isSecure ? 443 : 80)) == port { return .own }
    return isLocal || isConfigured || literal != nil ? .literal : .foreign
  }

  /// An origin (RFC 6454 §7) is ours when its scheme, name and port are; "null" is nobody's.
  func isOwn(origin: String, isSecure: Bool) -> Bool {
    let scheme = isSecure ? "https://" : "http://"
    guard origin.lowercased().hasPrefix(scheme) else { return false }
    return standing(ofHost: String(origin.dropFirst(scheme.count)), isSecure: isSecure) == .own
  }

  /// Host, without brackets and in lower case, and port, where one is given.
  public static func split(_ text: String) -> (String, UInt16?)? {
    let text = text.lowercased()
    var name = Substring(text)
    var port: UInt16?
    if let colon = text.lastIndex(of: ":"), !text[colon...].contains("]"), text.first == "[" || text.firstIndex(of: ":") == colon {
      let digits = text[text.index(after: colon)...]
      guard (1...5).contains(digits.utf8.count), digits.utf8.allSatisfy({ $0 >= 0x30 && $0 <= 0x39 }), let number = UInt16(digits)
      else { return nil }
      port = number
      name = text[..<colon]
    }
    if name.hasPrefix("["), name.hasSuffix("]") {
      name = name.dropFirst().dropLast()
      guard name.contains(":") else { return nil }
    } else if name.contains(":") {
      return nil
    }
    return name.isEmpty ? nil : (String(name), port)
  }

  // MARK: refusing

  /// Why a request that only asks is refused for the name it came under; nil when it is not.
  func refusalToTell(_ request: LocalRequest, _ admission: Admission) -> LocalResponse? {
    // A page under a rebound name cannot have the token.
    if admission == .token || admission == .readToken || standing(ofHost: request.authority, isSecure: request.isSecure) != .foreign {
      return nil
    }
    return .message(421, "The Host header does not name the admin listener; use its IP address.")
  }

  /// Why a request that would change something is refused; nil when it is not.
  func refusalToChange(_ request: LocalRequest, bodyType: String = "application/json") -> LocalResponse? {
    let admission = admission(request)
    if admission.changesNothing {
      return .message(403, "This \(admission == .readToken ? "token" : "certificate") is read-only.")
    }
    guard standing(ofHost: request.authority, isSecure: request.isSecure) == .own else {
      return .message(403, "The Host header does not match the admin listener's name and port.")
    }
    let origins = request.fields.filter { $0.name.lowercased() == "origin" }
    guard origins.allSatisfy({ isOwn(origin: $0.value, isSecure: request.isSecure) }) else {
      return .message(403, "The Origin header does not match the admin listener.")
    }
    let type = request.field("content-type")?.split(separator: ";", maxSplits: 1).first
    guard let type, type.lowercased().filter({ $0 != " " && $0 != "\t" }) == bodyType else {
      return .message(415, "Content-Type must be \(bodyType).")
    }
    guard bodyType == "application/json" else { return nil }
    if !request.body.isEmpty, (try? JSONValue.parse(request.body)) == nil { return .message(400, "The body is not JSON.") }
    return nil
  }
}

extension LocalResponse {
  /// `{"message":…}`, as the gateway answers everywhere.
  public static func message(_ status: Int, _ text: String, _ fields: [(name: String, value: String)] = []) -> LocalResponse {
    var response = LocalResponse(status: status, json: JSONValue.object([JSONMember("message", .string(text))]).text() + "\n")
    response.fields += fields
    return response
  }
}
