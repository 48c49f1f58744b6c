// How a client's connection ends: by its deadline, behind what was written to it, or at once.
import Glibc
import Runtime

extension Worker {
  func downstreamTimedOut(_ c: ConnectionRef) {
    switch c.pointee.wire {
    case .proxyHeader, .handshake: closeDownstream(c)
    case .http2: http2TimedOut(c)
    case .tunnel: c.pointee.exchange.map { endTunnel($0) } ?? c.pointee.upgraded?.takeUnretainedValue().timedOut()
    case .http1:
      if !c.pointee.output.isEmpty && !c.pointee.isGathering || c.pointee.closesWhenFlushed || c.pointee.reading == .linger {
        if let x = c.pointee.exchange { abandon(x) }
        return c.pointee.output.isEmpty ? closeDownstream(c) : cutOff(c)
      }
      switch c.pointee.reading {
      case .head:
        // An idle connection closes silently; a slow head is told so (RFC 9110 §15.5.9).
        if c.pointee.input.isEmpty { closeDownstream(c) } else { refuse(c, .headTimeout) }
      case .body:
        if let x = c.pointee.exchange, requestIsBlocked(x), x.pointee.edits.preview == nil { return setDeadline(c, limits.bodyTimeout) }
        if let x = c.pointee.exchange { fail(x, .bodyTimeout) }
      case .complete: halfCloseTimedOut(c)
      case .linger: break
      }
    }
  }

  /// Starts the half-close timer if the client has sent a FIN and its response is still due. TCP does not show whether the client has
  /// left or still reads, until something is written to it. A response that stays quiet would hold its upstream request for nobody.
  @inline(__always)
  func watchHalfClosed(_ c: ConnectionRef) {
    guard c.pointee.sawEnd, c.pointee.reading == .complete, c.pointee.output.isEmpty, let x = c.pointee.exchange else { return }
    if x.responseProgress == c.pointee.halfCloseProgress { return hasten(c, limits.halfCloseTimeout) }
    c.pointee.halfCloseProgress = x.responseProgress
    setDeadline(c, limits.halfCloseTimeout)
  }

  private func halfCloseTimedOut(_ c: ConnectionRef) {
    guard c.pointee.sawEnd, limits.halfCloseTimeout != 0, let x = c.pointee.exchange else { return }
    if x.responseProgress != c.pointee.halfCloseProgress { return watchHalfClosed(c) }
    // Cancelling a request that changes something would leave its outcome unknown.
    guard x.pointee.responseHeadSent || x.pointee.method == .get || x.pointee.method == .head else {
      return setDeadline(c, limits.halfCloseTimeout)
    }
    x.pointee.downstreamEnded = true
    abandon(x)
    cutOff(c)
  }

  /// Closes once what was written has gone out; reads on for a moment, so that the client sees the response and not a reset
  /// (RFC 9112 §9.6).
  func closeAfterFlush(_ c: ConnectionRef) {
    // The client's own end may be read before its cohort is sent.
    sendGathered(c)
    c.pointee.closesWhenFlushed = true
    if c.pointee.output.isEmpty { endDownstream(c) } else { setDeadline(c, limits.bodyTimeout) }
  }

  func endDownstream(_ c: ConnectionRef) {
    let allRead = c.pointee.reading == .complete && !c.pointee.readPending && c.pointee.input.isEmpty
    if c.pointee.isBroken || allRead || c.pointee.wire != .http1 { return closeDownstream(c) }
    if let tls = c.pointee.tls {
      // The end is said within TLS; what still comes is not decrypted any more.
      closeTLS(c, tls)
      if c.pointee.isBroken || !c.pointee.output.isEmpty { return closeDownstream(c) }
    }
    c.pointee.closesWhenFlushed = false
    c.pointee.reading = .linger
    c.pointee.lingerBytes = Worker.lingerBytesMax
    c.pointee.input.release(pool)
    shutdown(c.pointee.fd, Int32(SHUT_WR))
    setDeadline(c, 2_000_000_000)
    c.pointee.readPending = true
    enqueueReady(c)
  }

  /// Closes in the middle of a response: by a reset, and without close_notify, where nothing else would tell that from its end.
  func cutOff(_ c: ConnectionRef) {
    if c.pointee.endsBodyByClose {
      var abortive = linger(l_onoff: 1, l_linger: 0)
      setsockopt(c.pointee.fd, SOL_SOCKET, SO_LINGER, &abortive, socklen_t(MemoryLayout<linger>.size))
      c.pointee.sawEnd = true
    }
    closeDownstream(c)
  }

  func closeDownstream(_ c: ConnectionRef) {
    downstreamCount &-= 1
    if c.pointee.isPeerLink { peerLinkCount &-= 1 }
    cells.add(metrics.connectionsClosed, 1)
    let upgraded = c.pointee.upgraded
    close(c)
    if let upgraded { UpgradedConnection.release(upgraded) }
  }
}

extension ExchangeRef {
  /// A number that grows whenever a part of the response is passed to the client.
  fileprivate var responseProgress: Int { pointee.bytesSent &+ Int(pointee.interims) &+ (pointee.responseHeadSent ? 1 : 0) }
}
