// The part that this hop takes in traces (W3C trace context): whose trace a request belongs to, whether it is traced here, and what the
// next hop is told. What becomes of a request that was traced is the observer's.
import Runtime

extension Worker {
  /// A valid `traceparent` passes through with the other fields, unless the request is traced here; without one a trace begins here, its
  /// id that of `X-Amzn-Trace-Id` or, while nobody traces it, the request's.
  @inline(__always)
  func putTrace(_ x: ExchangeRef, _ p: Bytes, _ out: Bytes, _ at: Int) -> Int {
    if x.pointee.isTraced { return putSpan(x, out, at) }
    // A trace that began here is said at each attempt.
    if x.pointee.hasTraceparent { return at }
    var o = put(out, at, "traceparent: 00-")
    o = putHex(out, o, x.pointee.trace.0)
    o = putHex(out, o, x.pointee.trace.1)
    o = put(out, o, "-")
    o = putHex(out, o, x.pointee.requestID.0 ^ x.pointee.requestID.1 | 1)
    // Whoever takes no part leaves the decision to trace to those behind.
    return put(out, o, forwarding.isTracing ? "-00\r\n" : "-01\r\n")
  }

  /// `traceparent` of a request that is traced here: what is behind belongs to the span of asking it.
  @inline(never)
  func putSpan(_ x: ExchangeRef, _ out: Bytes, _ at: Int) -> Int {
    var o = put(out, at, "traceparent: 00-")
    o = putHex(out, o, x.pointee.trace.0)
    o = putHex(out, o, x.pointee.trace.1)
    o = put(out, o, "-")
    o = putHex(out, o, x.backendSpan)
    return put(out, o, "-01\r\n")
  }

  /// A head that goes as it is, but for its `traceparent`.
  @inline(never)
  func putTracedHead(_ x: ExchangeRef, _ p: Bytes, _ out: Bytes) -> Int {
    let head = request
    var o = put(out, 0, p + head.pointee.start, head.pointee.lineEnd &- head.pointee.start)
    o = head.pointee.putFields(p, out, o, skipping: replacedTraceFields(x))
    return put(out, putTrace(x, p, out, o), "\r\n")
  }

  /// The client's fields that do not pass, as bits: `traceparent` where this hop has a span of its own; and one that is none, with the
  /// `tracestate` that belongs to no trace (W3C trace context §4.2, §4.3).
  @inline(__always)
  func replacedTraceFields(_ x: ExchangeRef) -> UInt32 {
    if !x.pointee.hasTraceparent { return FieldID.bit(FieldID.traceparent) | FieldID.bit(FieldID.tracestate) }
    return x.pointee.isTraced ? FieldID.bit(FieldID.traceparent) : 0
  }

  /// Has the request belong to its client's trace, where there is one, and decides whether it is traced.
  @inline(never)
  func joinTrace(_ x: ExchangeRef, _ p: Bytes) {
    x.pointee.hasTraceparent = TraceHeaders(request, p).joinTraceparent(x)
    guard forwarding.isTracing else {
      x.pointee.isTraced = false
      return
    }
    let isJoined = x.pointee.hasTraceparent || TraceHeaders(request, p).joinAmazonTrace(x)
    // What nodes tell each other is nobody's request, unless its client's trace comes with it.
    let isOfPeer = x.pointee.downstream!.pointee.isPeerLink
    if !isJoined { x.pointee.isTraced = !isOfPeer && (x.pointee.requestID.1 < forwarding.tracedBelow || forwarding.tracedBelow == .max) }
    // A trace that begins here begins with the time in seconds, as X-Amzn-Trace-Id has it, so that both name it alike.
    if x.pointee.isTraced && x.pointee.trace == x.pointee.requestID {
      x.pointee.trace.0 = SystemTime().wall().secondsSinceEpoch << 32 | x.pointee.trace.0 & 0xffff_ffff
    }
    // Neither it nor the backend's, which differs in the last bit, is ever 0.
    if x.pointee.isTraced { x.pointee.span = random.next() | 2 }
  }
}
