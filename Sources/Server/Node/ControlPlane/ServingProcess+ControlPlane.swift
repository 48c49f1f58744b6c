// The main thread's part in serving what was created through the management APIs.
import Runtime

extension ServingProcess {
  /// Call it when a compiled configuration has been published, or was found to be the one that is served.
  func serves(_ loaded: Loaded) {
    deployments.serves(loaded.plan, loaded.trial)
    if !loaded.compiled.changesRoutesOnly { state.controlPlane.gatewayHost.serves(loaded.compiled) }
    state.controlPlane.managed.serves(loaded.plan.wishes.map(\.id), in: loaded.compiled)
  }
}
