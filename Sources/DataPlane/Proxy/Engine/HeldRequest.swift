// Requests that the application keeps for a while, and answers from bytes that somebody holds: at once within the turn that decided, or
// later, whole or piece by piece. What is in the bytes is the application's; framing and connections are the engine's.
import Glibc
import Runtime

/// A response from bytes that somebody else keeps.
///
/// SAFETY: whoever makes it keeps the bytes until the call that sends them has returned; what a client does not take at once is copied.
public struct StoredAnswer {
  public var status: Int
  /// Status line and field lines, without framing and without the blank line.
  public var head: UnsafePointer<UInt8>
  public var headCount: Int
  /// Field lines for this answer alone.
  public var added: UnsafePointer<UInt8>
  public var addedCount: Int
  public var body: UnsafePointer<UInt8>
  public var bodyCount: Int
  public var source: Source

  /// What is known of the body beyond its bytes, by which a long one need not be copied.
  public enum Source {
    case unknown
    /// By a number that no other bytes have while the process lives, so that one that is sent often is known again.
    case numbered(UInt64)
    /// The same bytes stand in a file that is never changed, and are in the page cache.
    case file(Int32, offset: UInt64)
  }

  public init(
    status: Int, head: UnsafePointer<UInt8>, headCount: Int, added: UnsafePointer<UInt8>, addedCount: Int, body: UnsafePointer<UInt8>,
    bodyCount: Int, source: Source = .unknown
  ) {
    self.status = status
    self.head = head
    self.headCount = headCount
    self.added = added
    self.addedCount = addedCount
    self.body = body
    self.bodyCount = bodyCount
    self.source = source
  }

  /// Whether the status alone says that there is no body (RFC 9110 §6.4.1).
  @inline(__always) var isBodyless: Bool { status == 204 || status == 304 }
}

extension RequestView {
  /// Takes the request: `Step.held` says so to the engine, and the reply answers it. A body that is still coming is collected;
  /// `LocalReply.whenWhole` tells when it is there.
  public func hold() -> LocalReply {
    if let held = exchange.pointee.reply { return held.takeUnretainedValue() }
    let reply = LocalReply(worker, exchange)
    exchange.pointee.isLocal = true
    exchange.pointee.reply = .passRetained(reply)
    // What an HTTP/2 stream has buffered while the request was postponed counts as collected, so the filter has not seen it.
    if exchange.pointee.downstreamID > 0 && !exchange.pointee.collected.isEmpty {
      filter?.requestBody(ByteView(exchange.pointee.collected.start, exchange.pointee.collected.count), isLast: false)
    }
    if !exchange.pointee.requestIsComplete { worker.askForBody(exchange) }
    return reply
  }

  /// Whether all of the request has come: there is no body, or none that is still to come.
  public var isWhole: Bool { exchange.pointee.requestIsComplete }

  /// Nothing is added to the response but what the application says: neither `Via` nor the request's id.
  public func nameItself() { exchange.pointee.isSelfNamed = true }

  /// The head as the client sent it, as HTTP/1 text with its blank line.
  public var wholeHead: UnsafeRawBufferPointer { exchange.wholeHead }

