// Withholds the acknowledgement of a change to API Gateway's records until this node serves it.
import ControlPlane
import Dispatch
import Proxy
import Runtime

/// The record store waits for the main thread for a few seconds only, and does not learn whether it has succeeded.
struct AppliedChanges: ControlService {
  private static let timeout: Duration = .seconds(20)

  let next: any ControlService
  let managed: ManagedAPIs
  let server: ServerState

  private var stored: (apis: Int, keys: Int) { (managed.progress.stored, server.catalog.read { $0.access.version }) }

  func handle(_ call: ControlCall) throws -> LocalResponse {
    let before: (apis: Int, keys: Int) = stored
    let response: LocalResponse = try next.handle(call)
    let (target, start): ((apis: Int, keys: Int), MonotonicTime) = (stored, SystemTime().monotonic())
    guard call.auditedResource != nil, target != before else { return response }
    // A node that starts applies the change before it is ready, and one that drains takes no new connections.
    while server.isServing {
      let progress: ManagedAPIs.Progress = managed.progress
      let lacksAPIs: Bool = target.apis != before.apis && progress.served < target.apis
      guard lacksAPIs || server.published.withLock({ $0.keysVersion }) < target.keys else { break }
      if let reason = (lacksAPIs ? progress.failure : nil)
        ?? (SystemTime().monotonic() - start > AppliedChanges.timeout ? "the node is busy" : nil)
      {
        throw ControlError.unavailable("The change is stored, but it is not in effect on this node yet: \(reason)")
      }
      _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .milliseconds(5))
    }
    return response
  }
}
