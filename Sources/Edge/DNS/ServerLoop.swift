// The sockets of the DNS server: datagrams, and TCP connections with length-prefixed messages (RFC 7766).
import CEpoll
import Glibc
import Runtime

/// Confined to the server's thread.
///
/// SAFETY: buffers are lent to the kernel for the length of one system call, together with their sizes.
final class ServerLoop {
  private struct Connection {
    var input: [UInt8] = []
    /// Moves only when a whole query has arrived, so that a trickle of bytes does not hold the slot.
    var deadline: MonotonicTime
  }

  /// One more connection evicts the one that has been idle longest.
  private static let connectionsMax: Int = 128
  private static let idleTimeout: Duration = .seconds(5)
  /// Datagrams or connections taken from one socket before the others get their turn.
  private static let batchMax: Int = 64

  private let server: NameServer
  private let datagramSockets: [Int32]
  private let streamSockets: [Int32]
  private var connections: [Int32: Connection] = [:]
  private var responder: Responder
  private var limiter: ResponseRateLimiter
  private var buffer: [UInt8] = Array(repeating: 0, count: Responder.queryBytesMax + 1)

  init(_ server: NameServer, datagramSockets: [Int32], streamSockets: [Int32]) {
    (self.server, self.datagramSockets, self.streamSockets) = (server, datagramSockets, streamSockets)
    var random: SeededRandom = SeededRandom.fromSystem()
    responder = Responder(seed: random.next())
    limiter = ResponseRateLimiter(key: KeyedHash.Key(low: random.next(), high: random.next()))
  }

  /// Serves until `stop` is readable.
  func run(until stop: Int32) {
    defer { for socket in datagramSockets + streamSockets + connections.keys { close(socket) } }
    while true {
      let open: [Int32] = Array(connections.keys)
      // Connections come first, because accepting may evict one and reuse its descriptor.
      var watched: [pollfd] = ([stop] + open + datagramSockets + streamSockets).map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
      _ = poll(&watched, nfds_t(watched.count), open.isEmpty ? -1 : 1_000)
      if watched[0].revents != 0 { return }
      let now: MonotonicTime = SystemTime().monotonic()
      for entry in watched.dropFirst() where entry.revents != 0 {
        if datagramSockets.contains(entry.fd) {
          for _ in 0..<ServerLoop.batchMax { guard receiveDatagram(entry.fd, now) else { break } }
        } else if streamSockets.contains(entry.fd) {
          for _ in 0..<ServerLoop.batchMax { guard accept(entry.fd, now) else { break } }
        } else if !read(entry.fd, now) {
          drop(entry.fd)
        }
      }
      for (socket, connection) in connections where connection.deadline < now { drop(socket) }
    }
  }

  // MARK: UDP

  /// Returns false when no datagram is waiting.
  private func receiveDatagram(_ socket: Int32, _ now: MonotonicTime) -> Bool {
    withUnsafeTemporaryAllocation(of: sockaddr_storage.self, capacity: 2) { storage in
      storage.initialize(repeating: sockaddr_storage())
      var message = msghdr()
      (message.msg_name, message.msg_namelen) = (
        UnsafeMutableRawPointer(storage.baseAddress), socklen_t(MemoryLayout<sockaddr_storage>.size)
      )
      // The second element serves as aligned space for the control message, which the response carries back.
      (message.msg_control, message.msg_controllen) = (
        UnsafeMutableRawPointer(storage.baseAddress! + 1), MemoryLayout<sockaddr_storage>.size
      )
      let count: Int = ServerLoop.transfer(&buffer, &message) { recvmsg(socket, $0, 0) }
      guard count >= 0 else { return false }
      guard let client = SocketAddress(storage[0]), var response = respond(to: Array(buffer[..<count]), from: client, now) else {
        return true
      }
      ServerLoop.clearInterface(in: message)
      _ = ServerLoop.transfer(&response, &message) { sendmsg(socket, $0, 0) }
      return true
    }
  }

