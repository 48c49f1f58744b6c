// Requests whose decision waits for somebody else's word: neither held nor forwarded, their bodies stay with their clients, as with
// requests that wait for a connection.
import Glibc
import Runtime

/// Names a request that is to be decided on later.
///
/// SAFETY: (@unchecked Sendable) used on the worker's thread; the serial tells whether the exchange is still the same.
public struct PendingDecision: @unchecked Sendable {
  let exchange: ExchangeRef
  let serial: UInt64
}

extension RequestView {
  /// Leaves the request undecided: `Step.held` says so to the engine, and `Worker.decide` goes on with it.
  ///
  /// - Parameter timeoutNanoseconds: after this long the request fails; 0 for no limit.
  public func postpone(timeoutNanoseconds: UInt64 = 10_000_000_000) -> PendingDecision {
    worker.setDeadline(exchange, timeoutNanoseconds)
    return PendingDecision(exchange: exchange, serial: exchange.pointee.serial)
  }
}

extension Worker {
  /// Like `decide`, but first moves the request to the snapshot that is current now. Only for a request that was postponed before its
  /// application did anything else with it.
  public func decideWithCurrentSnapshot(_ pending: PendingDecision, _ decide: (Application, RequestView) -> Step) {
    self.decide(pending) { request in
      let (old, current) = (request.exchange.pointee.snapshot!, live!)
      request.exchange.pointee.snapshot = current
      current.pointee.exchanges &+= 1
      old.pointee.exchanges &-= 1
      if old.pointee.exchanges == 0 && !old.pointee.isCurrent { releasesRetired = true }
      return decide(current.pointee.application.takeUnretainedValue(), request)
    }
  }

  /// Decides on a request that was postponed; nothing where its client has gone.
  public func decide(_ pending: PendingDecision, _ decide: (RequestView) -> Step) {
    let x = pending.exchange
    guard x.pointee.serial == pending.serial, !x.pointee.isFinished, !x.pointee.responseHeadSent else { return }
    setDeadline(x, 0)
    let p = parseAgain(x)
    _ = carryOut(decide(RequestView(head: request, exchange: x, owner: .passUnretained(self))), x, p, 0)
    if x.pointee.serial == pending.serial { resumeRequest(x) }
  }
}
