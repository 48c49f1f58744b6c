// Shows the application the start of a postponed request's body. The whole body can still be read or forwarded later.
import CNghttp2
import Glibc
import Runtime

/// The received bytes stay where a postponed request's body always waits: in the connection's input for HTTP/1, and in the exchange for
/// HTTP/2. The body timeout applies meanwhile.
///
/// SAFETY: the exchange retains the preview until it is complete or the exchange ends. The connection's input stays below the size of the
/// receive buffer, into which the engine copies it.
final class BodyPreview {
  private static let inputBytesMax: Int = Worker.receiveBytes - 1024

  private let wanted: Int
  private let completion: ([UInt8]) -> Void
  private var reader: BodyReader
  private var body: [UInt8] = []
  /// How much of the connection's input `reader` has seen.
  private var scanned: Int = 0

  fileprivate init(wanted: Int, reader: BodyReader, completion: @escaping ([UInt8]) -> Void) {
    (self.wanted, self.reader, self.completion) = (wanted, reader, completion)
  }

  /// Call this when more of a blocked request's body may have arrived.
  @inline(never)
  static func advance(_ x: ExchangeRef, _ worker: Worker) {
    guard let preview = x.pointee.edits.preview?.takeUnretainedValue(), let connection = x.pointee.downstream else { return }
    guard x.isStream ? preview.readStream(x, connection, worker) : preview.readConnection(x, connection, worker) else { return }
    x.pointee.edits.preview.take()?.release()
    preview.completion(preview.body)
  }

  private func readStream(_ x: ExchangeRef, _ connection: ConnectionRef, _ worker: Worker) -> Bool {
    if let start = x.bufferedStreamBody(bytes: wanted) {
      body = Array(UnsafeBufferPointer(start: start.start, count: start.count))
      return true
    }
    // Otherwise many incomplete previews could use up the connection's window and wait for each other.
    guard let http2 = connection.pointee.http2 else { return false }
    nghttp2_session_consume(http2.pointee.session, x.pointee.downstreamID, x.pointee.downstreamHeld)
    x.pointee.downstreamHeld = 0
    worker.enqueueFlush(connection)
    return false
  }

  private func readConnection(_ x: ExchangeRef, _ connection: ConnectionRef, _ worker: Worker) -> Bool {
    while true {
      let fresh: Int = connection.pointee.input.count - scanned
      if fresh > 0 {
        // Chunks are decoded in place, so the reader gets a copy.
        memcpy(worker.receive, connection.pointee.input.start + scanned, fresh)
        let payload: Int = reader.read(worker.receive, fresh).payload
        body += UnsafeBufferPointer(start: worker.receive, count: min(payload, wanted - body.count))
        scanned += fresh
        worker.setDeadline(connection, worker.limits.bodyTimeout)
      }
      if body.count == wanted || reader.isDone || reader.isAtTrailers { return true }
      if reader.isFailed || scanned >= BodyPreview.inputBytesMax {
        worker.fail(x, reader.isFailed ? .malformed : .bodyTooLarge)
        return false
      }
      let count: Int = worker.read(connection, worker.receive, min(max(wanted - body.count, 4096), BodyPreview.inputBytesMax - scanned))
      if count == ReadResult.again { return false }
      guard count > 0 else {
        worker.downstreamEnded(connection, count)
        return false
      }
      connection.pointee.input.append(worker.receive, count, worker.pool)
    }
  }
}

extension UnsafeMutablePointer where Pointee == Exchange {
  fileprivate func bufferedStreamBody(bytes: Int) -> ByteView? {
    let buffered: ByteQueue = pointee.collected
    guard pointee.requestEnded || pointee.requestIsComplete || buffered.count >= bytes else { return nil }
    return ByteView(buffered.isEmpty ? pointee.head.start : buffered.start, Swift.min(buffered.count, bytes))
  }
}

extension RequestView {
  /// The first `bytes` of a body that nothing has read yet, or all of a shorter one. Nil if `previewBody` has to wait for them.
  @inline(__always)
  public func arrivedBody(bytes: Int) -> ByteView? {
    if exchange.isStream || isWhole { return exchange.bufferedStreamBody(bytes: bytes) }
    let count: Int = min(contentLength, bytes)
    return count > 0 && count <= following.count ? ByteView(following.start, count) : nil
  }

  /// Waits for the bytes that `arrivedBody(bytes:)` could not return. The request must be postponed.
  ///
  /// - Parameter completion: called later on this worker, unless the request fails first.
  public func previewBody(bytes: Int, completion: @escaping ([UInt8]) -> Void) {
    guard let connection = exchange.pointee.downstream else { return }
    exchange.pointee.edits.preview = .passRetained(BodyPreview(wanted: bytes, reader: exchange.pointee.requestBody, completion: completion))
    guard exchange.isStream else {
      worker.askForBody(exchange)
      return worker.resumeRequest(exchange)
    }
    guard exchange.pointee.expectsContinue, let http2 = connection.pointee.http2 else { return }
    exchange.pointee.expectsContinue = false
    var status: nghttp2_nv = HTTP2Fields.field(":status", Bytes(mutating: StaticString("100").utf8Start), 3)
    nghttp2_submit_headers(http2.pointee.session, 0, exchange.pointee.downstreamID, nil, &status, 1, nil)
    worker.enqueueFlush(connection)
  }
}
