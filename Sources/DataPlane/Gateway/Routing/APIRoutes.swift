// The compiled routes of one API, which snapshots share for as long as the API and what it uses stay the same.
import APIModel
import Proxy
import Runtime

/// What the routes of all APIs are compiled against.
struct RouteEnvironment {
  /// The names of the snapshot's upstreams, in its order.
  let upstreams: [String]
  var upstreamIndexes: [String: Int32]
  let cache: CacheService?
  /// A hash of everything that nodes must serve alike.
  let definitions: UInt64
  let limiters: RateLimiters?
  let limitSecret: KeyedHash.Key?
  /// The limits of all APIs together.
  let limits: [RateLimit]
  let meters: TrafficMeters?
  var services: GatewayServices

  /// How an environment differs from the previous snapshot's.
  struct Changes {
    /// Something that every route uses.
    var all: Bool = false
    var upstreams: Bool = false
    var definitions: Bool = false
    var limits: Bool = false
    var services: Bool = false
    var firewalls: Bool = false
  }

  func changes(since old: RouteEnvironment) -> Changes {
    Changes(
      all: limits != old.limits || cache !== old.cache || limiters !== old.limiters || meters !== old.meters,
      upstreams: upstreams != old.upstreams, definitions: definitions != old.definitions,
      limits: limitSecret != old.limitSecret,
      services: services.access !== old.services.access || services.authorizers !== old.services.authorizers
        || services.webSockets?.hub !== old.services.webSockets?.hub,
      firewalls: services.firewalls !== old.services.firewalls)
  }
}

/// The route plans of one API and the memory that they live in.
///
/// SAFETY: (@unchecked Sendable) written while the first snapshot that has it is compiled, and only read afterwards.
final class APIRoutes: @unchecked Sendable {
  /// An API as its definition was compiled.
  enum Source {
    indirect case plain(HTTPAPI)
    case deployed(DeployedAPI)

    /// Another compilation of the same definition has another identity.
    var identity: ObjectIdentifier {
      switch self {
      case .plain(let api): ObjectIdentifier(api.routes)
      case .deployed(let api): ObjectIdentifier(api)
      }
    }

    /// The metric series of its stages.
    func series(_ names: SeriesNames) -> [TrafficSeries] {
      switch self {
      case .plain(let api): [PlainRouteCompiler.series(of: api)]
      case .deployed(let api): api.plans.map { names.series(of: $0) }
      }
    }
  }

  let identity: ObjectIdentifier
  let compiler: RoutePlanCompiler
  /// Set for an API of plain routes.
  private(set) var plain: RouteSet?
  /// Set for a deployed API, by stage.
  private(set) var stages: UnsafePointer<StageRoutes>?
  /// Whether the names of its series depend on the titles of other APIs.
  let hasReducedTitle: Bool
  /// The route plans point into it.
  let source: Source
  private let series: [TrafficSeries]

  init(_ source: Source, in environment: RouteEnvironment, names: SeriesNames) {
    (self.source, identity, series) = (source, source.identity, source.series(names))
    compiler = RoutePlanCompiler(environment)
    switch source {
    case .plain(let api):
      hasReducedTitle = false
      plain = PlainRouteCompiler(api, compiler).compile()
    case .deployed(let api):
      hasReducedTitle = SeriesNames.isReduced(api)
      var stageCompiler: StageRouteCompiler = StageRouteCompiler(compiler, names: names)
      stages = stageCompiler.compile(api)
    }
    compiler.integrations.finish()
  }

  /// Whether compiling the API again in a changed environment would give the same plans.
  func isCurrent(in environment: RouteEnvironment, after changes: RouteEnvironment.Changes, names: SeriesNames) -> Bool {
    let integrations: IntegrationCompiler = compiler.integrations
    if changes.all || changes.limits && compiler.usesLimits || hasReducedTitle && series != source.series(names) { return false }
    if changes.firewalls && !compiler.firewalls.isCurrent(with: environment.services.firewalls) { return false }
    if changes.definitions && integrations.usesDefinitions || changes.services && integrations.usesServices { return false }
    if changes.upstreams && integrations.usedUpstreams.contains(where: { environment.upstreamIndexes[$0.key] != $0.value }) { return false }
    return compiler.webSocketStages.isEmpty || compiler.webSocketStages.values.allSatisfy { $0.hasCallback(of: environment.services) }
  }
}
