// Everything that the cluster knows about the certificate of one name. Any node can continue from it. Times are seconds since 1970.
import Runtime

public struct CertificateRecord: Sendable, Equatable {
  public struct Issued: Sendable, Equatable {
    /// The chain, then the private key.
    public var pem: String
    public var notBefore: Int64
    public var notAfter: Int64
    /// When it was downloaded. Authorities may backdate `notBefore`.
    public var receivedAt: Int64
    /// How renewal information refers to it (RFC 9773 §4.1).
    public var renewalID: String?
  }

  /// An order that has been placed and is not finished.
  public struct Order: Sendable, Equatable {
    public var url: String
    public var keyPEM: String
  }

  /// What the authority's renewal information says.
  public struct Advice: Sendable, Equatable {
    public var renewAt: Int64?
    public var checkAt: Int64
  }

  public struct Failure: Sendable, Equatable {
    /// Consecutive failures.
    public var count: Int
    public var message: String
    public var retryAt: Int64
    /// The end of the authority's `Retry-After`, which even a reload does not shorten.
    public var blockedUntil: Int64
    public var node: String
  }

  public let directory: String
  public let name: String
  public var issued: Issued?
  public var order: Order?
  public var advice: Advice?
  public var failure: Failure?

  public init(directory: String, name: String) { (self.directory, self.name) = (directory, name) }
}

extension CertificateRecord {
  /// Returns nil for JSON that is no certificate record.
  public init?(json: JSONValue) {
    guard let directory = json["directory"]?.stringValue, let name = json["name"]?.stringValue else { return nil }
    self.init(directory: directory, name: name)
    func number(_ part: JSONValue, _ key: String) -> Int64 { part[key]?.intValue ?? 0 }
    if let part = json["issued"], let pem = part["pem"]?.stringValue {
      issued = Issued(
        pem: pem, notBefore: number(part, "not_before"), notAfter: number(part, "not_after"), receivedAt: number(part, "received_at"),
        renewalID: part["renewal_id"]?.stringValue)
    }
    if let url = json["order"]?["url"]?.stringValue, let key = json["order"]?["key"]?.stringValue { order = Order(url: url, keyPEM: key) }
    if let part = json["advice"], !part.isNull { advice = Advice(renewAt: part["renew_at"]?.intValue, checkAt: number(part, "check_at")) }
    if let part = json["failure"], let message = part["message"]?.stringValue {
      failure = Failure(
        count: Int(number(part, "count")), message: message, retryAt: number(part, "retry_at"),
        blockedUntil: number(part, "blocked_until"), node: part["node"]?.stringValue ?? "")
    }
  }

  public var json: JSONValue {
    var members: [JSONMember] = [JSONMember("directory", .string(directory)), JSONMember("name", .string(name))]
    func add(_ name: String, _ value: JSONValue) { members.append(JSONMember(name, value)) }
    if let issued {
      add(
        "issued",
        [
          "pem": .string(issued.pem), "not_before": JSONValue(issued.notBefore), "not_after": JSONValue(issued.notAfter),
          "received_at": JSONValue(issued.receivedAt), "renewal_id": issued.renewalID.map(JSONValue.string) ?? .null,
        ])
    }
    if let order { add("order", ["url": .string(order.url), "key": .string(order.keyPEM)]) }
    if let advice { add("advice", ["renew_at": advice.renewAt.map { JSONValue($0) } ?? .null, "check_at": JSONValue(advice.checkAt)]) }
    if let failure {
      add(
        "failure",
        [
          "count": JSONValue(failure.count), "message": .string(failure.message), "retry_at": JSONValue(failure.retryAt),
          "blocked_until": JSONValue(failure.blockedUntil), "node": .string(failure.node),
        ])
    }
    return .object(members)
  }
}
