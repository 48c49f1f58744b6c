// The decisions that follow from the status of all live nodes: founding, joining, recovering and stopping.

struct ReplicaSurvey: Sendable {
  struct Peer: Sendable {
    let node: RecordNode
    let status: ReplicaStatus
  }

  var membership: RecordMembership
  var own: ReplicaStatus
  /// In this node's latest configuration.
  var voters: [ReplicaID] = []
  var peers: [Peer] = []
  /// The live nodes of release 0.2.0.
  var outdated: [RecordNode] = []
  /// The live nodes whose status is not known.
  var silent: [RecordNode] = []

  /// The peers that have this cluster's records.
  var followers: [Peer] { peers.filter { $0.status.cluster == own.cluster && $0.status.appliedIndex > 0 } }
  /// The peers that belong to this node's cluster or can join it.
  var relatives: [Peer] { peers.filter { !ReplicaSurvey.areSeparate(own, $0.status) } }
  var hasCluster: Bool { own.hasCluster || peers.contains { $0.status.hasCluster } }
  var leader: ReplicaStatus? { own.isLeader ? own : relatives.first { $0.status.isLeader }?.status }

  /// Nil if any live node sees a majority. This node's own seeds may all have been replaced.
  var minorityReason: String? { peers.contains { $0.status.seesMajority } ? nil : membership.minorityReason }

  /// The peer whose records this node should serve, because it has none and no leader to get them from.
  var lender: Peer? {
    guard own.cluster == 0, !own.hasRecords, leader == nil else { return nil }
    return peers.filter { $0.status.isEstablished && $0.status.lastChange > 0 }.max { $0.status.lastChange < $1.status.lastChange }
  }

  func name(of id: ReplicaID) -> String? { id == own.id ? membership.own.name : peers.first { $0.status.id == id }?.node.name }

  /// For `ReplicatedStore.setMembers`. A side that refuses calls adds no new nodes, so that they join the other side.
  var members: [ReplicaMember] {
    let admitsNew: Bool = !isOutnumbered
    let all: [Peer] = relatives + [Peer(node: membership.own, status: own)]
    // While a vote is passed on, there is one voter more.
    let hasSpareVoters: Bool = all.count(where: { $0.status.canVote && !$0.status.isLowOnSpace }) >= (voters.count - 1) | 1
    return all.filter { admitsNew || $0.status.cluster == own.cluster }.map { peer in
      var member: ReplicaMember = ReplicaMember(
        id: peer.status.id, zone: peer.node.zone, isLeaving: peer.status.isLeaving, isLowOnSpace: peer.status.isLowOnSpace)
      member.canVote = peer.status.canVote && !member.isLowOnSpace
      // A voter with a full disk passes on its vote.
      if member.isLowOnSpace && hasSpareVoters && voters.contains(member.id) { member.isLeaving = true }
      return member
    }
  }

  // MARK: two clusters

  /// The peers that belong to another cluster.
  var outsiders: Set<ReplicaID> { Set(peers.map(\.status).filter { $0.cluster != 0 && $0.cluster != own.cluster }.map(\.id)) }

  private static func areSeparate(_ one: ReplicaStatus, _ other: ReplicaStatus) -> Bool {
    if one.cluster != 0 && other.cluster != 0 { return one.cluster != other.cluster }
    let (member, outsider): (ReplicaStatus, ReplicaStatus) = one.cluster == 0 ? (other, one) : (one, other)
    return outsider.hasLegacyRecords && member.appliedIndex > 0 && !member.isImported
  }

  /// The peers whose records have another history, where neither side can join the other without a loss.
  var rivals: [Peer] {
    peers.filter {
      ReplicaSurvey.areSeparate(own, $0.status) && !ReplicaSurvey.canJoin(own, $0.status) && !ReplicaSurvey.canJoin($0.status, own)
        && ($0.status.isEstablished || $0.status.cluster == 0) && (own.isEstablished || own.cluster == 0)
    }
  }

