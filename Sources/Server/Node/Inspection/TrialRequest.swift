// Sends an operator's request to one of this node's own listeners. The URL chooses the listener and the Host header, never the address.
import APIModel
import AWSWire
import Admin
import Config
import Gateway
import Proxy
import Runtime

enum TrialRequest {
  private static let responseBytesMax: Int = 10 << 20
  /// The client writes these itself.
  private static let framingFields: Set<String> = ["content-length", "transfer-encoding", "connection", "upgrade", "expect", "host"]

  /// Blocks until the response has arrived.
  static func send(_ typed: TypedRequest, to listeners: [ProbedListener]) throws(Quantities.Refusal) -> LocalResponse {
    let request: TypedRequest.Parsed = try typed.parsed(for: listeners)
    if let field = request.fields.first(where: { framingFields.contains($0.name.lowercased()) }) {
      throw .init("remove the header \(field.name); it follows from the URL and the body")
    }
    if let field = request.fields.first(where: { $0.value == SecretMask.hidden }) {
      throw .init("the header \(field.name) is masked; enter its value or remove it")
    }
    // Behind a load balancer, the URL's port is no listener's.
    let listener: ProbedListener =
      listeners.first(atPort: request.port) ?? listeners.first { $0.isSecure == request.isSecure && !$0.isBoundToAPI }
      ?? listeners[0]
    if ![listener.address.port, listener.servicePort, 80, 443].contains(request.port) {
      throw .init(
        "this node has no listener on port \(request.port); it has \(listeners.map(\.address.description).joined(separator: ", "))")
    }
    if listener.proxyProtocol { throw .init("the listener \(listener.address) expects the PROXY protocol; send the request with curl") }
    let host: String = ["0.0.0.0": "127.0.0.1", "::": "::1"][listener.address.host] ?? listener.address.host
    let origin: String = (listener.isSecure ? "https://" : "http://") + HostPort(host: host, port: listener.address.port).description
    // The certificate is this node's own, and does not name the listener's address.
    let client: HTTPClient = HTTPClient(tls: TLSClientOptions(verify: false))
    defer { client.shutdown() }
    let start: MonotonicTime = SystemTime().monotonic()
    let response: HTTPClient.Response
    do {
      response = try client.sendAndWait(
        HTTPClient.Request(
          method: typed.method, url: origin + request.target, fields: [("Host", request.host)] + request.fields, body: typed.body ?? [],
          timeout: .seconds(60), bodyBytesMax: responseBytesMax))
    } catch { throw .init(error.description) }
    let id: String? = ["x-amzn-requestid", "apigw-requestid", "x-request-id"].lazy.compactMap(response.field).first
    return AdminViews.response([
      "status": JSONValue(response.status), "headers": .array(response.fields.map { [.string($0.name), .string($0.value)] }),
      "body": RecordedBody(response.body, isStored: true).json(mask: nil), "request_id": id.map { .string($0) } ?? .null,
      "duration_ms": JSONValue(SystemTime().monotonic().nanoseconds(since: start) / 1_000_000),
    ])
  }
}
