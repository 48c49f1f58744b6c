// Extracts the values of a program's sources from one request, on first use.
import APIModel
import Proxy
import Runtime

struct RequestParts {
  struct Extract {
    var range: Range<Int> = 0..<0
    var traits: UInt64 = 0
    /// The statement's result if a fallback or the oversize handling decides it.
    var forced: Bool?
    fileprivate var generation: UInt64 = 0
  }

  private typealias Pair = (name: ByteView, value: ByteView)
  private static let pairsMax: Int = 200
  private static let pairBytesMax: Int = 8192

  private(set) var request: WAFRequest =
    WAFRequest(head: .empty, method: .empty, path: .empty, query: .empty, host: .empty, client: SocketAddress(ipv4: 0, port: 0))
  private(set) var list: ValueList = ValueList()
  /// Whether a source has asked for a body that has not arrived.
  private(set) var needsBody: Bool = false
  private(set) var oversize: (body: Bool, headers: Bool, cookies: Bool) = (false, false, false)
  private var sources: UnsafeBufferPointer<ValueSource> = UnsafeBufferPointer(start: nil, count: 0)
  private var bodyBytesMax: Int = 0
  private var extracts: [Extract] = []
  private var generation: UInt64 = 0
  private var headers: [Pair] = []
  private var cookies: [Pair] = []
  private var json: JSONElements = JSONElements()

  mutating func begin(_ request: WAFRequest, sources: UnsafeBufferPointer<ValueSource>, bodyBytesMax: Int) {
    (self.request, self.sources, self.bodyBytesMax, needsBody, oversize) = (request, sources, bodyBytesMax, false, (false, false, false))
    generation += 1
    while extracts.count < sources.count { extracts.append(Extract()) }
    list.reset()
    headers.removeAll(keepingCapacity: true)
    for line in (request.head.cut(at: "\n").after ?? .empty).parts("\n") {
      guard case (let name, let value?) = line.cut(at: ":") else { continue }
      // An absolute request target overrides `Host` (RFC 9112 §3.2.2).
      headers.append((name, name.equals(ignoringCase: "host") ? request.host : value.trimmed))
    }
  }

  @inline(__always)
  mutating func extract(_ source: Int) -> Extract {
    if extracts[source].generation != generation { compute(source) }
    return extracts[source]
  }

  /// Whether it is certain that no value of the source has one of the traits and the length.
  @inline(__always)
  mutating func rulesOut(_ source: Int, traits: UInt64, bytesMin: Int) -> Bool {
    let extract: Extract = extract(source)
    if needsBody || extract.forced != nil { return false }
    return traits != 0 ? extract.traits & traits == 0 : extract.range.allSatisfy { list.values[$0].text.count < bytesMin }
  }

  @inline(never)
  private mutating func compute(_ index: Int) {
    var (first, forced): (Int, Bool?) = (list.values.count, nil)
    func input(_ source: Int) -> Range<Int> {
      let parent: Extract = extract(source)
      (first, forced) = (list.values.count, parent.forced)
      return forced == nil ? parent.range : 0..<0
    }
    list.traits = 0
    switch sources[index] {
    case .method: list.add(request.method)
    case .path: list.add(request.path)
    case .query: list.add(request.query)
    case .fragment(let fallback):
      if let text = request.path.cut(at: "#").after ?? request.query.cut(at: "#").after { list.add(text) } else { forced = fallback }
    case .header(let name): for at in headers.indices where headers[at].name.isNamed(name) { list.add(headers[at].value) }
    case .headers(let filter, let scope, let handling):
      if add(headers, filter, scope, ignoresCase: true) { (oversize.headers, forced) = (true, handling.result) }
    case .cookies(let filter, let scope, let handling):
      splitCookies()
      if add(cookies, filter, scope, ignoresCase: false) { (oversize.cookies, forced) = (true, handling.result) }
    case .headerOrder(let handling): if addHeaderOrder() { (oversize.headers, forced) = (true, handling.result) }
    case .body(let handling):
      let body: ByteView = inspectedBody()
      list.add(body)
      if oversize.body { forced = handling.result }
    case .json(let source, let pointers, let scope, let invalid):
      for at in input(source) where list.values[at].text.count > 0 {
        let (body, arena): (ByteView, TextArena) = (list.values[at].text, list.arena)
        var reader: JSONElements = exchange(&json, with: JSONElements())
        let ending: JSONElements.Ending = reader.read(body, pointers: pointers, scope: scope, arena) { list.add($0) }
        json = reader
        guard let invalid, ending == .invalid || ending == .cutOff && !oversize.body else { continue }
        (first, forced) = (list.values.count, invalid == .evaluateAsString ? nil : invalid == .match)
        list.add(body)
      }
    case .fingerprint(let isJA4, let fallback):
      if let found = request.hello.flatMap(ClientHello.fingerprints) {
        list.add(list.arena.copy(isJA4 ? found.ja4 : found.ja3))
      } else {
        forced = fallback
      }
    case .arguments(let source, let name): for at in input(source) { add(argumentsOf: list.values[at].text, named: name) }
    case .transformed(let source, let step): for at in input(source) { list.add(step.apply(to: list.values[at].text, in: list.arena)) }
    case .preParsed(let source, let step): for at in input(source) { list.add(step.apply(to: list.values[at].text, in: list.arena)) }
    case .pieces(let source): for at in input(source) { list.add(piecesOf: list.values[at].text) }
    case .decoded(let part, let wanted):
      list.wanted = wanted
      add(decoded: part)
    }
    extracts[index] = Extract(range: first..<list.values.count, traits: list.traits, forced: forced, generation: generation)
  }

