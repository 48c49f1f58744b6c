// Owns: which part of a response's head is stored (RFC 9111 §3.1). Framing, Age, Via of this hop and our Cache-Status are written anew for
// each answer by the engine.
import Runtime

public enum StoredHead {
  /// What is kept of a response's head: the status line as HTTP/1.1 and the end-to-end fields in their order, without the blank line.
  ///
  /// Left out: hop-by-hop fields and those that Connection names, proxy authentication, Age, Content-Length and Transfer-Encoding,
  /// ids and traces (they name another exchange), our own members of Cache-Status, and fields that `no-cache` or `private` name. Other
  /// caches' Cache-Status and the response's Via stay: they tell its way here. A response without a Date gets the time of its arrival
  /// (RFC 9110 §6.6.1).
  public static func make(_ response: HeadFields, storing terms: CacheTerms) -> [UInt8] {
    let filter = StorageFilter(response)
    let dated = hasDate(response)
    var head = statusLine(response)
    for i in 0..<response.count {
      let name = response.name(i)
      if !filter.keeps(name) || !dated && Octets.equals(name, "date") { continue }
      if Octets.equals(name, "cache-status") {
        let rest = withoutOurs(response.value(i))
        if !rest.isEmpty { head.append(field: name, rest[...]) }
      } else {
        head.append(field: name, response.value(i))
      }
    }
    if !dated { appendDate(terms.responseTime, to: &head) }
    return head
  }

  /// Lines of a response that are for the client alone who asked: its traces, and what `no-cache` or `private` names (§5.2.2.4, §5.2.2.7).
  /// - Parameters:
  ///   - withCookies: so are those that set cookies.
  ///   - merged: the stored head that the response has updated, which may name further ones.
  public static func ownLines(_ response: HeadFields, withCookies: Bool = false, merged: HeadFields? = nil) -> [UInt8] {
    let filter = StorageFilter(merged ?? response)
    var lines: [UInt8] = []
    for i in 0..<response.count {
      let name = response.name(i)
      let isOwn = filter.withholds(name) && !filter.isOfConnection(name) || withCookies && Octets.equals(name, "set-cookie")
      if isOwn { lines.append(field: name, response.value(i)) }
    }
    return lines
  }

  /// Most bytes and most lines of `ownLines` that an answer takes beside a stored head.
  public static let ownBytesMax = 16 << 10
  public static let ownFieldsMax = 32

  /// The head of another node's answer, for several clients: without framing, without what is for one connection or one request alone. Its
  /// Age and its Cache-Status are that node's.
  /// - Parameter isCollapsed: Cache-Status says so (RFC 9211 §2.6).
  public static func shared(_ answer: HeadFields, isCollapsed: Bool) -> [UInt8] {
    let filter = StorageFilter(answer)
    var head = statusLine(answer)
    for i in 0..<answer.count {
      let (name, value) = (answer.name(i), answer.value(i))
      let says = isCollapsed && Octets.equals(name, "cache-status") && CacheStatusLine.isOurs(value)
      if says && !CacheStatusLine.isCollapsed(value) {
        head.append(field: name, (value + Array("; collapsed".utf8))[...])
      } else if filter.keeps(name) || Octets.equals(name, "age") {
        head.append(field: name, value)
      }
    }
    return head
  }

  /// A response's head as it came, without the lines that say where its body ends.
  public static func unframed(_ response: HeadFields) -> [UInt8] {
    var head = statusLine(response)
    for i in 0..<response.count {
      let name = response.name(i)
      if !Octets.equals(name, "content-length") && !Octets.equals(name, "transfer-encoding") {
        head.append(field: name, response.value(i))
      }
    }
    return head
  }

  /// A head without the fields that its own `no-cache` or `private` names.
  static func withoutWithheld(_ fields: HeadFields) -> [UInt8] {
    let filter = StorageFilter(fields)
    var head = statusLine(fields)
    for i in 0..<fields.count where !filter.withholds(fields.name(i)) { head.append(field: fields.name(i), fields.value(i)) }
    return head
  }

