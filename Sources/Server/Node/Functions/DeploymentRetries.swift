// Applies a refused deployment once its functions can run, for example after an outage of PyPI or a full disk.
import APIModel
import Dispatch
import Functions
import Runtime

/// Installs in the background, because a stalled package index would hold up the main thread for most of a minute.
final class DeploymentRetries: Sendable {
  private struct Need: Hashable {
    let runtime: String?
    let isWebServer: Bool
  }

  /// The installers have a longer delay of their own after a failure.
  private static let interval: DispatchTimeInterval = .seconds(5)

  /// Entries stay after an installation, so that a function that fails for another reason causes only one more compilation.
  private let needs: Locked<Set<Need>> = Locked([])
  private let unpacking: UnpackRetries = UnpackRetries()
  private let hasRefusals: @Sendable () -> Bool
  private let deployAgain: @Sendable () -> Void

  init(_ deployments: DeploymentService, _ server: ServerState) {
    hasRefusals = { [weak deployments] in deployments?.state.withLock { !$0.refused.isEmpty && !$0.isEnding } ?? false }
    deployAgain = { [weak server] in server?.wish(.deployments) }
  }

  func note(_ error: UnavailableFunction, of function: PackagedFunction, in registry: FunctionRegistry) {
    unpacking.note(error, of: function.definition.name, on: .global(), prepare: deployAgain)
    let need: Need = Need(runtime: function.definition.runtime, isWebServer: function.definition.isWebServer)
    guard function.mayNeedInstallation, needs.withLock({ $0.insert(need).inserted }) else { return }
    schedule(function, in: registry)
  }

  private func schedule(_ function: PackagedFunction, in registry: FunctionRegistry) {
    DispatchQueue.global().asyncAfter(deadline: .now() + DeploymentRetries.interval) { [weak self, weak registry] in
      guard let self, let registry else { return }
      guard hasRefusals() else { return schedule(function, in: registry) }
      registry.installRuntime(of: function) { isInstalled in
        if isInstalled { self.deployAgain() } else { self.schedule(function, in: registry) }
      }
    }
  }
}
