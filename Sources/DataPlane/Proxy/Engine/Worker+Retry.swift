// Sends a request again after a failed attempt, and keeps the copy of a small body that this needs. RetryPolicy and RetryBudget decide
// whether a retry is allowed.
import Runtime

// SAFETY: `replay` belongs to its exchange and is released with it. An exchange is not touched after `attempt` or `fail`.
extension Worker {
  /// The largest request body that is copied so that it can be sent again.
  static let replayBytesMax: Int = 64 << 10
  /// How often one request may move to another connection without using up an attempt.
  static let resendsMax: UInt8 = 100

  // MARK: the body

  /// Copies body bytes that are about to be sent, unless no retry could use them.
  func copyForReplay(_ x: ExchangeRef, _ p: Bytes, _ n: Int) {
    if x.pointee.replay.isEmpty {
      guard !x.pointee.requestBodyStarted, x.pointee.firstByte == 0, x.pointee.pool != nil else { return }
      // HTTP/1 has no way to report that a request it has received was not processed.
      let isRepeatable =
        x.pointee.upstreamID != 0 || x.pointee.method.isIdempotent || x.retryPolicy.conditions.contains(.unsafeMethods)
      guard isRepeatable, x.retryPolicy.attemptsMax > 1 else { return }
    }
    if x.pointee.replay.count &+ n > Worker.replayBytesMax { return x.pointee.replay.release(pool) }
    x.pointee.replay.append(p, n, pool)
  }

  /// Sends what earlier attempts have sent of the body to an HTTP/1 upstream, behind the head in `scratch`.
  @inline(never)
  func replayBody(_ x: ExchangeRef, _ u: ConnectionRef) {
    let body = x.pointee.replay
    sendFramed(
      u, body.isEmpty ? spare : body.start, body.count, chunked: x.pointee.requestChunked, end: x.pointee.requestIsComplete,
      inPlace: false, trailers: x.pointee.requestTrailers)
  }

  // MARK: retrying

  func retrySituation(_ x: ExchangeRef) -> RetrySituation {
    RetrySituation(
      isIdempotent: x.pointee.method.isIdempotent, isBodyConsumed: x.pointee.requestBodyStarted && x.pointee.replay.isEmpty,
      isHeadForwarded: x.pointee.responseHeadSent, attempts: x.pointee.attempts)
  }

  /// Retries the request if that is allowed, and otherwise fails it.
  func attemptFailed(_ x: ExchangeRef, _ kind: FailureKind) {
    let pool = x.pointee.pool!
    let stale = x.pointee.upstream?.pointee.isReused == true && kind == .resetBeforeResponse
    // A kept connection that the other side closed meanwhile says nothing about its health.
    if !stale { record(x, .failure) }
    let endpoint = x.pointee.endpoint
    let alternative = kind == .connectFailed || kind == .connectTimeout ? endpointOfOtherFamily(x) : nil
    // A request that was postponed on a kept connection has not been sent, so any method can be repeated.
    let isUnsent = stale && x.pointee.upstream?.pointee.wire == .http1 && !x.pointee.requestHeadSent
    dropUpstream(x)
    guard AttemptState.allowsRetry(x, after: isUnsent ? .connectFailed : kind, on: self) else {
      return fail(x, AttemptState.fault(of: x, after: kind))
    }
    if let endpoint { x.pointee.tried.insert(endpoint.pointee.slot) }
    if stale { x.pointee.avoidsKept = true }
    x.pointee.connectFailure = nil
    cells.add(metrics.retries, 1)
    if let alternative, x.pointee.attempt.rules == nil {
      x.pointee.attempts &+= 1
      _ = attempt(x, nil, 0, at: alternative, pool)
    } else {
      AttemptState.retry(x, on: self)
    }
  }

  /// Moves a request that a healthy HTTP/2 connection left unprocessed to another connection (RFC 9113 §8.7). This is routine, so it
  /// uses neither an attempt nor the retry budget, and does not count against the endpoint.
  func resend(_ x: ExchangeRef) {
    var situation = retrySituation(x)
    situation.attempts = 1
    dropUpstream(x)
    guard x.pointee.attempt.resends < Worker.resendsMax, x.pointee.pool!.pointee.options.retry.mayRetry(.refusedStream, situation) else {
      return fail(x, .upstreamReset)
    }
    x.pointee.attempt.resends &+= 1
    x.pointee.attempts &-= 1
    cells.add(metrics.retries, 1)
    attempt(x, nil, 0)
  }

  /// A healthy, untried address of the same host in the other IP family. When one family is broken, all its addresses fail alike
  /// (RFC 8305 §4).
  private func endpointOfOtherFamily(_ x: ExchangeRef) -> EndpointRef? {
    guard x.pointee.pinned == 0, let failed = x.pointee.endpoint, let pool = x.pointee.pool else { return nil }
    let states = pool.pointee.balancer.endpoints.states
    let priority = states[Int(failed.pointee.slot)].priority
    var (chosen, candidates): (EndpointRef?, UInt64) = (nil, 0)
    for case let endpoint? in pool.pointee.slots where endpoint.pointee.address.family != failed.pointee.address.family {
      let state = states + Int(endpoint.pointee.slot)
      guard endpoint.pointee.host == failed.pointee.host, state.pointee.presence == .listed, state.pointee.priority == priority,
        state.pointee.shared.pointee.isHealthy(now: now), !x.pointee.tried.contains(endpoint.pointee.slot)
      else { continue }
      candidates &+= 1
      if random.next() % candidates == 0 { chosen = endpoint }
    }
    return chosen
  }
}
