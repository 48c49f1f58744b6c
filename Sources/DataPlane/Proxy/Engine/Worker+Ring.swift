// Plain HTTP/1 connections that are busy with small requests which are answered at once, as hits and mocks are, are lent to io_uring: one
// system call a turn sends all their answers, waits, and brings their next requests. The ring only moves bytes, into `ahead` and out of
// `output`. Whatever is out of the ordinary (an end, a failure, a full socket) is still epoll's to tell and the usual code's to handle.
import Glibc
import Runtime

/// How a connection stands to its worker's ring.
enum Loan: UInt8 {
  case none  // then armed
  case armed  // then recalled; none or failed where the kernel ends the receive
  case recalled  // then none or failed, with the receive's last completion
  case failed  // the receive has taken the socket's error, which a read would not see again
}

/// A worker's ring, and what is under way in it.
struct RingState {
  /// Connections that are lent at a time. Each makes three requests between two waits at most, so the ring's queues never overflow.
  static let loansMax = IORing.buffers
  /// Small answers in a row (large ones do not count), given at once by a worker that is busy or lends already, after which a connection
  /// is lent: by then the calls for that would have paid.
  static let streakMin: UInt8 = 32
  /// What the ring may lose before all is recalled, in system calls: it spares about one for each request that it brings, and costs two
  /// for each turn in which epoll has to be asked as well.
  static let creditMax = 512
  /// Nanoseconds without a request after which all is recalled: before Linux 6.15, waiting in the ring is accounted as waiting for a disk.
  /// `keepDate` sees to it that there is a turn to notice.
  static let idleMax: UInt64 = 1_000_000_000

  /// Nil where the kernel gives none.
  var queues: IORing?
  /// Receives that have not had their last completion, those of closed connections too. While there are any, the worker waits in the ring.
  var loans = 0
  /// Sends whose completions have not been taken.
  var sends = 0
  var watchesLoop = false
  var credit = 0
  /// When it last brought something.
  var lastUsed: UInt64 = 0
  /// Connections, by their tokens, that were brought something in this turn.
  var received = InlineArray<256, UInt64>(repeating: 0)
  var receivedCount = 0
}

/// What a request to the ring is for: in the lowest bits of its tag, which a connection's token leaves free.
private enum Errand: UInt64 {
  case receive, send, poll, cancel

  static let mask: UInt64 = 3

  func tag(_ c: ConnectionRef) -> UInt64 { c.token | rawValue }
}

// SAFETY: requests that name a descriptor or a buffer are made in `sendByRing` alone, at the end of a turn and for a connection that has
// nothing else under way; nothing touches it from there until the completions are taken, first thing in the next turn.
extension Worker {
  /// Counts a small whole answer that is about to be written.
  /// - Returns: whether it is to be gathered for the ring.
  @inline(__always)
  func isForRing(_ c: ConnectionRef) -> Bool {
    if c.pointee.loan == .armed { return true }
    guard c.pointee.role == .downstream, c.pointee.tls == nil, c.pointee.exchange?.pointee.started == now else {
      c.pointee.streak = 0
      return false
    }
    if (cohort.holdsOutput || ring.loans > 0) && c.pointee.streak < RingState.streakMin { c.pointee.streak &+= 1 }
    return c.pointee.streak == RingState.streakMin && ring.queues != nil && ring.loans < RingState.loansMax
  }

  /// Has what was gathered go out with the next wait, if the connection has earned that and only waits for its next request.
  /// - Returns: false where it is the caller's to send.
  @inline(__always)
  func sendByRing(_ c: ConnectionRef) -> Bool {
    // An event of epoll's may have sent it meanwhile, as the one does that lending causes.
    guard c.pointee.streak == RingState.streakMin, !c.pointee.output.isEmpty else { return false }
    guard c.pointee.wire == .http1, c.pointee.reading == .head, c.pointee.exchange == nil, c.pointee.input.isEmpty, c.pointee.ahead.isEmpty,
      !c.pointee.readPending, !c.pointee.sawEnd, !c.pointee.closesWhenFlushed, !isStopped, c.pointee.loan == .armed || lend(c)
    else {
      // Or pipelined requests would take a turn each.
      recall(c)
      return false
    }
    c.pointee.isGathering = false
    setDeadline(c, limits.idleTimeout)
    ring.queues?.send(c.pointee.fd, c.pointee.output.start, c.pointee.output.count, tag: Errand.send.tag(c))
    ring.sends &+= 1
    return true
  }

  @inline(never)
  private func lend(_ c: ConnectionRef) -> Bool {
    guard c.pointee.loan == .none, ring.queues != nil, ring.loans < RingState.loansMax else { return false }
    if ring.loans == 0 { (ring.credit, ring.lastUsed) = (RingState.creditMax, now) }
    ring.loans &+= 1
    cells.add(metrics.connectionsLent, 1)
    c.pointee.loan = .armed
    loop.modify(c.pointee.fd, events: EventLoop.stream & ~EventLoop.readable, token: c.token)
    ring.queues?.receive(c.pointee.fd, tag: Errand.receive.tag(c))
    return true
  }

