// The APIs of a node as the engine asks for them: host, then route, then what the route's plan says. Compiled once from definitions,
// read by every worker.
import Cache
import Glibc
import Proxy
import Runtime

/// What becomes of a request on one route. Steps that a route does not have cost nothing.
struct RoutePlan {
  enum Integration: UInt8 {
    case upstream, mock
  }

  var integration: Integration
  var forward: ForwardPlan
  var ready: ReadyResponse
  /// nil: the route has no cache.
  var cache: Unmanaged<CachePlan>?
  /// nil: nothing stands before the route.
  var admission: Unmanaged<Admission>?
  /// The place of what counts its requests.
  var meter: Int32 = -1
}

/// Routes requests of HTTP APIs.
///
/// SAFETY: (@unchecked Sendable) everything is written by `init` and only read afterwards; the pointers live as long as the object.
public final class GatewayApplication: Application, @unchecked Sendable {
  struct API {
    let routes: Unmanaged<RouteTable>
    let firstPlan: Int32
    /// Some route of it has a cache: what its other routes change may be stored.
    let caches: Bool
    /// The place of what counts requests of no route.
    let meter: Int32
    /// nil: its requests are logged as all others are.
    let log: Unmanaged<StagePlan>?
  }

  private let set: HTTPAPISet
  private let hosts: Unmanaged<HostTable>
  private let apis: UnsafeMutablePointer<API>
  private let plans: UnsafeMutablePointer<RoutePlan>
  private let planCount: Int
  private let names: [String]
  /// The same as bytes.
  private var nameTexts: UnsafeMutablePointer<ByteView>
  let keys: KeyTable
  private let limiters: RateLimiters?
  /// The API of each plan.
  private let owners: [Int32]
  private let meters: MeterTable
  /// Where its meters lie once all are there: a request goes there without counting references.
  private var firstMeter: UnsafeMutablePointer<TrafficMeter>
  private let observer: Unmanaged<ExchangeObserver>
  private var texts: [UnsafeMutablePointer<UInt8>] = []
  let cache: CacheService?
  /// Deployed APIs, whose hosts come behind those of `apis`.
  private let stages: Unmanaged<StageRoutes>?
  private let sites: DeployedSites
  private let bindsListeners: Bool
  private let apiCount: Int32
  let peerListener: Int
  private let definitions: UInt64
  let answering: (any NodePeer)?
  #if DEBUG
    /// Debug builds can be told to trap on `/.poison`, so that tests see what a crash does.
    private let trapsOnPoison = getenv("TIDEGATE_DEBUG_TRAP") != nil
  #endif

