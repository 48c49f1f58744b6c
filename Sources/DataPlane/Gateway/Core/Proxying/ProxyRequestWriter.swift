// Writes the head of a proxy integration's request straight from the client's, without a request context.
import Proxy
import Runtime

/// The usual case of `Invocation.mapRequest`, compiled so that it allocates nothing. Both give the backend the same request.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards.
final class ProxyRequestWriter: @unchecked Sendable {
  private enum Action: UInt8 {
    case drop
    case forwardedFor, trace, accept, userAgent
    /// Passes only with a body.
    case contentEncoding
    /// The request needs its context.
    case unusual
  }

  /// What the client has sent of the headers that the gateway completes.
  private struct Seen {
    var forwardedFor: ByteView?
    var trace: ByteView?
    var hasAccept: Bool
    var hasUserAgent: Bool
    var isUnusual: Bool = false
  }

  private let isREST: Bool
  private let target: ProxyTarget
  private let actions: HeaderActions<Action>
  /// From the end of the target to the end of the `Host` line.
  private let hostLine: FixedText
  private let mappedLines: FixedText
  private let userAgentLine: FixedText
  private let apiLine: FixedText
  private let mapsAccept: Bool
  private let mapsUserAgent: Bool

  /// Nil if the operation's mappings depend on the request, or touch a header that has rules of its own.
  init?(_ operation: OperationPlan, in stage: StagePlan) {
    guard let integration = operation.integration else { return nil }
    isREST = stage.kind == .rest
    let own = isREST ? ProxyRequestWriter.restActions : ProxyRequestWriter.httpActions
    guard let target = ProxyTarget(operation, in: stage), let authority = integration.target?.authority,
      let changes = isREST ? FixedHeaderChanges(integration.parameters, in: stage) : FixedHeaderChanges(integration.changes, in: stage),
      !changes.names.contains(where: { name in
        own.contains { $0.action != .accept && $0.action != .userAgent && ASCII.equalsIgnoringCase($0.name, name) }
      })
    else { return nil }
    self.target = target
    actions = HeaderActions(own + (changes.removed + (operation.verifiesSignature ? Invocation.signatureFields : [])).map { ($0, .drop) })
    hostLine = FixedText(Array(" HTTP/1.1\r\nHost: ".utf8) + authority + [13, 10])
    mappedLines = FixedText(lines: changes.added)
    userAgentLine = FixedText(lines: [MessageField(name: ProxyRequestWriter.bytes("User-Agent"), value: stage.gateway.agent)])
    apiLine = FixedText(lines: [MessageField("X-Amzn-Apigateway-Api-Id", stage.identity.apiID)])
    mapsAccept = changes.added.value("Accept") != nil
    mapsUserAgent = changes.added.value("User-Agent") != nil
    let sample = [hostLine, mappedLines, userAgentLine, apiLine].flatMap(\.view.bytes)
    guard changes.added.count <= MessageEditor.linesMax - 16, MessageHead.isValidRequest(Array("GET /".utf8) + sample + [13, 10]) else {
      return nil
    }
  }

  private static func bytes(_ text: String) -> ArraySlice<UInt8> { Array(text.utf8)[...] }

  private static let commonActions: [(name: ArraySlice<UInt8>, action: Action)] = [
    (bytes("Host"), .drop), (bytes("X-Forwarded-Port"), .drop), (bytes("X-Forwarded-Proto"), .drop),
    (bytes("X-Forwarded-For"), .forwardedFor), (Invocation.traceField, .trace),
  ]

  private static let restActions: [(name: ArraySlice<UInt8>, action: Action)] =
    IntegrationHeaders.names(withAnyOf: [.droppedAtIngress, .notPassedOn, .droppedToBackend, .droppedToHTTP, .refusedTarget])
    .map { ($0, .drop) } + commonActions + [
      (bytes("Accept"), .accept), (bytes("User-Agent"), .userAgent), (ContentCoding.encodingField, .contentEncoding),
      (bytes("X-Amzn-RequestId"), .unusual),
    ]

  private static let httpActions: [(name: ArraySlice<UInt8>, action: Action)] =
    (FieldName.connectionNames + ["Expect"]).map { (bytes($0), .drop) } + commonActions

  /// Room for the head that is made of a client's head of this size, unless its query or its list of proxies grows a lot.
  func bytesMax(forHeadOf clientBytes: Int) -> Int {
    2 &* clientBytes &+ target.fixedBytes &+ hostLine.view.count &+ mappedLines.view.count &+ 640
  }

