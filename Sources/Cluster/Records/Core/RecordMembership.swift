// What gossip and the seeds say about the nodes that hold records.

public struct RecordNode: Hashable, Sendable {
  /// The gossip identity. It is 0 on a standalone node.
  public var id: UInt64
  public var name: String
  public var zone: String
  /// Grows with each start.
  public var generation: UInt64

  public init(id: UInt64, name: String, zone: String = "", generation: UInt64 = 0) {
    (self.id, self.name, self.zone, self.generation) = (id, name, zone, generation)
  }
}

public struct RecordMembership: Sendable {
  public var own: RecordNode
  /// The other live nodes.
  public var peers: [RecordNode] = []
  /// The names of members that are down or cut off, and have not left on purpose.
  public var missing: [String] = []
  /// The seeds, other than this node, at whose address a live node is and is not.
  public var answeredSeeds: [String] = []
  public var silentSeeds: [String] = []
  /// The addresses of members that have left on purpose, in the form of `silentSeeds`.
  public var departedSeeds: [String] = []
  /// The names of the voters, as a leader last published them. They outlast a restart.
  public var voterNames: [String] = []
  /// Why this node must take no part at all, such as that it has left its cluster.
  public var exclusion: String?

  public init(own: RecordNode) { self.own = own }

  /// The voters that are not running, even if they were stopped on purpose.
  var absentVoters: [String] { voterNames.filter { name in name != own.name && !peers.contains { $0.name == name } } }

  /// Why the live nodes may be only a minority of the cluster, so that others could found it too. Nil if they are a majority.
  var minorityReason: String? {
    let (present, answered): (Int, Int) = (peers.count + 1, answeredSeeds.count + 1)
    let hasMostSeeds: Bool = answered > silentSeeds.count
    // Behind NAT or a load balancer, no node has a seed's address. Then only the number of nodes counts.
    guard hasMostSeeds || present >= answered + silentSeeds.count else {
      return "its seeds \(silentSeeds.joined(separator: ", ")) have not answered"
    }
    if present > missing.count || hasMostSeeds && answered + silentSeeds.count >= 3 { return nil }
    return "it has no contact with \(missing.joined(separator: ", "))"
  }
}
