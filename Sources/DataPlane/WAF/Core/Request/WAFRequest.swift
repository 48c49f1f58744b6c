// A request as the rules see it. The caller keeps its bytes alive while it uses the verdict.
import Proxy
import Runtime

public struct WAFRequest {
  /// HTTP/1 text that the engine has checked.
  let head: ByteView
  let method: ByteView
  let path: ByteView
  /// Without the question mark.
  let query: ByteView
  /// The authority that the request was routed by.
  let host: ByteView
  let client: SocketAddress
  /// The first `WebACLProgram.bodyBytesNeeded` bytes, or all of a shorter body. Nil if they have not arrived.
  public var body: ByteView?
  public var hello: ClientHelloRecord?

  public init(head: ByteView, method: ByteView, path: ByteView, query: ByteView, host: ByteView, client: SocketAddress) {
    (self.head, self.method, self.path, self.query, self.host, self.client) = (head, method, path, query, host, client.unmapped)
  }
}
