// What an attempt says of its endpoint, to the balancer and to the ejection rules. The rules themselves are Core/Upstream's.
import Runtime

// SAFETY: an endpoint and its pool live for as long as an exchange is counted there.
extension Worker {
  /// What a status says of its endpoint: a gateway's or an overloaded server's own answers count against it, an application's do not.
  static func outcome(of status: UInt16) -> AttemptOutcome { status >= 502 && status <= 504 ? .failure : .success }

  /// The head of a response has come. A good one counts when the exchange leaves its endpoint: it may yet break off.
  @inline(__always)
  func record(_ x: ExchangeRef, status: UInt16) {
    if Worker.outcome(of: status) == .failure { return record(x, .failure) }
    guard let endpoint = x.pointee.endpoint, x.pointee.isCounted else { return }
    time(x, endpoint, .success)
    x.pointee.isPromising = true
  }

  /// Tells the balancer and the ejection rules how an attempt ended.
  func record(_ x: ExchangeRef, _ outcome: AttemptOutcome) {
    guard let endpoint = x.pointee.endpoint, x.pointee.isCounted else { return }
    if outcome == .failure {
      endpoint.pointee.failures &+= 1
      // An ejection that is over must not take up the share that this one may need.
      readmit(endpoint.pointee.pool)
    }
    time(x, endpoint, outcome)
    judge(x, endpoint, outcome)
  }

  @inline(__always)
  private func time(_ x: ExchangeRef, _ endpoint: EndpointRef, _ outcome: AttemptOutcome) {
    let pool = endpoint.pointee.pool
    guard pool.pointee.options.balance.policy == .peakEWMA else { return }
    // Nothing has been sent where no connection came about.
    let elapsed = x.pointee.upstreamStarted == 0 ? 0 : now &- x.pointee.upstreamStarted
    pool.pointee.balancer.observe(endpoint.pointee.slot, elapsed: elapsed, failed: outcome == .failure, now: now)
  }

  /// Tells the ejection rules.
  func judge(_ x: ExchangeRef, _ endpoint: EndpointRef, _ outcome: AttemptOutcome) {
    x.pointee.isPromising = false
    endpoint.pointee.outcomes.record(outcome, now: now)
    let pool = endpoint.pointee.pool
    let state = pool.pointee.balancer.endpoints.states + Int(endpoint.pointee.slot)
    let effect = pool.pointee.ejection.record(outcome, on: state, pool: pool.pointee.balancer.endpoints.pool, now: now)
    if case .ejected = effect { cells.add(metrics.ejections, 1) }
  }

  /// Takes back the endpoints whose ejection is over.
  func readmit(_ pool: UpstreamPoolRef) {
    while pool.pointee.balancer.readmitNext(now: now) >= 0 { cells.add(metrics.readmissions, 1) }
  }
}
