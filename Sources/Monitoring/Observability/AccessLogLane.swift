// A lock-free ring buffer that carries one worker's log lines to the writer thread. A line that does not fit is dropped, and the caller
// counts it.
import CEpoll
import Gateway
import Glibc
import Proxy
import Runtime
import Synchronization

// SAFETY: `ring` has `capacity` bytes, a power of two. Bytes from `consumed` up to `published` belong to the reader, the others to the
// worker; each side moves its own mark with release and reads the other's with acquire, so that a byte is never touched by both. The worker
// moves `beginning` only while the reader has no bytes, and before it publishes the next ones.
// What is behind `clock` and `text` belongs to the worker. The lane itself never changes, so that both sides may use it at once.
struct AccessLogLane: ~Copyable {
  private let ring: Bytes
  private let capacity: Int
  /// Bytes published and consumed since the start.
  private let published = Atomic<Int>(0)
  private let consumed = Atomic<Int>(0)
  /// The count at which the ring's first byte was written last. The worker begins there again whenever nothing waits, so that lines take no
  /// more of the processor's cache than the writer lets wait.
  private let beginning = Atomic<Int>(0)
  /// The writer has been called and has not looked yet.
  private let isCalling = Atomic<Bool>(false)
  private let bell: Int32
  private let logsQueries: Bool
  private let time: any TimeSource
  private let clock: UnsafeMutablePointer<Clock>
  /// Where a line is made.
  private let text: UnsafeMutablePointer<TextBuffer>

  /// What turns the loop's monotonic time into a date without asking the kernel for each line.
  private struct Clock {
    /// Wall clock minus monotonic clock.
    var offset: UInt64 = 0
    /// When it is to be read anew: the wall clock may jump.
    var until: UInt64 = 0
    var date = RFC3339Writer()
  }

  /// - Parameters:
  ///   - capacity: bytes that may wait; a power of two.
  ///   - bell: an eventfd that calls the writer.
  init(capacity: Int, bell: Int32, logsQueries: Bool, time: any TimeSource) {
    precondition(capacity.nonzeroBitCount == 1, "a ring of \(capacity) bytes")
    self.capacity = capacity
    self.bell = bell
    self.logsQueries = logsQueries
    self.time = time
    ring = .allocate(capacity: capacity)
    clock = .allocate(capacity: 1)
    clock.initialize(to: Clock())
    text = .allocate(capacity: 1)
    text.initialize(to: TextBuffer())
  }

  deinit {
    ring.deallocate()
    clock.deallocate()
    text.deinitialize(count: 1)
    text.deallocate()
  }

  // MARK: the worker's side

  /// Logs an exchange that has ended.
  /// - Parameter apiKey: what the key that it came with is called; empty for none.
  /// - Returns: false when the writer is too far behind; the line is dropped then.
  func log(_ x: ExchangeRef, route: ByteView, apiKey: ByteView) -> Bool {
    if x.pointee.ended >= clock.pointee.until { readWallClock(x.pointee.ended) }
    let time = WallTime(nanoseconds: x.pointee.started &+ clock.pointee.offset)
    text.pointee.removeAll()
    AccessRecord(x, time: time, route: route, apiKey: apiKey, includesQuery: logsQueries)
      .writeLine(of: x, to: &text.pointee, date: &clock.pointee.date)
    return append(text.pointee.start, text.pointee.count)
  }

  /// Publishes `n` bytes, whole lines.
  func append(_ p: UnsafePointer<UInt8>, _ n: Int) -> Bool {
    let tail = published.load(ordering: .relaxed)
    let waiting = tail &- consumed.load(ordering: .acquiring)
    guard n <= capacity &- waiting else { return false }
    let at = place(of: tail, waiting)
    let first = min(n, capacity &- at)
    memcpy(ring + at, p, first)
    memcpy(ring, p + first, n &- first)
    publish(n, behind: tail, waiting)
    // The ring is larger than the processor's cache, and the next line would wait for its place.
    prefetch(ring + at + n + 63, count: min(n, 512))
    return true
  }

  /// Where the next byte goes.
  @inline(__always)
  private func place(of tail: Int, _ waiting: Int) -> Int {
    if waiting == 0 { beginning.store(tail, ordering: .relaxed) }
    return (tail &- beginning.load(ordering: .relaxed)) & (capacity &- 1)
  }

  @inline(__always)
  private func publish(_ n: Int, behind tail: Int, _ waiting: Int) {
    published.store(tail &+ n, ordering: .releasing)
    if waiting &+ n >= AccessLogLimits.callBytes && !isCalling.load(ordering: .relaxed) {
      isCalling.store(true, ordering: .relaxed)
      eventfd_write(bell, 1)
    }
  }

  private func readWallClock(_ now: UInt64) {
    clock.pointee.offset = time.wall().nanoseconds &- time.monotonic().nanoseconds
    clock.pointee.until = now &+ 1_000_000_000
  }

  // MARK: the writer's side

  /// From here on the writer may be called again.
  func heard() { isCalling.store(false, ordering: .relaxed) }

  /// What waits, in one piece or two.
  func waiting() -> (UnsafeBufferPointer<UInt8>, UnsafeBufferPointer<UInt8>) {
    let head = consumed.load(ordering: .relaxed)
    let count = published.load(ordering: .acquiring) &- head
    let at = (head &- beginning.load(ordering: .relaxed)) & (capacity &- 1)
    let first = min(count, capacity &- at)
    return (UnsafeBufferPointer(start: ring + at, count: first), UnsafeBufferPointer(start: ring, count: count &- first))
  }

  /// Gives `n` bytes back to the worker.
  func consume(_ n: Int) { consumed.store(consumed.load(ordering: .relaxed) &+ n, ordering: .releasing) }
}
