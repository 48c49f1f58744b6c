// An HTTP request that the node sends to an AWS service or a credential source.
import Runtime

struct ServiceRequest: Sendable {
  var endpoint: ServiceEndpoint
  var method: String
  /// Percent-encoded.
  var path: String
  /// Percent-encoded, without the question mark.
  var query: String = ""
  /// All header fields except `Host` and `Content-Length`.
  var fields: [(name: String, value: String)] = []
  var body: [UInt8] = []
  /// The limit for the whole exchange, including name resolution.
  var timeout: Duration

  /// Signs the fields that are present now. Fields that are added later stay unsigned.
  mutating func sign(with credentials: AWSCredentials, region: String, service: String, at now: WallTime) {
    let covered = SignedRequest(method: method, path: path, query: query, fields: [("Host", endpoint.authority)] + fields, body: body)
    fields += SignatureV4().sign(covered, with: credentials, region: region, service: service, at: now)
  }

  /// The HTTP/1.1 head. Throws if a value could end its line.
  func head() throws(AWSFailure) -> [UInt8] {
    var text: String = "\(method) \(path)\(query.isEmpty ? "" : "?")\(query) HTTP/1.1\r\n"
    if !fields.contains(where: { $0.name == "Host" }) { text += "Host: \(endpoint.authority)\r\n" }
    for field in fields {
      guard ServiceRequest.isFieldValue(field.value) else { throw AWSFailure("the value for \(field.name) contains a control character") }
      text += "\(field.name): \(field.value)\r\n"
    }
    if method != "GET" || !body.isEmpty { text += "Content-Length: \(body.count)\r\n" }
    if !fields.contains(where: { $0.name.lowercased() == "user-agent" }) { text += "User-Agent: tidegate\r\n" }
    return Array((text + "\r\n").utf8)
  }

  static func isFieldValue(_ text: String) -> Bool { text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F } }
}
