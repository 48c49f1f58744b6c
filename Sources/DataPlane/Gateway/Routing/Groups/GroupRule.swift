// Turns the backends of a rule into entries and blueprints of plain routes, for the server and for `tidegate explain`.
import APIModel
import Proxy
import Runtime

struct GroupRule {
  private let group: RouteGroup
  private let index: Int
  private let stage: StagePlan
  /// Those of positive weight; at least one.
  let backends: [RouteGroup.Backend]

  init(_ index: Int, of group: RouteGroup, stage: StagePlan) {
    let weighted: [RouteGroup.Backend] = group.rules[index].backends.filter { $0.weight > 0 }
    let label: String = group.rules[index].backends.first?.route.key ?? ""
    (self.group, self.index, self.stage) = (group, index, stage)
    backends = weighted.isEmpty ? [RouteGroup.Backend(PlainRoute(key: label, target: .unavailable(reason: "no backend")))] : weighted
  }

  /// The group's name and the rule's label.
  var name: String { backends[0].route.key.isEmpty ? group.name : "\(group.name) \(backends[0].route.key)" }

  /// A backend that has errors becomes an entry that fails its requests.
  ///
  /// - Parameter access: the checks of the backend's route.
  func entry(_ backend: Int, access: Result<AccessRules, AuthorizerError>) -> (entry: APICompiler.Entry, errors: [String]) {
    let route: PlainRoute = route(backend)
    let key: RouteKey = RouteKey(text: name, method: .any, segments: [], isDefault: true)
    var errors: [String] = route.errors
    var compiled: APICompiler.Entry?
    switch (access, route.target) {
    case (.failure(let error), _): errors.append(error.message)
    case (_, .split), (_, .function), (_, .aggregate): errors.append("a route group cannot have this kind of target")
    case (.success(let access), _):
      do throws(APICompiler.RouteError) {
        if errors.isEmpty { compiled = try APICompiler().entries(of: route, key, in: APISettings(name: group.name), access: access).first }
      } catch { errors = error.messages }
    }
    var entry: APICompiler.Entry =
      compiled
      ?? APICompiler.Entry(
        integration: .unavailable(reason: errors.joined(separator: "; ")), options: RouteOptions(),
        operation: OperationPlan(plainRoute: key, function: nil, admission: AdmissionRules(), access: AccessRules()))
    entry.mirrorHost = route.host
    if backends.count > 1 {
      let start: Int = backends[..<backend].reduce(0) { $0 + $1.weight }
      entry.options.share = RouteOptions.Share(
        range: start..<start + backends[backend].weight, total: backends.reduce(0) { $0 + $1.weight })
    }
    return (entry, errors)
  }

  func blueprint(of entry: APICompiler.Entry, upstreamIndex: (String) -> Int32?) -> RouteBlueprint {
    var blueprint: RouteBlueprint = RouteBlueprint(name: entry.operation.name, entry, stage: stage, upstreamIndex: upstreamIndex)
    blueprint.cors = entry.options.cors.map { RouteCORS(CORSPolicy($0, style: .gatewayAPI), preflights: nil) }
    blueprint.invalidatesCache = group.rules.contains { $0.backends.contains { $0.route.cache?.isEnabled == true } }
    if blueprint.caching != nil, case .forward(let forwarding) = blueprint.target {
      // No other rule, and no version of this one that sends another request, finds its responses.
      let conditions: [String?] = group.rules[index].matches.map(\.condition?.summary)
      let parts: [String?] = [forwarding.upstream, forwarding.host, entry.options.pathRewrite?.summary, blueprint.admission.keyScope]
      let text: String = (parts + conditions).map { $0 ?? "" }.joined(separator: "\n")
      blueprint.caching?.key.space += " \(group.created) \(index) \(blueprint.admission.needsKey) \(StableHash.hash(text))"
      blueprint.isNamedToPeers = true
    }
    return blueprint
  }

  /// The backend's route in the terms of `routes:`.
  private func route(_ backend: Int) -> PlainRoute {
    var route: PlainRoute = backends[backend].route
    // A timeout that the route states must not be cut short by the upstream's wait for the next byte.
    if route.timeout != nil || route.options.forwarding.attemptTimeout != nil {
      route.options.forwarding.readTimeout = route.options.forwarding.readTimeout ?? .zero
    }
    if route.timeout == .zero { route.timeout = nil }
    if let host = route.options.requestHeaders.set.firstIndex(where: { $0.name.lowercased() == "host" }) {
      route.host = route.options.requestHeaders.set.remove(at: host).value.text
    }
    return route
  }
}
