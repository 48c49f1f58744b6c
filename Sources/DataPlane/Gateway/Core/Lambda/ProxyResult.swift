// Reads what a function returns to a proxy integration (API Gateway developer guide, "Output format of a Lambda function for proxy
// integration" and "Lambda function response format"; details follow responses recorded from AWS).
import Runtime
import VTL

/// Why a function's result is not a valid proxy response. The reason is for logs, not for clients.
struct MalformedResult: Error, Equatable {
  let reason: String

  init(_ reason: String) { self.reason = reason }
}

/// The HTTP response that a function describes. Header names are tokens and values hold no control characters.
struct ProxyResult: Equatable {
  /// Leaves space for the gateway's own headers within the engine's limits.
  static let headersMax: Int = 200
  static let headerBytesMax: Int = 32 << 10
  static let jsonLimits: JSONDocumentLimits = JSONDocumentLimits(depthMax: JSONLimits.depthCeiling, nodesMax: 8 << 20)

  private(set) var status: Int = 200
  private(set) var headers: [MessageField] = []
  private(set) var body: ArraySlice<UInt8> = []
  private(set) var isBase64Encoded: Bool = false

  /// The members of a result that have a meaning. A member that is `null` counts as absent.
  private struct Members {
    var statusCode: JSONView?
    var headers: JSONView?
    var multiValueHeaders: JSONView?
    var cookies: JSONView?
    var body: JSONView?
    var isBase64Encoded: JSONView?
    var hasErrorMessage: Bool = false
    /// The name of the first member that a REST API does not know.
    var unknown: JSONView?

    init(_ object: JSONView) {
      object.forEachMember { name, value in
        let value: JSONView? = value.type == .null ? nil : value
        if name.equals("statusCode") { return statusCode = value }
        if name.equals("body") { return body = value }
        if name.equals("headers") { return headers = value }
        if name.equals("multiValueHeaders") { return multiValueHeaders = value }
        if name.equals("isBase64Encoded") { return isBase64Encoded = value }
        if name.equals("cookies") { cookies = value }
        if name.equals("errorMessage") { hasErrorMessage = true }
        if unknown == nil { unknown = name }
      }
    }
  }

  /// - Parameter isPrelude: the payload is the metadata at the start of a stream. It may have cookies and needs no status.
  /// - Parameter isURL: the result is for a function URL, which accepts any payload and any `body`.
  init(_ payload: ArraySlice<UInt8>, _ format: FunctionPlan.Format, isPrelude: Bool = false, isURL: Bool = false) throws(MalformedResult) {
    let document: JSONDocument
    do throws(JSONDocumentError) { document = try JSONDocument(strict: Array(payload), limits: ProxyResult.jsonLimits) } catch {
      guard isURL else { throw MalformedResult("the result is not JSON (\(error))") }
      try readStream(payload)
      return
    }
    let failure = document.withView { root -> MalformedResult? in
      do throws(MalformedResult) { try read(root, payload, format, isPrelude: isPrelude, isURL: isURL) } catch { return error }
      return nil
    }
    if let failure { throw failure }
  }

  /// The whole output of a function that streams.
  private mutating func readStream(_ payload: ArraySlice<UInt8>) throws(MalformedResult) {
    var prelude: StreamPrelude = StreamPrelude()
    guard payload.first == UInt8(ascii: "{"), case .complete(let metadata, let rest) = prelude.add(Array(payload)) else {
      (headers, body) = ([MessageField("Content-Type", "application/octet-stream")], payload)
      return
    }
    self = try ProxyResult(metadata, .version2, isPrelude: true)
    body = rest
  }

  private mutating func read(
    _ root: JSONView, _ payload: ArraySlice<UInt8>, _ format: FunctionPlan.Format, isPrelude: Bool, isURL: Bool
  ) throws(MalformedResult) {
    let members = root.type == .object ? Members(root) : nil
    if format == .version2 && !isPrelude && members?.statusCode == nil {
      if members?.hasErrorMessage ?? false, !isURL { throw MalformedResult("the result has an errorMessage and no statusCode") }
      headers = [MessageField(name: Invocation.typeField, value: TemplateTable.defaultType)]
      body = root.type == .string ? root.unescaped : isURL ? FunctionURLResponses.compact(payload) ?? payload : payload
      return
    }
    guard let members else { throw MalformedResult("the result is not a JSON object") }
    if format == .rest && !isPrelude, let name = members.unknown {
      throw MalformedResult("the result has the unknown member \"\(Shown.text(name.text))\"")
    }
    if format == .version1 && !isPrelude && members.statusCode == nil { throw MalformedResult("the result has no statusCode") }
    if let code = members.statusCode {
      guard let number = code.scalar.flatMap(ASCII.integer), (200...599).contains(number) else {
        throw MalformedResult("statusCode is not an integer from 200 to 599")
      }
      status = number
    }
    try readHeaders(members, format, isPrelude: isPrelude)
    if isPrelude { return }
    if let value = members.body {
      guard let text = value.scalar ?? (isURL ? FunctionURLResponses.compact(payload, member: "body") : nil) else {
        throw MalformedResult("body is not a string")
      }
      body = text
    }
    if let flag = members.isBase64Encoded {
      isBase64Encoded = flag.isTrue || flag.type == .string && flag.equals("true")
      guard isBase64Encoded || flag.type == .bool || flag.type == .string && flag.equals("false") else {
        throw MalformedResult("isBase64Encoded is not a boolean")
      }
    }
  }

