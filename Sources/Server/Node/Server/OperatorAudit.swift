// Logs operators' requests and wrong secrets, and remembers the latest changes for the web page.
import Admin
import Observability
import Runtime

final class OperatorAudit: Sendable {
  private static let changesMax: Int = 20

  private let log: NodeLog
  private let changes: Locked<[(time: WallTime, request: OperatorRequest)]> = Locked([])
  private let refused: Locked<(count: UInt64, logged: MonotonicTime?)> = Locked((0, nil))

  init(log: NodeLog) { self.log = log }

  var wrongSecrets: UInt64 { refused.withLock { $0.count } }
  /// The latest first.
  var recentChanges: [(time: WallTime, request: OperatorRequest)] { changes.withLock { $0 } }

  /// Logs once a minute at most, so that guessing cannot fill the log.
  func noteWrongSecret(_ client: SocketAddress) {
    let now: MonotonicTime = SystemTime().monotonic()
    let count: UInt64? = refused.withLock { refused in
      refused.count += 1
      if let last = refused.logged, now.nanoseconds(since: last) < 60_000_000_000 { return nil }
      refused.logged = now
      return refused.count
    }
    guard let count else { return }
    log.warning("admin request rejected: wrong token or password", ["client": .string(client.hostText), "times": JSONValue(count)])
  }

  func record(_ request: OperatorRequest) {
    if request.tookEffect && AdminPath(rawValue: request.target)?.isProbe != true {
      changes.withLock { $0 = [(SystemTime().wall(), request)] + $0.prefix(OperatorAudit.changesMax - 1) }
    }
    log.record(
      "an operator's request",
      [
        "request": .string(request.target), "asked": .string(request.body), "client": .string(request.client.description),
        "by": .string(request.admission), "status": JSONValue(request.status),
      ])
  }
}
