// The description from which a route plan is built. Plain routes and operations of stages both compile to it.
import APIModel
import Proxy

/// What a route consists of. It decides the route's steps, for the server and for `tidegate explain` alike.
struct RouteBlueprint {
  /// Where the engine forwards requests.
  struct Forwarding {
    var upstream: String
    /// 0: the upstream's own timeout.
    var timeoutNanoseconds: UInt64 = 0
    /// What the upstream sees as `Host`. Nil: what its own settings say.
    var host: String?
    /// Edits the head of each request to the upstream.
    var editor: MessageEditor?
    var rules: AttemptRules?
  }

  enum Target {
    case forward(Forwarding)
    /// A fixed response. Its head has no framing and no blank line.
    case ready(head: [UInt8], body: [UInt8])
    /// The integration of `operation`.
    case integration
    case handler(any RouteHandlerPlan)
    case select(any RouteSelector)
    case unmatched
  }

  /// API and route key, such as `shop GET /products/{id}`.
  var name: String
  var stage: StagePlan
  /// Nil for requests that match no route.
  var operation: OperationPlan?
  var target: Target
  /// Whether it belongs to `routes:`.
  var isPlain: Bool
  var access: AccessRules
  /// Set by the compiler, from the node's `FirewallTable`.
  var firewall: Firewall?
  /// False for WebSocket messages and `@connections`, which no web ACL inspects.
  var takesClientRequests: Bool = true
  var admission: AdmissionRules
  /// The response cache of a forwarded route. The compiler adds what `access` requires.
  var caching: RouteCaching?
  var rules: CompiledRouteRules?
  /// Changes the headers of each admitted request.
  var requestHeaders: (any RouteFilter)?
  /// For people: which requests of its route key it gets, and what the steps for its options do.
  var condition: String = ""
  var details: [PipelineStep: String] = [:]
  /// May respond to a preflight.
  var cors: (any RouteFilter)?
  var mirrors: [RequestMirror] = []
  /// Whether requests to the owner of a cache key name the route.
  var isNamedToPeers: Bool = false
  /// Whether another route of the API has a response cache.
  var invalidatesCache: Bool = false

  init(name: String, stage: StagePlan, operation: OperationPlan?, target: Target, isPlain: Bool) {
    self.name = name
    self.stage = stage
    self.operation = operation
    self.target = target
    self.isPlain = isPlain
    access = operation?.access ?? AccessRules()
    admission = operation?.admission ?? AdmissionRules()
  }

  /// The route of a stage's operation, or of its requests that match none.
  init(_ stage: StagePlan, _ operation: OperationPlan?) {
    let target: Target = operation.map { $0.handler.map { .handler($0) } ?? .integration } ?? .unmatched
    self.init(
      name: "\(stage.identity.apiName)/\(stage.identity.stage) \(operation?.name ?? "")", stage: stage, operation: operation,
      target: target, isPlain: false)
    if operation == nil { access = stage.unmatchedAccess }
    cors = stage.configuredCORS.map { RouteCORS($0, preflights: nil) } ?? stage.cors.map { StagePreflight($0) }
    guard stage.routeOptions != RouteOptions() else { return }
    // The integration builds its own request, so all request rules are applied before the mappings.
    var options: RouteOptions = stage.routeOptions
    (details, requestHeaders) = (options.stepDetails, ComputedRequestHeaders(options.requestHeaders, isForwarded: false))
    options.requestHeaders = HeaderChanges()
    rules = CompiledRouteRules(options, editor: RouteEditor(options, locations: nil))
  }

  /// The settings of the response cache, with what the access checks require.
  var guardedCaching: RouteCaching? { caching?.guarded(by: access, route: name) }

  /// Whether its integration is a proxy that needs no whole body.
  var streamsBodies: Bool { !isPlain && stage.webSocket == nil && operation.map { StreamingProxy.isPossible(for: $0, in: stage) } ?? false }

  /// - Parameter hasSharedLimits: whether there are limits that apply to all APIs.
  func steps(hasSharedLimits: Bool) -> StepList {
    var steps = StepList([.integrate, .account])
    steps.insert(.routeRules, if: rules != nil)
    steps.insert(.firewall, if: firewall != nil)
    steps.insert(.accessPolicy, if: !access.policies.isEmpty)
    steps.insert(.cors, if: cors != nil)
    if case .unmatched = target {
      // A stage reads the body even then, so that the connection stays usable.
      steps.insert(.readBody, if: !isPlain)
      return steps
    }
    steps.insert(.authorize, if: !access.authorizers.isEmpty)
    steps.insert(.apiKey, if: admission.needsKey)
    steps.insert(.throttle, if: admission.needsKey || !admission.limits.isEmpty || hasSharedLimits)
    steps.insert(.setHeaders, if: requestHeaders != nil)
    steps.insert(.mirror, if: !mirrors.isEmpty)
    steps.insert(.cache, if: caching != nil)
    guard case .integration = target, let operation else { return steps }
    steps.insert(.readBody, if: !streamsBodies)
    steps.insert(.mapRequest)
    steps.insert(.mapResponse)
    steps.insert(.validate, if: operation.validator != nil)
    steps.insert(.cache, if: operation.caching != nil || operation.backendCaching != nil)
    return steps
  }
}
