// Owns where lines of embedded metrics go: a file, standard output, or the CloudWatch agent's TCP port. What cannot be written waits, and
// nobody waits for whoever reads.
import APIModel
import CEpoll
import Config
import Dispatch
import Glibc
import Observability
import Runtime

/// Used on one queue only.
final class MetricSink {
  /// Bytes that may wait: hours of a small gateway, ten minutes of one with thousands of routes.
  private static let bytesMax = 16 << 20
  /// A reader who is a little behind is waited for, so often in a turn.
  private static let waitMilliseconds: Int32 = 10
  private static let waitsMax = 20
  /// As many as a pipe takes in one piece.
  private static let pieceBytes = 4096

  private let place: MetricDestination
  private var descriptor: Int32 = -1
  /// A file that has what was written to it, whoever opened it.
  private var isKept = false
  private var waiting: [UInt8] = []
  /// Bytes of what waits that have gone.
  private var sent = 0
  /// The way to the agent that is being made, and why the last one came to nothing.
  private var attempt: ConnectionAttempt?
  private var lastFault: String?
  var isConnecting: Bool { attempt != nil }

  init(_ place: MetricDestination) { self.place = place }

  deinit {
    reset()
    SharedOutput.standard.leave(ObjectIdentifier(self))
  }

  private func reset() {
    if descriptor > STDERR_FILENO { Glibc.close(descriptor) }
    descriptor = -1
  }

  /// Takes lines to be written.
  /// - Returns: false where too many wait already; these are not taken.
  func add(_ text: String) -> Bool {
    let text: String = TerminalText.escaped(text)
    if waiting.count - sent + text.utf8.count > MetricSink.bytesMax { return false }
    waiting += text.utf8
    return true
  }

  /// Of what was sent, the lines that are through.
  private var wholeBytes: Int { (waiting[..<sent].lastIndex(of: UInt8(ascii: "\n")) ?? -1) + 1 }

  /// Writes what can be written now.
  /// - Returns: why nothing can, or nil.
  func flush() -> String? {
    defer {
      let whole = wholeBytes
      waiting.removeFirst(whole)
      sent -= whole
      // So that a file that somebody has moved away is made anew.
      if case .file = place, waiting.isEmpty { reset() }
    }
    if descriptor >= 0 && isGone {
      reset()
      sent = wholeBytes
    }
    var waits = MetricSink.waitsMax
    while sent < waiting.count {
      if descriptor < 0, let fault = open() { return fault }
      if descriptor < 0 { return lastFault }
      var watched = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
      while poll(&watched, 1, MetricSink.waitMilliseconds) == 0 {
        waits -= 1
        if waits == 0 { return nil }
      }
      if case .stdout = place {
        switch SharedOutput.standard.write(waiting[sent...], by: ObjectIdentifier(self)) {
        case .taken(let n, _), .enough(let n): sent += n
        case .failed(let reason), .refused(_, _, let reason): return reason
        case .busy:
          waits -= 1
          if waits == 0 { return nil }
          poll(nil, 0, MetricSink.waitMilliseconds)
        }
        continue
      }
      let count = min(waiting.count - sent, MetricSink.pieceBytes)
      let n = waiting.withUnsafeBytes { bytes in
        let start = bytes.baseAddress! + sent
        if case .agent = place { return send(descriptor, start, count, Int32(MSG_NOSIGNAL) | Int32(MSG_DONTWAIT)) }
        return Glibc.write(descriptor, start, count)
      }
      if n < 0 && (errno == EINTR || errno == EAGAIN) { continue }
      guard n > 0 else {
        let cause = errno
        reset()
        // Whoever comes next gets the line whole that this one has heard the beginning of.
        if !isKept { sent = wholeBytes }
        return String(cString: strerror(cause))
      }
      sent += n
    }
    return nil
  }

  /// Whether the agent has ended the connection: it would take the next bytes and never read them.
  private var isGone: Bool {
    guard case .agent = place else { return false }
    var byte: UInt8 = 0
    return recv(descriptor, &byte, 1, Int32(MSG_PEEK) | Int32(MSG_DONTWAIT)) == 0
  }

  /// - Returns: why there is no way; nil where there is one, or one is being made.
  private func open() -> String? {
    switch place {
    case .stdout: descriptor = STDOUT_FILENO
    case .file(let path):
      let file = Glibc.open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0o640)
      var about = stat()
      isKept = file >= 0 && fstat(file, &about) == 0 && about.st_mode & S_IFMT == S_IFREG
      if file < 0 { return String(cString: strerror(errno)) }
      descriptor = file
    case .agent(let address):
      guard let attempt else {
        attempt = ConnectionAttempt(to: address)
        return nil
      }
      guard let outcome = attempt.outcome else { return nil }
      self.attempt = nil
      switch outcome {
      case .success(let socket): (descriptor, lastFault) = (socket, nil)
      case .failure(let fault):
        lastFault = fault.reason
        return fault.reason
      }
    }
    return nil
  }
}

/// A connection that is being made on a thread of its own: a name is looked up, and a machine that does not answer is waited for.
private final class ConnectionAttempt: Sendable {
  struct Fault: Error {
    let reason: String
  }

  private let result = Locked<Result<Int32, Fault>?>(nil)

  init(to address: HostPort) {
    DispatchQueue.global(qos: .utility).async { [self] in
      let made = ConnectionAttempt.connect(to: address)
      result.withLock { $0 = made }
    }
  }

  /// Nil while it is being made.
  var outcome: Result<Int32, Fault>? { result.withLock { $0 } }

  private static func connect(to address: HostPort) -> Result<Int32, Fault> {
    var hints = addrinfo()
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    var found: UnsafeMutablePointer<addrinfo>?
    let answer = getaddrinfo(address.host, String(address.port), &hints, &found)
    defer { if let found { freeaddrinfo(found) } }
    guard answer == 0 else { return .failure(Fault(reason: String(cString: gai_strerror(answer)))) }
    var cause: Int32 = 0
    var next = found
    while let place = next?.pointee {
      let socket = Glibc.socket(place.ai_family, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
      var limit = timeval(tv_sec: 2, tv_usec: 0)
      setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
      if Glibc.connect(socket, place.ai_addr, place.ai_addrlen) == 0 { return .success(socket) }
      cause = errno
      if socket >= 0 { close(socket) }
      next = place.ai_next
    }
    return .failure(Fault(reason: String(cString: strerror(cause))))
  }
}
