// Sends a request log to syslog, one datagram per line: in the format of RFC 5424 over the network, and of syslog(3) locally.
import CEpoll
import Config
import Glibc
import Runtime

final class SyslogSink: LineSink {
  /// Seconds between two attempts to reach a server.
  private static let pause = 1.0

  let name: String
  private let address: SyslogAddress
  private let kind: RequestLogKind
  private let time: any TimeSource
  private let host: String
  private var socket: Int32 = -1
  var descriptor: Int32 { socket }
  private var waitsUntil: MonotonicTime?

  init(_ address: SyslogAddress, name: String, _ kind: RequestLogKind, time: any TimeSource = SystemTime()) {
    (self.address, self.name, self.kind, self.time) = (address, name, kind, time)
    host = SyslogSink.text(256) { gethostname($0, $1) }
  }

  deinit { reopen() }

  /// Looks for the server anew.
  func reopen() {
    if socket >= 0 { close(socket) }
    socket = -1
  }

  func write(_ first: UnsafeBufferPointer<UInt8>, _ second: UnsafeBufferPointer<UInt8>) -> LineOutcome {
    if let waitsUntil, time.monotonic() < waitsUntil { return .busy }
    if socket < 0, let reason = connect() { return failed(reason) }
    let header = Array(header.utf8)
    var (taken, lost) = (0, 0)
    while let line = SyslogSink.line(first, second, from: taken) {
      switch send(header, line, &lost) {
      case 0: break
      // Longer than a datagram can be: nobody will ever take it.
      case EMSGSIZE: lost += 1
      case EAGAIN, ENOBUFS: return taken == 0 ? .busy : .taken(taken, lost: lost)
      case let cause: return taken == 0 ? failed(String(cString: strerror(cause))) : .taken(taken, lost: lost)
      }
      taken += line.0.count + line.1.count + 1
    }
    return .taken(taken, lost: lost)
  }

  private func failed(_ reason: String) -> LineOutcome {
    reopen()
    waitsUntil = time.monotonic() + .seconds(SyslogSink.pause)
    return .failed(reason)
  }

  typealias Piece = UnsafeBufferPointer<UInt8>

  /// The line that begins at a place of both pieces together, without its end.
  static func line(_ first: Piece, _ second: Piece, from start: Int) -> (Piece, Piece)? {
    let newline = UInt8(ascii: "\n")
    if start >= first.count {
      let rest = Piece(rebasing: second[(start - first.count)...])
      return rest.firstIndex(of: newline).map { (Piece(rebasing: rest[..<$0]), Piece(rebasing: rest[..<0])) }
    }
    let rest = Piece(rebasing: first[start...])
    if let end = rest.firstIndex(of: newline) { return (Piece(rebasing: rest[..<end]), Piece(rebasing: rest[..<0])) }
    return second.firstIndex(of: newline).map { (rest, Piece(rebasing: second[..<$0])) }
  }

  /// What stands before a line, with the severity `info`.
  private var header: String {
    let priority = "<\(address.facility * 8 + 6)>"
    let now = time.wall()
    switch address.place {
    case .network: return "\(priority)1 \(now.rfc3339) \(host) tidegate \(getpid()) \(kind) - "
    case .socket:
      var (seconds, parts) = (time_t(now.secondsSinceEpoch), tm())
      localtime_r(&seconds, &parts)
      let date = SyslogSink.text(32) { strftime($0, $1, "%b %e %T", &parts) }
      return "\(priority)\(date) tidegate[\(getpid())]: "
    }
  }

  /// What a function of the C library writes into so many bytes, all but the last.
  private static func text(_ count: Int, _ write: (UnsafeMutablePointer<CChar>, Int) -> some BinaryInteger) -> String {
    withUnsafeTemporaryAllocation(of: CChar.self, capacity: count) { room in
      room.initialize(repeating: 0)
      _ = write(room.baseAddress!, count - 1)
      return String(cString: room.baseAddress!)
    }
  }

  /// - Returns: 0, or the cause as errno has it.
  private func send(_ header: [UInt8], _ line: (Piece, Piece), _ lost: inout Int) -> Int32 {
    header.withUnsafeBufferPointer { header in
      // SAFETY: sendmsg only reads what the pieces name, before it returns.
      var pieces = [header, line.0, line.1].map { iovec(iov_base: UnsafeMutableRawPointer(mutating: $0.baseAddress), iov_len: $0.count) }
      return pieces.withUnsafeMutableBufferPointer { pieces in
        var message = msghdr()
        message.msg_iov = pieces.baseAddress
        message.msg_iovlen = pieces.count
        let flags = Int32(MSG_DONTWAIT) | Int32(MSG_NOSIGNAL)
        var tries = 0
        while sendmsg(socket, &message, flags) < 0 {
          tries += 1
          // A server on the network that was not there a moment ago says so now: it is an earlier line that is lost.
          let isLate = errno == ECONNREFUSED && isOnNetwork && tries < 3
          if errno != EINTR && !isLate { return errno }
          if isLate { lost += 1 }
        }
        return 0
      }
    }
  }

  private var isOnNetwork: Bool { if case .network = address.place { true } else { false } }

  /// - Returns: nil, or why there is no way there.
  private func connect() -> String? {
    switch address.place {
    case .socket(let path):
      var target = sockaddr_un()
      target.sun_family = sa_family_t(AF_UNIX)
      let bytes = Array(path.utf8)
      guard bytes.count < MemoryLayout.size(ofValue: target.sun_path) else { return String(cString: strerror(ENAMETOOLONG)) }
      withUnsafeMutableBytes(of: &target.sun_path) { $0.copyBytes(from: bytes) }
      return withUnsafeBytes(of: &target) { open(AF_UNIX, $0) }
    case .network(let server):
      var hints = addrinfo()
      hints.ai_socktype = Int32(SOCK_DGRAM.rawValue)
      var found: UnsafeMutablePointer<addrinfo>?
      let answer = getaddrinfo(server.host, String(server.port), &hints, &found)
      defer { if let found { freeaddrinfo(found) } }
      guard answer == 0, let first = found else { return String(cString: gai_strerror(answer)) }
      return open(first.pointee.ai_family, UnsafeRawBufferPointer(start: first.pointee.ai_addr, count: Int(first.pointee.ai_addrlen)))
    }
  }

  private func open(_ family: Int32, _ target: UnsafeRawBufferPointer) -> String? {
    socket = Glibc.socket(family, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    guard socket >= 0 else { return String(cString: strerror(errno)) }
    // SAFETY: the callers hand over a whole socket address, with its length.
    if Glibc.connect(socket, target.baseAddress!.assumingMemoryBound(to: sockaddr.self), socklen_t(target.count)) == 0 { return nil }
    return String(cString: strerror(errno))
  }
}
