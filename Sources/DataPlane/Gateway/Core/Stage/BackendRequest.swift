// A mapped request, ready for its integration.
import AWSWire
import Proxy
import Runtime

/// A request for a backend.
public struct BackendRequest {
  /// HTTP/1 text with its blank line, framing included. Empty for a mock or a function.
  public var head: [UInt8]
  public var body: ArraySlice<UInt8>
  /// The call, if the backend is a function. Its payload is `body`.
  public var function: FunctionRequest?
  /// What a service's response needs before it is mapped.
  public internal(set) var translation: QueryTranslation?
  /// Supplies the body instead of `body`, for an object that streams to S3.
  var upload: BodyRelay?

  /// What a mock responds to this request. Nil if the body has no status.
  var mockResponse: StageAnswer? { MockStatus.read(body).map { StageAnswer(status: $0, fields: [], body: []) } }

  var isHead: Bool { ASCII.equals(head.prefix(5), "HEAD ") }
}