  /// - Parameters:
  ///   - set: compiled definitions, with the deployed APIs' hosts and the domains' behind them.
  ///   - sites: deployed APIs, and what leads to them.
  ///   - upstreams: name of each upstream in the snapshot, in its order; every name that an integration uses is among them.
  ///   - observer: told of every exchange that ends.
  ///   - cache: the node's; needed where a route has one.
  ///   - peerListener: the snapshot's listener that other nodes speak to; -1: there is none. Their upstream is the first.
  ///   - definitions: a hash of all that nodes have to serve alike.
  ///   - answering: answers what other nodes ask of this one itself.
  ///   - limiters: keep the limits; needed where there are some, or API keys.
  ///   - limits: those of all APIs together, asked after those of a route.
  ///   - keys: API keys, no two of one value.
  ///   - plans: usage plans.
  ///   - meters: count the requests of each API.
  public init(
    _ set: HTTPAPISet, sites: DeployedSites = DeployedSites(apis: []), upstreams: [String], observer: ExchangeObserver,
    cache: CacheService? = nil, peerListener: Int = -1,
    definitions: UInt64 = 0, answering: (any NodePeer)? = nil, limiters: RateLimiters? = nil,
    limits: [RateLimit] = [], keys: [APIKey] = [], plans: [UsagePlan] = [], meters: TrafficMeters? = nil
  ) {
    let meters = MeterTable(meters)
    self.meters = meters
    firstMeter = meters.meters
    self.keys = KeyTable(keys, plans)
    self.limiters = limiters
    var compiler = AdmissionCompiler(limiters, account: limits, keys: self.keys)
    self.answering = answering
    self.set = set
    self.definitions = definitions
    self.peerListener = peerListener
    self.cache = cache
    self.observer = .passRetained(observer)
    hosts = .passUnretained(set.hosts)
    apis = .allocate(capacity: max(set.apis.count, 1))
    planCount = set.apis.reduce(0) { $0 + $1.integrations.count }
    self.plans = .allocate(capacity: max(planCount, 1))
    owners = set.apis.enumerated().flatMap { i, api in api.integrations.map { _ in Int32(i) } }
    apiCount = Int32(set.apis.count)
    self.sites = sites
    bindsListeners = sites.listeners.contains { $0 != nil }
    for api in set.apis { meters.reserve(TrafficSeries(kind: .http, api: api.name, stage: "$default")) }
    let routes =
      sites.apis.isEmpty
      ? nil
      : StageRoutes(
        sites, firstRoute: planCount, upstreams: upstreams, keyNames: self.keys, cache: cache, definitions: definitions, meters: meters
      ) {
        operation, identity in
        compiler.admission(
          operation.admission, [identity.apiName, identity.apiID], stage: identity.stage, route: operation.name)
      }
    names = set.apis.flatMap { api in api.routes.keys.map { "\(api.name) \($0.text)" } } + (routes?.names ?? [])
    stages = routes.map { .passRetained($0) }
    nameTexts = .allocate(capacity: max(names.count, 1))
    super.init()
    for (i, name) in names.enumerated() { (nameTexts + i).initialize(to: ByteView(keep(Array(name.utf8)), name.utf8.count)) }
    var next = 0
    for (i, api) in set.apis.enumerated() {
      let series = TrafficSeries(kind: .http, api: api.name, stage: "$default")
      (apis + i).initialize(
        to: API(
          routes: .passUnretained(api.routes), firstPlan: Int32(next), caches: api.caches && cache != nil, meter: meters.place(series),
          log: api.log.map { .passRetained($0) }))
      for (route, integration) in api.integrations.enumerated() {
        (self.plans + next).initialize(to: plan(integration, upstreams))
        let rules = route < api.admissions.count ? api.admissions[route] : AdmissionRules()
        self.plans[next].admission = compiler.admission(rules, [api.name], stage: nil, route: api.routes.keys[route].text)
          .map { .passRetained($0) }
        self.plans[next].forward.priority = rules.priority
        let operation = api.routes.keys[route].text
        self.plans[next].meter = meters.place(TrafficSeries(kind: .http, api: api.name, stage: "$default", operation: operation))
        next += 1
      }
    }
    firstMeter = meters.meters
  }

  deinit {
    for text in texts { text.deallocate() }
    nameTexts.deallocate()
    for i in 0..<planCount {
      plans[i].cache?.release()
      plans[i].admission?.release()
    }
    for i in set.apis.indices { apis[i].log?.release() }
    apis.deallocate()
    plans.deallocate()
    stages?.release()
    observer.release()
  }

  private func plan(_ integration: Integration, _ upstreams: [String]) -> RoutePlan {
    switch integration {
    case .upstream(let name, let timeout, let host, let caching):
      guard let index = upstreams.firstIndex(of: name) else { preconditionFailure("upstream \(name) was not compiled") }
      let empty = keep([])
      return RoutePlan(
        integration: .upstream,
        forward: ForwardPlan(
          upstream: Int32(index), requestTimeout: timeout ?? 0, host: host.map { keep(Array($0.utf8)) }, hostCount: host?.utf8.count ?? 0),
        ready: ReadyResponse(head: empty, headCount: 0, body: empty, bodyCount: 0),
        cache: cache.flatMap { cache in
          caching.map { .passRetained(CachePlan($0, definitions: definitions, cache.fillGates.gate(of: name), host: host)) }
        })
    case .mock(let status, let fields, let body):
      var head = "HTTP/1.1 \(status) \(ReasonPhrase.of(status))\r\n"
      for (name, value) in fields { head += "\(name): \(value)\r\n" }
      let bytes = Array(head.utf8)
      return RoutePlan(
        integration: .mock, forward: ForwardPlan(upstream: -1),
        ready: ReadyResponse(head: keep(bytes), headCount: bytes.count, body: keep(body), bodyCount: body.count), cache: nil)
    }
  }

