// Whether this node is part of its cluster, and whom its changes cannot reach.
import Gossip

extension ClusterService {
  /// Why this node shares nothing with the others; nil if it has a live peer or expects none.
  public func isolation(_ status: GossipStatus) -> String? {
    if let reason = exclusion(status) { return reason }
    guard let own = status.members.first(where: \.isSelf) else { return nil }
    if own.state == .left { return "this node has left its cluster; restart it to rejoin" }
    let others = status.members.filter { !$0.isSelf }
    if status.isUnreachable { return ClusterService.unreachable(own) }
    if others.contains(where: \.isPresent) { return nil }
    let missing = missingPeers(status)
    if !missing.isEmpty { return "this node has lost its cluster: no contact with \(missing.joined(separator: ", "))" }
    return others.isEmpty && expectsPeers ? "this node is alone: none of cluster.seeds has let it join" : nil
  }

  /// Why this node should get no traffic: its cluster runs, but will never send it a change. A node that merely lost contact stays ready,
  /// because a network fault must not take every node out of service.
  public func exclusion(_ status: GossipStatus) -> String? {
    if let address = status.identityUser {
      return "the process at \(address) has taken this node's identity, so the cluster ignores this node; restart it to get a new identity"
    }
    guard status.isUnreachableAlone, !status.wasEverReached, let own = status.members.first(where: \.isSelf) else { return nil }
    return ClusterService.unreachable(own)
  }

  /// Live members of release 0.1.0, if the register holds more than they can. They drop the changes that they have no room for.
  public func outdatedPeers(_ status: GossipStatus) -> [String] {
    guard status.facts.registerEntries > RegisterLimits.protocol1EntriesMax else { return [] }
    return status.members.filter { $0.isPresent && !$0.record.constants.confirmsChanges }.map(\.record.name).sorted()
  }

  private static func unreachable(_ own: MemberStatus) -> String {
    "other nodes cannot reach the advertised address \(own.record.peer); set cluster.advertise, and allow UDP and TCP on its port"
  }
}
