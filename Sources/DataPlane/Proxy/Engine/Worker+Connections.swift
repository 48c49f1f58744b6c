// What a worker says of single connections when asked: whose they are, and what has been under way on them for longest. Taken on the
// worker's own thread, handed over as values.
import Runtime

/// A request under way.
public struct RequestReport: Sendable, Equatable {
  public var method: String
  /// Without its query.
  public var path: String
  /// As the application calls it; empty for none.
  public var route: String
  /// The request's id, in hexadecimal digits.
  public var id: String
  /// Nanoseconds since it came.
  public var age: UInt64
  /// Where it was sent; nil while it was not.
  public var upstream: SocketAddress?
}

/// A client's connection.
public struct ConnectionReport: Sendable, Equatable {
  /// The other end; the client itself where a PROXY header says so.
  public var client: SocketAddress
  /// The address of the listener, as configured.
  public var listener: String
  /// `http/1.1`, `h2`, `tunnel` for WebSocket and the like, `opening` before the first request.
  public var wire: String
  public var isSecure: Bool
  /// Nanoseconds since it was accepted.
  public var age: UInt64
  /// Requests so far.
  public var requests: Int
  /// Requests under way.
  public var underWay: Int
  /// The one of them that came first.
  public var oldest: RequestReport?

  /// Whether an operator wants to see this one before another: what has been under way for longest, then what is oldest.
  public static func comesFirst(_ one: ConnectionReport, _ other: ConnectionReport) -> Bool {
    (one.oldest?.age ?? 0, one.age) > (other.oldest?.age ?? 0, other.age)
  }
}

/// The connections of some workers.
public struct ConnectionsReport: Sendable, Equatable {
  /// How many there are.
  public var open = 0
  /// Those that come first.
  public var first: [ConnectionReport] = []

  public init(open: Int = 0, first: [ConnectionReport] = []) { (self.open, self.first) = (open, first) }

  /// The reports of several workers as one.
  public static func merged(_ reports: [ConnectionsReport], max count: Int) -> ConnectionsReport {
    let all = reports.flatMap(\.first).sorted(by: ConnectionReport.comesFirst)
    return ConnectionsReport(open: reports.reduce(0) { $0 + $1.open }, first: Array(all.prefix(count)))
  }
}

extension Worker {
  /// The connections of clients that come first, by `ConnectionReport.comesFirst`. On the worker's thread only.
  /// - Parameter count: how many, 1 at least.
  public func connections(max count: Int) -> ConnectionsReport {
    var requests: [ConnectionRef: (count: Int, oldest: ExchangeRef)] = [:]  // lookup only
    // Of requests for which the application asks by itself, where that goes.
    var asked: [String: SocketAddress] = [:]  // lookup only
    exchanges.forEach { x in
      if x.pointee.downstreamID == Worker.innerID, !x.pointee.isOwn, let address = x.upstreamAddress { asked[x.requestIDText] = address }
      guard let c = x.pointee.downstream, c.pointee.role == .downstream, !x.pointee.isFinished else { return }
      let known = requests[c]
      let isOlder = known.map { x.pointee.started < $0.oldest.pointee.started } ?? true
      requests[c] = ((known?.count ?? 0) + 1, isOlder ? x : known!.oldest)
    }
    // Chosen before anything is made of them: there may be very many.
    var chosen: [(c: ConnectionRef, since: (UInt64, UInt64))] = []
    var open = 0
    connections.forEach { c in
      guard c.pointee.role == .downstream, !c.pointee.isPeerLink else { return }
      open += 1
      var since = (UInt64.max, c.pointee.connectStarted)
      // Not by `?.`: an unoptimised build reads the time before it has asked whether there is one.
      if let underWay = requests[c] { since.0 = underWay.oldest.pointee.started }
      if chosen.count == count && since >= chosen[count - 1].since { return }
      var (low, high) = (0, chosen.count)
      while low < high {
        let middle = (low + high) / 2
        if chosen[middle].since <= since { low = middle + 1 } else { high = middle }
      }
      if chosen.count == count { chosen.removeLast() }
      chosen.insert((c, since), at: low)
    }
    return ConnectionsReport(
      open: open,
      first: chosen.map { c, _ in
        var connection = report(c, requests[c])
        if let oldest = connection.oldest, oldest.upstream == nil { connection.oldest?.upstream = asked[oldest.id] }
        return connection
      })
  }

  private func report(_ c: ConnectionRef, _ requests: (count: Int, oldest: ExchangeRef)?) -> ConnectionReport {
    let listeners = live?.pointee.snapshot._withUnsafeGuaranteedRef { $0.listeners } ?? []
    let wire =
      switch c.pointee.wire {
      case .proxyHeader, .handshake: "opening"
      case .http1: "http/1.1"
      case .http2: "h2"
      case .tunnel: "tunnel"
      }
    return ConnectionReport(
      client: c.pointee.peer,
      listener: listeners.indices.contains(Int(c.pointee.listener)) ? listeners[Int(c.pointee.listener)].address : "",
      wire: wire, isSecure: c.pointee.tls != nil, age: now &- c.pointee.connectStarted, requests: Int(c.pointee.requests),
      underWay: requests?.count ?? 0, oldest: requests.map { report($0.oldest) })
  }

  private func report(_ x: ExchangeRef) -> RequestReport {
    let application = x.pointee.snapshot?.pointee.application
    return RequestReport(
      method: x.methodName.text, path: x.path.text,
      route: application?._withUnsafeGuaranteedRef { $0.routeName(x.pointee.route) } ?? "", id: x.requestIDText,
      age: now &- x.pointee.started, upstream: x.upstreamAddress)
  }
}
