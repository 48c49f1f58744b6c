// `/upgrade` of the admin listener: GET reports the running build and the latest upgrade, POST starts one.
import MasterProcess
import Proxy
import Runtime

public enum UpgradeView {
  /// What the master reported last. One process serves one node, so this is global.
  public static let status: Locked<UpgradeStatus> = Locked(UpgradeStatus())

  static func respond(starting starts: Bool, signal: () -> Void) -> LocalResponse {
    let latest: UpgradeStatus = status.withLock { $0 }
    if starts && latest.outcome == .running { return .message(409, "An upgrade is already in progress.") }
    if starts { signal() }
    let shown: UpgradeStatus = starts ? UpgradeStatus(attempt: latest.attempt + 1, outcome: .running) : latest
    let body: JSONValue = [
      "version": .string(Version.number), "commit": .string(Version.commit), "attempt": JSONValue(shown.attempt),
      "outcome": .string(shown.outcome.rawValue), "detail": .string(shown.detail),
    ]
    return AdminViews.response(body, status: starts ? 202 : 200)
  }
}
