// The pipe through which our bootstraps get their events. The node can read it too, and so take back what a process has not started.
import Glibc
import Proxy
import Runtime

/// An event is its length, the call's number and the payload's offset (4 bytes each, little-endian), the lines of `InvocationHead`, and
/// the payload. Lives on the supervisor's thread.
final class EventPipe {
  /// Shorter events are padded to this size. A bootstrap reads this much and then the exact rest, so it never holds a later event.
  static let slotBytes: Int = 2048
  private static let padding: [UInt8] = [UInt8](repeating: 0, count: slotBytes)
  /// A larger buffer is released once it has been written.
  private static let retainedBytesMax: Int = 128 << 10
  /// `F_GETPIPE_SZ`.
  private static let getCapacity: Int32 = 1032

  /// Starts each frame that the process sends back.
  let marker: [UInt8]
  /// Open for reading and writing. It does not block.
  private let pipe: OwnedDescriptor
  private let worker: Worker
  private var unsent: [UInt8] = []
  /// How much of `unsent` is in the pipe.
  private var writtenBytes: Int = 0
  /// The length of all events so far.
  private var position: Int = 0
  /// Whether the pipe is full.
  private(set) var isBlocked: Bool = false

  /// Whether all events have been written.
  var isEmpty: Bool { unsent.isEmpty }

  init(worker: Worker) throws(SystemFault) {
    var generator: SystemRandomNumberGenerator = SystemRandomNumberGenerator()
    marker = ChannelDecoder.makeMarker(using: &generator)
    pipe = try OwnedDescriptor.pipe().reader.reopened(O_RDWR | O_NONBLOCK)
    self.worker = worker
  }

  func openProcessEnd() throws(SystemFault) -> OwnedDescriptor { try pipe.reopened(O_RDONLY) }

  /// Adds the call's event. `flush` sends it.
  func append(_ call: LocalCall, head: UnsafeBufferPointer<UInt8>) {
    let payload: [UInt8] = call.request.payload
    let (offset, length): (Int, Int) = (12 + head.count, 12 + head.count + payload.count)
    withUnsafeBytes(of: (UInt32(length).littleEndian, call.number.littleEndian, UInt32(offset).littleEndian)) { unsent += $0 }
    unsent += head
    unsent += payload
    unsent += EventPipe.padding.dropFirst(length)
    call.pipePosition = position
    position += max(length, EventPipe.slotBytes)
  }

  func flush() {
    if !isBlocked && !unsent.isEmpty { send() }
  }

  /// Removes the events of which the process has read nothing.
  /// - Parameter calls: in the order of their events, up to the last one that may be unread.
  /// - Returns: how many of the last of `calls` were removed.
  func takeBack(_ calls: [LocalCall]) -> Int {
    guard !calls.isEmpty else { return 0 }
    // One read empties the pipe under the kernel's lock, so the process cannot take an event from the middle.
    let capacity: Int = Int(max(fcntl(pipe.number, EventPipe.getCapacity), 64 << 10))
    let inPipe: [UInt8] = [UInt8](unsafeUninitializedCapacity: capacity) { $1 = max(read(pipe.number, $0.baseAddress, capacity), 0) }
    (unsent, writtenBytes) = (inPipe + unsent[writtenBytes...], 0)
    let unread: ArraySlice<LocalCall> = calls.drop { $0.pipePosition < position - unsent.count }
    if let first = unread.first {
      unsent.removeLast(position - first.pipePosition)
      position = first.pipePosition
    }
    send()
    return unread.count
  }

  func close() {
    (unsent, writtenBytes) = ([], 0)
    worker.unwatch(pipe.number)
  }

  private func send() {
    writtenBytes += unsent[writtenBytes...].withUnsafeBytes { max(write(pipe.number, $0.baseAddress, $0.count), 0) }
    if writtenBytes == unsent.count {
      unsent.removeAll(keepingCapacity: unsent.count <= EventPipe.retainedBytesMax)
      writtenBytes = 0
    } else if writtenBytes > unsent.count / 2 {
      unsent.removeFirst(writtenBytes)
      writtenBytes = 0
    }
    guard isBlocked == unsent.isEmpty else { return }
    isBlocked.toggle()
    if isBlocked { worker.watch(pipe.number, readable: false, writable: true) { [self] _ in send() } } else { worker.unwatch(pipe.number) }
  }
}
