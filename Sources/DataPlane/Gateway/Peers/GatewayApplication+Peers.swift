// Requests on the peer link. Another node has admitted its client's request, and sends it to the node that owns its cache key.
import Cache
import Proxy
import Runtime

extension GatewayApplication {
  @inline(never)
  func decideForPeer(_ request: RequestView) -> Step {
    guard let cache, let line = request.only(PeerQuestion.field), let client = request.only(PeerQuestion.clientField),
      let question = PeerQuestion(line: Array(line.bytes)[...], client: Array(client.bytes)[...]), question.to == cache.placement?.me,
      request.isPlain || NodeMessage(rawValue: request.method.text)?.hasBody == true
    else { return .fault(.misdirected) }
    let isMessage = request.knownMethod == .other
    // An invalidation holds whatever definitions the other node serves.
    if isMessage && request.method.text == PeerMessage.stale.rawValue {
      return decideStale(request, cache, question, HeadFields(head: request.wholeHead))
    }
    if isMessage, let step = decideMessage(request) { return step }
    if question.definitions != definitions { return .fault(.misdirected) }
    if isMessage, let step = decideCopy(request, cache, question, HeadFields(head: request.wholeHead)) { return step }
    let router = router.takeUnretainedValue()
    let site = router.site(listener: request.listener, authority: request.authority)
    switch question.subject {
    case .client:
      let plan: RoutePlanRef? = router.plainRoutes(at: site)?.plan(for: request, method: request.method, path: request.path)
      return plan.map { decideForRoute(request, $0, question) } ?? .fault(.misdirected)
    case .route(let id): return routes.groups.cachedPlans[id].map { decideForRoute(request, $0, question) } ?? .fault(.misdirected)
    case .stage(_, let isCanary, let api, _, _):
      guard question.kind == .one, let site = api == 0 ? site : router.site(ofAPI: api) else { return .fault(.misdirected) }
      return decideForStage(request, at: site, isCanary: isCanary, question)
    case .backend(let operation, let key): return routes.backendCaches.decide(request, operation, key, question)
    }
  }

  private func decideForRoute(_ view: RequestView, _ route: RoutePlanRef, _ question: PeerQuestion) -> Step {
    let plan = routed(view, route, PathPrefix()).plan
    guard case .forward(let forward) = plan.target, let cache = plan.cache else { return .fault(.misdirected) }
    if view.hasDotSegment { return .fault(.malformed) }
    return cache._withUnsafeGuaranteedRef { decide(view, $0, forward, question) }
  }

  /// Enters the pipeline at the cache step, with the principal that the other node has established.
  private func decideForStage(_ view: RequestView, at site: Int, isCanary: Bool, _ question: PeerQuestion) -> Step {
    guard let text = StageRelay.request(in: RequestText(view.exchange)), case .stage(_, _, _, let identity, _) = question.subject else {
      return .fault(.misdirected)
    }
    let destination = text.head.withUnsafeBytes { head in
      router.takeUnretainedValue().destination(at: site, path: view.path, head: head) { DeployedSites.draw(isCanary: isCanary) }
    }
    guard case .routes(let routes, let prefix) = destination else { return .fault(.misdirected) }
    let method = routes.allowsMethodOverride ? text.chosenMethod : text.method
    let plan = method.withByteView { routes.plan(method: $0, path: prefix.removed(from: view.path)) }
    guard !plan.pointee.isPlain, plan.pointee.steps.contains(.cache) else { return .fault(.misdirected) }
    var request = routed(view, plan, prefix)
    request.progress.steps = plan.pointee.steps.suffix(from: .cache)
    let invocation = Invocation.attach(to: view.exchange, plan, prefix, keys: .passUnretained(keys), relayed: (text, question))
    if !identity.isEmpty {
      guard let decoded = IdentityCoding.decode(identity[...]) else { return .fault(.misdirected) }
      invocation.principal.identity = decoded
    }
    if plan.pointee.steps.contains(.apiKey), let admission = plan.pointee.admission { _ = APIKeyStep.identify(request, admission) }
    guard case .stop(let step) = CacheStep.runStageCache(request, question: question) else { return .fault(.misdirected) }
    return step
  }

  /// What tells another node the API of a request: the hash of its identifier if its host has not chosen it, else 0.
  func boundAPI(of request: RequestView, _ stage: StagePlan) -> UInt64 {
    let router = router.takeUnretainedValue()
    return router.sites.site(ofListener: request.listener) == nil && router.namedAPI(of: request.exchange) == nil
      ? 0 : stage.identity.apiIDHash
  }
}

extension StageIdentity {
  var apiIDHash: UInt64 { StableHash.hash(apiID) }
}
