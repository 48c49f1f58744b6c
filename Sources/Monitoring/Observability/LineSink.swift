// The destination of a request log's lines, and its implementations for a file and for standard output.
import Glibc
import Runtime

/// What became of bytes that were to be written.
public enum LineOutcome: Equatable {
  /// So many were taken, from the first on, of which `lost` lines went nowhere.
  case taken(Int, lost: Int = 0)
  /// Whoever takes them is behind: no error, they wait.
  case busy
  /// Why not; they wait.
  case failed(String)
  /// Why so many bytes, with so many lines, will never be taken; they are gone.
  case refused(Int, lines: Int, String)
  /// So many were taken, and others have their turn before more is.
  case enough(Int)
}

/// Takes the lines of a log. Used by the thread of its writer only.
public protocol LineSink: AnyObject {
  /// What the node's log calls it.
  var name: String { get }
  /// Milliseconds after which the writer looks for lines by itself.
  var interval: Int32 { get }

  /// Writes bytes that follow each other in two pieces; the second may be empty, the first is not. Unless an earlier call has taken part of
  /// a line, they begin with a line, and they end with one.
  func write(_ first: UnsafeBufferPointer<UInt8>, _ second: UnsafeBufferPointer<UInt8>) -> LineOutcome

  /// Begins anew, after somebody has moved a file away. What was there before stays in use where that fails.
  func reopen() throws(AccessLogFault)

  /// What can be written to again when a sink that was busy can; -1 for none.
  var descriptor: Int32 { get }

  /// The writer comes to its end: what is sent from now on is waited for.
  func end()
}

extension LineSink {
  public var interval: Int32 { AccessLogLimits.intervalMilliseconds }
  public var descriptor: Int32 { -1 }
  public func end() {}
}

/// Standard output, which others may write to as well: whole lines at a time, of as many bytes as a pipe takes in one piece.
final class OutputSink: LineSink {
  /// What stands for it where a path is expected.
  static let place = "stdout"

  let name = OutputSink.place
  /// That it could be written to says nothing while another writer has it.
  var descriptor: Int32 { SharedOutput.standard.isHeld(against: ObjectIdentifier(self)) ? -1 : SharedOutput.standard.descriptor }

  deinit { SharedOutput.standard.leave(ObjectIdentifier(self)) }

  func reopen() { SharedOutput.standard.leave(ObjectIdentifier(self)) }

  func write(_ first: UnsafeBufferPointer<UInt8>, _ second: UnsafeBufferPointer<UInt8>) -> LineOutcome {
    var lines = Array(first.prefix(LogLine.bytesMax))
    lines += second.prefix(LogLine.bytesMax - lines.count)
    return SharedOutput.standard.write(lines, by: ObjectIdentifier(self))
  }
}

/// A file that lines are added to; it and its folder are made if they are not there.
final class FileSink: LineSink {
  let name: String
  private let kind: RequestLogKind
  private var file: Int32
  var descriptor: Int32 { file }

  init(_ path: String, _ kind: RequestLogKind) throws(AccessLogFault) {
    (name, self.kind) = (path, kind)
    file = try FileSink.open(path, kind)
  }

  deinit { close(file) }

  private static func open(_ path: String, _ kind: RequestLogKind) throws(AccessLogFault) -> Int32 {
    // Not blocking: a pipe that nobody reads must not hold up the start, nor a full one the writer.
    let flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK
    var file = Glibc.open(path, flags, 0o640)
    if file < 0 && errno == ENOENT {
      makeFolder(of: path)
      file = Glibc.open(path, flags, 0o640)
    }
    guard file >= 0 else { throw AccessLogFault(path: path, errno: errno, kind: kind) }
    return file
  }

  private static func makeFolder(of path: String) {
    var end = path.startIndex
    while let slash = path[end...].firstIndex(of: "/") {
      if slash > path.startIndex { mkdir(String(path[..<slash]), 0o755) }
      end = path.index(after: slash)
    }
  }

  func write(_ first: UnsafeBufferPointer<UInt8>, _ second: UnsafeBufferPointer<UInt8>) -> LineOutcome {
    // SAFETY: writev only reads what the pieces name.
    var pieces = [first, second].map { iovec(iov_base: UnsafeMutableRawPointer(mutating: $0.baseAddress), iov_len: $0.count) }
    while true {
      let n = writev(file, &pieces, Int32(pieces.count))
      if n > 0 { return .taken(n) }
      if n < 0 && errno == EINTR { continue }
      return n < 0 && errno == EAGAIN ? .busy : .failed(String(cString: strerror(errno)))
    }
  }

  func reopen() throws(AccessLogFault) {
    let fresh = try FileSink.open(name, kind)
    close(file)
    file = fresh
  }
}
