// Owns what a request that was traced becomes for a collector: the span of the request, and that of asking a backend, named as
// OpenTelemetry's semantic conventions for HTTP have it (version 1.23 and later). Queries are left out, as in the access log. Pure.
import Proxy
import Runtime

public enum SpanText {
  /// As OTLP numbers them.
  private enum Kind: Int { case server = 2, client }

  /// The spans of an exchange that has ended, a line each.
  /// - Parameters:
  ///   - route: the words for its route, such as `shop GET /pets/{id}`.
  ///   - end: when it ended.
  public static func lines(_ x: ExchangeRef, route: String, end: WallTime) -> [UInt8] {
    /// The moment of one of the exchange's marks.
    func wall(_ mark: UInt64) -> WallTime { WallTime(nanoseconds: end.nanoseconds &- (x.pointee.ended &- mark)) }
    let method = x.methodName.text
    let status = Int(x.pointee.status)
    let fault = x.pointee.fault.map { String(describing: $0.label) }
    // An API's name has no spaces, a path begins with a slash.
    let template = route.firstRange(of: " /").map { String(route[route.index(after: $0.lowerBound)...]) }
    let isBroken = status >= 500 || fault != nil && !x.isComplete
    let spanned = span(
      x, id: x.pointee.span, parent: x.pointee.parentSpan, template.map { "\(method) \($0)" } ?? method, .server,
      from: wall(x.pointee.started), to: end, isBroken: isBroken,
      [
        ("http.request.method", .string(method)), ("url.scheme", x.isSecure ? "https" : "http"), ("url.path", .string(x.path.text)),
        ("http.route", template.map { .string($0) }), ("http.response.status_code", status == 0 ? nil : JSONValue(status)),
        ("server.address", .string(x.authority.text)), ("client.address", .string(x.clientAddress.hostText)),
        ("network.protocol.version", .string(String(x.protocolName.dropFirst(5)))),
        ("error.type", isBroken ? .string(fault ?? String(status)) : nil), ("tidegate.route", route.isEmpty ? nil : .string(route)),
        ("tidegate.request_id", .string(x.requestIDText)),
        ("tidegate.cache", x.pointee.cacheOutcome == .none ? nil : x.pointee.cacheOutcome == .hit ? "hit" : "miss"),
      ])
    if x.pointee.asked == 0 { return spanned }
    // A response of its own: what the application has asked for may have been answered otherwise.
    let isOwn = x.pointee.firstByte != 0
    return spanned
      + span(
        x, id: x.backendSpan, parent: x.pointee.span, method, .client, from: wall(x.pointee.asked), to: end,
        isBroken: isBroken || isOwn && status >= 400,
        [
          ("http.request.method", .string(method)), ("server.address", x.upstreamAddress.map { .string($0.hostText) }),
          ("server.port", x.upstreamAddress.map { JSONValue($0.port) }), ("http.response.status_code", isOwn ? JSONValue(status) : nil),
          ("http.request.resend_count", x.pointee.attempts > 1 ? JSONValue(x.pointee.attempts - 1) : nil),
        ])
  }

  private static func span(
    _ x: ExchangeRef, id: UInt64, parent: UInt64, _ name: String, _ kind: Kind, from start: WallTime, to end: WallTime, isBroken: Bool,
    _ attributes: [(String, JSONValue?)]
  ) -> [UInt8] {
    var members = [
      JSONMember("traceId", .string(x.traceIDText)), JSONMember("spanId", .string(String(id, radix: 16, width: 16))),
      JSONMember("name", .string(name)),
      JSONMember("kind", JSONValue(kind.rawValue)), JSONMember("startTimeUnixNano", TelemetryText.time(start)),
      JSONMember("endTimeUnixNano", TelemetryText.time(end)), JSONMember("attributes", TelemetryText.attributes(attributes)),
    ]
    if parent != 0 { members.append(JSONMember("parentSpanId", .string(String(parent, radix: 16, width: 16)))) }
    if isBroken { members.append(JSONMember("status", ["code": 2])) }
    return JSONValue.object(members).serialized() + [UInt8(ascii: "\n")]
  }
}
