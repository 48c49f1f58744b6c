// The settings in effect for a route or an operation, after inheritance from its stage and its API.
import APIModel
import Cache

struct OperationSettings {
  var admission: AdmissionRules
  let isDetailed: Bool?
  let execution: ExecutionLogging?
  let caching: StageCaching?
  /// The HTTP cache, which applies where the stage cache does not.
  let httpCache: HTTPCacheSettings?
  /// For an operation that has no authorization in its document.
  let authorizer: AuthorizerChoice?

  /// - Parameter operation: `GET /pets/{id}`.
  init(_ operation: String, in stage: StageDefinition, of api: APISettings, id: String) {
    let method: StageDefinition.MethodSettings = stage.methodSettings[operation] ?? StageDefinition.MethodSettings()
    // Browsers send neither a key nor credentials with a preflight.
    let isPreflight: Bool = operation.hasPrefix("OPTIONS ")
    let limits: [RateLimit] =
      method.throttles.map { RateLimit.all($0, scope: "\(id)/\(stage.name) \(operation)", name: "method") }
      ?? stage.throttles.map { RateLimit.all($0, scope: "\(id)/\(stage.name)", name: "stage") }
      ?? RateLimit.all(api.throttles, scope: "\(id)/*", name: "api")
    let needsKey: Bool = method.needsKey ?? (api.needsKey && !isPreflight)
    admission = AdmissionRules(limits, cost: method.cost, needsKey: needsKey, priority: method.priority)
    isDetailed = method.isDetailed ?? stage.isDetailed
    execution = method.execution ?? stage.execution
    // An operation that sets either cache inherits neither.
    caching = method.caching ?? (method.httpCache == nil ? stage.caching : nil)
    httpCache = method.httpCache ?? (method.caching == nil ? api.cache : nil)
    authorizer = method.authorizer ?? (isPreflight ? nil : api.authorizer)
  }
}

extension AdmissionRules {
  public init(_ route: PlainRoute, of api: APISettings) {
    let limits: [RateLimit] =
      route.throttles.map { RateLimit.all($0, scope: "\(api.name) \(route.key)", name: "route") }
      ?? RateLimit.all(api.throttles, scope: api.name, name: "api")
    self.init(limits + route.limits, cost: route.cost, needsKey: route.needsKey ?? api.needsKey, priority: route.priority)
    keyScope = needsKey ? route.keyScope : nil
  }
}

extension RouteCaching {
  /// Nil if the cache is off.
  ///
  /// - Parameter space: keeps the responses apart from those of other APIs, stages and revisions.
  public init?(_ cache: HTTPCacheSettings?, space: String, needsKey: Bool) {
    guard let cache, cache.isEnabled else { return nil }
    self.init(
      rules: CacheRules(
        defaultTTL: cache.defaultTTL?.components.seconds, maximumTTL: cache.maximumTTL?.components.seconds,
        negativeTTL: cache.negativeTTL?.components.seconds, statusTTLs: cache.statusTTLs, heuristics: cache.heuristics,
        staleWhileRevalidate: cache.staleWhileRevalidate.components.seconds, staleIfError: cache.staleIfError.components.seconds,
        bodyBytesMax: cache.bodyBytesMax, isProtected: needsKey),
      key: CacheKeyRules(
        method: cache.keyMethod, host: cache.keyHost, query: cache.keyQuery.map { $0.isEmpty ? .none : .named($0) } ?? .all,
        headers: cache.keyHeaders.map { $0.lowercased() }.sorted(), space: space),
      bypassHeaders: cache.bypass, allowsPurgeMethod: cache.allowsPurgeMethod)
    rules.credentialHeaders.removeAll(where: cache.ignoredCredentials.contains)
    ignoresCertificates = cache.ignoredCredentials.contains("certificate")
  }
}
