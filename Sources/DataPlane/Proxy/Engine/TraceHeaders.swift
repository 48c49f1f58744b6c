// Reads the trace and the request id that a request's headers name.
import Runtime

/// SAFETY: `request` describes the head at `p`, and a value is read only up to the length that was checked.
struct TraceHeaders {
  private let request: UnsafeMutablePointer<MessageHead>
  private let p: Bytes

  init(_ request: UnsafeMutablePointer<MessageHead>, _ p: Bytes) { (self.request, self.p) = (request, p) }

  /// Whether the client's `traceparent` is one (W3C trace context §3.2); its trace, span and decision are then the exchange's.
  func joinTraceparent(_ x: ExchangeRef) -> Bool {
    let k = request.pointee.index(of: FieldID.traceparent)
    guard k >= 0 else { return false }
    // Two of them are one list, and that is none.
    for other in (k &+ 1)..<request.pointee.count where request.pointee.fields[other].id == FieldID.traceparent { return false }
    let field = request.pointee.fields[k]
    let v = p + Int(field.value)
    let n = Int(field.valueCount)
    guard n >= 55, v[2] == 0x2d, v[35] == 0x2d, v[52] == 0x2d, !(v[0] == 0x66 && v[1] == 0x66), let a = hexValue(v + 3),
      let b = hexValue(v + 19), let parent = hexValue(v + 36), hexValue(v, 2) != nil, let flags = hexValue(v + 53, 2), a | b != 0,
      parent != 0,
      n == 55 || !(v[0] == 0x30 && v[1] == 0x30) && v[55] == 0x2d
    else { return false }
    x.pointee.trace = (a, b)
    x.pointee.parentSpan = parent
    x.pointee.isTraced = flags & 1 != 0
    return true
  }

  /// Has the request belong to the trace of `X-Amzn-Trace-Id` (AWS X-Ray developer guide, "Tracing header"), where there is one:
  /// `Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1`.
  /// - Returns: whether it also says if the request is traced.
  func joinAmazonTrace(_ x: ExchangeRef) -> Bool {
    let name = "x-amzn-trace-id" as StaticString
    let k = request.pointee.index(named: name.utf8Start, name.utf8CodeUnitCount, in: p)
    guard k >= 0 else { return false }
    let v = p + Int(request.pointee.fields[k].value)
    var (root, parent, sampled, start) = ((UInt64(0), UInt64(0)), UInt64(0), UInt8(0), 0)
    let n = Int(request.pointee.fields[k].valueCount)
    while start < n {
      var end = start
      while end < n && v[end] != 0x3b { end &+= 1 }
      while start < end && v[start] == 0x20 { start &+= 1 }
      let (part, count) = (v + start, end &- start)
      if count == 40, equalsIgnoringCase(part, 7, "root=1-"), part[15] == 0x2d, let time = hexValue(part + 7, 8),
        let high = hexValue(part + 16, 8), let low = hexValue(part + 24)
      {
        root = (time << 32 | high, low)
      } else if count == 23, equalsIgnoringCase(part, 7, "parent="), let span = hexValue(part + 7) {
        parent = span
      } else if count == 9, equalsIgnoringCase(part, 8, "sampled=") {
        sampled = part[8]
      }
      start = end &+ 1
    }
    if root.0 | root.1 == 0 { return false }
    (x.pointee.trace, x.pointee.parentSpan) = (root, parent)
    if sampled != 0x30 && sampled != 0x31 { return false }
    x.pointee.isTraced = sampled == 0x31
    return true
  }

  /// The request's id as the node has it at which its client came in; nil where there is none that could be one.
  @inline(never)
  func peerRequestID() -> (UInt64, UInt64)? {
    let k = request.pointee.index(of: FieldID.requestID)
    guard k >= 0, request.pointee.fields[k].valueCount == 32 else { return nil }
    let v = p + Int(request.pointee.fields[k].value)
    guard let a = hexValue(v), let b = hexValue(v + 16) else { return nil }
    return (a, b)
  }

  private func hexValue(_ p: Bytes, _ n: Int = 16) -> UInt64? {
    var value: UInt64 = 0
    for i in 0..<n {
      let c = p[i]
      if c &- 48 < 10 {
        value = value << 4 | UInt64(c &- 48)
      } else if c &- 97 < 6 {
        value = value << 4 | UInt64(c &- 87)
      } else {
        return nil
      }
    }
    return value
  }
}
