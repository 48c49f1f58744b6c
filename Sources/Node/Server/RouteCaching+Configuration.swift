// A route's caching, and the cache's settings, in the words of the gateway.
import APIModel
import Cache
import Config
import Gateway

extension RouteCaching {
  /// nil: the route has no cache.
  /// - Parameter needsKey: whether its requests need an API key.
  init?(_ cache: HTTPCacheSettings?, api: String, needsKey: Bool) {
    guard let cache, cache.isEnabled else { return nil }
    self.init(
      rules: CacheRules(
        defaultTTL: cache.defaultTTL?.components.seconds, maximumTTL: cache.maximumTTL?.components.seconds,
        negativeTTL: cache.negativeTTL?.components.seconds, statusTTLs: cache.statusTTLs, heuristics: cache.heuristics,
        staleWhileRevalidate: cache.staleWhileRevalidate.components.seconds, staleIfError: cache.staleIfError.components.seconds,
        bodyBytesMax: cache.bodyBytesMax, isProtected: needsKey),
      key: CacheKeyRules(
        method: cache.keyMethod, host: cache.keyHost, query: cache.keyQuery.map { $0.isEmpty ? .none : .named($0) } ?? .all,
        headers: cache.keyHeaders.map { $0.lowercased() }.sorted(), space: api),
      bypassHeaders: cache.bypass, allowsPurgeMethod: cache.allowsPurgeMethod)
    rules.credentialHeaders.removeAll(where: cache.ignoredCredentials.contains)
    ignoresCertificates = cache.ignoredCredentials.contains("certificate")
  }
}

extension StageOptions {
  /// Puts the response cache before the backends of a stage.
  /// - Parameter space: names stage and revision: another revision may ask another backend for the same URL.
  mutating func cache(_ stage: StageDefinition, of api: APISettings, space: String) {
    backendCaching = RouteCaching(api.cache, api: space, needsKey: api.needsKey)
    for entry in stage.methodSettings {
      let method = entry.value
      if let own = method.httpCache {
        backendCachings[entry.name] = .some(RouteCaching(own, api: space, needsKey: api.needsKey))
        if method.caching == nil { cachings[entry.name] = .some(nil) }
      } else if method.caching != nil {
        // Who turns an operation's `cache` off does not mean the API's to take over.
        backendCachings[entry.name] = .some(nil)
      }
    }
  }
}

extension CacheService {
  /// What a configuration says of the cache besides its sizes, which take effect at a start.
  func use(_ configuration: Configuration) {
    let settings = configuration.cache
    set(
      replicas: settings.replicas, hotCopies: settings.hotCopies, fills: settings.fills, definitions: configuration.definitions)
  }
}
