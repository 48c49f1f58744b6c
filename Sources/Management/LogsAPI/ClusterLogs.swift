// Searches the log stores of all live nodes. Each node stores only its own events.
import ControlPlane
import Dispatch
import Gateway
import Logs
import Proxy
import Runtime

public struct ClusterLogs: Sendable {
  private static let responseBytesMax: Int = 32 << 20
  /// Longer than the cluster needs to decide whether a suspected node is dead.
  private static let retryNanoseconds: UInt64 = 5_000_000_000

  let collector: LogCollector
  let cache: CacheService
  public var timeoutNanoseconds: UInt64 = 20_000_000_000

  public init(collector: LogCollector, cache: CacheService) {
    self.collector = collector
    self.cache = cache
  }

  public func search(_ query: LogQuery) throws -> LogPage {
    LogPage.merged(try ask(["search": query.json]).map(LogPage.init(json:)), for: query)
  }

  /// By group.
  func allStreams() throws -> [String: [LogStreamSummary]] { try streams(for: ["streams": .null]) }

  /// Nil if the group has no streams.
  func creationTime(of group: String) throws -> UInt64? {
    try parts(for: ["streams": .string(group), "oldest": .bool(true)]).map(\.created).min()
  }

  /// A node of 0.3.0 or older responds with all streams of the group, here and to a window.
  func streams(of group: String, named names: [String]) throws -> [LogStreamSummary] {
    let found: [LogStreamSummary] = try parts(for: ["streams": .string(group), "names": .array(names.map(JSONValue.string))])
    return LogStreamSummary.joined(found.filter { names.contains($0.name) })
  }

  /// At least the streams in `window`, in any order.
  ///
  /// A stream can have events on several nodes, and its key is that of its latest part. Its other parts can appear in other windows.
  func streams(of group: String, in window: LogStreamWindow) throws -> [LogStreamSummary] {
    var next: LogStreamWindow = window
    var found: [String: LogStreamSummary] = [:]
    while found.count < window.count {
      let offered: [LogStreamSummary] = try parts(for: ["streams": .string(group), "window": next.json]).filter(next.admits)
      let names: [String: String] = Dictionary(offered.map { (window.key(of: $0), $0.name) }) { first, _ in first }
      let keys: [String] = Array(names.keys.sorted(by: window.precedes).prefix(window.count))
      guard let end = keys.last else { break }
      let isLast: Bool = keys.count < window.count
      for stream in try streams(of: group, named: keys.compactMap { names[$0] }) where window.admits(stream) {
        if isLast || !window.precedes(end, window.key(of: stream)) { found[stream.name] = stream }
      }
      if isLast { break }
      next.last = end
    }
    return Array(found.values)
  }

  /// The streams of each node's groups in `window`. A node of 0.3.0 or older responds with all its groups.
  func streams(ofGroups prefix: String, _ window: PageWindow) throws -> [String: [LogStreamSummary]] {
    try streams(for: ["streams": .null, "prefix": .string(prefix), "after": .string(window.last), "count": JSONValue(window.count)])
  }

  private func streams(for request: JSONValue) throws -> [String: [LogStreamSummary]] {
    Dictionary(grouping: try parts(for: request), by: \.group).mapValues(LogStreamSummary.joined)
  }

  private func parts(for request: JSONValue) throws -> [LogStreamSummary] {
    try ask(request).flatMap(\.elements).compactMap(LogStreamSummary.init)
  }

  /// This node's response, and those of the others that arrive in time.
  private func ask(_ request: JSONValue) throws -> [JSONValue] {
    let responses: Locked<[[UInt8]]> = Locked([])
    let pending: DispatchGroup = DispatchGroup()
    let retryEnd: MonotonicTime = SystemTime().monotonic() + .nanoseconds(min(Self.retryNanoseconds, timeoutNanoseconds))
    for peer in cache.peerNodes {
      pending.enter()
      ask(peer, request.serialized(), retryingUntil: retryEnd) { body in
        if let body { responses.withLock { $0.append(body) } }
        pending.leave()
      }
    }
    let own: JSONValue = try collector.respond(to: request)
    _ = pending.wait(timeout: .now() + .nanoseconds(Int(timeoutNanoseconds)))
    return [own] + responses.withLock { $0 }.compactMap { try? JSONValue.parse($0, limits: JSONLimits(bytesMax: Self.responseBytesMax)) }
  }

  /// Without retries, a page's token would skip the events of a live node whose connection broke.
  private func ask(
    _ peer: CacheMember, _ body: [UInt8], retryingUntil end: MonotonicTime, _ completion: @escaping @Sendable ([UInt8]?) -> Void
  ) {
    cache.ask(peer, .logs, about: "", body: body, bytesMax: Self.responseBytesMax, within: timeoutNanoseconds) { answer in
      if let answer { return completion(answer.status == 200 ? answer.body : nil) }
      DispatchQueue(label: "logs-retry").asyncAfter(deadline: .now() + .milliseconds(100)) {
        guard SystemTime().monotonic() < end, let member = cache.peerNodes.first(where: { $0.node == peer.node }) else {
          return completion(nil)
        }
        ask(member, body, retryingUntil: end, completion)
      }
    }
  }
}

extension LogCollector {
  /// Responds to `TIDEGATE-LOGS` on the peer link.
  public func respond(to body: [UInt8], _ completion: @escaping @Sendable (LocalResponse) -> Void) {
    // Their number is bounded by the calls that the other nodes admit.
    DispatchQueue(label: "logs-peer").async { [self] in
      let response: JSONValue? = try? respond(to: try JSONValue.parse(body))
      completion(response.map { LocalResponse(status: 200, body: $0.serialized()) } ?? LocalResponse(status: 503))
    }
  }

  private static func selection(in request: JSONValue) -> ((LogStreamIndex) -> [LogStreamSummary])? {
    if let window = request["window"] { return { $0.streams(in: LogStreamWindow(json: window)) } }
    if let names = request["names"] { return { index in Set(names.strings).compactMap { index[$0] } } }
    guard request.isTrue("oldest") else { return nil }
    return { index in index.oldest.map { [$0] } ?? [] }
  }

  fileprivate func respond(to request: JSONValue) throws -> JSONValue {
    let store: LogStore? = currentStore()
    if let count = request["count"]?.intValue, let prefix = request[text: "prefix"], let last = request[text: "after"] {
      return .array(try store?.streams(ofGroups: prefix, after: last, count: Int(count)).map(\.json) ?? [])
    }
    if let group = request[text: "streams"], let select = LogCollector.selection(in: request) {
      return .array(try store?.streams(of: group, select: select).map(\.json) ?? [])
    }
    guard let search = request["search"] else { return .array(try store?.streams(of: request[text: "streams"]).map(\.json) ?? []) }
    let query: LogQuery = LogQuery(json: search)
    return (try store?.search(query, filter: try LogFilter(query.pattern)) ?? LogPage()).json
  }
}
