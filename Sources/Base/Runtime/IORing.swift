// io_uring for one thread, as far as small messages on sockets need it: receives that stay armed, sends that never wait, and the one system
// call that hands those over and waits (io_uring(7); Axboe, "Efficient IO with io_uring", 2019).
import CEpoll
import Glibc

/// A thread's queues of requests to the kernel and of their completions.
///
/// The kernel works on them within `enter` and at no other time (`IORING_SETUP_DEFER_TASKRUN`, Linux 6.1). So nothing here is atomic, and
/// once all completions are taken a socket may be read directly, even one whose receive is armed: that gives the bytes that come next.
///
/// SAFETY: the pointers lie in three mappings that live until `close`, at the offsets that the kernel names; places in the queues are
/// masked by their lengths. A send's bytes are the caller's to keep until its completion.
public struct IORing {
  /// Buffers that receives fill, and the bytes of each: an odd number of cache lines, so that their beginnings do not share one set.
  public static let buffers = 256
  public static let bufferBytes = 33 * 64
  /// Requests between two calls of `enter`, at most; twice as many completions have room.
  public static let entries = 1024

  /// What has come of a request.
  public struct Completion {
    /// The request's own.
    public let tag: UInt64
    /// Bytes received or sent, 0 at the stream's end, or an errno negated.
    public let result: Int
    /// Where what was received lies, until the next `enter`.
    public let bytes: Bytes?
    /// No further completion follows for this request.
    public let isLast: Bool
  }

  private typealias Mapping = UnsafeMutableRawBufferPointer
  private static let spareListBytes = buffers * MemoryLayout<tg_buf>.stride

  @usableFromInline let descriptor: Int32
  @usableFromInline let features: UInt32
  private let mappings: InlineArray<3, Mapping>
  private let requests: UnsafeMutablePointer<io_uring_sqe>
  private let completions: UnsafeMutablePointer<io_uring_cqe>
  @usableFromInline let requestsHead, requestsTail, completionsHead, completionsTail: UnsafeMutablePointer<UInt32>
  /// The list of the buffers that the kernel may fill, and the buffers themselves.
  private let spareList: UnsafeMutablePointer<tg_buf>
  private let space: Bytes

  /// For the calling thread, and no other. Nil where the kernel is too old or forbids it, as containers commonly do.
  public init?() {
    var layout = io_uring_params()
    let fd = tg_ring_setup(UInt32(IORing.entries), &layout)
    guard fd >= 0 else { return nil }
    func map(_ count: Int, at offset: Int?) -> Mapping {
      let flags = offset == nil ? MAP_PRIVATE | MAP_ANONYMOUS : MAP_SHARED
      let start = mmap(nil, count, PROT_READ | PROT_WRITE, flags, offset == nil ? -1 : fd, offset ?? 0)
      return start == MAP_FAILED ? Mapping(start: nil, count: 0) : Mapping(start: start, count: count)
    }
    let mappings: InlineArray<3, Mapping> = [
      map(Int(layout.sq_off.array) + IORing.entries * 4, at: Int(IORING_OFF_SQ_RING)),
      map(IORing.entries * MemoryLayout<io_uring_sqe>.stride, at: Int(IORING_OFF_SQES)),
      map(IORing.spareListBytes + IORing.buffers * IORing.bufferBytes, at: nil),
    ]
    guard let queues = mappings[0].baseAddress, let entries = mappings[1].baseAddress, let own = mappings[2].baseAddress,
      tg_ring_provide(fd, own, UInt32(IORing.buffers)) == 0, tg_ring_enter(fd, layout.features, 0, 0) == 0
    else {
      IORing.close(fd, mappings)
      return nil
    }
    func word(_ offset: UInt32) -> UnsafeMutablePointer<UInt32> { (queues + Int(offset)).assumingMemoryBound(to: UInt32.self) }
    descriptor = fd
    features = layout.features
    self.mappings = mappings
    requests = entries.assumingMemoryBound(to: io_uring_sqe.self)
    completions = (queues + Int(layout.cq_off.cqes)).assumingMemoryBound(to: io_uring_cqe.self)
    (requestsHead, requestsTail) = (word(layout.sq_off.head), word(layout.sq_off.tail))
    (completionsHead, completionsTail) = (word(layout.cq_off.head), word(layout.cq_off.tail))
    spareList = own.assumingMemoryBound(to: tg_buf.self)
    space = (own + IORing.spareListBytes).assumingMemoryBound(to: UInt8.self)
    for place in 0..<IORing.entries { word(layout.sq_off.array)[place] = UInt32(place) }
    for number in 0..<IORing.buffers { _ = spare(number) }
  }

