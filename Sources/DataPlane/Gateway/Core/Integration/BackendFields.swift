// Owns the header fields of the request that goes to a REST API's HTTP backend: the client's, the mapped ones, and the gateway's own
// (requests recorded from the service). Framing, Host and hop-by-hop fields are the engine's.

/// What the gateway says of itself to a backend.
public struct GatewayIdentity: Sendable {
  public let apiID: ArraySlice<UInt8>
  /// The value of User-Agent.
  let agent: ArraySlice<UInt8>
  /// The value of X-Amzn-Trace-Id.
  public var traceID: ArraySlice<UInt8>

  public init(apiID: ArraySlice<UInt8>, traceID: ArraySlice<UInt8>) {
    self.apiID = apiID
    agent = (Array("AmazonAPIGateway_".utf8) + apiID)[...]
    self.traceID = traceID
  }
}

/// The fields of a request to an HTTP backend.
public enum BackendFields {
  private static let accept = MessageField("Accept", "application/json")
  private static let userAgent = Array("User-Agent".utf8)[...]
  private static let apiIdentifier = Array("X-Amzn-Apigateway-Api-Id".utf8)[...]
  private static let traceIdentifier = Array("X-Amzn-Trace-Id".utf8)[...]

  /// The fields for a backend of types HTTP and HTTP_PROXY.
  ///
  /// HTTP_PROXY passes the client's fields on, and a mapped one replaces the client's of that name; HTTP sends only what is mapped. Both
  /// add Accept and User-Agent where there is none. HTTP adds the client's Content-Type where the method has a body.
  ///
  /// - Parameters:
  ///   - client: the client's fields.
  ///   - mapped: from `integration.request.header.NAME` and from a template's overrides.
  ///   - hasBody: false for GET, HEAD and OPTIONS of the client.
  public static func request(
    _ kind: IntegrationKind, client: [MessageField], mapped: [MessageField], hasBody: Bool, _ gateway: GatewayIdentity
  ) -> [MessageField] {
    var fields: [MessageField] = []
    fields.reserveCapacity((kind.isProxy ? client.count : 0) + mapped.count + 6)
    if kind.isProxy { for field in client where passes(field.name, mapped) { fields.append(field) } }
    fields += mapped
    fields.removeAll { IntegrationHeaders.isDroppedToBackend($0.name, kind) || $0.isNamed(apiIdentifier) || $0.isNamed(traceIdentifier) }
    if fields.value("Accept") == nil { fields.append(accept) }
    if fields.value("User-Agent") == nil { fields.append(MessageField(name: userAgent, value: gateway.agent)) }
    if hasBody, fields.value("Content-Type") == nil, let i = client.indices.first(where: { client[$0].isNamed("Content-Type") }) {
      fields.append(client[i])
    }
    fields.append(MessageField(name: apiIdentifier, value: gateway.apiID))
    fields.append(MessageField(name: traceIdentifier, value: gateway.traceID))
    return fields
  }

  private static func passes(_ name: ArraySlice<UInt8>, _ mapped: [MessageField]) -> Bool {
    if !IntegrationHeaders.rules(name).isDisjoint(with: [.notPassedOn, .droppedAtIngress]) { return false }
    return !mapped.contains { $0.isNamed(name) }
  }
}
