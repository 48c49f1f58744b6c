// Requests of the gateway's own: an exchange whose client is a sink instead of a connection. It takes the same way as any other, from the
// balancer to the last byte of the response; and a client that waits for it can take its place at the head of the response.
import Glibc
import Runtime

/// Gets the response to a fetch, on the worker's thread. Subclassed, not conformed to, for the reason that Application is.
open class ResponseSink {
  /// What becomes of a response whose head has come.
  public enum Choice {
    /// The sink takes the body.
    case take
    /// The held client gets it as it comes; the sink hears no more. Both requests are for a HEAD, or neither is.
    case graft(LocalReply)
    /// As `graft`, under another head: status line and field lines with the blank one, without framing.
    case graftUnder([UInt8], LocalReply)
    /// Nobody wants it: the fetch is cut off after this turn; until then the sink hears what has come already.
    case drop
  }

  /// Supplies the request's body, if that is streamed.
  final var relay: BodyRelay?
  /// Whether a request to another node continues while that node is only suspected. It still fails when the node is declared dead.
  public final var waitsForSuspect: Bool = false

  public init() {}

  /// Names its fetch: before all else, and again when another one takes that one's place.
  open func attached(to fetch: Fetch) {}

  /// The final response's head.
  /// - Parameters:
  ///   - head: HTTP/1 text with its blank line, for this call only.
  ///   - hasBody: whether a body follows, be it empty.
  open func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice { .take }

  /// An interim response's head but 100 and 101 (RFC 9110 §15.2), as `head`.
  open func interim(_ head: UnsafeRawBufferPointer, _ worker: Worker) {}

  /// The next bytes of the body, for this call only.
  open func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) {}

  /// Whether it can take no more now; `Worker.resume` says when it can.
  open func isBlocked(_ worker: Worker) -> Bool { false }

  /// Field lines that the application has added to a response that does not come: a fault follows. For this call only.
  open func added(_ lines: UnsafeRawBufferPointer) {}

  /// Nothing proves that the body, which is about to end without a fault, is all of it (RFC 9112 §9.8).
  open func mayBeCutShort() {}

  /// The response is whole, or the fault has ended it, before or behind its head. Nothing follows.
  open func end(_ fault: Fault?, _ worker: Worker) {}
}

/// Whose request a fetch makes, where that is not the connection that it came by: another node asks for its client.
public struct FetchOrigin: Sendable, Equatable {
  /// The other end of the client's connection.
  public var client: SocketAddress
  public var isSecure: Bool
  public var listenerPort: UInt16

  public init(client: SocketAddress, isSecure: Bool, listenerPort: UInt16) {
    self.client = client
    self.isSecure = isSecure
    self.listenerPort = listenerPort
  }
}

/// An exchange that may have ended by the time that it is needed.
public struct ExchangeMark {
  private let marked: ExchangeRef
  private let serial: UInt64

  public init(_ exchange: ExchangeRef) {
    marked = exchange
    serial = exchange.pointee.serial
  }

  /// nil once it has ended.
  public var exchange: ExchangeRef? { marked.pointee.serial == serial ? marked : nil }
}

/// Names a fetch under way.
///
/// SAFETY: (@unchecked Sendable) used on the worker's thread; the serial tells whether the exchange is still the same.
public struct Fetch: @unchecked Sendable {
  let exchange: ExchangeRef
  let serial: UInt64

  /// Nil once it has ended.
  public var current: ExchangeRef? { exchange.pointee.serial == serial ? exchange : nil }
}

// SAFETY: an inner exchange has a downstreamID of -1 and an inner connection of its own, which is given back with it.
extension Worker {
  static let innerID: Int32 = -1