  /// Ends what is under way. The owner does not use the ring afterwards.
  public func close() { IORing.close(descriptor, mappings) }

  private static func close(_ descriptor: Int32, _ mappings: InlineArray<3, Mapping>) {
    for i in mappings.indices where !mappings[i].isEmpty { munmap(mappings[i].baseAddress, mappings[i].count) }
    _ = Glibc.close(descriptor)
  }

  // MARK: requests; each looks its descriptor up in the next `enter`, not before

  /// Receives whatever comes on a socket, a completion for each piece, until it ends, fails or is cancelled, or no buffer is free. The
  /// socket stays open for so long, even if its descriptor is closed.
  public func receive(_ fd: Int32, tag: UInt64) { tg_ring_receive(add(), fd, tag) }

  /// Sends what the socket takes at once of `count` bytes.
  public func send(_ fd: Int32, _ bytes: Bytes, _ count: Int, tag: UInt64) { tg_ring_send(add(), fd, bytes, UInt32(count), tag) }

  /// Completes once, when there is something to read.
  public func poll(_ fd: Int32, tag: UInt64) { tg_ring_poll(add(), fd, tag) }

  /// Has the request tagged `target` come to its last completion. There is one for `tag` only if that was too late.
  public func cancel(_ target: UInt64, tag: UInt64) { tg_ring_cancel(add(), target, tag) }

  private func add() -> UnsafeMutablePointer<io_uring_sqe> {
    let tail = requestsTail.pointee
    precondition(tail &- requestsHead.pointee < IORing.entries, "more requests than the ring holds")
    requestsTail.pointee = tail &+ 1
    return requests + Int(tail) % IORing.entries
  }

  // MARK: completions

  /// Hands all requests over, and waits until `count` completions are there or a signal comes.
  /// - Returns: how many there are.
  @inline(__always)
  public func enter(awaiting count: Int) -> Int {
    repeat {
      let result = tg_ring_enter(descriptor, features, requestsTail.pointee &- requestsHead.pointee, UInt32(count))
      precondition(result >= 0 || errno == EINTR || errno == EAGAIN || errno == ENOMEM, "io_uring_enter failed with errno \(errno)")
    } while requestsHead.pointee != requestsTail.pointee
    return Int(completionsTail.pointee &- completionsHead.pointee)
  }

  /// Takes the oldest completion.
  public func next() -> Completion? {
    let head = completionsHead.pointee
    if head == completionsTail.pointee { return nil }
    let entry = completions + Int(head) % (2 * IORing.entries)
    let flags = entry.pointee.flags
    completionsHead.pointee = head &+ 1
    return Completion(
      tag: entry.pointee.user_data, result: Int(entry.pointee.res),
      bytes: flags & IORING_CQE_F_BUFFER == 0 ? nil : spare(Int(flags >> UInt32(IORING_CQE_BUFFER_SHIFT))),
      isLast: flags & IORING_CQE_F_MORE == 0)
  }

  /// Lets the kernel fill a buffer, from the next `enter` on.
  private func spare(_ number: Int) -> Bytes {
    let buffer = space + number * IORing.bufferBytes
    tg_ring_spare(spareList, UInt32(IORing.buffers), buffer, UInt32(IORing.bufferBytes), UInt16(number))
    return buffer
  }
}
