// The step of a request to a deployed API: its stage and its operation are found at once, everything else waits for the body.
import Glibc
import Proxy
import Runtime

extension RequestOutcome {
  init(_ x: ExchangeRef) {
    self.init(
      status: Int(x.pointee.status), received: x.pointee.bytesReceived, sent: x.pointee.bytesSent,
      milliseconds: (x.pointee.ended &- x.pointee.started) / 1_000_000,
      backendMilliseconds: x.pointee.cacheOutcome == .hit ? nil : x.integrationElapsed.map { $0 / 1_000_000 })
    isComplete = x.isComplete
  }
}

extension RequestText {
  init(_ request: RequestView) {
    let (x, head) = (request.exchange, Array(request.wholeHead))
    func part(_ view: ByteView) -> ArraySlice<UInt8> {
      let start = Int(bitPattern: view.start) &- Int(bitPattern: x.wholeHead.baseAddress)
      // The slash of an empty path stands nowhere in the head.
      return start >= 0 && start <= head.count - view.count ? head[start..<(start + view.count)] : Array(view.bytes)[...]
    }
    self.init(sharing: head, path: part(x.path), query: part(x.query).dropFirst(), host: part(x.authority))
  }
}

extension RequestOrigin {
  /// - Parameter question: of another node, for a client of its own.
  init(_ request: RequestView, _ question: PeerQuestion? = nil) {
    let exchange = request.exchange
    self.init(
      id: exchange.pointee.requestID, trace: exchange.traceID, time: SystemTime().wall(),
      client: (question?.client ?? exchange.clientAddress).hostText,
      port: question?.listenerPort ?? request.listenerPort, isSecure: question?.isSecure ?? request.isSecure,
      certificate: question == nil ? request.clientCertificate : nil)
    isTracing = request.isTracing
    if exchange.pointee.isTraced { backendSpan = exchange.backendSpan }
  }
}

/// The deployed APIs of a snapshot, and what the engine needs for each of their operations.
///
/// SAFETY: (@unchecked Sendable) everything is written by `init` and only read afterwards; the pointers live as long as the object.
final class StageRoutes: @unchecked Sendable {
  private let sites: DeployedSites
  private(set) var caches = BackendCaches()
  /// By route number, as `forwards`.
  private var integrations: [(any StageIntegration)?] = []
  /// By route number, from the first of the deployed ones.
  private let forwards: UnsafeMutablePointer<ForwardPlan>
  let names: [String]
  private let firstRoute: Int
  /// The number of each plan's first operation.
  private let numbers: [ObjectIdentifier: Int]
  /// By route number, as `forwards`.
  private let admissions: [Admission?]
  /// The same, of what counts the requests.
  private let meters: [Int32]
  /// By plan, of requests of no operation.
  private let stageMeters: [ObjectIdentifier: Int32]
  /// By the numbers of callers.
  private let keyNames: KeyTable
  private let cache: CacheService?
  private let definitions: UInt64

