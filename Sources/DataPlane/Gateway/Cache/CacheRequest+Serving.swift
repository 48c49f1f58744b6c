// How a held request gets what is stored, or is being stored: whole, in parts, or as the word that nothing has changed.
import Cache
import Proxy
import Runtime

extension CacheRequest {
  /// Serves what is stored, as far as the request wants it.
  func serve(_ stored: CachedResponse, status line: CacheStatusLine? = nil) {
    var line = line ?? CacheStatusLine(.hit)
    if let consumer { return deliver(stored, line, to: consumer) }
    if line.ttl == nil { line.ttl = stored.terms.remaining(now) }
    if line.outcome == .hit {
      line.detail = stored.disk == nil ? "memory" : "disk"
      if stored.disk != nil { service.noteDiskHit(worker) }
      let part = service.part(of: worker)
      part.key = key
      part.noteHit(service)
    }
    var added = lines(line)
    added += Array("Age: \(max(0, stored.terms.age(now)))\r\n".utf8) + ownLines
    service.note(line, worker, reply.request)
    switch Preconditions.judge(method: isHead ? .head : .get, request: fields, response: stored.fields) {
    case .serve: serveRange(stored, added)
    case .forward: pass(.bypass)
    case .notModified: send(304, Preconditions.notModifiedHead(stored.fields), added, nil)
    }
  }

  /// Answers a HEAD while the body is still coming.
  func serveHead(_ head: Fill.Head, length: Int, _ line: CacheStatusLine) {
    service.note(line, worker, reply.request)
    let added = lines(line) + Array("Age: \(max(0, head.terms.age(now)))\r\n".utf8)
    send(head.status, head.text, added, length: length)
  }

  private func serveRange(_ stored: CachedResponse, _ added: [UInt8]) {
    let length = stored.bodyCount
    switch isHead ? .whole : ByteRanges.select(request: fields, response: stored.fields, completeLength: length) {
    case .whole: send(stored.status, stored.text, added, stored)
    case .one(let range):
      send(206, ByteRanges.partialHead(stored.fields, range, completeLength: length), added, stored, range)
    // RFC 9110 §14.2: a server may leave Range aside; many parts are put together in memory, for each client.
    case .many(let ranges) where !stored.isInHand || isLong(ranges.reduce(0) { $0 + $1.count }):
      send(stored.status, stored.text, added, stored)
    case .many(let ranges):
      let boundary = CacheRequest.boundary()
      let body = stored.withBody { CacheRequest.multipart($0, stored.fields, ranges, boundary) }
      body.withUnsafeBytes { send(206, ByteRanges.multipartHead(stored.fields, boundary: boundary), added, $0) }
    case .unsatisfiable:
      send(416, ByteRanges.unsatisfiableHead(stored.fields, completeLength: length), added, nil)
    }
  }

  private func isLong(_ bytes: Int) -> Bool { reply.request.map { MemoryStreaming.isWanted(for: bytes, $0) } ?? false }

  /// A boundary that occurs in no body but by a chance of 2^-128.
  private static func boundary() -> [UInt8] {
    var system = SystemRandomNumberGenerator()
    return Array(("tidegate-" + String(system.next(), radix: 36) + String(system.next(), radix: 36)).utf8)
  }

  private static func multipart(
    _ body: UnsafeRawBufferPointer, _ fields: HeadFields, _ ranges: [Range<Int>], _ boundary: [UInt8]
  ) -> [UInt8] {
    var out: [UInt8] = []
    for (i, range) in ranges.enumerated() {
      out += ByteRanges.partHead(fields, range, completeLength: body.count, boundary: boundary, isFirst: i == 0)
      out += body[range]
    }
    return out + ByteRanges.multipartEnd(boundary: boundary)
  }

  func send(_ status: Int, _ head: [UInt8], _ added: [UInt8], _ stored: CachedResponse?, _ range: Range<Int>? = nil) {
    guard let stored else { return send(status, head, added, UnsafeRawBufferPointer(start: nil, count: 0)) }
    if !stored.isInHand {
      return isHead ? send(status, head, added, length: stored.bodyCount) : stream(head, added, stored, range)
    }
    if isLong(range?.count ?? stored.bodyCount) {
      return MemoryStreaming(reply, stored, range: range ?? 0..<stored.bodyCount).begin(head + added)
    }
    stored.withBody { body in
      let part = range.map { UnsafeRawBufferPointer(rebasing: body[$0]) } ?? body
      send(status, head, added, part)
    }
  }

  /// A head alone, of a body that is elsewhere.
  // SAFETY: the answer to a HEAD takes no byte of the body, so that any address will do for one.
  private func send(_ status: Int, _ head: [UInt8], _ added: [UInt8], length: Int) {
    head.withUnsafeBytes { send(status, head, added, UnsafeRawBufferPointer(start: $0.baseAddress, count: length)) }
  }

  private func send(_ status: Int, _ head: [UInt8], _ added: [UInt8], _ body: UnsafeRawBufferPointer) {
    head.withUnsafeBufferPointer { head in
      added.withUnsafeBufferPointer { added in
        let start = body.baseAddress?.assumingMemoryBound(to: UInt8.self) ?? head.baseAddress!
        reply.send(
          StoredAnswer(
            status: status, head: head.baseAddress!, headCount: head.count, added: added.baseAddress!, addedCount: added.count,
            body: start, bodyCount: body.count))
      }
    }
  }

  /// Sends what another node has answered to this request and to others.
  func send(_ answer: Fill.Head, _ body: [UInt8]) {
    body.withUnsafeBytes { send(answer.status, answer.text, [], $0) }
  }

  func lines(_ line: CacheStatusLine) -> [UInt8] { CacheRequest.lines(line) }

  static func lines(_ line: CacheStatusLine) -> [UInt8] {
    var text = Array("Cache-Status: ".utf8)
    line.encode(into: &text)
    text += [13, 10]
    return text
  }

  /// Whether it asks for a part, or on a condition.
  var isConditional: Bool { isHead || fields.has("range") || fields.has("if-none-match") || fields.has("if-modified-since") }

  /// Begins to serve a response whose body is still coming.
  func begin(_ head: Fill.Head, _ line: CacheStatusLine) {
    service.note(line, worker, reply.request)
    let text = head.text + lines(line) + Array("Age: \(max(0, head.terms.age(now)))\r\n".utf8) + ownLines
    text.withUnsafeBytes { reply.begin($0, length: head.length) }
  }

  /// Serves what is stored where the origin's answer to another request was an error (RFC 5861 §4).
  /// - Returns: whether it may.
  func serveOnError(_ status: Int) -> Bool {
    guard Reuse.isError(status), let candidate, Reuse.mayServeOnError(candidate.terms, directives, now: now) else { return false }
    serve(candidate, status: CacheStatusLine(.fwd(reason), fwdStatus: status, detail: "stale-if-error"))
    return true
  }
}