  private mutating func readHeaders(_ members: Members, _ format: FunctionPlan.Format, isPrelude: Bool) throws(MalformedResult) {
    var (single, multiple) = (HeaderList(), HeaderList())
    if let map = members.headers { try single.add(map, named: "headers", hasLists: false) }
    if format != .version2 || isPrelude, let map = members.multiValueHeaders {
      try multiple.add(map, named: "multiValueHeaders", hasLists: true)
    }
    if format == .version2 || isPrelude, let list = members.cookies { try multiple.add(Array("Set-Cookie".utf8)[...], list: list) }
    headers = single.fields
    if multiple.fields.isEmpty { return }
    // A header with the same name and value in both maps is sent once.
    headers.removeAll { field in multiple.fields.contains { $0.isNamed(field.name) && $0.value == field.value } }
    headers = format == .rest ? multiple.fields + headers : headers + multiple.fields
    try HeaderList.check(count: headers.count, bytes: single.bytes + multiple.bytes)
  }
}

/// Collects validated headers within the limits.
private struct HeaderList {
  private(set) var fields: [MessageField] = []
  private(set) var bytes: Int = 0

  static func check(count: Int, bytes: Int) throws(MalformedResult) {
    if count <= ProxyResult.headersMax && bytes <= ProxyResult.headerBytesMax { return }
    throw MalformedResult("the result has more than \(ProxyResult.headersMax) headers or \(ProxyResult.headerBytesMax) bytes of them")
  }

  mutating func add(_ map: JSONView, named member: String, hasLists: Bool) throws(MalformedResult) {
    guard map.type == .object else { throw MalformedResult("\(member) is not an object") }
    try map.forEachMember { name, value throws(MalformedResult) in
      if hasLists { try add(name.unescaped, list: value) } else { try add(name.unescaped, value) }
    }
  }

  mutating func add(_ name: ArraySlice<UInt8>, list: JSONView) throws(MalformedResult) {
    if list.type == .null { return }
    guard list.type == .array else { throw MalformedResult("the values of the header \(HeaderList.shown(name)) are not an array") }
    var element = list.first
    for remaining in (0..<list.count).reversed() {
      guard let value = element else { break }
      try add(name, value)
      element = remaining > 0 ? value.next : nil
    }
  }

  private mutating func add(_ name: ArraySlice<UInt8>, _ value: JSONView) throws(MalformedResult) {
    if value.type == .null { return }
    guard FieldName.isToken(name) else { throw MalformedResult("\(HeaderList.shown(name)) is not a valid header name") }
    guard let text = value.scalar else { throw MalformedResult("the value of the header \(HeaderList.shown(name)) is not a string") }
    bytes += name.count + text.count
    try HeaderList.check(count: fields.count + 1, bytes: bytes)
    fields.append(MessageField(name: name, value: FieldText.isSafe(text) ? text : FieldText.safe(text)[...]))
  }

  private static func shown(_ name: ArraySlice<UInt8>) -> String { "\"\(Shown.text(String(decoding: name.prefix(100), as: UTF8.self)))\"" }
}

extension JSONView {
  fileprivate func forEachMember<Failure: Error>(_ body: (_ name: JSONView, _ value: JSONView) throws(Failure) -> Void) throws(Failure) {
    guard var name = first else { return }
    for remaining in (0..<count).reversed() {
      let value = name.next
      try body(name, value)
      if remaining > 0 { name = value.next }
    }
  }

  /// The bytes of a string or a name.
  fileprivate var unescaped: ArraySlice<UInt8> { hasEscapes ? Array(text.utf8)[...] : Array(raw)[...] }

  /// A string, number or boolean as text. AWS accepts all three where it expects a string.
  fileprivate var scalar: ArraySlice<UInt8>? {
    switch type {
    case .string: unescaped
    case .number: Array(raw)[...]
    case .bool: Array((isTrue ? "true" : "false").utf8)[...]
    case .null, .array, .object: nil
    }
  }

  // SAFETY: a static string has `utf8CodeUnitCount` bytes at `utf8Start` for the life of the process.
  fileprivate func equals(_ word: StaticString) -> Bool {
    if hasEscapes { return ASCII.equals(unescaped, word) }
    return raw.elementsEqual(UnsafeBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount))
  }
}