  /// The value of the one field of a name; nil where there is none, or where there are several.
  /// - Parameter name: in lower case.
  public func only(_ name: StaticString) -> ByteView? { only(UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)) }

  /// The same, of a name in lower case that is no literal.
  public func only(_ name: UnsafeBufferPointer<UInt8>) -> ByteView? {
    var found: ByteView?
    for k in 0..<head.pointee.count {
      let f = head.pointee.fields[k]
      guard Int(f.nameCount) == name.count, isLowered(base + Int(f.name), name) else { continue }
      if found != nil { return nil }
      found = ByteView(base + Int(f.value), Int(f.valueCount))
    }
    return found
  }

  /// The first value of a field; nil where there is none.
  /// - Parameter name: in lower case.
  public func first(_ name: UnsafeBufferPointer<UInt8>) -> ByteView? {
    for k in 0..<head.pointee.count {
      let f = head.pointee.fields[k]
      guard Int(f.nameCount) == name.count, isLowered(base + Int(f.name), name) else { continue }
      return ByteView(base + Int(f.value), Int(f.valueCount))
    }
    return nil
  }

  /// The value of a query parameter, as it was sent; nil where there is none, or several.
  /// - Parameter name: decoded; what is sent may be encoded in any way.
  public func queryValue(_ name: UnsafeBufferPointer<UInt8>) -> ByteView? {
    let query = query
    var at = 1
    var found: ByteView?
    while at < query.count {
      var end = at
      while end < query.count && query.start[end] != 0x26 { end &+= 1 }
      var equals = at
      while equals < end && query.start[equals] != 0x3d { equals &+= 1 }
      if FormText(query.start + at, equals - at).isEqual(to: name) {
        let value = min(equals + 1, end)
        if found != nil { return nil }
        found = ByteView(query.start + value, end - value)
      }
      at = end + 1
    }
    return found
  }

  /// Adds field lines, each with its line end, to whatever answers the request.
  public func add(_ lines: UnsafeRawBufferPointer) { worker.add(lines, to: exchange) }

  /// Where so many bytes of such lines can be written; `addLines` says how many have been.
  // SAFETY: good until lines are added in any other way; nobody writes more than was asked for.
  public func roomForLines(_ bytesMax: Int) -> UnsafeMutablePointer<UInt8> {
    owner._withUnsafeGuaranteedRef { exchange.pointee.added.reserve(bytesMax, $0.pool) }
  }

  public func addLines(_ bytes: Int) { exchange.pointee.added.extend(bytes) }

  /// Whether the node takes part in traces.
  public var isTracing: Bool { owner._withUnsafeGuaranteedRef { $0.forwarding.isTracing } }

  /// The SHA-256 of something that clients send again and again.
  public func digest(of value: ByteView) -> SHA256Digest {
    owner._withUnsafeGuaranteedRef { $0.hasher.recalledDigest(UnsafeRawBufferPointer(start: value.start, count: value.count)) }
  }

  /// The machine's clock, read anew once a second and carried on by the time of the loop's turn.
  public var wallTime: WallTime { owner._withUnsafeGuaranteedRef { $0.wallTime } }
}

/// A name or a value of a query as forms encode it (URL standard, "application/x-www-form-urlencoded"), read without allocating.
///
/// SAFETY: whoever makes it keeps the bytes while it is read.
public struct FormText {
  private let start: UnsafePointer<UInt8>
  private let count: Int

  public init(_ start: UnsafePointer<UInt8>, _ count: Int) { (self.start, self.count) = (start, count) }

  /// Writes it decoded.
  /// - Parameter out: room for as many bytes as are encoded.
  /// - Returns: how many there are.
  public func decode(to out: UnsafeMutablePointer<UInt8>) -> Int {
    var (at, n) = (0, 0)
    while let byte = next(&at) {
      out[n] = byte
      n &+= 1
    }
    return n
  }

  func isEqual(to text: UnsafeBufferPointer<UInt8>) -> Bool {
    var (at, n) = (0, 0)
    while let byte = next(&at) {
      if n == text.count || text[n] != byte { return false }
      n &+= 1
    }
    return n == text.count
  }

  /// What is no encoding stands for itself.
  @inline(__always)
  private func next(_ at: inout Int) -> UInt8? {
    if at >= count { return nil }
    let byte = start[at]
    if byte == UInt8(ascii: "%"), at &+ 2 < count, let high = FormText.digit(start[at &+ 1]), let low = FormText.digit(start[at &+ 2]) {
      at &+= 3
      return high << 4 | low
    }
    at &+= 1
    return byte == UInt8(ascii: "+") ? 0x20 : byte
  }

