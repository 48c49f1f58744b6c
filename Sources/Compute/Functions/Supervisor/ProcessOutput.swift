// Reads one output pipe of a function process: log lines and, from our bootstraps, results.
import Glibc
import Proxy

/// Lives on the supervisor's thread. Its process releases it with `close`.
final class ProcessOutput {
  /// Bounds the work of `drain` for a process that keeps writing.
  private static let drainReadsMax: Int = 16

  private let descriptor: Int32
  private let supervisor: Supervisor
  private var decoder: ChannelDecoder?
  private var splitter: LogSplitter = LogSplitter()
  private var onLine: (String) -> Void = { _ in }
  private var onMessage: (ChannelDecoder.Message) -> Void = { _ in }
  private var isOpen: Bool = true
  /// A handler that reads again would overtake the rest of the current read.
  private var isDelivering: Bool = false

  var isInsideMessage: Bool { decoder?.isInsideMessage ?? false }

  var hasUnreadBytes: Bool {
    var entry: pollfd = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return poll(&entry, 1, 0) > 0
  }

  /// - Parameter marker: nil if the pipe carries only text.
  init(_ descriptor: Int32, marker: [UInt8]?, supervisor: Supervisor) {
    (self.descriptor, self.supervisor) = (descriptor, supervisor)
    decoder = marker.map { ChannelDecoder(marker: $0, bodyBytesMax: supervisor.options.limits.responseBytesMax) }
  }

  func watch(onLine: @escaping (String) -> Void, onMessage: @escaping (ChannelDecoder.Message) -> Void = { _ in }) {
    (self.onLine, self.onMessage) = (onLine, onMessage)
    supervisor.worker.watch(descriptor, readable: true, writable: false) { [self] _ in _ = readOnce() }
  }

  func callBegan() { splitter.callBegan() }

  /// Delivers all that the process has written so far, so that it precedes the platform's next line.
  /// - Parameter endsLine: whether an unfinished line is logged too.
  func drain(endsLine: Bool) {
    var reads: Int = 0
    while reads < ProcessOutput.drainReadsMax && readOnce() { reads += 1 }
    if endsLine { splitter.flush(emit: onLine) }
  }

  func close() {
    drain(endsLine: true)
    stopReading()
    (onLine, onMessage) = ({ _ in }, { _ in })
  }

  private func stopReading() {
    isOpen = false
    supervisor.worker.unwatch(descriptor)
  }

  /// Returns whether there may be more to read.
  private func readOnce() -> Bool {
    guard isOpen && !isDelivering else { return false }
    let capacity: Int = supervisor.readBuffer.count
    let count: Int = read(descriptor, &supervisor.readBuffer, capacity)
    if count == 0 { stopReading() }
    guard count > 0 else { return false }
    isDelivering = true
    defer { isDelivering = false }
    for item in decoder?.decode(supervisor.readBuffer[..<count]) ?? [.text(Array(supervisor.readBuffer[..<count]))] {
      switch item {
      case .text(let bytes): splitter.append(bytes[...], now: supervisor.worker.now, emit: onLine)
      case .message(let message): onMessage(message)
      }
    }
    return count == capacity
  }
}
