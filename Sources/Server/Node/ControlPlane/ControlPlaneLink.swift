// Connects the record store to the cluster: gossip for the membership, and the peer link for requests.
import ClusterServices
import Gateway
import Gossip
import Records
import Runtime

final class ControlPlaneLink: RecordLink {
  private static let responseBytesMax: Int = 64 << 20

  private let mirror: RegisterMirror
  private let own: Locked<RecordNode>
  /// Nil on a standalone node, and after the node has stopped.
  private let services: Locked<(cluster: ClusterService, cache: CacheService)?> = Locked(nil)

  init(node: String, mirror: RegisterMirror) {
    own = Locked(RecordNode(id: 0, name: node))
    self.mirror = mirror
  }

  var notice: [UInt8]? { mirror["records"] }

  func publish(notice: [UInt8]) { mirror.write("records", notice) }

  func publish(voterNames: [String]) { mirror.write("voters", Array(voterNames.joined(separator: "\n").utf8)) }

  func connect(_ cluster: ClusterService, _ cache: CacheService) {
    own.withLock { ($0.id, $0.generation) = (StableHash.avalanche(cluster.identity.id.value), cluster.identity.generation) }
    services.withLock { $0 = (cluster, cache) }
  }

  func disconnect() { services.withLock { $0 = nil } }

  var membership: RecordMembership {
    var membership: RecordMembership = RecordMembership(own: own.withLock { $0 })
    guard let cluster = services.withLock({ $0 })?.cluster else { return membership }
    let status: GossipStatus = cluster.loop.status
    for member in status.members {
      if member.isSelf {
        membership.own.zone = member.record.zone
        if member.state == .left { membership.exclusion = "it has left its cluster" }
      } else if member.isPresent && member.record.constants.confirmsChanges {
        // Release 0.1.0 stores no records.
        let id: UInt64 = StableHash.avalanche(member.id.value)
        membership.peers.append(
          RecordNode(id: id, name: member.record.name, zone: member.record.zone, generation: member.version.generation))
      }
    }
    let addresses: Set<SocketAddress> = Set(status.members.filter(\.isPresent).map(\.record.peer))
    let seeds: ClusterSeeds.Answers = cluster.otherSeeds
    membership.answeredSeeds = seeds.addresses.filter(addresses.contains).map(\.description)
    membership.silentSeeds = seeds.addresses.filter { !addresses.contains($0) }.map(\.description) + seeds.unresolved
    membership.departedSeeds = status.members.filter { $0.state == .left }.map(\.record.peer.description)
    membership.voterNames = (mirror["voters"] ?? []).split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
    membership.missing = cluster.missingPeers(status)
    membership.exclusion = membership.exclusion ?? cluster.exclusion(status)
    if membership.exclusion != nil { membership.peers = [] }
    return membership
  }

  func send(
    _ request: RecordRequest, _ body: [UInt8], to node: UInt64, timeout: Duration, completion: @escaping @Sendable (RecordResponse) -> Void
  ) {
    send(kind: request.rawValue, body, to: node, timeout: timeout, completion: completion)
  }

  func send(
    kind: String, _ body: [UInt8], to node: UInt64, timeout: Duration, hasSubstitute: Bool = false,
    completion: @escaping @Sendable (RecordResponse) -> Void
  ) {
    guard let (peer, cache) = find(node) else { return completion(.failed) }
    cache.ask(
      peer, .records, about: kind, body: body, bytesMax: ControlPlaneLink.responseBytesMax,
      within: UInt64(timeout.wholeNanoseconds), hasSubstitute: hasSubstitute
    ) { completion($0?.status == 200 ? .done($0?.body ?? []) : $0?.status == 400 ? .unsupported : .failed) }
  }

  func fetch(_ piece: CodePiece, from node: UInt64, timeout: Duration, completion: @escaping @Sendable (RecordResponse) -> Void) {
    guard let (peer, cache) = find(node) else { return completion(.failed) }
    CodeTransfer.request(piece, from: peer, over: cache, timeout: timeout, completion: completion)
  }

  private func find(_ node: UInt64) -> (CacheMember, CacheService)? {
    guard let cache = services.withLock({ $0 })?.cache else { return nil }
    return cache.peerNodes.first { $0.node == node }.map { ($0, cache) }
  }
}