  /// - Parameters:
  ///   - firstRoute: the number of the first operation.
  ///   - upstreams: the snapshot's, by name, in its order.
  ///   - keyNames: names the API keys.
  ///   - cache: keeps what stages do.
  ///   - definitions: a hash of all that nodes have to serve alike.
  ///   - meters: gives each series its place.
  ///   - admission: compiles what stands before an operation.
  init(
    _ sites: DeployedSites, firstRoute: Int, upstreams: [String], keyNames: KeyTable, cache: CacheService?, definitions: UInt64,
    meters table: MeterTable, admission: (OperationPlan, StageIdentity) -> Admission?
  ) {
    self.sites = sites
    self.firstRoute = firstRoute
    self.keyNames = keyNames
    self.cache = cache
    self.definitions = definitions
    let places = Dictionary(upstreams.enumerated().map { ($1, $0) }) { first, _ in first }
    let plans = sites.apis.flatMap { api in api.stages.flatMap { [$0.plan] + ($0.canary.map { [$0] } ?? []) } }
    var numbers: [ObjectIdentifier: Int] = [:]
    var names: [String] = []
    var forwards: [ForwardPlan] = []
    var admissions: [Admission?] = []
    var meters: [Int32] = []
    var stageMeters: [ObjectIdentifier: Int32] = [:]
    let seriesNames = SeriesNames(plans)
    for plan in plans { table.reserve(seriesNames.series(of: plan)) }
    for plan in plans where numbers[ObjectIdentifier(plan)] == nil {
      numbers[ObjectIdentifier(plan)] = names.count
      stageMeters[ObjectIdentifier(plan)] = table.place(seriesNames.series(of: plan))
      for operation in plan.operations {
        names.append("\(plan.identity.apiName)/\(plan.identity.stage) \(operation.name)")
        let upstream = operation.integration.backend.map { backend -> Int32 in
          guard let place = places[plan.backends[backend].name] else {
            preconditionFailure("upstream \(plan.backends[backend].name) was not compiled")
          }
          return Int32(place)
        }
        var forward = ForwardPlan(upstream: upstream ?? -1, requestTimeout: operation.integration.timeout)
        forward.isVerbatim = true
        forward.isPatient = operation.integration.timeout > UInt64(APIDefinition.defaultTimeoutMilliseconds(.http)) * 1_000_000
        forward.priority = operation.admission.priority
        forwards.append(forward)
        admissions.append(admission(operation, plan.identity))
        meters.append(
          table.place(seriesNames.series(of: plan, operation: operation.name), isDetailed: operation.isDetailed))
      }
    }
    self.numbers = numbers
    self.names = names
    self.admissions = admissions
    (self.meters, self.stageMeters) = (meters, stageMeters)
    self.forwards = .allocate(capacity: max(forwards.count, 1))
    self.forwards.initialize(from: forwards, count: forwards.count)
    integrations = forwards.map { _ in nil }
    for plan in plans {
      for (number, operation) in zip(numbers[ObjectIdentifier(plan), default: 0]..., plan.operations) {
        integrations[number] = integration(of: operation, self.forwards + number, upstreams: upstreams)
      }
    }
  }

  /// Nil if the operation has no backend that can be called.
  private func integration(
    of operation: OperationPlan, _ forward: UnsafePointer<ForwardPlan>, upstreams: [String]
  ) -> (any StageIntegration)? {
    let plan = operation.integration
    switch plan.kind {
    case .mock: return MockIntegration()
    case .service, .serviceProxy: return plan.function?.invoker.map { FunctionIntegration($0, timeoutNanoseconds: plan.timeout) }
    case .http, .httpProxy:
      guard forward.pointee.upstream >= 0 else { return nil }
      guard let cache, let caching = operation.backendCaching else { return HTTPIntegration(forward, cache: nil) }
      let backend = upstreams[Int(forward.pointee.upstream)]
      return HTTPIntegration(forward, cache: caches.add(caching, backend: backend, forward, cache, definitions: definitions))
    }
  }

  deinit { forwards.deallocate() }

  /// - Parameter question: of another node, for a client of its own; only about what this one would keep.
  func decide(_ request: RequestView, host: Int, _ question: PeerQuestion?) -> Step {
    var text = RequestText(request)
    if question != nil {
      guard let relayed = StageRelay.request(in: text) else { return .fault(.misdirected) }
      text = relayed
    }
    let invocation: Invocation
    if request.knownMethod == .other, question == nil, let step = purge(request, host: host) { return step }
    var (draw, asked) = (request.worker.draw(), UInt64(0))
    // Who asks for a client of its own has drawn there.
    if case .stage(let key, let isCanary, _) = question?.subject { (draw, asked) = (DeployedSites.draw(isCanary: isCanary), key) }
    switch sites.match(text, at: host, draw: draw) {
    case .unmapped(nil): return .fault(question == nil ? .routeNotFound : .misdirected)
    case .unstaged(let api), .unmapped(let api?):
      if question != nil { return .fault(.misdirected) }
      let refused = api.refusal(text, RequestOrigin(request))
      return StageRequest(refused.invocation, nil, request.hold(), refusal: .error(refused.error)).step(request, isOfStage: false)
    case .stage(let match):
      invocation = match.invocation(text, RequestOrigin(request, question))
      guard let operation = match.operation else {
        request.setMeter(stageMeters[ObjectIdentifier(match.plan), default: -1])
        return question == nil ? StageRequest(invocation, nil, request.hold()).step(request) : .fault(.misdirected)
      }
      let number = numbers[ObjectIdentifier(match.plan), default: 0] + operation
      request.setRoute(Int32(firstRoute + number))
      request.setMeter(meters[number])
      if match.api.cachesBackends && !request.knownMethod.isSafe { request.watchResponse() }
      return question == nil ? answer(request, invocation, number, Passage()) : answerPeer(request, invocation, number, key: asked)
    }
  }

