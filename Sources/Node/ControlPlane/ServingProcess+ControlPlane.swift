// The main thread's part in serving what was created through the management APIs.
import Dispatch
import Runtime

extension ServingProcess {
  /// Call it when a compiled configuration has been published, or was found to be the one that is served.
  func serves(_ loaded: Loaded) {
    deployments.serves(loaded.plan, loaded.trial)
    if !loaded.compiled.changesRoutesOnly { state.controlPlane.gatewayHost.serves(loaded.compiled) }
    state.controlPlane.managed.serves(loaded.plan.wishes.map(\.id), in: loaded.compiled)
  }

  /// Fetches what the other nodes have stored meanwhile, so that a starting node does not serve deleted stages or revoked keys.
  func catchUpWithRecords() {
    guard !current.node.configuration.admin.deployers.isEmpty else { return }
    let done = DispatchSemaphore(value: 0)
    DispatchQueue(label: "records-start").async { [store = state.controlPlane.store] in
      store.catchUp()
      done.signal()
    }
    _ = done.wait(timeout: .now() + .seconds(1))
  }
}
