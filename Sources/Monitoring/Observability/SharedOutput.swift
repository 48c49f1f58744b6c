// Serializes the writes of several threads to one descriptor, so that long lines do not interleave.
import Glibc
import Runtime

/// Lines of several writers on one descriptor. Nobody waits for whoever reads it.
public final class SharedOutput: Sendable {
  public static let standard = SharedOutput(STDOUT_FILENO)

  let descriptor: Int32
  /// Who has written the beginning of a line.
  private let holder = Locked<ObjectIdentifier?>(nil)

  init(_ descriptor: Int32) { self.descriptor = descriptor }

  /// Writes the whole lines among the first `LogLine.bytesMax` bytes, or those bytes where they hold no line's end.
  /// - Returns: `busy` also while another writer is within a line.
  public func write(_ bytes: some Collection<UInt8>, by writer: ObjectIdentifier) -> LineOutcome {
    var lines = Array(bytes.prefix(LogLine.bytesMax))
    if let end = lines.lastIndex(of: UInt8(ascii: "\n")) { lines.removeLast(lines.count - end - 1) }
    return holder.withLock { holder in
      var watched = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
      guard holder == nil || holder == writer, poll(&watched, 1, 0) == 1 else { return .busy }
      let n = Glibc.write(descriptor, lines, lines.count)
      if n < 0 && (errno == EINTR || errno == EAGAIN) { return .busy }
      holder = n > 0 && lines[n - 1] != UInt8(ascii: "\n") ? writer : nil
      return n > 0 ? .taken(n) : .failed(String(cString: strerror(errno)))
    }
  }

  func isHeld(against writer: ObjectIdentifier) -> Bool { holder.withLock { $0 != nil && $0 != writer } }

  /// The writer will not end its line.
  public func leave(_ writer: ObjectIdentifier) { holder.withLock { if $0 == writer { $0 = nil } } }
}