  /// Whether this node's side of two clusters must refuse management calls. If neither was recovered from the other, the larger goes on.
  var isOutnumbered: Bool {
    let others: [Peer] = rivals.filter { own.origin(in: $0.status.cluster) == nil }
    return isSuperseded || others.count > peers.count { $0.status.cluster == own.cluster }
  }

  /// Whether the cluster was recovered without changes that this node has.
  var isSuperseded: Bool { rivals.contains { $0.status.origin(in: own.cluster) != nil } }

  /// The leader of another cluster that this node can join without losing an acknowledged change.
  var betterCluster: Peer? {
    peers.first { own.cluster != 0 && $0.status.isLeader && $0.status.cluster != own.cluster && ReplicaSurvey.canJoin(own, $0.status) }
  }

  private static func canJoin(_ node: ReplicaStatus, _ other: ReplicaStatus) -> Bool {
    guard node.cluster != 0, other.appliedIndex > 0 else { return false }
    if node.appliedIndex == 0 { return node.leader == 0 }
    if let origin = other.origin(in: node.cluster) {
      return node.last <= origin.last || !node.hasPendingChanges && node.lastChange <= origin.appliedIndex
    }
    if node.isFounding { return !node.hasPendingChanges && (!other.isFounding || other.cluster < node.cluster) }
    guard node.serverCount == 1, !other.isFounding, node.origin(in: other.cluster) == nil else { return false }
    guard node.fingerprint == other.fingerprint else { return node.lastChange == 0 }
    return other.serverCount > 1 || other.cluster < node.cluster
  }

  // MARK: recovering

  /// A live node that has more of the log than this one.
  var betterSurvivor: Peer? {
    let candidates: [Peer] = (own.appliedIndex > 0 ? followers : relatives).filter { !$0.status.isFailing }
    return candidates.filter { $0.status.last > own.last }.max { $0.status.last < $1.status.last }
  }

  /// Whether the data folders of all voters are here, but so many have moved and taken new IDs that they cannot elect a leader.
  /// A recovery loses nothing then. It is true on one node only.
  var recoversAfterMove: Bool {
    guard own.appliedIndex > 0, leader == nil, silent.isEmpty, membership.missing.isEmpty, minorityReason == nil else {
      return false
    }
    let all: [ReplicaStatus] = followers.map(\.status) + [own]
    return 2 * all.count(where: { voters.contains($0.id) }) <= voters.count
      && voters.allSatisfy { voter in all.contains { $0.id == voter || $0.formerID == voter } }
      && all.allSatisfy { ($0.last, $0.member) <= (own.last, own.member) }
  }

  // MARK: stopping

  /// The peers that can take over from this node, now or when they have caught up.
  var successors: [Peer] { relatives.filter { !$0.status.isLeaving && !$0.status.isFailing } }

  /// Whether one of the peers has all that this node had at the time of `status`.
  func hasCopy(of status: ReplicaStatus, among candidates: [Peer]) -> Bool {
    guard status.appliedIndex > 0 else {
      return !status.hasLegacyRecords || !outdated.isEmpty
        || candidates.contains { $0.status.legacyDigest == status.legacyDigest || $0.status.isImported }
    }
    return status.lastChange == 0
      || candidates.contains { $0.status.checkedIndex >= status.lastChange && $0.status.missingUploads <= status.missingUploads }
  }

  /// Whether the other voters are a majority without this node.
  var hasMajorityWithoutThisNode: Bool {
    2 * successors.count(where: { voters.contains($0.status.id) && $0.status.leader != 0 }) > voters.count
  }

  /// Why stopping this node now would endanger records or changes.
  /// - Parameter earlier: this node's status before the others reported theirs.
  func reasonsNotToStop(since earlier: ReplicaStatus) -> [String] {
    var reasons: [String] = []
    if !hasCopy(of: earlier, among: successors) { reasons.append("no other running node has all records and uploads") }
    guard own.appliedIndex > 0, own.member != 0 else { return reasons }
    if leader == nil {
      reasons.append("the cluster has no leader")
    } else if voters.count > 1, voters.contains(own.id), !hasMajorityWithoutThisNode {
      reasons.append("the other running voters are not a majority of the \(voters.count) voters")
    }
    return reasons
  }
}
