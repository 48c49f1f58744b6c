// Finds the cached responses that a URL may have, to invalidate, renew or inspect them.
import Cache
import Proxy

extension GatewayApplication {
  /// Applies a response that the cache watches for: to a HEAD, or to an unsafe method (RFC 9111 §4.3.5, §4.4).
  func updateCache(after response: ByteView, status: Int, to exchange: ExchangeRef, _ worker: Worker) {
    guard exchange.pointee.route >= 0, let cache else { return }
    let (plan, router) = (record(exchange.pointee.route).pointee.plan.pointee, router.takeUnretainedValue())
    if exchange.pointee.method == .head { return plan.cache?._withUnsafeGuaranteedRef { cache.renew(exchange, response, $0) } ?? () }
    cache.makeStale(exchange, response, status: status, worker, definitions: definitions) { path in
      if let socket = routes.groups.sockets[exchange.listener] {
        let found: GroupSearch.Outcome? = path[...].withByteView { search(exchange, at: socket)?.route(method: ByteView("GET"), path: $0) }
        return (found?.cachePlans ?? []).map { ($0.caching.key, $0.caching.key.headers.isEmpty) }
      }
      if plan.isPlain {
        let site = router.site(listener: exchange.listener, authority: exchange.authority)
        return path[...].withByteView { router.cachePlans(at: site, path: $0) }.map { ($0.caching.key, $0.caching.key.headers.isEmpty) }
      }
      let get = RequestText(getting: path, host: Array(exchange.authority.bytes))
      return router.stageMatches(get, listener: exchange.listener).compactMap(\.backendCaching).flatMap { caching in
        let (usual, other) = (caching.route.key, caching.keyRules(hasCertificate: exchange.isSecure))
        return (usual == other ? [usual] : [usual, other]).map { (rules: $0, isByURL: caching.isByURL) }
      }
    }
  }

  /// The key rules of the plain route of a GET. Nil if it has no cache, or belongs to a deployed API.
  public func cacheRules(_ request: RequestText) -> CacheKeyRules? {
    let router = router.takeUnretainedValue()
    let site = request.host.withByteView { router.site(listener: -1, authority: $0) }
    let ofGroups: [CachePlan] = routes.groups.sockets.all.compactMap { $0.flatMap { routes.groups.route(request, at: $0) } }.flatMap(
      \.cachePlans)
    return (request.path.withByteView { router.cachePlans(at: site, path: $0) } + ofGroups).first?.caching.key
  }

  /// The keys under which the response cache would store what the backends of deployed APIs respond to a request.
  public func cacheKeys(_ request: RequestText, _ origin: RequestOrigin, listener: Int) -> [[UInt8]] {
    router.takeUnretainedValue().stageMatches(request, listener: listener).compactMap { match in
      let invocation = match.invocation(request, origin)
      guard let caching = match.backendCaching, case .send(let sent) = invocation.begin() else { return nil }
      return caching.key(invocation, sent)
    }
  }
}
