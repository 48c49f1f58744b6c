// Bytes in and out of a connection, plain or over TLS. One send per message; what the kernel does not take waits in the connection's
// output queue, and whoever feeds it pauses until it is empty.
import CEpoll
import COpenSSL
import Glibc
import Runtime

/// What `read` says when there are no bytes.
enum ReadResult {
  static let end = 0
  static let again = -1
  static let failed = -2
}

extension Worker {
  /// Reads up to `n` bytes: their number, or a `ReadResult`.
  @inline(__always)
  func read(_ c: ConnectionRef, _ p: Bytes, _ n: Int) -> Int {
    if c.pointee.tls != nil { return readTLS(c, p, n) }
    if !c.pointee.ahead.isEmpty { return readAhead(c, p, n) }
    let r = tg_receive(c.pointee.fd, p, n)
    c.pointee.drained = r < n
    if r > 0 || r == 0 && c.pointee.loan != .failed { return r }
    if r < 0 && errno == EAGAIN { return ReadResult.again }
    c.pointee.isBroken = true
    return ReadResult.failed
  }

  /// Writes `n` bytes in order behind what already waits.
  @inline(__always)
  func write(_ c: ConnectionRef, _ p: Bytes, _ n: Int) {
    if c.pointee.tls != nil { writeTLS(c, p, n) } else { send(c, p, n) }
  }

  @inline(__always)
  func send(_ c: ConnectionRef, _ p: Bytes, _ n: Int) {
    if !c.pointee.output.isEmpty || c.pointee.isConnecting || c.pointee.isGathering { return sendLater(c, p, n) }
    let w = tg_send(c.pointee.fd, p, n)
    if w == n { return }
    sendRest(c, p, n, w)
  }

  /// Writes two pieces as one message.
  /// - Parameter source: of the second.
  func write(_ c: ConnectionRef, _ p: Bytes, _ n: Int, _ q: Bytes, _ m: Int, from source: StoredAnswer.Source = .unknown) {
    if c.pointee.tls != nil || !c.pointee.output.isEmpty || c.pointee.isGathering {
      write(c, p, n)
      return write(c, q, m)
    }
    // A head that leads wakes its client while the file's pages are gathered. That costs a packet: too much where others wait for their
    // turn, or for the bodies that are sent most.
    let file: (descriptor: Int32, offset: UInt64, headLeads: Bool)? =
      switch source {
      case .unknown: nil
      case .numbered(let body): bodyFiles.file(of: body, q, m).map { ($0, 0, false) }
      case .file(let descriptor, let offset): (descriptor, offset, lastBatch == 1)
      }
    let fd = c.pointee.fd
    let w =
      file.map { tg_send_file(fd, p, n, q, m, Worker.bytesBeforePage(at: $0.offset, of: m), $0.headLeads, $0.descriptor, $0.offset) }
      ?? tg_send2(fd, p, n, q, m)
    if w == n &+ m { return }
    // A file may fall short for other reasons than a full socket, which no event would follow.
    if file != nil && w >= n { return send(c, q + (w &- n), m &- (w &- n)) }
    if w < n {
      sendRest(c, p, n, w)
      if !c.pointee.isBroken { c.pointee.output.append(q, m, pool) }
    } else {
      sendRest(c, q, m, w &- n)
    }
  }

  /// How much of a body in a file goes with its head: what lies before its first whole page. The kernel passes a file on sixteen pages at a
  /// time, and the odd one would often cost a round and a packet more. Some byte is left for the file, since the head may wait for it.
  static func bytesBeforePage(at offset: UInt64, of count: Int) -> Int {
    let bytes = Int((0 &- offset) % 4096)
    return bytes < count ? bytes : 0
  }

  @inline(never)
  private func sendRest(_ c: ConnectionRef, _ p: Bytes, _ n: Int, _ written: Int) {
    // A failed connection is noticed by the read that its hang-up event causes; what it cannot take is dropped with it.
    if written < 0 && errno != EAGAIN {
      c.pointee.sawEnd = true
      c.pointee.isBroken = true
      c.pointee.readPending = true
      enqueueReady(c)
      return
    }
    c.pointee.output.append(p + max(written, 0), n - max(written, 0), pool)
    if c.pointee.role == .downstream { setDeadline(c, limits.bodyTimeout) }
  }

  /// Sends what waits; true when nothing is left.
  func flush(_ c: ConnectionRef) -> Bool {
    while !c.pointee.output.isEmpty {
      let w = tg_send(c.pointee.fd, c.pointee.output.start, c.pointee.output.count)
      if w < 0 {
        if errno == EAGAIN { return false }
        c.pointee.output.release(pool)
        c.pointee.sawEnd = true
        c.pointee.isBroken = true
        c.pointee.readPending = true
        enqueueReady(c)
        return true
      }
      c.pointee.output.consume(w)
      if c.pointee.role == .downstream { setDeadline(c, limits.bodyTimeout) }
    }
    c.pointee.output.release(pool)
    return true
  }

  /// What is written from now on goes out together: when the response is whole, when enough has come, or at the end of this turn. A head
  /// and a body that come one after the other cost one send so.
  func gather(_ c: ConnectionRef) {
    if c.pointee.http2 != nil { return }
    c.pointee.isGathering = true
    enqueueFlush(c)
  }

  @inline(never)
  private func sendLater(_ c: ConnectionRef, _ p: Bytes, _ n: Int) {
    // Not worth a copy: it takes along what waits for it.
    let m = c.pointee.output.count
    if c.pointee.isGathering && m &+ n >= Worker.gatheredMax {
      c.pointee.isGathering = false
      if m == 0 { return send(c, p, n) }
      let w = tg_send2(c.pointee.fd, c.pointee.output.start, m, p, n)
      if w >= m {
        c.pointee.output.release(pool)
        if w < m &+ n { sendRest(c, p, n, w &- m) }
        return
      }
      if w > 0 { c.pointee.output.consume(w) }
      c.pointee.output.append(p, n, pool)
      return flushGathered(c)
    }
    c.pointee.output.append(p, n, pool)
  }
  private static let gatheredMax = 8_192

  /// Sends what was gathered.
  func sendGathered(_ c: ConnectionRef) {
    guard c.pointee.isGathering else { return }
    c.pointee.isGathering = false
    if !c.pointee.output.isEmpty { flushGathered(c) }
  }

  /// Sends what was gathered, and goes on with whatever has waited for that.
  func endGathering(_ c: ConnectionRef) {
    c.pointee.isGathering = false
    if c.pointee.output.isEmpty { return }
    if c.pointee.role == .upstream { return upstreamWritable(c) }
    setDeadline(c, limits.bodyTimeout)
    downstreamWritable(c)
  }

  private func flushGathered(_ c: ConnectionRef) {
    // One that takes nothing at all is waited for no longer than others.
    if c.pointee.role == .downstream { setDeadline(c, limits.bodyTimeout) }
    _ = flush(c)
  }

  /// Closes the descriptor and gives everything back. The exchange, if any, is the caller's to end.
  func close(_ c: ConnectionRef) {
    if let tls = c.pointee.tls { closeTLS(c, tls) }
    if c.pointee.http2 != nil { freeHTTP2(c) }
    recall(c)
    c.pointee.ahead.release(pool)
    c.pointee.input.release(pool)
    c.pointee.output.release(pool)
    wheel.cancel(timer(of: c))
    Glibc.close(c.pointee.fd)
    connections.give(c)
  }
}
