// Repeats failed installations of runtimes, and deploys again once functions can run, as after an outage of PyPI or a full disk.
import Dispatch
import Functions
import Runtime

/// Installs in the background, because a stalled package index would hold up the main thread for most of a minute.
final class DeploymentRetries: Sendable {
  /// Shorter than the installers' own delay, so that a retry starts here before a deployment would wait for one.
  private static let interval: DispatchTimeInterval = .seconds(15)
  /// A node may have no access to an index at all. So after this many rounds it retries only once in this many, unless it is urgent.
  private static let slowRounds: Int = 20

  /// When it changes, a reload also compiles unchanged APIs, whose routes may respond with 501.
  let resolvedCount: Locked<Int> = Locked(0)
  /// By folder. Each entry has one timer.
  private let failed: Locked<[String: FailedInstallation]> = Locked([:])
  private let unpacking: UnpackRetries = UnpackRetries()
  private let isUrgent: @Sendable () -> Bool
  private let deployAgain: @Sendable () -> Void

  init(_ deployments: DeploymentService, _ server: ServerState, development: FunctionService.Development?) {
    let isDevelopment: Bool = development != nil
    isUrgent = { [weak deployments] in isDevelopment || deployments?.state.withLock { !$0.refused.isEmpty } == true }
    deployAgain = { [weak server, forgetFailedBuilds = development?.forgetFailedBuilds] in
      forgetFailedBuilds?()
      server?.wish(isDevelopment ? .reload : .deployments)
    }
  }

  var warnings: [String] { failed.withLock { $0.values.compactMap(\.problem) }.sorted() }

  func note(_ error: UnavailableFunction, of name: String) { unpacking.note(error, of: name, on: .global(), prepare: deployAgain) }

  func note(_ installation: FailedInstallation) {
    if failed.withLock({ $0.updateValue(installation, forKey: installation.folder) }) == nil { schedule(installation, round: 1) }
  }

  private func schedule(_ installation: FailedInstallation, round: Int) {
    DispatchQueue.global().asyncAfter(deadline: .now() + DeploymentRetries.interval) { [weak self] in
      guard let self else { return }
      let isDue: Bool = round < DeploymentRetries.slowRounds || round.isMultiple(of: DeploymentRetries.slowRounds) || isUrgent()
      if isDue, !installation.isResolved { installation.retry() }
      guard installation.isResolved else { return schedule(installation, round: round + 1) }
      failed.withLock { $0[installation.folder] = nil }
      resolvedCount.withLock { $0 += 1 }
      deployAgain()
    }
  }
}
