// Explains a request to a socket that serves route groups.
import APIModel
import Proxy
import Runtime

extension RequestExplanation {
  // SAFETY: `groups` keeps the matches alive.
  mutating func explain(_ request: RequestText, _ circumstances: Circumstances, _ groups: ServedGroups, at socket: GroupSocket) {
    let host: String = String(decoding: request.host, as: UTF8.self)
    let hash: UInt64? = request.host.withByteView { socket.listener(for: HostTable.name(in: $0)) }
    let listeners: [ListenerRouting.Listener] = groups.sockets.source[circumstances.listener]?.listeners ?? []
    guard let listener = listeners.first(where: { GroupSocket.hash(ofListener: $0.id) == hash }),
      let outcome = groups.route(request, at: socket)
    else { return add("why", .string("host"), "no listener on port \(socket.port) has the host \(host)") }
    add("listener", .string(listener.id), listener.id)
    add("host", .string(host), host)
    let refusal: String
    switch outcome {
    case .notFound: return add("why", .string("path"), "no rule of this listener and host matches the request")
    case .found(let match): return explain(request, circumstances.origin, match.pointee, port: socket.port)
    case .tooCostly: refusal = "matching the request takes too many steps"
    case .ambiguous(let other):
      refusal = "a backend could read this request as one for the better protected route \(other.pointee.plan.pointee.withRoute(\.name))"
    }
    isRouted = true
    add("ambiguous", .string(refusal), "400: \(refusal)")
  }

  // SAFETY: the caller keeps the group alive.
  private mutating func explain(_ request: RequestText, _ origin: RequestOrigin, _ match: GroupMatch, port: Int) {
    let backends = match.group.takeUnretainedValue().describe(rule: Int(match.rule))
    let (entry, blueprint): (APICompiler.Entry, RouteBlueprint) = backends[0]
    var origin: RequestOrigin = origin
    (isRouted, origin.port) = (true, UInt16(clamping: port))
    add("route", .string(blueprint.name), "\(blueprint.name), rules[\(match.rule)]")
    if let redirect = entry.options.httpsRedirect, !origin.isSecure, request.path.withByteView(HTTPSRedirect.applies) {
      return add("answer", ["status": JSONValue(redirect.status)], "\(redirect.status), redirect to HTTPS")
    }
    add(planOf: blueprint, blueprint.stage.invocation(request, blueprint.operation, PathPrefix(), origin))
    add(entries: backends.map(\.entry), request, origin)
    if case .forward = blueprint.target { add(blueprint.guardedCaching, request, origin) }
  }
}