  /// Leaves the outgoing interface to the routing table, because it may differ from the incoming one.
  private static func clearInterface(in message: msghdr) {
    let headerBytes: Int = MemoryLayout<cmsghdr>.size
    guard let control = message.msg_control, message.msg_controllen >= headerBytes + MemoryLayout<in_pktinfo>.size else { return }
    // `in_pktinfo` starts with the interface, and `in6_pktinfo` has it behind the address.
    let offset: Int = control.load(as: cmsghdr.self).cmsg_level == Int32(IPPROTO_IP) ? 0 : 16
    control.storeBytes(of: 0, toByteOffset: headerBytes + offset, as: Int32.self)
  }

  private static func transfer(_ bytes: inout [UInt8], _ message: inout msghdr, _ call: (UnsafeMutablePointer<msghdr>) -> Int) -> Int {
    bytes.withUnsafeMutableBytes { bytes in
      var vector = iovec(iov_base: bytes.baseAddress, iov_len: bytes.count)
      return withUnsafeMutablePointer(to: &vector) { vector in
        (message.msg_iov, message.msg_iovlen) = (vector, 1)
        return call(&message)
      }
    }
  }

  /// - Parameter client: nil over TCP, where the source cannot be forged and no limit applies.
  private func respond(to query: [UInt8], from client: SocketAddress?, _ now: MonotonicTime) -> [UInt8]? {
    let contents: NameServer.Contents = server.contents.withLock { $0 }
    let decision: ResponseRateLimiter.Decision = client.map { limiter.decide($0, rate: contents.rateLimit, now: now) } ?? .send
    guard decision != .drop else {
      server.count(.dropped)
      return nil
    }
    let (bytes, result) = responder.respond(
      to: query, from: contents.zone, challenges: contents.challenges, isDatagram: client != nil, truncates: decision == .truncate)
    server.count(result)
    return bytes
  }

  // MARK: TCP

  private func accept(_ listener: Int32, _ now: MonotonicTime) -> Bool {
    var (address, length): (sockaddr_storage, socklen_t) = (sockaddr_storage(), socklen_t(MemoryLayout<sockaddr_storage>.size))
    let socket: Int32 = tg_accept(listener, &address, &length)
    guard socket >= 0 else {
      // The listener stays readable while the process is out of descriptors.
      if errno == EMFILE || errno == ENFILE { usleep(10_000) }
      return false
    }
    if connections.count >= ServerLoop.connectionsMax, let oldest = connections.min(by: { $0.value.deadline < $1.value.deadline }) {
      drop(oldest.key)
    }
    connections[socket] = Connection(deadline: now + ServerLoop.idleTimeout)
    return true
  }

  /// Returns false if the connection must be closed.
  private func read(_ socket: Int32, _ now: MonotonicTime) -> Bool {
    let count: Int = recv(socket, &buffer, Responder.queryBytesMax, 0)
    guard count > 0, var connection = connections[socket] else { return count < 0 && (errno == EAGAIN || errno == EINTR) }
    connection.input += buffer[..<count]
    while connection.input.count >= 2 {
      let length: Int = Int(connection.input[0]) << 8 | Int(connection.input[1])
      guard length <= Responder.queryBytesMax else { return false }
      guard connection.input.count >= 2 + length else { break }
      guard let response = respond(to: Array(connection.input[2..<(2 + length)]), from: nil, now) else { return false }
      let framed: [UInt8] = [UInt8(truncatingIfNeeded: response.count >> 8), UInt8(truncatingIfNeeded: response.count)] + response
      // A client that has let the socket's buffer fill up is not reading.
      guard send(socket, framed, framed.count, Int32(MSG_NOSIGNAL)) == framed.count else { return false }
      connection.input.removeFirst(2 + length)
      connection.deadline = now + ServerLoop.idleTimeout
    }
    connections[socket] = connection
    return true
  }

  private func drop(_ socket: Int32) { if connections.removeValue(forKey: socket) != nil { close(socket) } }
}