  private mutating func inspectedBody() -> ByteView {
    let body: ByteView = request.body ?? .empty
    (needsBody, oversize.body) = (request.body == nil, body.count > bodyBytesMax)
    return body.upTo(bodyBytesMax)
  }

  private mutating func add(decoded part: DecodedPart) {
    switch part {
    case .path:
      list.add(urlEncoded: request.path)
      if list.traits != 0 { for segment in request.path.parts("/") { list.add(urlEncoded: segment) } }
    case .query: list.add(pairs: request.query, separator: "&")
    case .cookies: for header in headers where header.name.equals(ignoringCase: "cookie") { list.add(pairs: header.value, separator: ";") }
    // A header's name is a token, which cannot hold what the rules look for.
    case .headers: for header in headers { list.add(decoding: header.value) }
    case .body:
      let body: ByteView = inspectedBody()
      guard body.count > 0 else { return }
      // Backends differ in which of several types they use.
      let first: Int? = headers.firstIndex { $0.name.equals(ignoringCase: "content-type") }
      list.add(body: body, type: first.map { headers[$0].value } ?? .empty)
      if let last = headers.lastIndex(where: { $0.name.equals(ignoringCase: "content-type") }), last != first {
        list.add(body: body, type: headers[last].value)
      }
    }
  }

  private mutating func add(argumentsOf query: ByteView, named wanted: ByteView?) {
    for argument in query.parts("&") {
      let (name, value) = argument.cut(at: "=")
      if let wanted, !name.isNamed(wanted), !WAFTransformation.urlDecode.apply(to: name, in: list.arena).isNamed(wanted) { continue }
      list.add(value ?? .empty)
    }
  }

  private mutating func splitCookies() {
    cookies.removeAll(keepingCapacity: true)
    for header in headers where header.name.equals(ignoringCase: "cookie") {
      for cookie in header.value.parts(";") {
        let (name, value) = cookie.cut(at: "=")
        cookies.append((name.trimmed, value?.trimmed ?? .empty))
      }
    }
  }

  /// - Returns: whether the selected pairs are oversize.
  private mutating func add(_ pairs: [Pair], _ filter: ValueSource.NameFilter, _ scope: WAFField.Scope, ignoresCase: Bool) -> Bool {
    var (count, bytes): (Int, Int) = (0, 0)
    for (name, value) in pairs {
      if filter.names.contains(where: { ignoresCase ? name.isNamed($0) : name.isEqual(to: $0) }) == filter.excludes { continue }
      (count, bytes) = (count + 1, bytes + name.count + value.count)
      if scope != .key { list.add(value) }
      if scope != .value { list.add(name) }
      if scope != .value && ignoresCase { list.add(WAFTransformation.lowercase.apply(to: name, in: list.arena)) }
    }
    return count > RequestParts.pairsMax || bytes > RequestParts.pairBytesMax
  }

  /// - Returns: whether the headers are oversize.
  private mutating func addHeaderOrder() -> Bool {
    let order: ByteView = list.arena.text(bytesMax: request.head.count) { out in
      for header in headers {
        if out.count > 0 { out.put(UInt8(ascii: ":")) }
        for byte in header.name.buffer { out.put(ASCII.lowercased(byte)) }
      }
    }
    list.add(order)
    return headers.count > RequestParts.pairsMax || headers.reduce(0) { $0 + $1.name.count + $1.value.count } > RequestParts.pairBytesMax
  }
}

extension WAFField.Oversize {
  fileprivate var result: Bool? { self == .inspect ? nil : self == .match }
}

extension WAFPreParseTransformation {
  fileprivate func apply(to query: ByteView, in arena: TextArena) -> ByteView {
    switch self {
    case .urlDecode: return WAFTransformation.urlDecode.apply(to: query, in: arena)
    case .urlDecodeUni: return WAFTransformation.urlDecodeUni.apply(to: query, in: arena)
    case .replaceSemicolonsWithAmpersands: return arena.copy(query.buffer.lazy.map { $0 == ";" ? UInt8(ascii: "&") : $0 })
    case .combineDuplicateQueryArgsByComma:
      var (arguments, indexes): ([[UInt8]], [[UInt8]: Int]) = ([], [:])
      for argument in query.parts("&") {
        let (name, value) = argument.cut(at: "=")
        let key: [UInt8] = name.buffer.map(ASCII.lowercased)
        let index: Int = indexes[key] ?? arguments.count
        if index == arguments.count { arguments.append(key + "=".utf8) } else { arguments[index] += ",".utf8 }
        arguments[index] += (value ?? .empty).buffer
        indexes[key] = index
      }
      return arena.copy(Array(arguments.joined(separator: "&".utf8)))
    }
  }
}
