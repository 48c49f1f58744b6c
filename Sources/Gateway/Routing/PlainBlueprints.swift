// Describes each entry of an API's `routes:` as a blueprint, for the server and for `tidegate explain`.
import APIModel
import Proxy
import Runtime

struct PlainBlueprints {
  private let api: HTTPAPI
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
    (self.api, self.upstreamIndex, hasCache) = (api, upstreamIndex, api.caches)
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
    let (key, options) = (api.routes.keys[route], api.options[entry])
    var blueprint = RouteBlueprint(
      name: "\(api.name) \(key.text)", stage: api.stage, operation: api.stage.operations[entry], target: .unmatched, isPlain: true)
    let editor = RouteEditor(options, locations: locations(of: entry, key: key))
    switch api.integrations[entry] {
    case .upstream(let upstream, let timeout, let host, let caching):
      blueprint.target = .forward(
        .init(upstream: upstream, timeoutNanoseconds: timeout ?? 0, host: host, editor: editor.editsRequests ? editor : nil))
      blueprint.caching = caching
      blueprint.caching?.key.space += options.cacheSpace
      // A response cannot depend on a header that the upstream never gets.
      blueprint.caching?.rules.credentialHeaders.removeAll { name in
        options.requestHeaders.remove.contains { HeaderChanges.covers($0, name) }
          && !options.requestHeaders.computed.contains { $0.name.lowercased() == name }
      }
      blueprint.requestHeaders = ComputedRequestHeaders(options.requestHeaders, isForwarded: true)
    case .mock(let status, let fields, let body):
      let head = "HTTP/1.1 \(status) \(ReasonPhrase.of(status))\r\n" + fields.map { "\($0): \($1)\r\n" }.joined()
      blueprint.target = .ready(head: Array(head.utf8), body: body)
    case .redirect(let target, let status): blueprint.target = .handler(RedirectHandler(to: target, status: status))
    case .aggregate(let plan):
      blueprint.target = .handler(plan)
      // Function parts and placeholders read the request's headers, and may trust those that the API's rules set.
      blueprint.requestHeaders = ComputedRequestHeaders(options.requestHeaders, isForwarded: false)
    case .function:
      blueprint.target = .integration
      blueprint.requestHeaders = ComputedRequestHeaders(options.requestHeaders, isForwarded: false)
    }
    blueprint.rules = CompiledRouteRules(options, editor: editor)
    if policies[entry] != nil || key.method == .any || key.method == .options {
      blueprint.cors = preflights.map { RouteCORS(policies[entry], preflights: $0) }
    }
    if let mirror = options.mirrors.first, let upstream = upstreamIndex(mirror.upstream) {
      // The headers of a function route have all been changed before the mirror step.
      let isForwarded = blueprint.operation?.integration == nil
      blueprint.mirror = RequestMirror(mirror, upstream: upstream, editor: isForwarded ? editor : nil)
    }
    blueprint.invalidatesCache = hasCache
    (blueprint.condition, blueprint.details) = (options.conditionSummary, options.stepDetails)
    return blueprint
  }

  private func locations(of entry: Int, key: RouteKey) -> LocationMap? {
    guard case .upstream(let upstream, _, _, _) = api.integrations[entry], let rewrite = api.options[entry].rewrite else { return nil }
    return LocationMap(
      own: ReverseRewrite(rewrite, of: key), others: reverseRewrites[upstream] ?? [],
      upstreamAuthorities: api.options[entry].upstreamAuthorities)
  }
}
