// Sends the gateway's own errors to gRPC clients as a status in a trailers-only response (gRPC over HTTP/2, "Responses").
import Runtime

enum GRPCError {
  /// The gRPC status code for an error.
  static func code(status: Int, fault: Fault?) -> Int {
    switch status {
    case 401: 16  // UNAUTHENTICATED
    case 403: 7  // PERMISSION_DENIED
    case 404: 12  // UNIMPLEMENTED
    case 408, 504: 4  // DEADLINE_EXCEEDED
    case 413, 429, 431: 8  // RESOURCE_EXHAUSTED
    case 421, 502, 503: 14  // UNAVAILABLE
    default: fault == .invalidBackend ? 14 : 13  // INTERNAL
    }
  }

  /// Replaces the response that `Worker.response` describes. Logs and metrics keep its HTTP status.
  ///
  /// - Returns: false, with nothing done, unless it is an error and the request is a gRPC call.
  // SAFETY: `spare` is far larger than this head.
  @inline(never)
  static func send(to x: ExchangeRef, on worker: Worker) -> Bool {
    let (status, out): (Int, Bytes) = (worker.response.pointee.status, worker.spare)
    guard status >= 400, x.pointee.downstreamID > 0, x.isGRPC else { return false }
    var count: Int = put(out, 0, "HTTP/1.1 200 OK\r\ncontent-type: application/grpc\r\ngrpc-status: ")
    count = put(out, putDecimal(out, count, code(status: status, fault: x.pointee.fault)), "\r\ngrpc-message: ")
    let message: [UInt8] = Array("\(ReasonPhrase.of(status))\r\n\r\n".utf8)
    count = put(out, count, message, message.count)
    let parsed: Int = worker.response.pointee.parseResponse(out, count, HeadLimits())
    precondition(parsed == count, "a gRPC error does not parse")
    worker.sendResponseHead(x, out, framing: .none)
    x.pointee.status = UInt16(status)
    worker.deliverResponseBody(x, out, 0, end: true, inPlace: false)
    worker.completeResponse(x)
    return true
  }
}

// SAFETY: the byte after the media type is read only if the value is longer than the type.
extension UnsafeMutablePointer where Pointee == Exchange {
  var isGRPC: Bool {
    var isGRPC: Bool = false
    requestHead.forEachField { name, type in
      guard name.equals(ignoringCase: "content-type"), type.count >= 16, equalsIgnoringCase(type.start, 16, "application/grpc") else {
        return
      }
      isGRPC = type.count == 16 || type.start[16] == UInt8(ascii: "+") || type.start[16] == UInt8(ascii: ";")
    }
    return isGRPC
  }
}
