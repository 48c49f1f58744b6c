// A forwarded exchange whose heads the application writes itself, while both bodies stream as for any other.
import Runtime

/// An upstream's response head, as the parser has read it.
///
/// SAFETY: valid only during the call that receives it; the parser's offsets lie within the head.
public struct ReceivedHead {
  fileprivate let head: UnsafeMutablePointer<MessageHead>
  fileprivate let base: Bytes

  @inline(__always) public var status: Int { head.pointee.status }

  /// - Parameter visit: `isEndToEnd` is false for a header that must not reach the client under its own name: one of the connection, of
  ///   the framing, or the request id.
  @inline(__always)
  public func forEachField(_ visit: (_ name: ByteView, _ value: ByteView, _ isEndToEnd: Bool) -> Void) {
    let ofEngine = FieldID.hopByHop | FieldID.bit(FieldID.requestID) | FieldID.bit(FieldID.contentLength)
    for index in 0..<head.pointee.count {
      let field = head.pointee.fields[index]
      visit(
        ByteView(base + Int(field.name), Int(field.nameCount)), ByteView(base + Int(field.value), Int(field.valueCount)),
        ofEngine & FieldID.bit(field.id) == 0)
    }
  }
}

/// Writes the head that the client gets for an upstream's response. All workers share it, and the snapshot keeps it alive.
///
/// SAFETY: (@unchecked Sendable) a subclass does not change after it is published.
open class ResponseMapper: MessageEditor, @unchecked Sendable {
  /// Writes the status line and the header lines. The engine adds the framing and the blank line. The status must stay the same.
  open func write(_ received: ReceivedHead, to head: inout HeadBuilder, _ exchange: ExchangeRef, _ worker: Worker) {}
}

extension RequestView {
  /// Whether it is a request of the gateway's own instead of a client's.
  @inline(__always) public var isFetch: Bool { exchange.pointee.downstreamID == Worker.innerID }

  @inline(__always) public var wantsUpgrade: Bool { exchange.pointee.wantsUpgrade }

  /// Sets the head that a verbatim plan sends in the place of the client's. The plan's timeout then covers only the time from the end
  /// of the request to the head of the response, and interim responses are not passed on.
  ///
  /// - Parameters:
  ///   - mapper: must live as long as the snapshot.
  ///   - write: writes a valid head with the client's method and the length of its body, without the blank line.
  /// - Returns: false, with nothing changed, if the head does not fit `bytesMax` or `write` returns false.
  // SAFETY: the builder stays within the room that is reserved, which includes two bytes for a blank line.
  @inline(__always)
  public func mapHead(bytesMax: Int, responses mapper: Unmanaged<ResponseMapper>, _ write: (inout HeadBuilder) -> Bool) -> Bool {
    let exchange = exchange
    guard bytesMax <= Worker.scratchBytes / 2 else { return false }
    let buffer = owner._withUnsafeGuaranteedRef { exchange.pointee.edits.requestHead.reserve(bytesMax &+ 2, $0.pool) }
    var head = HeadBuilder(buffer, capacity: bytesMax)
    guard write(&head), !head.isTruncated else { return false }
    owner._withUnsafeGuaranteedRef { worker in
      let count = worker.forwarding.isTracing ? RequestView.dropTraceFields(worker.replacedTraceFields(exchange), from: head) : head.count
      exchange.pointee.edits.requestHead.extend(count)
      // The upstream does not see `Expect`.
      if !isWhole { worker.askForBody(exchange) }
    }
    exchange.pointee.edits.editor = .fromOpaque(mapper.toOpaque())
    return true
  }

  /// Removes the trace headers that this hop replaces, and returns the new length.
  @inline(never)
  private static func dropTraceFields(_ replaced: UInt32, from head: HeadBuilder) -> Int {
    var text = HeadText(head.start, count: put(head.start, head.count, "\r\n"), capacity: head.count &+ 2)
    text.filterLines { line in
      let name = HeadText.split(line).name
      let id =
        name.equals(ignoringCase: "traceparent") ? FieldID.traceparent : name.equals(ignoringCase: "tracestate") ? FieldID.tracestate : nil
      return id.map { replaced & FieldID.bit($0) != 0 } ?? false ? line.count : 0
    }
    return text.count &- 2
  }
}

/// The engine's side of a mapped exchange.
enum MappedExchange {
  /// Writes the mapped request head to `out`, and returns its length.
  static func putRequestHead(_ x: ExchangeRef, _ p: Bytes, _ out: Bytes, _ worker: Worker) -> Int {
    let count = put(out, 0, x.pointee.edits.requestHead.start, x.pointee.edits.requestHead.count)
    return put(out, worker.forwarding.isTracing ? worker.putTrace(x, p, out, count) : count, "\r\n")
  }

  /// Starts the plan's timeout again. While the body is still coming, a slow client must run into its own timeout first.
  static func restartTimeout(_ x: ExchangeRef, _ worker: Worker) {
    guard !x.pointee.responseHeadSent, let timeout = x.pointee.plan?.pointee.requestTimeout else { return }
    worker.setDeadline(x, x.pointee.requestIsComplete ? timeout : timeout &+ worker.limits.bodyTimeout)
  }

  /// Writes the status line and the header lines of the upstream's response that `worker.response` describes at `p`.
  ///
  /// - Parameter hasLength: whether the client may get a `Content-Length`.
  // SAFETY: `mapHead` has set the editor, which therefore is a mapper. A head is far smaller than the scratch buffer.
  static func putResponseHead(_ x: ExchangeRef, _ p: Bytes, _ out: Bytes, hasLength: Bool, _ worker: Worker) -> Int {
    worker.setDeadline(x, 0)
    var head = HeadBuilder(out, capacity: Worker.scratchBytes / 2)
    Unmanaged<ResponseMapper>.fromOpaque(x.pointee.edits.editor!.toOpaque())._withUnsafeGuaranteedRef {
      $0.write(ReceivedHead(head: worker.response, base: p), to: &head, x, worker)
    }
    let length = worker.response.pointee.contentLength
    guard hasLength, length >= 0, worker.response.pointee.status != 304 else { return head.count }
    return put(out, putDecimal(out, put(out, head.count, "Content-Length: "), length), "\r\n")
  }
}