  private static func digit(_ byte: UInt8) -> UInt8? {
    switch byte {
    case 0x30...0x39: byte - 0x30
    case 0x41...0x46, 0x61...0x66: (byte | 0x20) - 0x57
    case _: nil
    }
  }
}

/// Whether the bytes at `p`, in lower case, are those of `name`, which has as many.
private func isLowered(_ p: UnsafePointer<UInt8>, _ name: UnsafeBufferPointer<UInt8>) -> Bool {
  for i in 0..<name.count where p[i] != name[i] {
    if p[i] &- 0x41 >= 26 || p[i] | 0x20 != name[i] { return false }
  }
  return true
}

extension LocalReply {
  /// The exchange that waits; nil once it has ended.
  public var request: ExchangeRef? { exchange }

  /// The head as the client sent it, as HTTP/1 text with its blank line; empty once the client has gone.
  public var requestHead: UnsafeRawBufferPointer {
    exchange?.wholeHead ?? UnsafeRawBufferPointer(start: nil, count: 0)
  }

  /// Hands over the body that a held request came with, once it is whole.
  public func takeRequestBody() -> [UInt8] {
    guard let x = exchange, !x.pointee.collected.isEmpty else { return [] }
    defer { x.pointee.collected.release(worker.pool) }
    return Array(UnsafeBufferPointer(start: x.pointee.collected.start, count: x.pointee.collected.count))
  }

  /// Adds field lines, each with its line end, to the response, which has not begun.
  public func add(_ lines: [UInt8]) {
    guard let x = exchange else { return }
    lines.withUnsafeBytes { worker.add($0, to: x) }
  }

  /// Sends a whole response.
  public func send(_ stored: StoredAnswer) {
    guard let x = exchange else { return }
    worker.answer(x, stored)
  }

  /// Begins a response whose body comes in pieces.
  /// - Parameters:
  ///   - head: status line and field lines, without framing and without the blank line.
  ///   - length: of the body, where it is known.
  public func begin(_ head: UnsafeRawBufferPointer, length: Int?) {
    guard let x = exchange else { return }
    let out = worker.spare
    precondition(head.count < Worker.spareBytes / 2, "a head of \(head.count) bytes to begin with")
    var o = put(out, 0, head.baseAddress!.assumingMemoryBound(to: UInt8.self), head.count)
    // RFC 9110 §8.6: none with a 204.
    let isBodyless = head.count > 12 && head[9] == 0x32 && head[10] == 0x30 && head[11] == 0x34
    if let length, !isBodyless { o = put(out, putDecimal(out, put(out, o, "Content-Length: "), length), "\r\n") }
    worker.beginStream(x, headCount: o)
  }

  /// Passes on an interim response, as `ResponseSink.interim` got it.
  public func interim(_ head: UnsafeRawBufferPointer) {
    guard let x = exchange, !x.pointee.responseHeadSent, let start = head.baseAddress else { return }
    worker.forwardInterim(x, Bytes(mutating: start.assumingMemoryBound(to: UInt8.self)), head.count)
  }

  /// Sends a piece of the body.
  public func write(_ bytes: UnsafeRawBufferPointer) {
    guard let x = exchange, let start = bytes.baseAddress, bytes.count > 0 else { return }
    worker.writeLocal(x, start.assumingMemoryBound(to: UInt8.self), bytes.count)
  }

  /// Answers with a fault, or breaks the response off when it has begun.
  public func fail(_ fault: Fault) {
    guard let x = exchange else { return }
    worker.fail(x, fault)
  }

  /// Sends the request on as if it had never been held.
  public func forward(by plan: UnsafePointer<ForwardPlan>) {
    guard let x = exchange else { return }
    worker.forwardHeld(x, plan)
  }
}

extension Worker {
  func add(_ lines: UnsafeRawBufferPointer, to x: ExchangeRef) {
    guard let start = lines.baseAddress else { return }
    x.pointee.added.append(start.assumingMemoryBound(to: UInt8.self), lines.count, pool)
  }

