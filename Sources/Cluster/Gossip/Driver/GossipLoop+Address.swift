// The address that a node advertises: correcting it while the node is alone, and checking that other nodes can reach it.
import Glibc
import Runtime

extension SocketAddress {
  /// The local address of a socket.
  public init?(localOf descriptor: Int32) {
    var storage = sockaddr_storage()
    var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
    // SAFETY: sockaddr_storage is made to be viewed as any sockaddr.
    let result = withUnsafeMutablePointer(to: &storage) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &length) }
    }
    guard result == 0, let address = SocketAddress(storage) else { return nil }
    self = address.unmapped
  }
}

extension GossipLoop {
  /// Advertises another host address. Does nothing if the address is configured, or once a live peer has reached it.
  public func advertise(host: SocketAddress) {
    let peer = host.withPort(membership.record.peer.port)
    // A peer that this node has contacted first is present before it has tried the address.
    let isUnproven = isAlone || reachability.isUnreachable || !reachability.wasEverReached
    guard choosesAddress, isUnproven, !membership.isLeaving, peer != membership.record.peer else { return }
    update { $0.peer = peer }
    onNotice?(.advertises(peer))
  }

  /// Another node has reached this one on `stream`, which is better evidence than any route. The first node of a cluster has no other.
  func learnAddress(from stream: GossipStream, asker: MemberStatement?) {
    guard let asker, asker.rumour.member != membership.me, let local = SocketAddress(localOf: stream.descriptor) else { return }
    if !local.isLoopback { advertise(host: local) }
  }

  /// - Parameter view: the view that came back. Its first statement is the responder's own.
  func noteExchange(with address: SocketAddress, view: [MemberStatement]) {
    guard let responder = view.first, responder.rumour.member != membership.me, responder.rumour.state == .alive, !membership.isLeaving
    else {
      return reachability.exchangeFailed(with: address)
    }
    let before = reachability.isUnreachable
    let others = view.dropFirst().map(\.rumour).filter { $0.member != membership.me }
    reachability.exchanged(with: address, others: others, advertised: membership.record.peer, now: now)
    if reachability.isUnreachable && !before && identityUser == nil { onNotice?(.unreachable(membership.record.peer)) }
  }

  func checkReachability() { if let address = reachability.takeCheck(now: now) { openStream(to: address) } }
}
