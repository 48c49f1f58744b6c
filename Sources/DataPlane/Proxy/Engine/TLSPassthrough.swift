// Tunnels a TLS connection to an upstream without decrypting it. The application sees the connection as one request, `TLS /` for the
// server name, so routing, address lists, limits, balancing and logs apply as they do to a WebSocket.
import Glibc
import Runtime

/// SAFETY: runs on the worker's thread, and touches neither a connection nor an exchange after the call that may end it.
enum TLSPassthrough {
  enum State: UInt8 { case off, awaitingHello, on }

  /// A larger hello is left to the listener's own TLS.
  private static let helloBytesMax: Int = 17 << 10

  /// Looks at the client's hello, which stays in the socket.
  /// - Returns: false if the listener's own handshake should go on.
  @inline(never)
  static func takes(_ c: ConnectionRef, on worker: Worker) -> Bool {
    let count: Int = recv(c.pointee.fd, worker.receive, helloBytesMax, Int32(MSG_PEEK))
    if count < 0 && errno == EAGAIN { return true }
    let hello: ServerNameIndication = ServerNameIndication(UnsafeRawBufferPointer(start: worker.receive, count: max(count, 0)))
    if hello == .incomplete && count > 0 && count < helloBytesMax && !c.pointee.sawEnd { return true }
    c.pointee.passthrough = .off
    guard case .name(let name) = hello, c.pointee.listener >= 0, let session = c.pointee.tls,
      worker.live?.pointee.snapshot.takeUnretainedValue().listeners[Int(c.pointee.listener)].passthroughHosts.contains(name) == true
    else { return false }
    let head: [UInt8] = Array("TLS / HTTP/1.1\r\nHost: \(name)\r\n\r\n".utf8)
    guard worker.request.pointee.parseRequest(worker.receive, put(worker.receive, 0, head, head.count), worker.headLimits) > 0 else {
      worker.closeDownstream(c)
      return true
    }
    worker.closeTLS(c, session)
    (c.pointee.passthrough, c.pointee.wire, c.pointee.reading, c.pointee.readPending) = (.on, .http1, .complete, true)
    let x: ExchangeRef = worker.makeExchange(c, worker.receive, head.count)
    (c.pointee.exchange, c.pointee.requests, c.pointee.isSecure, x.pointee.bytesReceived) = (x, 1, true, 0)
    (x.pointee.requestIsComplete, x.pointee.wantsUpgrade, x.pointee.avoidsKept, x.pointee.keepsDownstream) = (true, true, true, false)
    worker.setDeadline(c, 0)
    _ = worker.start(x, worker.receive, 0)
    return true
  }

  /// The upstream has accepted the connection.
  @inline(never)
  static func connected(_ x: ExchangeRef, _ u: ConnectionRef, on worker: Worker) {
    (x.pointee.requestHeadSent, x.pointee.upstreamStarted, x.pointee.asked) = (true, u.pointee.connectStarted, u.pointee.connectStarted)
    x.becomeTunnel(to: u, on: worker)
  }

  /// Sends a TLS alert in place of the gateway's own response: `access_denied` or `internal_error` (RFC 8446 §6.2).
  @inline(never)
  static func refuse(_ x: ExchangeRef, on worker: Worker) {
    (x.pointee.status, x.pointee.responseHeadSent) = (UInt16(truncatingIfNeeded: worker.response.pointee.status), true)
    var alert: [UInt8] = [21, 3, 3, 0, 2, 2, x.pointee.status < 500 ? 49 : 80]
    alert.withUnsafeMutableBufferPointer { worker.write(x.pointee.downstream!, $0.baseAddress!, $0.count) }
    worker.completeResponse(x)
  }
}

extension ExchangeRef {
  /// Whether it stands for a TLS connection to one of `ListenerOptions.passthroughHosts`.
  @inline(__always) public var isPassthrough: Bool { pointee.downstream?.pointee.passthrough == .on }
}
