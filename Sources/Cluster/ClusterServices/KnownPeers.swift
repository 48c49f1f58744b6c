// Remembers the other members over a restart, so that a node that finds none of them knows that it has lost its cluster.
import Gossip
import Runtime

struct KnownPeers: Sendable, Equatable {
  struct Peer: Sendable, Hashable {
    var address: SocketAddress
    var name: String
  }

  static let fileName: String = "cluster-peers"

  /// Members that have not left on purpose, as of the last time that this node had a live peer.
  private(set) var peers: [Peer] = []

  /// Lines that cannot be read are ignored.
  init(_ bytes: [UInt8]) {
    for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
      let words = line.split(separator: " ", maxSplits: 2).map(String.init)
      if words.count == 3, words[0] == "peer", let address = SocketAddress(words[1]) {
        peers.append(Peer(address: address, name: words[2]))
      }
    }
  }

  var bytes: [UInt8] { Array(("format 1\n" + peers.map { "peer \($0.address) \($0.name)\n" }.joined()).utf8) }

  /// - Returns: whether the list has changed.
  mutating func update(_ members: [MemberStatus]) -> Bool {
    let others = members.filter { !$0.isSelf }
    let current = others.filter { $0.state != .left }.map { Peer(address: $0.record.peer, name: $0.record.name) }
    let earlier = others.contains(where: \.isPresent) ? [] : peers.filter { peer in !others.contains { $0.record.peer == peer.address } }
    defer { peers = earlier + current }
    return peers != earlier + current
  }

  /// The names of members that should be there and are not. A member whose address a live node has taken over does not count.
  func missing(from members: [MemberStatus]) -> [String] {
    let answering = Set(members.filter { $0.isPresent || $0.isSelf }.map(\.record.peer))
    var latest = self
    _ = latest.update(members)
    return latest.peers.filter { !answering.contains($0.address) }.map(\.name).sorted()
  }
}

extension MemberStatus {
  /// Alive or suspect.
  public var isPresent: Bool { state == .alive || state == .suspect }
}