  private func keep(_ bytes: [UInt8]) -> UnsafePointer<UInt8> {
    let p = UnsafeMutablePointer<UInt8>.allocate(capacity: max(bytes.count, 1))
    p.initialize(from: bytes, count: bytes.count)
    texts.append(p)
    return UnsafePointer(p)
  }

  public override func decide(_ request: RequestView) -> Step {
    if request.listener == peerListener && peerListener >= 0 { return decideForPeer(request) }
    if bindsListeners, let site = sites.site(ofListener: request.listener) { return decideDeployed(request, apiCount + Int32(site), nil) }
    let index = host(request)
    if index < 0 { return .fault(.routeNotFound) }
    if index >= apiCount { return decideDeployed(request, index, nil) }
    let api = apis + Int(index)
    request.setMeter(api.pointee.meter)
    let method = request.method
    let path = request.path
    #if DEBUG
      if trapsOnPoison && path.count == 8 && memcmp(path.start, "/.poison", 8) == 0 { fatalError("poisoned request") }
    #endif
    if request.knownMethod == .other, CacheService.isPurge(method), let step = purge(request, api) {
      if let log = api.pointee.log { log._withUnsafeGuaranteedRef { $0.follow(request, .notFound) } }
      return step
    }
    let match = route(api, method, path)
    if let log = api.pointee.log { log._withUnsafeGuaranteedRef { $0.follow(request, match) } }
    if !match.isFound { return .fault(.routeNotFound) }
    let plan = assign(request, api, match)
    return plan.pointee.admission != nil ? admit(request, api, plan) : integrate(request, api, plan)
  }

  /// The request of another node's client, which was admitted and is logged there.
  private func decideForClient(_ request: RequestView, _ question: PeerQuestion) -> Step {
    let index = host(request)
    if index < 0 { return .fault(.misdirected) }
    if index >= apiCount { return decideDeployed(request, index, question) }
    let api = apis + Int(index)
    request.setMeter(api.pointee.meter)
    let path = request.path
    let match = route(api, request.method, path)
    if !match.isFound { return .fault(.misdirected) }
    let plan = assign(request, api, match)
    guard case .upstream = plan.pointee.integration, let cache = plan.pointee.cache else { return .fault(.misdirected) }
    if PercentEncoding.hasDotSegment(UnsafeBufferPointer(start: path.start, count: path.count)) { return .fault(.malformed) }
    return cache._withUnsafeGuaranteedRef { decide(request, $0, forward(plan), question) }
  }

  @inline(__always)
  private func host(_ request: RequestView) -> Int32 {
    let authority = request.authority
    return hosts._withUnsafeGuaranteedRef { $0.match(authority.start, authority.count) }
  }

  /// Has a request count for the route that it has matched.
  @inline(__always)
  private func assign(_ request: RequestView, _ api: UnsafeMutablePointer<API>, _ match: RouteMatch) -> UnsafeMutablePointer<RoutePlan> {
    let number = api.pointee.firstPlan &+ match.payload
    request.setRoute(number)
    request.setMeter(plans[Int(number)].meter)
    return plans + Int(number)
  }

  /// What is done about a request that nothing stands against.
  @inline(__always)
  func integrate(_ request: RequestView, _ api: UnsafeMutablePointer<API>, _ plan: UnsafeMutablePointer<RoutePlan>) -> Step {
    let path = request.path
    switch plan.pointee.integration {
    case .upstream:
      if PercentEncoding.hasDotSegment(UnsafeBufferPointer(start: path.start, count: path.count)) { return .fault(.malformed) }
      guard let cache = plan.pointee.cache else {
        if api.pointee.caches && !request.knownMethod.isSafe { request.watchResponse() }
        return .forward(forward(plan))
      }
      return cache._withUnsafeGuaranteedRef { decide(request, $0, forward(plan), api: api - apis) }
    case .mock: return .answer(ready(plan))
    }
  }

