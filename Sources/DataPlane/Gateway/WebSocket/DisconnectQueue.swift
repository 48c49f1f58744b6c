// Sends `$disconnect` events, a few at a time, and retries those that did not reach their integration.
import Proxy

/// The end of a connection.
struct Disconnect: Sendable {
  let record: ConnectionRecord
  let code: UInt16
  let reason: String
  var attempts: Int = 0
}

/// One for each worker, and confined to its thread. It holds at most one entry for each connection that has ended.
final class DisconnectQueue {
  private static let callsMax: Int = 16
  /// The pauses double from one second, so the last attempt comes after about eight minutes.
  private static let attemptsMax: Int = 10
  private static let pendingMax: Int = BackupLedger.recordsMax

  private unowned let table: SessionTable
  private var waiting: ArraySlice<Disconnect> = []
  private var pending: Int = 0
  private var calls: Int = 0
  private var isSending: Bool = false

  init(table: SessionTable) { self.table = table }

  /// Whether no event is on its way. Retries that are due later do not count.
  var isIdle: Bool { calls == 0 }

  func add(_ disconnect: Disconnect) {
    pending += 1
    guard pending <= DisconnectQueue.pendingMax else { return finish(disconnect, isDelivered: false) }
    waiting.append(disconnect)
    send()
  }

  private func send() {
    // A mock completes inside `start`, which must not recurse once for each entry.
    guard !isSending else { return }
    isSending = true
    defer { isSending = false }
    while calls < DisconnectQueue.callsMax, let disconnect = waiting.popFirst() {
      calls += 1
      RouteCall(disconnect.record, .disconnect(code: disconnect.code, reason: disconnect.reason)) { [self] outcome in
        calls -= 1
        if outcome.isRetryable { retry(disconnect) } else { finish(disconnect, isDelivered: true) }
        send()
      }.start(on: table.worker)
    }
    if waiting.isEmpty { waiting = [] }
  }

  private func retry(_ disconnect: Disconnect) {
    var next: Disconnect = disconnect
    next.attempts += 1
    guard next.attempts < DisconnectQueue.attemptsMax else { return finish(next, isDelivered: false) }
    table.worker.after(1_000_000_000 << UInt64(disconnect.attempts)) { [self] in
      waiting.append(next)
      send()
    }
  }

  private func finish(_ disconnect: Disconnect, isDelivered: Bool) {
    pending -= 1
    if !isDelivered { table.worker.cells.add(table.hub.metrics.disconnectsDropped) }
    table.backup.remove(disconnect.record.id)
  }
}