  /// Ends a connection's streak, and its loan if it has one. A socket that is being closed stays open until that is done, in the next wait.
  func recall(_ c: ConnectionRef) {
    c.pointee.streak = 0
    guard c.pointee.loan == .armed else { return }
    c.pointee.loan = .recalled
    ring.queues?.cancel(Errand.receive.tag(c), tag: Errand.cancel.rawValue)
  }

  /// Reads up to `n` bytes of what the ring has brought: their number.
  @inline(__always)
  func readAhead(_ c: ConnectionRef, _ p: Bytes, _ n: Int) -> Int {
    let count = min(n, c.pointee.ahead.count)
    memcpy(p, c.pointee.ahead.start, count)
    c.pointee.ahead.consume(count)
    if c.pointee.ahead.isEmpty { c.pointee.ahead.release(pool) }
    // Without a loan, epoll's word for what is still in the socket may be the one that has led here.
    c.pointee.drained = c.pointee.ahead.isEmpty && (c.pointee.loan == .armed || c.pointee.loan == .recalled)
    return count
  }

  /// Sends, and waits for the ring and for epoll at once.
  /// - Returns: the number of completions other than those of the sends.
  @inline(__always)
  func waitInRing(blocking: Bool) -> Int {
    if !ring.watchesLoop {
      ring.watchesLoop = true
      ring.queues?.poll(loop.descriptor, tag: Errand.poll.rawValue)
    }
    // A send that falls short need not end the wait: room in the socket, or its failure, is an event of epoll's.
    return (ring.queues?.enter(awaiting: ring.sends &+ (blocking ? 1 : 0)) ?? 0) &- ring.sends
  }

  /// Takes all completions, and only then works on them: what reads a socket must find in `ahead` all that was taken from it.
  /// - Returns: the number of events that `loop` holds.
  @inline(__always)
  func serveRing() -> Int {
    while true {
      while let completion = ring.queues?.next() { note(completion) }
      if ring.sends == 0 { break }
      _ = ring.queues?.enter(awaiting: 1)
    }
    for place in 0..<ring.receivedCount {
      if let c = ConnectionRef.of(token: ring.received[place]), !c.pointee.ahead.isEmpty { downstreamReadable(c) }
    }
    ring.credit = min(RingState.creditMax, ring.credit &+ ring.receivedCount &- (ring.watchesLoop ? 0 : 2))
    if ring.receivedCount > 0 { (ring.receivedCount, ring.lastUsed) = (0, now) }
    if ring.credit < 0 || now &- ring.lastUsed > RingState.idleMax {
      connections.forEach { recall($0) }
      (ring.credit, ring.lastUsed) = (RingState.creditMax, now)
    }
    return ring.watchesLoop ? 0 : loop.wait(milliseconds: 0)
  }

  @inline(__always)
  private func note(_ completion: IORing.Completion) {
    let token = completion.tag & ~Errand.mask
    switch Errand(rawValue: completion.tag & Errand.mask)! {
    case .receive:
      if completion.isLast { ring.loans &-= 1 }
      if let c = ConnectionRef.of(token: token) { noteReceived(c, completion) }
    case .send:
      ring.sends &-= 1
      if let c = ConnectionRef.of(token: token) { noteSent(c, max(0, completion.result)) }
    case .poll: ring.watchesLoop = false
    case .cancel: break
    }
  }

  @inline(__always)
  private func noteReceived(_ c: ConnectionRef, _ completion: IORing.Completion) {
    if let bytes = completion.bytes, completion.result > 0 {
      // A client that sends much, or more than is being read, has to wait in its socket: the ring knows no back-pressure.
      if !c.pointee.ahead.isEmpty || completion.result == IORing.bufferBytes { recall(c) }
      if c.pointee.ahead.isEmpty {
        ring.received[ring.receivedCount] = c.token
        ring.receivedCount &+= 1
      }
      c.pointee.ahead.append(bytes, completion.result, pool)
    }
    guard completion.isLast else { return }
    let hasFailed = completion.result < 0 && completion.result != -ECANCELED && completion.result != -ENOBUFS
    (c.pointee.loan, c.pointee.streak) = (hasFailed ? .failed : .none, 0)
    loop.modify(c.pointee.fd, events: EventLoop.stream, token: c.token)  // reports anew what is ready
  }

  @inline(__always)
  private func noteSent(_ c: ConnectionRef, _ count: Int) {
    c.pointee.output.consume(count)
    if c.pointee.output.isEmpty { c.pointee.output.release(pool) } else { setDeadline(c, limits.bodyTimeout) }
  }

  /// After all connections were closed: lets go of their sockets, and of the ring.
  func closeRing() {
    while ring.loans > 0 {
      _ = ring.queues?.enter(awaiting: 1)
      while let completion = ring.queues?.next() { note(completion) }
    }
    ring.queues?.close()
    ring.queues = nil
  }
}
