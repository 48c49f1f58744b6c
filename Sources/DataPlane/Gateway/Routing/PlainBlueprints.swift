// Describes each entry of an API's `routes:` as a blueprint, for the server and for `tidegate explain`.
import APIModel
import Proxy
import Runtime

struct PlainBlueprints {
  @Boxed private var api: HTTPAPI
  private let upstreamIndex: (String) -> Int32?
  /// By entry.
  private let policies: [CORSPolicy?]
  private let unmatchedPolicy: CORSPolicy?
  /// Nil if the API has no CORS anywhere.
  private let preflights: PreflightTable?
  /// By upstream.
  private var reverseRewrites: [String: [ReverseRewrite]] = [:]
  private let hasCache: Bool

  init(_ api: HTTPAPI, upstreamIndex: @escaping (String) -> Int32?) {
    _api = Boxed(wrappedValue: api)
    self.upstreamIndex = upstreamIndex
    hasCache = api.caches
    let shared = api.unmatchedOptions.cors.map { CORSPolicy($0) }
    let policies = api.options.map { $0.cors == api.unmatchedOptions.cors ? shared : $0.cors.map { CORSPolicy($0) } }
    (self.policies, unmatchedPolicy) = (policies, shared)
    // A preflight has none of the headers that `when` tests, so it gets the settings of the last entry that has some.
    let byRoute = api.entries.map { policies[$0].last { $0 != nil } ?? nil }
    preflights = shared != nil || byRoute.contains { $0 != nil } ? PreflightTable(api.routes, policies: byRoute, unmatched: shared) : nil
    for (key, entries) in zip(api.routes.keys, api.entries) {
      for entry in entries {
        guard case .upstream(let upstream, _, _, _) = api.integrations[entry], let rewrite = api.options[entry].rewrite else { continue }
        if let reverse = ReverseRewrite(rewrite, of: key) { reverseRewrites[upstream, default: []].append(reverse) }
      }
    }
  }

  /// For requests that match no route.
  var unmatched: RouteBlueprint {
    var blueprint = RouteBlueprint(name: api.name, stage: api.stage, operation: nil, target: .unmatched, isPlain: true)
    blueprint.access = api.stage.unmatchedAccess
    blueprint.rules = CompiledRouteRules(api.unmatchedOptions, editor: RouteEditor(api.unmatchedOptions, locations: nil))
    blueprint.cors = preflights.map { RouteCORS(unmatchedPolicy, preflights: $0) }
    return blueprint
  }

  /// - Parameter route: the index of the entry's key.
  func blueprint(of entry: Int, in route: Int) -> RouteBlueprint {
    let key = api.routes.keys[route]
    var blueprint = RouteBlueprint(
      name: "\(api.name) \(key.text)", api.entry(entry), stage: api.stage, locations: locations(of: entry, key: key),
      upstreamIndex: upstreamIndex)
    if policies[entry] != nil || key.method == .any || key.method == .options {
      blueprint.cors = preflights.map { RouteCORS(policies[entry], preflights: $0) }
    }
    blueprint.invalidatesCache = hasCache
    return blueprint
  }

  private func locations(of entry: Int, key: RouteKey) -> LocationMap? {
    guard case .upstream(let upstream, _, _, _) = api.integrations[entry], let rewrite = api.options[entry].rewrite else { return nil }
    return LocationMap(
      own: ReverseRewrite(rewrite, of: key), others: reverseRewrites[upstream] ?? [],
      upstreamAuthorities: api.options[entry].upstreamAuthorities)
  }
}
