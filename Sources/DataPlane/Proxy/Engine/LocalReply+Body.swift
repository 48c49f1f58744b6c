// Reading the body of a held request as it arrives, with back-pressure and trailers.
import Runtime

extension RequestView {
  /// Like `hold`, but a client that sent `Expect: 100-continue` waits until `LocalReply.askForBody` is called.
  /// - Returns: also the request without its body.
  public func holdBeforeBody() -> (head: LocalRequest, reply: LocalReply) {
    let reply = LocalReply(worker, exchange)
    exchange.pointee.isLocal = true
    exchange.pointee.reply = .passRetained(reply)
    return (worker.localRequest(exchange, body: []), reply)
  }
}

extension LocalReply {
  /// Passes the request body to `receiver` piece by piece instead of collecting it. `whenWhole` reports its end.
  ///
  /// Call it right after `RequestView.hold`. The bytes are valid only during the call, and `receiver` must not end the exchange.
  public func receiveBody(_ receiver: @escaping (UnsafeRawBufferPointer) -> Void) { bodyReceiver = receiver }

  /// Sends `100 Continue` if the client waits for it.
  public func askForBody() {
    if let x = exchange, !x.pointee.requestIsComplete { worker.askForBody(x) }
  }

  /// Whether an HTTP/1 client is sending a body. Many clients read no response before they have sent all of it.
  public var isClientSending: Bool {
    exchange.map { $0.pointee.downstreamID == 0 && !$0.pointee.requestIsComplete && !$0.pointee.expectsContinue } ?? false
  }

  /// Stops or resumes reading the body. An HTTP/2 stream buffers up to its flow-control window meanwhile.
  public func pauseBody(_ isPaused: Bool) {
    guard let x = exchange, x.pointee.downstreamID >= 0, isPaused != isBodyPaused else { return }
    isBodyPaused = isPaused
    guard !isPaused, let connection = x.pointee.downstream else { return }
    if x.pointee.downstreamID == 0 { return worker.enqueueReady(connection) }
    deliverBufferedBody()
    worker.releaseHeld(x)
  }

  /// Passes on what a paused HTTP/2 stream has buffered.
  func deliverBufferedBody() {
    guard let x = exchange, let receiver = bodyReceiver, !x.pointee.collected.isEmpty else { return }
    var buffered: ByteQueue = x.pointee.collected
    x.pointee.collected = ByteQueue()
    receiver(UnsafeRawBufferPointer(start: buffered.start, count: buffered.count))
    buffered.release(worker.pool)
  }

  /// The request's trailer fields, once the request is whole.
  public var requestTrailers: [(name: String, value: String)] {
    guard let x = exchange, x.pointee.requestIsComplete, !x.pointee.requestTrailers.isEmpty else { return [] }
    // `cleanTrailers` has rewritten each field as "name: value" and CRLF.
    let bytes = UnsafeBufferPointer(start: x.pointee.requestTrailers.start, count: x.pointee.requestTrailers.count)
    return bytes.split(separator: 0x0a).compactMap { line in
      guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { return nil }
      return (String(decoding: line[..<colon], as: UTF8.self), String(decoding: line[colon...].dropFirst(2).dropLast(), as: UTF8.self))
    }
  }
}
