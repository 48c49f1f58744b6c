// Gives the permission checks of the management APIs what this node serves now, and keeps deployers' routes out of the admin listener.
import APIModel
import Catalog
import Config
import ControlPlane
import Gateway
import Proxy
import Runtime

final class NodeDeployerHost: DeployerHost {
  private struct Served {
    let configuration: Configuration
    let review: ManagedReview
    let stageGuard: StageGuard
    /// Whether the operator has let a deployer's routes lead to the admin listener.
    let admitsRoutes: Bool
    /// Whether an API of a configuration file leads to it.
    let hasOwnRoute: Bool
  }

  private let server: ServerState
  private let served: Locked<Served?> = Locked(nil)
  /// Nil until the Lambda API is registered.
  let roles: Locked<UploadedRoles?> = Locked(nil)

  init(server: ServerState) { self.server = server }

  /// On the main thread.
  func serves(_ compiled: CompiledConfiguration) {
    let (configuration, review): (Configuration, ManagedReview) = (compiled.node.configuration, compiled.deployments.managedReview)
    let stageGuard: StageGuard = StageGuard(compiled.node, apis: compiled.deployments.poolCallers)
    var endpoints: [HostPort] = compiled.node.catalog.orderedUpstreams.flatMap(\.endpoints).compactMap {
      if case .host(let address) = $0.address { address } else { nil }
    }
    for backend in compiled.deployments.totals.configuredServers[configuration.admin.listen.port] ?? [] {
      endpoints.append(HostPort(host: backend.host, port: backend.port))
    }
    let uses: [GrantUse?] = endpoints.filter { $0.port == configuration.admin.listen.port }.map { stageGuard.use(of: $0) }
    let next = Served(
      configuration: configuration, review: review, stageGuard: stageGuard,
      admitsRoutes: review.keepsAdminAccess || configuration.access.deployers.values.contains { $0.allows(GrantUse(.adminAPI)) },
      hasOwnRoute: uses.contains(GrantUse(.adminAPI)))
    served.withLock { $0 = next }
  }

  private func current() throws -> Served {
    guard let served = served.withLock({ $0 }) else { throw ControlError.unavailable("The node is starting.") }
    return served
  }

  var review: ManagedReview? { served.withLock { $0?.review } }

  var warnings: [String] {
    let uploaded: UploadedRoles? = roles.withLock { $0 }
    let installations: [String] = server.controlPlane.deploymentRetries.withLock { $0 }?.warnings ?? []
    return installations + ControlPlaneNode.shortened(server.controlPlane.keys.review?.warnings ?? [])
      + ControlPlaneNode.shortened(uploaded?.warnings ?? []) + ControlPlaneNode.shortened(server.catalog.read { $0 }.conflicts)
  }

  func stageGuard(for deployer: Deployer) throws -> StageGuard { try current().stageGuard.acting(as: deployer) }

  func permissions(of keyID: String) throws -> (deployer: Deployer, reserved: OperatorResources) {
    let served: Served = try current()
    guard let deployer = served.configuration.access.deployers[keyID] else {
      throw ControlError(403, "AccessDeniedException", "The access key \(keyID) is not listed in `admin.deployers`.")
    }
    return (deployer, served.review.reserved)
  }

  func hasAdminRole(_ name: String) -> Bool { server.controlPlane.store.header(IdentityRecord.key(.role, name)) != nil }

  func isOperatorKey(value: String) -> Bool {
    let digest: SHA256Digest = SHA256Hasher().digest(value)
    // Keys of the AWS API count too: the caller has found no record with this value.
    return server.catalog.read { !$0.access.claims(to: digest).isEmpty }
  }

  func missingGrants(for stage: ServedStage, of deployer: Deployer) -> [GrantUse] {
    guard let served = try? current() else { return [] }
    let review: StageReview = StageReview(served.stageGuard.acting(as: deployer))
    review.inspect(stage, served.configuration)
    return review.missing
  }

  /// Whether a request to the admin listener has come through a deployer's route. `StageGuard` knows this node's address only, whereas
  /// this also catches host names and the routes of other nodes. No mapping can remove the two headers: REST APIs send both, and HTTP
  /// APIs the trace id. Load balancers send a trace id too, so it counts only where the listener asks for no credentials.
  func isFromRoute(_ request: LocalRequest) -> Bool {
    let (api, trace): (String?, String?) = (request.field("x-amzn-apigateway-api-id"), request.field("x-amzn-trace-id"))
    guard api != nil || trace != nil, let served = served.withLock({ $0 }), !served.admitsRoutes else { return false }
    let store: RecordStore = server.controlPlane.store
    if let api, store.header(RecordKey.api(api)) != nil { return true }
    return !served.configuration.admin.requiresCredentials && !served.hasOwnRoute && store.count(prefix: RecordKey.apis) > 0
  }
}