  @inline(never)
  private func decideDeployed(_ request: RequestView, _ host: Int32, _ question: PeerQuestion?) -> Step {
    if let question, question.kind != .one { return .fault(.misdirected) }
    // A domain may have no API at all.
    guard let stages else { return .fault(question == nil ? .routeNotFound : .misdirected) }
    return stages._withUnsafeGuaranteedRef { $0.decide(request, host: Int(host - apiCount), question) }
  }

  /// Another node asks, for a client of its own.
  @inline(never)
  private func decideForPeer(_ request: RequestView) -> Step {
    guard let cache, let line = request.only(PeerQuestion.field), let client = request.only(PeerQuestion.clientField),
      let question = PeerQuestion(line: Array(line.bytes)[...], client: Array(client.bytes)[...]), question.to == cache.placement?.me,
      request.isPlain || NodeMessage(rawValue: request.method.text)?.hasBody == true
    else { return .fault(.misdirected) }
    let isMessage = request.knownMethod == .other
    // What is stale is so whatever else the asking node serves.
    if isMessage && request.method.text == PeerMessage.stale.rawValue {
      return decideStale(request, cache, question, HeadFields(head: request.wholeHead))
    }
    if isMessage, let step = decideMessage(request) { return step }
    if question.definitions != definitions { return .fault(.misdirected) }
    if isMessage, let step = decideCopy(request, cache, question, HeadFields(head: request.wholeHead)) { return step }
    switch question.subject {
    case .client, .stage(_, _, 0): return decideForClient(request, question)
    case .stage(_, _, let api):
      let site = sites.apis.firstIndex { StableHash.hash($0.stages[0].plan.identity.apiID) == api }
      return site.map { decideDeployed(request, apiCount + Int32($0), question) } ?? .fault(.misdirected)
    case .backend(let operation, let key):
      return stages?._withUnsafeGuaranteedRef { $0.caches.decide(request, operation, key, question) } ?? .fault(.misdirected)
    }
  }

  @inline(__always)
  private func route(_ api: UnsafeMutablePointer<API>, _ method: ByteView, _ path: ByteView) -> RouteMatch {
    api.pointee.routes._withUnsafeGuaranteedRef {
      $0.match(method: method.start, methodCount: method.count, path: path.start, pathCount: path.count, into: nil)
    }
  }

  private func purge(_ request: RequestView, _ api: UnsafeMutablePointer<API>) -> Step? {
    let match = route(api, ByteView(StaticString("GET").utf8Start, 3), request.path)
    guard match.isFound, let plan = plans[Int(api.pointee.firstPlan &+ match.payload)].cache else { return nil }
    request.setRoute(api.pointee.firstPlan &+ match.payload)
    return plan._withUnsafeGuaranteedRef { cache?.decidePurge(request, $0.caching) }
  }

  // SAFETY: the plan lives in `plans`, which outlives every request of this snapshot.
  @inline(__always)
  private func forward(_ plan: UnsafeMutablePointer<RoutePlan>) -> UnsafePointer<ForwardPlan> {
    UnsafeRawPointer(plan).advanced(by: MemoryLayout<RoutePlan>.offset(of: \.forward)!).assumingMemoryBound(to: ForwardPlan.self)
  }

  @inline(__always)
  private func ready(_ plan: UnsafeMutablePointer<RoutePlan>) -> UnsafePointer<ReadyResponse> {
    UnsafeRawPointer(plan).advanced(by: MemoryLayout<RoutePlan>.offset(of: \.ready)!).assumingMemoryBound(to: ReadyResponse.self)
  }

  /// API and route key, such as `shop GET /products/{id}`.
  public override func routeName(_ route: Int32) -> String { route >= 0 && Int(route) < names.count ? names[Int(route)] : "" }

