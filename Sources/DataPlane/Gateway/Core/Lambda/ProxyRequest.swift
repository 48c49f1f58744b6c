// The parts of a client's request that go into a proxy event, after AWS's header rules and the API's parameter mappings.
import APIModel
import Runtime

/// A request as a function behind a proxy integration sees it.
struct ProxyRequest {
  private(set) var headers: [MessageField] = []
  private(set) var query: [MessageField]
  /// The query string, still encoded.
  private(set) var rawQuery: ArraySlice<UInt8>
  /// The path that an `overwrite:path` mapping has set.
  private(set) var mappedPath: ArraySlice<UInt8>?
  /// Text, or Base64 if `isBase64Encoded`. Nil if the request has no body.
  private(set) var body: ArraySlice<UInt8>?
  private(set) var isBase64Encoded: Bool = false

  /// - Parameter changes: the result of an HTTP API's parameter mapping.
  init(_ request: Invocation, _ format: FunctionPlan.Format, changes: [MessageChange]) {
    query = request.query
    rawQuery = request.text.query
    headers = format == .rest ? request.fields : ProxyRequest.httpAPIHeaders(request, changes)
    if request.isDecoded { headers.removeAll { $0.isNamed("content-encoding") } }
    if request.fillsStageCache { headers.removeAll { StageCaching.isPerClient($0.name) } }
    for index in headers.indices {
      headers[index].name = ProxyRequest.spelling(of: headers[index].name, format, isRegional: request.stage.isRegional)
    }
    for change in changes {
      switch change {
      case .overwritePath(let path): mappedPath = path[...]
      case .appendQuery, .overwriteQuery, .removeQuery:
        query = changes.query(request.query)
        rawQuery = QueryText.write(query)[...]
      case .appendHeader, .overwriteHeader, .removeHeader, .overwriteStatus: break
      }
    }
    guard !request.body.isEmpty else { return }
    isBase64Encoded = format == .rest ? request.stage.binaryTypes.contains(request.contentType) : !ProxyRequest.hasTextBody(request)
    body = isBase64Encoded ? Base64Text.encode(request.body)[...] : request.body
  }

  /// An HTTP API always reports the body's length, and never the headers of the client's connection.
  private static func httpAPIHeaders(_ request: Invocation, _ changes: [MessageChange]) -> [MessageField] {
    var headers: [MessageField] = []
    headers.reserveCapacity(request.text.fields.count + 5)
    for field in request.text.fields
    where !FieldName.isOfConnection(field.name) && !field.isNamed("x-amzn-trace-id") && !field.isNamed("expect") {
      headers.append(field)
    }
    if !changes.isEmpty { headers = changes.headers(headers) }
    headers.append(MessageField(name: lengthName, value: Array(String(request.body.count).utf8)[...]))
    headers.append(MessageField(name: Invocation.traceField, value: request.identifiers.trace))
    request.addForwarded(to: &headers)
    return headers
  }

  private static let lengthName: ArraySlice<UInt8> = Array("content-length".utf8)[...]

  /// An HTTP API has no list of binary media types. It encodes every body that is not one of these types, forms included.
  private static func hasTextBody(_ request: Invocation) -> Bool {
    textTypes.contains(request.contentType) && UTF8Repair.isValid(request.body)
  }

  private static let textTypes: BinaryMediaTypes = BinaryMediaTypes([
    "text/*", "application/json", "application/javascript", "application/xml",
  ])

  /// A REST API keeps the client's spelling and an HTTP API uses lower case, except for the names in the tables below.
  private static func spelling(of name: ArraySlice<UInt8>, _ format: FunctionPlan.Format, isRegional: Bool) -> ArraySlice<UInt8> {
    if format == .rest { return (isRegional ? regionalSpellings : restSpellings)[name] ?? name }
    if format == .version1, let fixed = version1Spellings[name] { return fixed }
    return name.allSatisfy { ASCII.lowercased($0) == $0 } ? name : name.map(ASCII.lowercased)[...]
  }

  private static let regionalSpellings: ByteTable<ArraySlice<UInt8>> = spellings(["Authorization", "Host", "User-Agent"])

  /// CloudFront rewrites these for an edge-optimized API.
  private static let restSpellings: ByteTable<ArraySlice<UInt8>> = spellings([
    "Accept", "Accept-Charset", "Accept-Encoding", "Accept-Language", "Authorization", "Cookie", "Host", "Referer", "User-Agent", "Via",
  ])

  private static let version1Spellings: ByteTable<ArraySlice<UInt8>> = spellings([
    "Content-Length", "Content-Type", "Cookie", "Host", "User-Agent", "X-Amzn-Trace-Id", "X-Forwarded-For", "X-Forwarded-Port",
    "X-Forwarded-Proto",
  ])

  private static func spellings(_ names: [String]) -> ByteTable<ArraySlice<UInt8>> { ByteTable(names.map { ($0, Array($0.utf8)[...]) }) }
}
