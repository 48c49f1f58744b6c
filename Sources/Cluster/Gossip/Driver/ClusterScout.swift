// Reads the member list of a cluster without joining it. A node does this before it announces itself, because announcing an identity
// that a running node already has would cut that node off.
import CEpoll
import Glibc
import Runtime

public enum ClusterScout {
  private struct Attempt {
    let descriptor: Int32
    let talk: PeerStream
  }

  /// Asks several addresses at once and blocks until the first one responds.
  /// - Returns: the members that the responding node knows, itself first; nil if none responds within `nanoseconds`.
  public static func members(
    at addresses: [SocketAddress], ring: KeyRing, cluster: String, within nanoseconds: UInt64
  )
    -> [MemberStatement]?
  {
    let deadline = SystemTime().monotonic().nanoseconds + nanoseconds
    var attempts = addresses.compactMap { connect(to: $0, ring, ClusterTag(name: cluster)) }
    defer { for attempt in attempts { close(attempt.descriptor) } }
    while !attempts.isEmpty {
      let now = SystemTime().monotonic().nanoseconds
      var watched = attempts.map { pollfd(fd: $0.descriptor, events: Int16(POLLIN | ($0.talk.output.isEmpty ? 0 : POLLOUT)), revents: 0) }
      let ready = poll(&watched, nfds_t(watched.count), Int32(clamping: (deadline - min(now, deadline) + 999_999) / 1_000_000))
      if ready == 0 || ready < 0 && errno != EINTR { return nil }
      for index in watched.indices.reversed() where watched[index].revents != 0 {
        guard let outcome = advance(attempts[index]) else { continue }
        if case .answered(.view(let members)) = outcome, !members.isEmpty { return members }
        close(attempts.remove(at: index).descriptor)
      }
      if now >= deadline { return nil }
    }
    return nil
  }

  private static func connect(to address: SocketAddress, _ ring: KeyRing, _ cluster: ClusterTag) -> Attempt? {
    let descriptor = tg_socket(address.domain, Int32(SOCK_STREAM.rawValue))
    guard descriptor >= 0 else { return nil }
    guard address.withSockaddr({ Glibc.connect(descriptor, $0, $1) }) == 0 || errno == EINPROGRESS else {
      close(descriptor)
      return nil
    }
    // An empty view introduces no member.
    let talk = PeerStream(
      .asker, ring: ring, cluster: cluster, salt: .fromSystem(), content: .view([]), bytesMax: GossipLimits().viewBytesMax)
    return Attempt(descriptor: descriptor, talk: talk)
  }

  /// Writes and reads what the socket allows. Returns nil while the exchange goes on.
  private static func advance(_ attempt: Attempt) -> PeerStream.Outcome? {
    if !attempt.talk.output.isEmpty {
      // SAFETY: the array outlives the call, which reads within its bounds.
      let sent = attempt.talk.output.withUnsafeBytes { tg_send(attempt.descriptor, $0.baseAddress, $0.count) }
      if sent < 0 { return tg_errno() == EAGAIN ? nil : .failed("the connection failed") }
      attempt.talk.output.removeFirst(sent)
    }
    var buffer = [UInt8](repeating: 0, count: 65_536)
    // SAFETY: the call writes within the buffer, and the stream copies what it keeps.
    return buffer.withUnsafeMutableBytes { bytes in
      let count = tg_receive(attempt.descriptor, bytes.baseAddress, bytes.count)
      if count < 0 && tg_errno() == EAGAIN { return nil }
      return count > 0 ? attempt.talk.receive(UnsafeRawBufferPointer(rebasing: bytes[..<count])) : .failed("the connection was closed")
    }
  }
}