  public override func routeText(_ route: Int32) -> ByteView {
    route >= 0 && Int(route) < names.count ? nameTexts[Int(route)] : super.routeText(route)
  }

  public override func callerName(_ caller: Int32) -> String { caller >= 0 ? keys[Int(caller)] : "" }

  /// The line of a request that has ended, where its stage or API has a format of its own.
  public override func writeLogLine(_ exchange: ExchangeRef, to line: inout TextBuffer) -> Bool {
    guard let holder = exchange.holder else { return false }
    if let request = holder as? StageRequest { return request.invocation.writeLogLine(RequestOutcome(exchange), to: &line) }
    return (holder as? Invocation)?.writeLogLine(exchange, apiKey: callerName(exchange.pointee.caller), to: &line) ?? false
  }

  /// How it was carried out, where its stage writes that down.
  public override func executionLines(_ exchange: ExchangeRef) -> [UInt8]? {
    (exchange.holder as? StageRequest)?.invocation.executionLines(RequestOutcome(exchange))
  }

  public override func responding(_ exchange: ExchangeRef, _ response: ByteView, status: Int, _ worker: Worker) {
    let route = Int(exchange.pointee.route)
    guard route >= 0, let cache else { return }
    if exchange.pointee.method == .head {
      plans[route].cache?._withUnsafeGuaranteedRef { cache.renew(exchange, response, $0) }
    } else {
      cache.makeStale(exchange, response, status: status, worker, definitions: definitions) { path in
        if route < planCount {
          return cachePlan(api: Int(owners[route]), path: path).map { [($0.caching.key, $0.caching.key.headers.isEmpty)] } ?? []
        }
        let get = RequestText(getting: path, host: Array(exchange.authority.bytes))
        return deployed(get, listener: exchange.listener).compactMap(\.backendCaching).map { ($0.route.key, $0.isByURL) }
      }
    }
  }

  /// What a request may meet at a deployed API: its stage, and that one's canary.
  func deployed(_ request: RequestText, listener: Int) -> [StageMatch] {
    if let site = sites.site(ofListener: listener) { return sites.matches(request, at: site) }
    return site(of: request) < apiCount ? [] : sites.matches(request, at: Int(site(of: request) - apiCount))
  }

  private func site(of request: RequestText) -> Int32 {
    request.host.withUnsafeBufferPointer { host in host.baseAddress.map { set.hosts.match($0, host.count) } ?? -1 }
  }

  /// By what the route of a GET makes its keys; nil where it has no cache, or is one of a deployed API.
  public func cacheRules(_ request: RequestText) -> CacheKeyRules? {
    let api = site(of: request)
    return api >= 0 && api < apiCount ? cachePlan(api: Int(api), path: Array(request.path))?.caching.key : nil
  }

  /// What a GET of a path would be cached by.
  private func cachePlan(api: Int, path: [UInt8]) -> CachePlan? {
    path.withUnsafeBufferPointer { cachePlan(api: api, path: ByteView($0.baseAddress!, $0.count)) }
  }

  func cachePlan(api: Int, path: ByteView) -> CachePlan? {
    let match = route(apis + api, ByteView(StaticString("GET").utf8Start, 3), path)
    guard match.isFound else { return nil }
    return plans[Int((apis + api).pointee.firstPlan &+ match.payload)].cache?.takeUnretainedValue()
  }

  public override func finished(_ exchange: ExchangeRef, _ worker: Worker) {
    if exchange.pointee.places != 0 { limiters?.release(exchange.pointee.places) }
    // Whose client it is, at that node it is logged and counted. How it was carried out only this one knows.
    if exchange.isOfPeer {
      observer._withUnsafeGuaranteedRef { $0.peerExchangeEnded(exchange, worker, self) }
      return cache?.metrics.note(answered: exchange, worker) ?? ()
    }
    let meter = exchange.pointee.meter
    if meter >= 0 { (firstMeter + Int(meter)).pointee.count(exchange, worker.cells) }
    observer._withUnsafeGuaranteedRef { $0.exchangeEnded(exchange, worker, self) }
  }
}
