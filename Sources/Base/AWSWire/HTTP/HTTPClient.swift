// An HTTP client for URLs from the configuration, such as token issuers. Responses arrive in one piece, or as a stream.
import Proxy
import Runtime

/// Can be used from any thread. Its own thread starts with the first request. Redirects are not followed.
public final class HTTPClient: Sendable {
  public struct Request: Sendable {
    public var method: String
    public var url: String
    /// All header fields except `Content-Length`. A field spelled `Host` replaces the URL's.
    public var fields: [(name: String, value: String)]
    public var body: [UInt8]
    /// The limit for the whole exchange, including name resolution.
    public var timeout: Duration
    /// A larger response body fails the request.
    public var bodyBytesMax: Int
    /// For `send`: gets the body of a 200 response as it arrives, beginning with an empty piece. Returning false fails the request.
    public var stream: (@Sendable ([UInt8]) -> Bool)?

    public init(
      method: String = "GET", url: String, fields: [(name: String, value: String)] = [], body: [UInt8] = [],
      timeout: Duration = .seconds(10), bodyBytesMax: Int = 1 << 20
    ) {
      (self.method, self.url, self.fields, self.body) = (method, url, fields, body)
      (self.timeout, self.bodyBytesMax) = (timeout, bodyBytesMax)
    }
  }

  public struct Response: Sendable {
    public let status: Int
    /// In order, with repeated fields. Names are in lower case.
    public let fields: [(name: String, value: String)]
    public let body: [UInt8]

    public init(status: Int, fields: [(name: String, value: String)], body: [UInt8]) {
      (self.status, self.fields, self.body) = (status, fields, body)
    }

    /// The first value of a field, by its name in lower case.
    public func field(_ name: String) -> String? { fields.first { $0.name == name }?.value }

    /// The seconds in `Retry-After` (RFC 9110 §10.2.3), at most a minute. AWS and Kubernetes do not send the form with a date.
    public var retryAfter: Duration? { field("retry-after").flatMap { UInt64($0) }.map { .seconds(min($0, 60)) } }
  }

  private let client: ServiceClient

  /// - Parameter trustPath: a PEM file of certificate authorities to use instead of the system's.
  public convenience init(trustPath: String? = nil) { self.init(tls: TLSClientOptions(trustPath: trustPath)) }

  /// - Parameter serverName: the name to send and verify instead of each URL's host.
  public init(tls: TLSClientOptions, serverName: String? = nil) { client = ServiceClient(tls: tls, serverName: serverName) }

  init(sharing client: ServiceClient) { self.client = client }

  /// The host of a URL that this client can call, in lower case and without brackets. Nil for any other text.
  public static func host(of url: String) -> String? { (try? ServiceEndpoint(url, setting: "the address"))?.host }

  /// Starts a request without blocking. `completion` is called once, usually on the client's thread, and must not block.
  public func send(_ request: Request, completion: @escaping @Sendable (Result<Response, AWSFailure>) -> Void) {
    client.start(CollectingOperation(request, completion))
  }

  /// Blocks until the response has arrived. Never call it on a worker.
  public func sendAndWait(_ request: Request) throws(AWSFailure) -> Response {
    let response: ServiceResponse = try client.sendAndWait(try ServiceRequest(request), bodyBytesMax: request.bodyBytesMax)
    return Response(status: response.status, fields: response.allFields, body: response.body)
  }

  /// Fails the requests in flight and waits for the thread to end.
  public func shutdown() { client.shutdown() }
}

extension ServiceRequest {
  fileprivate init(_ request: HTTPClient.Request) throws(AWSFailure) {
    let endpoint = try ServiceEndpoint(request.url, setting: "the address")
    let path: Substring = endpoint.target.prefix { $0 != "?" }
    self.init(
      endpoint: endpoint, method: request.method, path: path.isEmpty ? "/" : String(path),
      query: String(endpoint.target.dropFirst(path.count + 1)), fields: request.fields, body: request.body, timeout: request.timeout)
  }
}

/// SAFETY: (@unchecked Sendable) `response` is used only on the client's thread.
private final class CollectingOperation: ServiceOperation, @unchecked Sendable {
  let isBlocked: Bool = false
  private let request: HTTPClient.Request
  private let completion: @Sendable (Result<HTTPClient.Response, AWSFailure>) -> Void
  private var response: ServiceResponse?

  init(_ request: HTTPClient.Request, _ completion: @escaping @Sendable (Result<HTTPClient.Response, AWSFailure>) -> Void) {
    (self.request, self.completion) = (request, completion)
  }

  func makeRequest() throws(AWSFailure) -> ServiceRequest { try ServiceRequest(request) }

  func receive(head: ServiceResponse) {
    response = head
    if head.status == 200 { _ = request.stream?([]) }
  }

  func receive(body: UnsafeRawBufferPointer) throws(AWSFailure) {
    if let stream = request.stream, response?.status == 200 {
      guard stream(Array(body)) else { throw AWSFailure("the reader closed the stream") }
    } else {
      try response?.append(body, limit: request.bodyBytesMax)
    }
  }

  func finish(_ failure: AWSFailure?) {
    guard failure == nil, let response else { return completion(.failure(failure ?? AWSFailure("the server sent no response"))) }
    completion(.success(HTTPClient.Response(status: response.status, fields: response.allFields, body: response.body)))
  }
}
