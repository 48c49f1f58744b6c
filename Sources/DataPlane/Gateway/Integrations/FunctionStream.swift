// Passes a function's streamed result on to the client, with back-pressure.
import Proxy
import Runtime

/// The state of one streamed response. Confined to its worker's thread.
final class FunctionStream {
  private var prelude: StreamPrelude = StreamPrelude()
  /// Whether the client has the head and waits for the body.
  private(set) var isPassing: Bool = false
  /// The bytes that are still due, if the function has declared a length.
  private var remaining: Int?
  private var isPaused: Bool = false

  func add(_ piece: [UInt8], to request: MapResponseStep) {
    guard isWanted(by: request.reply) else { return }
    if isPassing { return write(piece[...], to: request) }
    switch prelude.add(piece) {
    case .incomplete: break
    case .tooLong: refuse("the first \(StreamPrelude.bytesMax) bytes of the stream have no delimiter of 8 null bytes", request)
    case .complete(let metadata, let payload):
      begin(metadata, request)
      write(payload, to: request)
    }
  }

  func end(isComplete: Bool, _ request: MapResponseStep) {
    guard isWanted(by: request.reply) else { return }
    if !isPassing {
      if isComplete { return refuse("the stream has no metadata followed by a delimiter of 8 null bytes", request) }
      return request.fail(.error(GatewayError(.default5XX, status: 502)))
    }
    // The client must be able to tell a broken response from a complete one.
    if isComplete && (remaining ?? 0) == 0 { request.reply.finish() } else { request.reply.fail(.upstreamReset) }
  }

  /// Over HTTP/2, a reply stays open after a complete response until the client has received it.
  private func isWanted(by reply: LocalReply) -> Bool { reply.isOpen && (isPassing || !reply.hasBegun) }

  private func refuse(_ reason: String, _ request: MapResponseStep) {
    request.fail(.error(request.invocation.malformed(MalformedResult(reason), status: 500)))
  }

  // SAFETY: the engine copies the head during the call.
  private func begin(_ metadata: ArraySlice<UInt8>, _ request: MapResponseStep) {
    let (invocation, reply) = (request.invocation, request.reply)
    let head: StageAnswer
    do throws(GatewayError) { (head, remaining) = try invocation.streamHead(metadata: metadata) } catch {
      return request.fail(.error(error))
    }
    if head.status == 204 || head.status == 304 { return request.send(head) }
    guard let text = ResponseHead.bytes(head.status, head.fields, reply.worker) else { return reply.fail(.internalError) }
    isPassing = !ASCII.equals(invocation.text.method, "HEAD")
    invocation.execution?.answers(head)
    text.withUnsafeBytes { reply.begin($0, length: remaining) }
    if !isPassing { reply.finish() }
  }

  // SAFETY: the engine copies or sends the bytes during the call.
  private func write(_ bytes: ArraySlice<UInt8>, to request: MapResponseStep) {
    let reply = request.reply
    guard isPassing, reply.isOpen, !bytes.isEmpty else { return }
    if let due = remaining {
      guard bytes.count <= due else {
        request.invocation.integrationError = "the function streamed more bytes than its Content-Length header declares"
        return reply.fail(.upstreamMalformed)
      }
      remaining = due - bytes.count
    }
    bytes.withUnsafeBytes { bytes in
      request.invocation.execution?.passes(bytes)
      reply.write(bytes)
    }
    guard reply.isBlocked, !isPaused else { return }
    isPaused = true
    request.call?.pause()
    reply.whenWritable { [self] in
      isPaused = false
      request.call?.resume(on: request.reply.worker)
    }
  }
}
