// Another node is gone that need not have broken its connections: one that is frozen, or cut off, keeps them open for as long as nobody
// looks. Who is believed to live is said from outside.
import Runtime

extension ExchangeRef {
  var waitsForSuspect: Bool { pointee.downstream?.pointee.sink?.takeUnretainedValue().waitsForSuspect == true }

  /// A request that waits for a suspected node also waits for a new connection to it, for about as long as a suspicion lasts.
  func connectTimeout(of pool: UpstreamPoolRef) -> UInt64 { pool.pointee.options.timeouts.connect * (waitsForSuspect ? 3 : 1) }
}

extension Worker {
  /// Fails the exchanges that are for one endpoint alone and wait for it.
  /// - Parameter isDead: false for a suspected node, which spares responses that have begun and requests that wait for a suspect.
  public func lose(endpoint id: UInt64, isDead: Bool) {
    var lost: [(ExchangeRef, UInt64)] = []
    exchanges.forEach { x in
      guard x.pointee.pinned == id, x.pointee.upstream != nil || x.pointee.isWaiting else { return }
      let waits: Bool = x.pointee.responseHeadSent || x.waitsForSuspect
      if isDead || !waits { lost.append((x, x.pointee.serial)) }
    }
    // Each may answer others, and so end some of them.
    for (x, serial) in lost where x.pointee.serial == serial { fail(x, .upstreamReset) }
  }
}