  func forwardHeld(_ x: ExchangeRef, _ plan: UnsafePointer<ForwardPlan>) {
    if let reply = x.pointee.reply {
      x.pointee.reply = nil
      reply._withUnsafeGuaranteedRef { $0.detach() }
      reply.release()
    }
    x.pointee.isLocal = false
    x.pointee.plan = plan
    _ = beginForward(x, parseAgain(x), 0)
  }

  /// Answers from bytes that somebody keeps; what the client does not take at once is copied.
  func answer(_ x: ExchangeRef, _ stored: StoredAnswer) {
    if x.pointee.downstreamID != 0 || x.pointee.watchesResponse || x.pointee.edits.filter != nil { return answerParsed(x, stored) }
    let c = x.pointee.downstream!
    let out = scratch
    var o = put(out, 0, stored.head, stored.headCount)
    if !stored.isBodyless { o = put(out, putDecimal(out, put(out, o, "Content-Length: "), stored.bodyCount), "\r\n") }
    o = put(out, o, stored.added, stored.addedCount)
    if !x.pointee.added.isEmpty { o = put(out, o, x.pointee.added.start, x.pointee.added.count) }
    o = putResponseEnd(x, out, o)
    let n = x.pointee.method == .head || stored.isBodyless ? 0 : stored.bodyCount
    x.pointee.responseHeadSent = true
    x.pointee.status = UInt16(truncatingIfNeeded: stored.status)
    x.pointee.bytesSent &+= n
    if n <= Worker.copiedBytes {
      sendWithCohort(c, bodyBytes: n)
      o = put(out, o, stored.body, n)
      write(c, out, o)
    } else {
      write(c, out, o, Bytes(mutating: stored.body), n, from: stored.source)
    }
    completeResponse(x)
  }

  /// Bodies up to this size are cheaper to copy behind their head than to be sent as a second piece.
  static let copiedBytes = 8192

  /// For those who look into the head: HTTP/2, a sink, the application.
  private func answerParsed(_ x: ExchangeRef, _ stored: StoredAnswer) {
    var o = put(spare, 0, stored.head, stored.headCount)
    if !stored.isBodyless { o = put(spare, putDecimal(spare, put(spare, o, "Content-Length: "), stored.bodyCount), "\r\n") }
    o = put(spare, o, stored.added, stored.addedCount)
    o = put(spare, o, "\r\n")
    parseOwn(o)
    let framing = response.pointee.responseFraming(toHead: x.pointee.method == .head)
    sendResponseHead(x, spare, framing: framing)
    deliverResponseBody(x, Bytes(mutating: stored.body), framing == .none ? 0 : stored.bodyCount, end: true, inPlace: false)
    completeResponse(x)
  }

  /// Begins a response that lies in `spare` without its blank line, and whose body comes in pieces.
  func beginStream(_ x: ExchangeRef, headCount: Int) {
    parseOwn(put(spare, headCount, "\r\n"))
    sendResponseHead(x, spare, framing: response.pointee.responseFraming(toHead: x.pointee.method == .head))
    if x.pointee.downstreamID == 0 { gather(x.pointee.downstream!) }
    deliverResponseBody(x, spare, 0, end: false, inPlace: false)
  }

  private func parseOwn(_ n: Int) {
    let k = response.pointee.parseResponse(spare, n, HeadLimits(targetBytesMax: 8192, headBytesMax: Worker.spareBytes, fieldsMax: 256))
    precondition(k == n, "a response that was kept does not parse: \(ByteView(spare, min(n, 200)).text)")
  }
}

extension Worker {
  /// 64 random bits.
  public func draw() -> UInt64 { random.next() }

  /// The `Date` line of this second, with its line end.
  public var dateLine: UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(start: forwarding.date.text, count: DateLine.count)
  }
}
