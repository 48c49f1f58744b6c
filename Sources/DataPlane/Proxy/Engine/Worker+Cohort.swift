// The order of work within a busy turn: small messages of several connections are first all read, then all worked on, then all sent. The
// kernel's code and ours drive each other out of the processor's caches and predictors; so each is fetched once for a cohort and not once
// for a message (Larus and Parkes, "Using Cohort Scheduling to Enhance Server Performance", USENIX 2002).
import Glibc
import Runtime

/// Connections, by their tokens, that wait for a step of their cohort.
struct CohortList {
  private var tokens = InlineArray<32, UInt64>(repeating: 0)
  private(set) var count = 0

  /// - Returns: false where it is full.
  mutating func add(_ c: ConnectionRef) -> Bool {
    if count == tokens.count { return false }
    tokens[count] = c.token
    count &+= 1
    return true
  }

  /// Nil for one that was closed meanwhile.
  subscript(place: Int) -> ConnectionRef? { ConnectionRef.of(token: tokens[place]) }

  mutating func removeAll() { count = 0 }
}

struct Cohort {
  /// Events that make one: the first of them waits for the work on all.
  static let eventsMax = 32
  /// Events from which it pays for the copies.
  static let eventsMin = 4
  /// Bytes of a message that is copied for it.
  static let bytesMax = 4096

  /// Whether what is read waits, and what is written.
  var holdsInput = false
  var holdsOutput = false
  var received = CohortList()
  var written = CohortList()
}

// SAFETY: what waits in a connection's `input` came by one read into `receive`, where it fits again.
extension Worker {
  /// Has the `n` bytes in `receive` wait for the rest of their cohort: all that a socket had, and the beginning of a message.
  /// - Returns: false where they are to be worked on now.
  @inline(__always)
  func holdForCohort(_ c: ConnectionRef, _ n: Int) -> Bool {
    guard cohort.holdsInput, n <= Cohort.bytesMax, c.pointee.reading == .head, !c.pointee.readPending, cohort.received.add(c) else {
      return false
    }
    c.pointee.input.append(receive, n, pool)
    return true
  }

  /// Has the whole message that is written next to an HTTP/1 connection go out with those of its cohort, or of the ring.
  @inline(__always)
  func sendWithCohort(_ c: ConnectionRef, bodyBytes: Int) {
    guard bodyBytes <= Cohort.bytesMax, !c.pointee.isGathering, c.pointee.output.isEmpty else { return }
    if isForRing(c) { return gather(c) }
    c.pointee.isGathering = cohort.holdsOutput && cohort.written.add(c)
  }

  /// Works on what was read, then sends what that has brought.
  func completeCohort() {
    cohort.holdsInput = false
    for place in 0..<cohort.received.count {
      guard let c = cohort.received[place], !c.pointee.input.isEmpty else { continue }
      let n = c.pointee.input.count
      memcpy(receive, c.pointee.input.start, n)
      c.pointee.input.release(pool)
      if c.pointee.role == .downstream { processHTTP1(c, receive, n) } else { processResponse(c, c.pointee.exchange!, receive, n) }
    }
    cohort.received.removeAll()
    cohort.holdsOutput = false
    for place in 0..<cohort.written.count {
      if let c = cohort.written[place], c.pointee.isGathering { endGathering(c) }
    }
    cohort.written.removeAll()
  }
}
