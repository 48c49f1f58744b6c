// Keeps the address records on another DNS server equal to the ready members, with RFC 2136 updates.
import DNS
import Dispatch
import Observability
import Runtime

/// Any thread may use it. Updates are sent on a queue of their own.
final class AddressPublisher: Sendable {
  struct Records: Equatable, Sendable {
    let updater: ZoneUpdater
    let name: DomainName
    let ttl: UInt32
    let addresses: [SocketAddress]
  }

  private struct State {
    var attempted: Records?
    var repeatAt: MonotonicTime = .zero
    var isSending: Bool = false
    var consecutiveFailures: Int = 0
    var sent: UInt64 = 0
    var failed: UInt64 = 0
  }

  /// Unchanged records are sent again, which repairs what somebody else has overwritten.
  private static let refreshInterval: Duration = .seconds(30)

  private let log: NodeLog
  private let queue: DispatchQueue = DispatchQueue(label: "dns-update")
  private let state: Locked<State> = Locked(State())

  init(log: NodeLog) { self.log = log }

  var counts: (sent: UInt64, failed: UInt64) { state.withLock { ($0.sent, $0.failed) } }

  /// Call it regularly. It does not block.
  ///
  /// - Parameter records: nil while another node sends the updates.
  func maintain(_ records: Records?) {
    let due: Records? = state.withLock { state in
      if records == nil { state.attempted = nil }
      guard let records, !state.isSending, records != state.attempted || SystemTime().monotonic() >= state.repeatAt else { return nil }
      (state.attempted, state.isSending) = (records, true)
      return records
    }
    if let due { queue.async { self.send(due) } }
  }

  /// Blocks until the server has responded.
  func sendNow(_ records: Records) { queue.sync { send(records) } }

  private func send(_ records: Records) {
    let changes: [ZoneUpdater.Change] =
      [.removeAll(records.name, .a), .removeAll(records.name, .aaaa)]
      + records.addresses.map { .add(records.name, .address($0), ttl: records.ttl) }
    var failure: ZoneUpdater.Failure?
    do { try records.updater.apply(changes) } catch { failure = error }
    let isFirstFailure: Bool = state.withLock { state in
      state.consecutiveFailures = failure == nil ? 0 : state.consecutiveFailures + 1
      if failure == nil { state.sent += 1 } else { state.failed += 1 }
      let backoff: Duration = failure == nil ? AddressPublisher.refreshInterval : .seconds(1 << min(state.consecutiveFailures - 1, 4))
      (state.repeatAt, state.isSending) = (SystemTime().monotonic() + backoff, false)
      return state.consecutiveFailures == 1
    }
    guard let failure, isFirstFailure else { return }
    log.error(
      "cannot update DNS; its records may name nodes that are gone; retrying; check dns.update",
      ["name": .string(records.name.description), "reason": .string(failure.description)])
  }
}
