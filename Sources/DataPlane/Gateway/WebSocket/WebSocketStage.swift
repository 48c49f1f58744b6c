// Compiles a stage of a WebSocket API to route plans: one for handshakes, one for `@connections`, and one for each route of messages.
import APIModel
import Proxy
import Runtime
import VTL

/// What WebSocket APIs need from the node.
public struct WebSocketServices: Sendable {
  /// The loopback port on which this node's functions reach an API's `@connections`, and the index of its listener in the snapshot.
  public typealias Callback = (port: UInt16, listener: Int)

  public let hub: WebSocketHub
  /// By API id.
  public var callbacks: [String: Callback] = [:]

  public init(hub: WebSocketHub) { self.hub = hub }
}

/// SAFETY: (@unchecked Sendable) written while the snapshot is compiled, and only read afterwards. The compiler owns the plans.
final class WebSocketStage: RouteSelector, @unchecked Sendable {
  struct Route {
    let plan: RoutePlanRef
    /// Nil for messages that match no route.
    let settings: WebSocketPlan.Route?
    let meter: TrafficMeter
    /// The target in the request line that logs show.
    let target: String
  }

  let stage: StagePlan
  let plan: WebSocketPlan
  let sessions: SessionStage
  let callbackHost: String?
  private let callbackListener: Int?
  private var handshake: RoutePlanRef?
  private let connections: RoutePlanRef
  /// `@connections` for this node's functions.
  private let callbacks: RoutePlanRef
  private var routes: [String: Route] = [:]
  private let unrouted: Route
  private(set) var disconnect: Route?

  var plans: [RoutePlanRef] { [] }

  /// - Parameter series: of the stage, or of one of its routes.
  init(_ stage: StagePlan, _ plan: WebSocketPlan, _ compiler: RoutePlanCompiler, series: (String?) -> TrafficSeries) {
    func meter(_ operation: OperationPlan?) -> (index: Int32, handles: TrafficMeter) {
      let index: Int32 = compiler.meters.place(series(operation?.name), isDetailed: operation?.isDetailed)
      return (index, index < 0 ? .discard : compiler.meters.claims[Int(index)].meter)
    }
    let services: GatewayServices = compiler.integrations.services
    let callback: WebSocketServices.Callback? = services.webSockets?.callbacks[stage.identity.apiID]
    (self.stage, self.plan, callbackListener, callbackHost) = (stage, plan, callback?.listener, callback.map { "127.0.0.1:\($0.port)" })
    let stageMeter: Int = Int(meter(nil).index)
    sessions = SessionStage(
      key: StageKey(apiID: stage.identity.apiID, stage: stage.identity.stage), settings: plan.settings,
      claim: stageMeter < 0 ? nil : compiler.meters.claims[stageMeter])
    let name: String = "\(stage.identity.apiName)/\(stage.identity.stage) @connections"
    let api = ConnectionsHandler(stage.identity, sessions, services)
    var blueprint = RouteBlueprint(name: name, stage: stage, operation: nil, target: .handler(api), isPlain: false)
    blueprint.takesClientRequests = false
    callbacks = compiler.add(blueprint, meter: -1)
    // Private listeners, client certificates and address lists restrict backends too. A resource policy is about the handshake.
    blueprint.access.policies = stage.unmatchedAccess.policies.filter { $0 is ConnectionCheck.Plan }
    connections = compiler.add(blueprint, meter: -1)
    blueprint = RouteBlueprint(stage, nil)
    (blueprint.access, blueprint.takesClientRequests) = (AccessRules(), false)
    unrouted = Route(plan: compiler.add(blueprint, meter: -1), settings: nil, meter: sessions.meter, target: "/")
    for operation in stage.operations {
      blueprint = RouteBlueprint(stage, operation)
      let (index, handles) = meter(operation)
      if operation.name == WebSocketDefinition.connectKey {
        blueprint.access.policies.insert(HandshakeCheck(plan, hub: services.webSockets?.hub, callbackHost: callbackHost), at: 0)
        blueprint.target = .handler(HandshakePlan(sessions: sessions, meter: handles))
        handshake = compiler.add(blueprint, meter: index)
        continue
      }
      // The handshake has been authorized, and its result holds for the connection.
      (blueprint.access, blueprint.admission.needsKey, blueprint.takesClientRequests) = (AccessRules(), false, false)
      let target: String = "/" + operation.name.filter { $0.isASCII && ($0.isLetter || $0.isNumber || "$-_".contains($0)) }
      let route = Route(plan: compiler.add(blueprint, meter: -1), settings: plan.routes[operation.name], meter: handles, target: target)
      route.plan.pointee.withRoute { $0.listedSeries = series(operation.name) }
      if operation.name == WebSocketDefinition.disconnectKey { disconnect = route } else { routes[operation.name] = route }
    }
  }

  /// The routes for HTTP requests to the stage.
  func routeSet(_ compiler: RoutePlanCompiler) -> RouteSet {
    let blueprint = RouteBlueprint(name: "", stage: stage, operation: nil, target: .select(self), isPlain: false)
    return compiler.routeSet(stage.routes, plans: [], unmatched: compiler.add(blueprint, meter: -1))
  }

  func hasCallback(of services: GatewayServices) -> Bool {
    services.webSockets?.callbacks[stage.identity.apiID]?.listener == callbackListener
  }

  func select(_ request: RequestView) -> RoutePlanRef? {
    if request.listener == callbackListener { return callbacks }
    return request.wantsUpgrade ? handshake ?? connections : connections
  }

  /// - Parameter message: nil if the message is not JSON.
  func route(for message: JSONDocument?) -> Route {
    let key: String? = message.map { plan.routeSelection.evaluate(SelectionScope(stage: stage, message: $0)) }
    return key.flatMap { routes[$0] } ?? routes[WebSocketDefinition.defaultKey] ?? unrouted
  }
}

extension GatewayApplication {
  /// Nil if this snapshot does not serve the stage as a WebSocket API.
  func webSocketStage(_ key: StageKey) -> WebSocketStage? { routes.webSocketStages[key] }
}

extension TrafficMeter {
  /// Counts an event under the names of AWS's WebSocket metrics, two of which use the cells that other APIs have for caching.
  ///
  /// - Parameter error: the gateway's own, if the event failed.
  func count(_ event: SocketEvent, _ invocation: Invocation, error: GatewayError?, nanoseconds: UInt64, _ cells: MetricCells) {
    let hasFunctionFailed: Bool = error != nil && invocation.backendStatus == 200 && invocation.operation?.integration?.function != nil
    if hasFunctionFailed || error == nil && event.status(of: invocation) ?? 0 >= 400 {
      cells.add(cacheMisses)
    } else if let error {
      cells.add((error.status ?? error.type.status ?? 500) < 500 ? clientErrors : serverErrors)
    }
    if case .connect = event.kind { cells.add(cacheHits) }
    if invocation.backendStatus != nil { cells.record(integrationLatency, nanoseconds / 1_000) }
    cells.record(latency, nanoseconds / 1_000)
    cells.add(requests)
  }
}