  /// Sends a request of the gateway's own. The sink is called from within where the outcome is known at once.
  /// - Parameters:
  ///   - head: a whole HTTP/1 request head.
  ///   - body: what follows it; the head says its length. It is copied, and sent again with each attempt.
  ///   - plan: of the client's snapshot.
  ///   - pinned: the one endpoint that it is for, by its id; 0 for any.
  ///   - origin: who is said to ask, instead of the client's connection.
  ///   - client: on whose behalf: its address, request id, route and snapshot are taken over.
  /// - Returns: nil when the head does not parse; the sink is then not called.
  @discardableResult
  public func fetch(
    _ head: [UInt8], body: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0), by plan: UnsafePointer<ForwardPlan>,
    pinned: UInt64 = 0, like client: ExchangeRef, origin: FetchOrigin? = nil,
    _ sink: ResponseSink
  ) -> Fetch? {
    fetch(head, body: body, pinned: pinned, like: client, origin: origin, sink) { _ in .forward(plan) }
  }

  /// The same, decided on as a client's request is: it may be forwarded, answered at once, or held. The sink gets whatever answers it.
  /// - Parameter relay: supplies the body instead of `body`.
  public func fetch(
    _ head: [UInt8], body: UnsafeRawBufferPointer, pinned: UInt64 = 0, like client: ExchangeRef, origin: FetchOrigin? = nil,
    relay: BodyRelay? = nil, limits: HeadLimits? = nil, _ sink: ResponseSink, decide: (RequestView) -> Step
  ) -> Fetch? {
    var head = head
    return head.withUnsafeMutableBufferPointer { text in
      let p = text.baseAddress!
      let limits = limits ?? HeadLimits(targetBytesMax: 1 << 20, headBytesMax: 1 << 20, fieldsMax: 256)
      // It is written again, with what this hop adds, where there is room for `scratchBytes`.
      guard text.count <= Worker.scratchBytes / 2, request.pointee.parseRequest(p, text.count, limits) == text.count else { return nil }
      let x = makeExchange(makeInner(like: client, origin, sink), p, text.count, isInner: true)
      x.pointee.downstreamID = Worker.innerID
      x.pointee.minor = client.pointee.minor
      x.pointee.requestIsComplete = true
      x.pointee.requestEnded = true
      x.pointee.requestBody.begin(.none, length: 0)
      x.pointee.requestID = client.pointee.requestID
      x.pointee.trace = client.pointee.trace
      x.pointee.hasTraceparent = client.pointee.hasTraceparent
      if client.pointee.asked == 0 { client.pointee.asked = now }
      x.pointee.isTraced = client.pointee.isTraced
      x.pointee.span = client.pointee.span
      x.pointee.parentSpan = client.pointee.parentSpan
      x.pointee.client = client.pointee.client
      if origin != nil {
        let c = x.pointee.downstream!
        x.pointee.client = c.pointee.peerIsTrusted || forwarding.hops > 0 ? resolveClient(c, p) : nil
      }
      x.pointee.route = client.pointee.route
      x.pointee.pinned = pinned
      x.pointee.snapshot = client.pointee.snapshot
      x.pointee.snapshot!.pointee.exchanges &+= 1
      if let start = body.baseAddress { x.pointee.collected.append(start.assumingMemoryBound(to: UInt8.self), body.count, pool) }
      let fetch = Fetch(exchange: x, serial: x.pointee.serial)
      relay?.attach(fetch, sink)
      sink.attached(to: fetch)
      _ = carryOut(decide(RequestView(head: request, exchange: x, owner: .passUnretained(self))), x, p, 0)
      return fetch
    }
  }

  /// Whether the body was given with the request, as only a fetch's is. What is held of a client's body is none: it goes out once, framed,
  /// by `releaseHeld`.
  @inline(__always)
  func bringsBody(_ x: ExchangeRef) -> Bool { !x.pointee.collected.isEmpty && x.pointee.downstreamID == Worker.innerID }

  /// Sends the body that was given with the request, behind the head that waits.
  func sendCollected(_ x: ExchangeRef, _ u: ConnectionRef) {
    let body = x.pointee.collected
    sendFramed(u, body.start, body.count, chunked: false, end: true, inPlace: false, trailers: ByteQueue())
  }

  /// Has a client's request told of how long a fetch waited for its answer, and whether a cache gave that, for accounts.
  public func account(_ fetch: Fetch?, to client: ExchangeRef?) {
    guard let fetch, fetch.exchange.pointee.serial == fetch.serial else { return }
    if let elapsed = fetch.exchange.firstByteElapsed { client?.pointee.backendElapsed = elapsed }
    if fetch.exchange.pointee.cacheOutcome != .none { client?.pointee.cacheOutcome = fetch.exchange.pointee.cacheOutcome }
  }

  /// Ends a fetch of which nobody wants to hear any more. Not from within its sink.
  public func cancel(_ fetch: Fetch) {
    guard fetch.exchange.pointee.serial == fetch.serial, fetch.exchange.pointee.downstreamID == Worker.innerID else { return }
    abandon(fetch.exchange)
  }

  /// The sink of a fetch can take more.
  public func resume(_ fetch: Fetch) {
    let x = fetch.exchange
    if x.pointee.serial == fetch.serial { readOnLater(x) }
  }

  func sinkIsBlocked(_ x: ExchangeRef) -> Bool {
    x.pointee.downstream!.pointee.sink!._withUnsafeGuaranteedRef { $0.isBlocked(self) }
  }

  /// Whether the client is a proxy whose word about its own client is believed.
  public func trustsProxy(of x: ExchangeRef) -> Bool {
    forwarding.hops > 0 || x.pointee.downstream.map { $0.pointee.peerIsTrusted } ?? false
  }

  /// The head of the response to an exchange is shown to the application.
  public func watchResponse(_ x: ExchangeRef) { x.pointee.watchesResponse = true }

  private func makeInner(like client: ExchangeRef, _ origin: FetchOrigin?, _ sink: ResponseSink) -> ConnectionRef {
    let from = client.pointee.downstream!
    let c = connections.take()
    c.pointee.role = .inner
    c.pointee.listener = from.pointee.listener
    c.pointee.listenerPort = from.pointee.listenerPort
    c.pointee.peer = from.pointee.peer
    c.pointee.peerText = from.pointee.peerText
    c.pointee.peerIsTrusted = from.pointee.peerIsTrusted
    c.pointee.isSecure = from.pointee.tls != nil || from.pointee.isSecure
    if let origin {
      c.pointee.listenerPort = origin.listenerPort
      setPeer(c, origin.client)
      c.pointee.isSecure = origin.isSecure
    }
    c.pointee.sink = .passRetained(sink)
    c.pointee.requester = ExchangeMark(client)
    return c
  }

  func releaseInner(_ x: ExchangeRef) {
    let c = x.pointee.downstream!
    c.pointee.sink?.release()
    connections.give(c)
  }

  // MARK: the response

  func offerHead(_ x: ExchangeRef, _ p: Bytes, framing: BodyFraming) {
    let head = UnsafeRawBufferPointer(start: p, count: response.pointee.end)
    if x.pointee.added.isEmpty { return offer(head, of: x, framing) }
    var text = Array(head.dropLast(head[head.count - 2] == 13 ? 2 : 1))
    text += UnsafeRawBufferPointer(start: x.pointee.added.start, count: x.pointee.added.count)
    text += [13, 10]
    x.pointee.added.release(pool)
    text.withUnsafeMutableBytes { offer(UnsafeRawBufferPointer($0), of: x, framing) }
  }

  // SAFETY: the head lies in memory of this worker's that may be written.
  private func offer(_ head: UnsafeRawBufferPointer, of x: ExchangeRef, _ framing: BodyFraming) {
    let p = Bytes(mutating: head.baseAddress!.assumingMemoryBound(to: UInt8.self))
    let status = response.pointee.status
    let choice = x.pointee.downstream!.pointee.sink!._withUnsafeGuaranteedRef {
      $0.head(head, status: status, hasBody: framing != .none, self)
    }
    switch choice {
    case .take: break
    case .drop:
      let fetch = Fetch(exchange: x, serial: x.pointee.serial)
      after(1) { [unowned self] in cancel(fetch) }
    case .graft(let reply): graft(x, onto: reply, p, head.count, framing)
    case .graftUnder(var text, let reply):
      if let length = Worker.length(under: text, response.pointee.contentLength, framing, toHead: x.pointee.method == .head) {
        var line = TextBuffer(capacity: 48)
        line.append("Content-Length: ")
        line.append(decimal: UInt64(length))
        line.append("\r\n\r\n")
        text.removeLast(2)
        text += UnsafeBufferPointer(start: line.start, count: line.count)
      }
      // SAFETY: the head is copied where it is sent or submitted, before the array ends.
      text.withUnsafeMutableBufferPointer { graft(x, onto: reply, $0.baseAddress!, $0.count, framing) }
    }
  }

  /// What the new head says of the body's length: that of none too, where its status would have one (RFC 9110 §8.6, RFC 9112 §6.3).
  /// - Parameter length: what the old one said, below 0 for nothing.
  private static func length(under head: [UInt8], _ length: Int, _ framing: BodyFraming, toHead: Bool) -> Int? {
    let status = head[9...11]
    if status.first == 0x31 || status.elementsEqual("204".utf8) || status.elementsEqual("304".utf8) { return nil }
    if toHead || framing == .length { return length >= 0 ? length : nil }
    return framing == .none ? 0 : nil
  }

  /// A response that goes to its client as it comes takes as long as that takes: the bound of the request ends with the head.
  public func endBound(of fetch: Fetch?) {
    guard let fetch, fetch.exchange.pointee.serial == fetch.serial else { return }
    wheel.cancel(timer(of: fetch.exchange))
  }

  /// Has a fetch fail that is not over within so many nanoseconds from now.
  public func bound(_ fetch: Fetch?, to nanoseconds: UInt64) {
    guard let fetch, fetch.exchange.pointee.serial == fetch.serial else { return }
    setDeadline(fetch.exchange, nanoseconds)
  }

  private func graft(_ x: ExchangeRef, onto reply: LocalReply, _ p: Bytes, _ n: Int, _ framing: BodyFraming) {
    guard let client = reply.exchange else { preconditionFailure("a response is given to a client that has gone") }
    graft(x, onto: client)
    // The sink may have answered others meanwhile, whose heads were parsed in the same place.
    let k = response.pointee.parseResponse(p, n, HeadLimits(headBytesMax: 1 << 18, fieldsMax: 256))
    precondition(k == n, "a head to graft under does not parse: \(ByteView(p, min(n, 200)).text)")
    sendResponseHead(x, p, framing: framing)
  }

  func offerInterim(_ x: ExchangeRef, _ p: Bytes, _ n: Int) {
    if response.pointee.status == 100 { return }
    x.pointee.downstream!.pointee.sink!._withUnsafeGuaranteedRef { $0.interim(UnsafeRawBufferPointer(start: p, count: n), self) }
  }

  func offerBody(_ x: ExchangeRef, _ p: Bytes, _ n: Int) {
    if n == 0 { return }
    x.pointee.downstream!.pointee.sink!._withUnsafeGuaranteedRef { $0.body(UnsafeRawBufferPointer(start: p, count: n), self) }
  }

  /// The response is over: the exchange ends, then the sink is told, which may begin another.
  func offerEnd(_ x: ExchangeRef, _ fault: Fault?) {
    let sink = x.pointee.downstream!.pointee.sink!.takeUnretainedValue()
    if !x.pointee.added.isEmpty { sink.added(UnsafeRawBufferPointer(start: x.pointee.added.start, count: x.pointee.added.count)) }
    if fault != nil { passOnConnectFailure(of: x) }
    // Trailers are not kept, nor is what ends with them taken for broken.
    x.pointee.responseIsComplete = true
    InnerRequest.account(x, on: self)
    abandon(x)
    sink.end(fault, self)
  }

  /// The fetch takes its client's place: from here on it is an exchange like any other, and the client's own is gone.
  private func graft(_ x: ExchangeRef, onto client: ExchangeRef) {
    let isSameBody = (client.pointee.method == .head) == (x.pointee.method == .head)
    precondition(isSameBody && !client.pointee.responseHeadSent, "a graft onto another request")
    x.pointee.method = client.pointee.method
    x.pointee.isSelfNamed = client.pointee.isSelfNamed
    releaseInner(x)
    let c = client.pointee.downstream!
    x.pointee.downstream = c
    x.pointee.downstreamID = client.pointee.downstreamID
    x.pointee.downstreamWire = client.pointee.downstreamWire
    x.pointee.keepsDownstream = client.pointee.keepsDownstream
    x.pointee.started = client.pointee.started
    x.pointee.downstreamProgress = now
    x.pointee.bytesReceived = client.pointee.bytesReceived
    x.pointee.watchesResponse = client.pointee.watchesResponse
    x.pointee.caller = client.pointee.caller
    x.pointee.places = client.pointee.places
    x.pointee.meter = client.pointee.meter
    x.pointee.cacheOutcome = client.pointee.cacheOutcome
    swap(&x.pointee.added, &client.pointee.added)
    swap(&x.pointee.edits, &client.pointee.edits)
    swap(&x.pointee.holder, &client.pointee.holder)
    // The log shows the request as the client sent it. Behind the head of a response nothing is tried again.
    swap(&x.pointee.head, &client.pointee.head)
    swap(&x.pointee.methodCount, &client.pointee.methodCount)
    swap(&x.pointee.pathOffset, &client.pointee.pathOffset)
    swap(&x.pointee.pathCount, &client.pointee.pathCount)
    swap(&x.pointee.queryCount, &client.pointee.queryCount)
    swap(&x.pointee.authorityOffset, &client.pointee.authorityOffset)
    swap(&x.pointee.authorityCount, &client.pointee.authorityCount)
    switch x.pointee.downstreamID {
    case Worker.innerID: c.pointee.sink!._withUnsafeGuaranteedRef { $0.attached(to: Fetch(exchange: x, serial: x.pointee.serial)) }
    case 0: c.pointee.exchange = x
    case _: replaceHTTP2(client, by: x)
    }
    client.pointee.downstream = nil
    client.pointee.downstreamID = 0
    dissolve(client)
  }
}