  /// - Parameter invocation: the request's context, if it has one. Its trace id is used then.
  /// - Returns: false if this request needs `Invocation.mapRequest`.
  @inline(__always)
  func write(_ request: RequestView, _ prefix: PathPrefix, invocation: Invocation?, to head: inout HeadBuilder) -> Bool {
    let exchange = request.exchange
    guard !request.namesFields, !exchange.pointee.isTraced else { return false }
    head.append(request.method)
    head.append(" ")
    guard target.write(method: request.method, path: request.path, prefix, query: request.query, to: &head) else { return false }
    head.append(hostLine.view)
    let seen = copyHeaders(of: request, to: &head)
    if seen.isUnusual { return false }
    head.append(mappedLines.view)
    if isREST {
      if !seen.hasAccept { head.append("Accept: application/json\r\n") }
      if !seen.hasUserAgent { head.append(userAgentLine.view) }
      head.append(apiLine.view)
    }
    head.append("X-Amzn-Trace-Id: ")
    if let invocation { head.append(invocation.identifiers.trace) } else { writeTrace(seen.trace, request, to: &head) }
    if isREST { writeForwardedFor(seen.forwardedFor, request, to: &head) } else { writeForwarded(seen.forwardedFor, request, to: &head) }
    if request.contentLength > 0 || request.knownMethod != .get && request.knownMethod != .head {
      head.append("Content-Length: ")
      head.append(decimal: max(request.contentLength, 0))
      head.append("\r\n")
    }
    return true
  }

  @inline(__always)
  private func copyHeaders(of request: RequestView, to head: inout HeadBuilder) -> Seen {
    var seen = Seen(hasAccept: mapsAccept, hasUserAgent: mapsUserAgent)
    request.forEachField { name, value in
      switch actions[name] {
      case nil: break
      case .accept: seen.hasAccept = true
      case .userAgent: seen.hasUserAgent = true
      case .contentEncoding: if request.contentLength <= 0 { return }
      case .drop: return
      case .trace: return seen.trace = value
      case .unusual: return seen.isUnusual = true
      case .forwardedFor:
        if seen.forwardedFor != nil { seen.isUnusual = true }
        return seen.forwardedFor = value
      }
      head.append(name: name, value: value)
    }
    return seen
  }

  /// The client's trace id if it has a root, else a new one.
  // SAFETY: a trace id has exactly the bytes that are claimed for it.
  @inline(__always)
  private func writeTrace(_ sent: ByteView?, _ request: RequestView, to head: inout HeadBuilder) {
    if let sent, ProxyRequestWriter.hasRoot(sent) { return head.append(sent) }
    let exchange = request.exchange
    head.append(bytesMax: RequestOrigin.traceIDBytes) { out in
      let text = UnsafeMutableBufferPointer(start: out, count: RequestOrigin.traceIDBytes)
      RequestOrigin.putTraceID(exchange.traceID, of: exchange.pointee.requestID, at: request.wallTime, text)
      return text.count
    }
  }

  private static func hasRoot(_ trace: ByteView) -> Bool {
    (0..<trace.count).contains { start in
      (start == 0 || trace.start[start &- 1] == UInt8(ascii: ";")) && trace.bytes[start...].starts(with: "Root=".utf8)
    }
  }

  @inline(__always)
  private func writeForwardedFor(_ earlier: ByteView?, _ request: RequestView, to head: inout HeadBuilder) {
    head.append("\r\nX-Forwarded-For: ")
    if let earlier {
      head.append(earlier)
      head.append(", ")
    }
    head.append(bytesMax: SocketAddress.textBytesMax) { request.exchange.clientAddress.writeHost(to: $0) }
    head.append("\r\nX-Forwarded-Port: ")
    head.append(decimal: Int(request.listenerPort))
    head.append(request.isSecure ? "\r\nX-Forwarded-Proto: https\r\n" : "\r\nX-Forwarded-Proto: http\r\n")
  }

  /// RFC 7239, with the addresses of the client's `X-Forwarded-For` first.
  // SAFETY: every index is below the count of `earlier`, and the address is read only from the room that it was written to.
  @inline(__always)
  private func writeForwarded(_ earlier: ByteView?, _ request: RequestView, to head: inout HeadBuilder) {
    head.append("\r\nForwarded: ")
    var start = 0
    while let earlier, start < earlier.count {
      let end = earlier.bytes[start...].firstIndex(of: UInt8(ascii: ",")) ?? earlier.count
      defer { start = end &+ 1 }
      if end == start { continue }
      var (first, last) = (start, end)
      while first < last && ASCII.isBlank(earlier.start[first]) { first &+= 1 }
      while last > first && ASCII.isBlank(earlier.start[last &- 1]) { last &-= 1 }
      let address = ByteView(earlier.start + first, last &- first)
      ProxyRequestWriter.writeElement(Invocation.looksLikeAddress(address.bytes) ? address : ByteView("unknown"), to: &head)
      head.append(", ")
    }
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: SocketAddress.textBytesMax) { room in
      let text = room.baseAddress!
      ProxyRequestWriter.writeElement(ByteView(text, request.exchange.clientAddress.writeHost(to: text)), to: &head)
    }
    head.append(";host=\"")
    head.append(request.authority)
    head.append(request.isSecure ? "\";proto=https\r\n" : "\";proto=http\r\n")
  }

  private static func writeElement(_ address: ByteView, to head: inout HeadBuilder) {
    let isIPv6 = address.bytes.contains(UInt8(ascii: ":"))
    head.append(isIPv6 ? "for=\"[" : "for=")
    head.append(address)
    if isIPv6 { head.append("]\"") }
  }
}
