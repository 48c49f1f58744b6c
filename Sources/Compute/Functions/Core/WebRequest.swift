// Turns an event into the HTTP request that the Lambda Web Adapter would send to the function's web server.
import Runtime

struct WebRequest {
  /// The kind of event, which determines the form of the result.
  enum Format { case version1, version2, other }

  /// Fields of one connection (RFC 9110 section 7.6.1), which are not passed on in either direction.
  static let connectionFields: Set<String> = [
    "connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade",
  ]
  /// Only the node sets these. Servers trust the contexts, so a client must not be able to send them.
  private static let ownFields: Set<String> = ["content-length", "expect", "x-amzn-request-context", "x-amzn-lambda-context"]
  private static let headBytesMax: Int = 128 << 10

  private(set) var format: Format = .other
  private(set) var head: [UInt8] = []
  private(set) var body: [UInt8] = []

  /// A readiness check.
  init(checking target: String, host: String) {
    writeRequestLine("GET", path: target.prefix { $0 != "?" }, query: String(target.drop { $0 != "?" }.dropFirst()))
    head += "host: \(host)\r\n\r\n".utf8
  }

  /// A batch of telemetry. `target` must consist of visible ASCII characters.
  init(_ method: String, _ target: String, host: String, json: [UInt8]) {
    head += "\(method) \(target) HTTP/1.1\r\nhost: \(host)\r\ncontent-type: application/json\r\ncontent-length: \(json.count)\r\n\r\n".utf8
    body = json
  }

  /// Nil if the event describes no valid request.
  init?(event payload: [UInt8], lambdaContext: JSONValue, host: String, settings: WebSettings) {
    // Other events are passed on as they are, so there is no need to parse one with many values.
    let event: JSONValue = (try? JSONValue.parse(payload, limits: JSONLimits(valuesMax: 50_000))) ?? .null
    let context: JSONValue = event["requestContext"] ?? .null
    var fields: [(name: String, value: String)] = [("content-type", "application/json")]
    if let method = (event["httpMethod"] ?? context["http"]?["method"])?.stringValue, event["methodArn"] == nil, event["routeArn"] == nil {
      format = event["httpMethod"] == nil ? .version2 : .version1
      guard readTarget(event, method: method, settings) else { return nil }
      fields = WebRequest.fields(of: event, settings)
      let text: String = event["body"]?.stringValue ?? ""
      guard let bytes = event["isBase64Encoded"]?.boolValue == true ? Base64Text.decode(text) : Array(text.utf8) else { return nil }
      body = bytes
    } else {
      writeRequestLine("POST", path: settings.eventPath[...], query: "")
      body = payload
    }
    if !fields.contains(where: { $0.name == "host" }) { fields.append(("host", host)) }
    if !body.isEmpty || !head.starts(with: "GET ".utf8) { fields.append(("content-length", String(body.count))) }
    fields += [("x-amzn-request-context", WebRequest.ascii(context)), ("x-amzn-lambda-context", WebRequest.ascii(lambdaContext))]
    for (name, value) in fields {
      guard WebRequest.isToken(name), value.utf8.allSatisfy({ $0 >= 0x20 || $0 == 0x09 }) else { return nil }
      head += "\(name): \(value)\r\n".utf8
    }
    head += "\r\n".utf8
    guard head.count <= WebRequest.headBytesMax else { return nil }
  }

  private mutating func readTarget(_ event: JSONValue, method: String, _ settings: WebSettings) -> Bool {
    var path: Substring = (event[format == .version2 ? "rawPath" : "path"]?.stringValue ?? "/")[...]
    if path.hasPrefix(settings.basePath) {
      let rest: Substring = path.dropFirst(settings.basePath.count)
      if rest.isEmpty || rest.hasPrefix("/") || settings.basePath.hasSuffix("/") { path = rest }
    }
    // A server that resolves `..` would serve a path that the route and its authorizer do not cover.
    let hasDots: Bool = Array(path.utf8).withUnsafeBufferPointer { PercentEncoding.hasDotSegment($0) }
    guard WebRequest.isToken(method), method != "CONNECT", !hasDots else { return false }
    let query: String =
      event["rawQueryString"]?.stringValue
      ?? WebRequest.pairs(event["multiValueQueryStringParameters"], or: event["queryStringParameters"])
      .map { "\(PercentEncoding.encoded($0.name.utf8))=\(PercentEncoding.encoded($0.value.utf8))" }.joined(separator: "&")
    writeRequestLine(method, path: path, query: query)
    return true
  }

  private mutating func writeRequestLine(_ method: String, path: Substring, query: String) {
    head += (method + (path.utf8.first == UInt8(ascii: "/") ? " " : " /")).utf8
    for byte in path.utf8 {
      // Format 2.0 has the path decoded, and the server must not decode it twice.
      let isLiteral: Bool = format == .version2 && #"%\"<>^`{|}"#.utf8.contains(byte)
      PercentEncoding.append(byte, to: &head, isSafe: !isLiteral && PercentEncoding.isSafe(byte, isInPath: true))
    }
    if !query.isEmpty { head.append(UInt8(ascii: "?")) }
    for byte in query.utf8 { PercentEncoding.append(byte, to: &head, isSafe: PercentEncoding.isSafe(byte, isInPath: false)) }
    head += " HTTP/1.1\r\n".utf8
  }

  private static func fields(of event: JSONValue, _ settings: WebSettings) -> [(name: String, value: String)] {
    var fields: [(name: String, value: String)] = pairs(event["multiValueHeaders"], or: event["headers"]).map {
      ($0.name.lowercased(), $0.value)
    }
    // WSGI and CGI servers do not distinguish underscores from hyphens.
    fields.removeAll { field in connectionFields.contains(field.name) || ownFields.contains(String(field.name.map { $0 == "_" ? "-" : $0 }))
    }
    let cookies: [String] = event["cookies"]?.arrayValue?.compactMap(\.stringValue) ?? []
    if !cookies.isEmpty { fields.append(("cookie", cookies.joined(separator: "; "))) }
    if let source = fields.first(where: { $0.name == settings.authorizationSource }) {
      fields.removeAll { $0.name == source.name || $0.name == "authorization" }
      fields.append(("authorization", source.value))
    }
    return fields
  }

  private static func pairs(_ lists: JSONValue?, or single: JSONValue?) -> [(name: String, value: String)] {
    let members: [JSONMember] = (lists?.objectValue?.isEmpty == false ? lists : single)?.objectValue ?? []
    return members.flatMap { member in
      (member.value.arrayValue ?? [member.value]).compactMap(\.stringValue).map { (name: member.name, value: $0) }
    }
  }

  /// The engine's parser checks the rest of the grammar.
  private static func isToken(_ text: String) -> Bool { !text.isEmpty && text.utf8.allSatisfy { $0 > 0x20 && $0 != UInt8(ascii: ":") } }

  /// JSON with escapes for all but ASCII, because servers read header fields as Latin-1.
  private static func ascii(_ value: JSONValue) -> String {
    let text: String = value.text()
    if text.utf8.allSatisfy({ $0 < 0x7f }) { return text }
    return text.utf16.map { (unit: UInt16) -> String in
      unit < 0x7f ? String(UnicodeScalar(UInt8(unit))) : "\\u\(String(Int(unit) + 0x10000, radix: 16).dropFirst())"
    }.joined()
  }
}