  /// - Returns: nil where it is no PURGE that the operation of a GET allows.
  private func purge(_ request: RequestView, host: Int) -> Step? {
    guard CacheService.isPurge(request.method) else { return nil }
    let get = RequestText(getting: Array(request.path.bytes), host: Array(request.authority.bytes))
    return sites.matches(get, at: host).first?.backendCaching.flatMap { cache?.decidePurge(request, $0.route) }
  }

  /// Answers a request of an operation, unless something stands before it.
  private func answer(_ request: RequestView, _ invocation: Invocation, _ number: Int, _ passage: Passage) -> Step {
    func proceed(_ request: RequestView, refusal: Fault? = nil) -> Step {
      name(request, invocation)
      let store = refusal == nil ? store(request, invocation, isAsked: false) : nil
      return StageRequest(invocation, integrations[number], request.hold(), refusal: refusal.map { .fault($0) }, store: store).step(request)
    }
    // A browser asks without a key, and before each request that it may send.
    guard let admission = admissions[number], invocation.stage.cors?.preflight(invocation) == nil else { return proceed(request) }
    var passage = passage
    switch admission.judge(request, &passage) {
    case .pass: return proceed(request)
    case .refuse(let fault): return proceed(request, refusal: fault)
    case .ask(let key, let decider):
      // SAFETY: it comes back on this worker's thread, the only one that uses it.
      nonisolated(unsafe) let invocation = invocation
      return admission.wait(request, passage, key: key, decider: decider) { [self] request, passage, fault in
        guard let fault else { return answer(request, invocation, number, passage) }
        name(request, invocation)
        return StageRequest(invocation, integrations[number], request.hold(), refusal: .fault(fault)).step(request)
      }
    }
  }

  /// Says whose key it is, where the operation needs one: elsewhere it only tells requests apart for a limit.
  private func name(_ request: RequestView, _ invocation: Invocation) {
    let caller = request.exchange.pointee.caller
    if caller >= 0 && invocation.operation?.admission.needsKey ?? false { invocation.keyName = keyNames[Int(caller)] }
  }

  /// Answers another node, which has let the request in.
  private func answerPeer(_ request: RequestView, _ invocation: Invocation, _ number: Int, key: UInt64) -> Step {
    admissions[number]?.identify(request)
    name(request, invocation)
    // With another revision, or without having heard of the API key, it would answer with what is somebody else's.
    guard let store = store(request, invocation, isAsked: true), store.keyHash == key else { return .fault(.misdirected) }
    return StageRequest(invocation, integrations[number], request.hold(), store: store).step(request)
  }

  private func store(_ request: RequestView, _ invocation: Invocation, isAsked: Bool) -> StageStore? {
    guard request.knownMethod == .get, request.isPlain, let cache, let plan = invocation.stageCaching else { return nil }
    let boundAPI = sites.site(ofListener: request.listener) == nil ? 0 : StableHash.hash(invocation.stage.identity.apiID)
    let key = invocation.cacheKey(plan) { request.digest(of: ByteView($0.baseAddress!, $0.count)) }
    return StageStore(cache, plan, invocation, key: key, definitions: definitions, isAsked: isAsked, boundAPI: boundAPI)
  }
}
