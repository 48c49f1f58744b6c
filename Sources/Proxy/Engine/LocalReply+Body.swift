// Reading the body of a held HTTP/1 request as it arrives, with back-pressure and trailers.
import Runtime

extension LocalReply {
  /// Passes the request body to `receiver` piece by piece instead of collecting it. `whenWhole` reports its end.
  ///
  /// Call it right after `RequestView.hold`. The bytes are valid only during the call, and `receiver` must not end the exchange.
  public func receiveBody(_ receiver: @escaping (UnsafeRawBufferPointer) -> Void) { bodyReceiver = receiver }

  /// Stops or resumes reading the body. It has no effect on HTTP/2 streams.
  public func pauseBody(_ isPaused: Bool) {
    guard let x = exchange, x.pointee.downstreamID == 0, isPaused != isBodyPaused else { return }
    isBodyPaused = isPaused
    if !isPaused, let connection = x.pointee.downstream { worker.enqueueReady(connection) }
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
