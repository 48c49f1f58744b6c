// What the node provides to authorizers, integrations and handlers.

/// Long-lived objects that outlast a snapshot. Gateway declares them here, and Node supplies them.
public struct GatewayServices: Sendable {
  public var access: AccessServices = AccessServices()
  /// Nil where nothing is served, as in `tidegate explain`.
  public var webSockets: WebSocketServices?

  public var authorizers: AuthorizerService = AuthorizerService()
  public var firewalls: FirewallTable?
  public var recentErrors: RecentErrors?
  public var recorder: RequestRecorder = RequestRecorder()

  public init() {}
}

/// The route for which an authorizer or a handler is built, and the means to build it.
public struct RouteSite {
  /// An API of plain routes has a stage too, named `$default`.
  public let stage: StagePlan
  /// Nil for requests that match no route.
  public let operation: OperationPlan?
  let integrations: IntegrationCompiler

  public var services: GatewayServices { integrations.services }
}
