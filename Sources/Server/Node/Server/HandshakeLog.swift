// Logs failed TLS handshakes, at a limited rate.
import Observability
import Proxy
import Runtime

/// Writes at most one line every ten seconds for each upstream, and one for all clients together. Every worker calls it.
final class HandshakeLog: Sendable {
  private struct Window {
    var end: MonotonicTime
    var suppressed: Int = 0
  }

  private static let interval: Duration = .seconds(10)
  /// Reloads can bring ever new upstream names. Beyond this many, the windows that have ended are dropped.
  private static let windowsMax: Int = 1024
  private let log: NodeLog
  /// By upstream; nil for clients.
  private let windows: Locked<[String?: Window]> = Locked([:])

  init(_ log: NodeLog) { self.log = log }

  func write(_ failure: HandshakeFailure) {
    // Anyone who can connect can fail a handshake, so failures of clients are not warnings.
    guard log.writes(failure.upstream == nil ? .debug : .warning), let suppressed = admit(failure.upstream) else { return }
    let (address, reason) = (JSONValue.string(failure.address.description), JSONValue.string(failure.reason.description))
    if let upstream = failure.upstream {
      log.warning(
        "cannot establish TLS to an endpoint; check its certificate and the upstream's `tls` settings",
        ["upstream": .string(upstream), "endpoint": address, "reason": reason, "suppressed": JSONValue(suppressed)])
    } else {
      log.debug("a client's TLS handshake failed", ["client": address, "reason": reason, "suppressed": JSONValue(suppressed)])
    }
  }

  /// - Returns: the number of failures since the last line that were not logged; nil if this one must not be logged either.
  private func admit(_ upstream: String?) -> Int? {
    let now = SystemTime().monotonic()
    return windows.withLock { windows in
      let previous = windows[upstream]
      if let previous, now < previous.end {
        windows[upstream]?.suppressed += 1
        return nil
      }
      if windows.count >= HandshakeLog.windowsMax { windows = windows.filter { now < $0.value.end } }
      windows[upstream] = Window(end: now + HandshakeLog.interval)
      return previous?.suppressed ?? 0
    }
  }
}
