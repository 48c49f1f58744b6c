// Connects the record store to the cluster: gossip for the membership, and the peer link for requests.
import ControlPlane
import Gateway
import Gossip
import Runtime

final class ControlPlaneLink: RecordLink {
  private static let responseBytesMax: Int = 64 << 20

  private let node: String
  /// Nil until the node has workers, and after it has stopped.
  let server: Locked<ServerState?> = Locked(nil)

  init(node: String) { self.node = node }

  var membership: RecordMembership {
    var membership = RecordMembership(own: RecordNode(name: node, id: 0))
    let server: ServerState? = server.withLock { $0 }
    if server?.published.withLock({ $0.isReady || $0.isDraining }) != true { membership.exclusion = "it is starting" }
    guard let cluster = server?.clusterService.withLock({ $0 }) else { return membership }
    let status: GossipStatus = cluster.loop.status
    for member in status.members {
      let node = RecordNode(name: member.record.name, id: StableHash.avalanche(member.id.value), isDraining: member.record.isDraining)
      if member.isSelf {
        membership.own = node
        if member.state == .left { membership.exclusion = "it has left its cluster" }
      } else if member.isPresent && member.record.constants.confirmsChanges {
        // Release 0.1.0 stores no records.
        membership.peers.append(node)
      }
    }
    membership.missing = cluster.missingPeers(status)
    membership.exclusion = membership.exclusion ?? cluster.exclusion(status)
    return membership
  }

  func send(
    _ request: RecordRequest, _ body: [UInt8], to node: RecordNode, timeout: Duration, completion: @escaping @Sendable ([UInt8]?) -> Void
  ) {
    guard let cache = server.withLock({ $0 })?.cacheService, let peer = cache.peerNodes.first(where: { $0.node == node.id }) else {
      return completion(nil)
    }
    cache.ask(
      peer, .records, about: request.rawValue, body: body, bytesMax: ControlPlaneLink.responseBytesMax,
      within: UInt64(timeout.wholeNanoseconds)
    ) { completion($0?.status == 200 ? $0?.body : nil) }
  }

  func transfer(_ request: PieceRequest, with node: RecordNode, timeout: Duration, completion: @escaping @Sendable (PieceResponse) -> Void)
  {
    guard let cache = server.withLock({ $0 })?.cacheService, let peer = cache.peerNodes.first(where: { $0.node == node.id }) else {
      return completion(.failed)
    }
    switch request {
    case .fetch(let piece): CodeTransfer.request(piece, from: peer, over: cache, timeout: timeout, completion: completion)
    case .announce(let body):
      cache.ask(
        peer, .records, about: RecordRequest.announce.rawValue, body: body, bytesMax: 1_024, within: UInt64(timeout.wholeNanoseconds)
      ) {
        completion($0?.status == 200 ? .done([]) : $0?.status == 400 ? .unsupported : .failed)
      }
    }
  }
}