  static func statusLine(_ response: HeadFields) -> [UInt8] {
    var line: [UInt8] = []
    line.append("HTTP/1.1")
    line += response.startLine.dropFirst(8)
    line.append("\r\n")
    return line
  }

  static func hasDate(_ head: HeadFields) -> Bool { head.single("date").flatMap { HTTPDate.parse($0, now: 0) } != nil }

  /// - Parameter moment: milliseconds since the epoch.
  static func appendDate(_ moment: Int64, to head: inout [UInt8]) {
    let time = WallTime(secondsSinceEpoch: UInt64(max(Seconds.whole(moment), 0)))
    head.append(field: Array("Date".utf8)[...], Array(time.imfFixdate.utf8)[...])
  }

  /// Cache-Status without the members of caches of our name; nothing of a list that cannot be read.
  private static func withoutOurs(_ value: ArraySlice<UInt8>) -> [UInt8] {
    guard let members = ListSyntax.elements(value) else { return [] }
    let others = members.filter { member in
      let item = Octets.trimmed(member.prefix { $0 != 0x3B })
      let name = ListSyntax.unquoted(item) ?? Array(item)
      return !Octets.equalsIgnoringCase(name[...], Array(CacheStatusLine.cacheName.utf8)[...])
    }
    // Never longer than it was: the head has been measured.
    let spaced = Array(others.joined(separator: [0x2C, 0x20]))
    return spaced.count <= value.count ? spaced : Array(others.joined(separator: [0x2C]))
  }
}

/// Decides field by field what of one head may be stored.
struct StorageFilter {
  private var named: Set<[UInt8]>
  private var withheld: Set<[UInt8]>

  init(_ head: HeadFields) {
    named = []
    for line in head.all("connection") {
      for option in line.split(separator: 0x2C) { named.insert(Octets.lowered(Octets.trimmed(option))) }
    }
    withheld = StorageFilter.echoed
    // Names in a field that another one overrules are obeyed too: leaving out more than needed is the safe side.
    for i in 0..<head.count where StorageFilter.isControl(head.name(i)) {
      withheld.formUnion(CacheControl(lines: [head.value(i)]).withheld)
    }
  }

  /// Cache-Control or a targeted field (RFC 9213 §2: their names end so).
  private static func isControl(_ name: ArraySlice<UInt8>) -> Bool {
    name.count >= 13 && Octets.equals(name.suffix(13), "cache-control")
  }

  /// Named by `no-cache="…"` or `private="…"`, or `echoed`.
  func withholds(_ name: ArraySlice<UInt8>) -> Bool { withheld.contains(Octets.lowered(name)) }

  /// For one connection, or said anew for each answer.
  func isOfConnection(_ name: ArraySlice<UInt8>) -> Bool {
    let lower = Octets.lowered(name)
    return StorageFilter.never.contains(lower) || named.contains(lower)
  }

  func keeps(_ name: ArraySlice<UInt8>) -> Bool {
    let lower = Octets.lowered(name)
    if StorageFilter.never.contains(lower) || withheld.contains(lower) { return false }
    // What the cache itself goes by cannot be named away (RFC 9110 §7.6.1 forbids the sender to).
    return !named.contains(lower) || StorageFilter.needed.contains(lower)
  }

  private static func set(_ names: [String]) -> Set<[UInt8]> { Set(names.map { Array($0.utf8) }) }

  /// RFC 9111 §3.1 with RFC 9110 §7.6.1, and what is said anew for each answer.
  private static let never = set([
    "connection", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade", "http2-settings",
    "proxy-authenticate", "proxy-authentication-info", "proxy-authorization", "content-length", "age", "x-request-id",
  ])

  /// What origins say back of one request, whose client has chosen it. Beyond RFC 9111 §3.1, for the reason of §7.1.
  private static let echoed = set(["traceparent", "tracestate", "traceresponse", "x-amzn-trace-id", "x-correlation-id"])

  private static let needed = set([
    "cache-control", "cdn-cache-control", "tidegate-cdn-cache-control", "expires", "date", "vary", "etag", "last-modified",
    "content-type", "content-encoding", "content-location", "content-range", "location", "cache-tag", "surrogate-key",
  ])
}
