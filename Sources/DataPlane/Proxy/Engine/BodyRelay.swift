// Passes the body of a held request on to a fetch as it arrives, with back-pressure, for HTTP/1 and HTTP/2 clients.
import Runtime

/// Confined to the worker's thread. Bytes that the upstream cannot take yet wait in the client's exchange, which is paused meanwhile.
///
/// SAFETY: an exchange is only used while its serial or its reply shows that it has not ended.
public final class BodyRelay {
  public let length: Int
  private let reply: LocalReply
  /// Nanoseconds for which the fetch may make no progress.
  private let timeout: UInt64
  private var remaining: Int
  private var fetch: Fetch?

  /// Stops reading the request's body until the relay is passed to `Worker.fetch`.
  /// - Parameter length: the request's `Content-Length`, above 0.
  public init(_ reply: LocalReply, length: Int, timeout: UInt64) {
    (self.reply, self.timeout, self.length, remaining) = (reply, timeout, length, length)
    reply.isBodyPaused = true
    reply.bodyReceiver = { [self] in received($0) }
  }

  /// Makes a new fetch expect its body from here.
  func attach(_ fetch: Fetch, _ sink: ResponseSink) {
    self.fetch = fetch
    sink.relay = self
    fetch.exchange.pointee.requestIsComplete = false
    fetch.exchange.pointee.requestEnded = false
    fetch.exchange.pointee.requestBody.begin(.length, length: remaining)
    reply.worker.bound(fetch, to: timeout)
    resumeLater()
  }

  /// The upstream may be able to take more. This is deferred, because the engine calls it in the middle of its own work.
  func resumeLater() { reply.worker.post { [relay = WorkerConfined(self)] _ in relay.value.resume() } }

  private var writableExchange: ExchangeRef? {
    guard let fetch, fetch.exchange.pointee.serial == fetch.serial, !reply.worker.requestIsBlocked(fetch.exchange) else { return nil }
    return fetch.exchange
  }

  private func received(_ bytes: UnsafeRawBufferPointer) {
    guard let client = reply.exchange, let start = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return }
    if client.pointee.collected.isEmpty, let x = writableExchange {
      send(Bytes(mutating: start), bytes.count, on: x)
    } else {
      client.pointee.collected.append(start, bytes.count, reply.worker.pool)
    }
    reply.isBodyPaused = writableExchange == nil || !client.pointee.collected.isEmpty
  }

  private func resume() {
    guard let client = reply.exchange, let x = writableExchange else { return }
    if !client.pointee.collected.isEmpty {
      var waiting: ByteQueue = client.pointee.collected
      client.pointee.collected = ByteQueue()
      send(waiting.start, waiting.count, on: x)
      waiting.release(reply.worker.pool)
    }
    guard reply.isOpen, writableExchange != nil else { return }
    reply.isBodyPaused = false
    reply.worker.resumeRequest(client)
  }

  private func send(_ bytes: Bytes, _ count: Int, on x: ExchangeRef) {
    let count: Int = min(count, remaining)
    guard count > 0, x.pointee.upstream != nil else { return }
    remaining -= count
    reply.worker.bound(fetch, to: timeout)
    if remaining == 0 { reply.worker.requestCompleted(x) }
    reply.worker.sendRequestBody(x, bytes, count, end: remaining == 0, inPlace: false)
  }
}

/// SAFETY: (@unchecked Sendable) it only travels through the mailbox of the worker that owns the value.
private struct WorkerConfined<Value>: @unchecked Sendable {
  let value: Value

  init(_ value: Value) { self.value = value }
}
