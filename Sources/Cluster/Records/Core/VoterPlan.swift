// Decides which nodes vote. The leader asks for one step at a time, until the configuration fits the members.

/// A node that gossip considers alive.
public struct ReplicaMember: Equatable, Sendable {
  public var id: ReplicaID
  public var zone: String
  /// The node is stopping. It gives up the leadership and, unless it is one of the last three, its vote.
  public var isLeaving: Bool
  public var isLowOnSpace: Bool
  /// False while the node lacks uploads. It is not promoted then, so that every upload stays on a majority of the voters.
  public var canVote: Bool = true

  public init(id: ReplicaID, zone: String = "", isLeaving: Bool = false, isLowOnSpace: Bool = false) {
    (self.id, self.zone, self.isLeaving, self.isLowOnSpace) = (id, zone, isLeaving, isLowOnSpace)
  }
}

struct VoterPlan {
  static let votersMax: Int = 5

  enum Step: Equatable {
    case reconfigure(RaftConfiguration)
    case handOver(to: ReplicaID)
  }

  /// What the leader has seen of a server.
  struct Contact {
    var silence: Milliseconds = 0
    var isResponsive: Bool = true
    var isCaughtUp: Bool = true
  }

  let leader: ReplicaID
  let configuration: RaftConfiguration
  let members: [ReplicaID: ReplicaMember]
  /// Two leaders may both add a node that has no cluster. It joins one, and its place in the other would keep the clusters from merging.
  var outsiders: Set<ReplicaID> = []
  let settings: ReplicationSettings
  let contact: (ReplicaID) -> Contact

  /// Nil if nothing can be improved now.
  var nextStep: Step? {
    if configuration.servers.count < RaftConfiguration.serversMax,
      let new = members.values.filter({ $0.id != 0 && !$0.isLeaving && !configuration.contains($0.id) }).map(\.id).min()
    {
      return .reconfigure(configuration.setting(new, isVoter: false))
    }
    let unwanted: ReplicaID? = configuration.standbys.first { isForgotten($0) || outsiders.contains($0) }
    return voterStep ?? unwanted.map { .reconfigure(configuration.removing($0)) }
  }

  /// Whether there is no step now, and none that only waits for a silent voter to count as dead.
  var isSettled: Bool { nextStep == nil && (candidates.isEmpty || configuration.voters.allSatisfy { contact($0).isResponsive }) }

  /// The standbys that could vote.
  private var candidates: [ReplicaID] {
    configuration.standbys.filter {
      members[$0].map { !$0.isLeaving && $0.canVote } == true && contact($0).isResponsive && contact($0).isCaughtUp
    }
  }

  private var voterStep: Step? {
    let (voters, wanted): ([ReplicaID], [ReplicaID]) = (configuration.voters, wantedVoters)
    guard wanted.contains(where: { contact($0).isResponsive }) else { return nil }
    // A leader never demotes itself: libraft would let a sole remaining voter lead in the same term.
    if !wanted.contains(leader) || members[leader]?.isLeaving == true,
      let heir = wanted.first(where: { voters.contains($0) && contact($0).isResponsive && members[$0]?.isLeaving != true })
    {
      return .handOver(to: heir)
    }
    var candidates: [RaftConfiguration] = []
    if voters.count < VoterPlan.votersMax {
      candidates = wanted.filter { !voters.contains($0) }.map { configuration.setting($0, isVoter: true) }
    }
    let unwanted: [ReplicaID] = voters.filter { $0 != leader && !wanted.contains($0) }
    candidates += unwanted.sorted { contact($0).silence > contact($1).silence }.map { configuration.setting($0, isVoter: false) }
    return candidates.first { 2 * $0.voters.count(where: { contact($0).isResponsive }) > $0.voters.count }.map(Step.reconfigure)
  }

  /// One, three or five nodes in as many zones as possible, preferring those that vote already.
  private var wantedVoters: [ReplicaID] {
    let staying: [ReplicaID] = configuration.voters.filter { members[$0]?.isLeaving != true && !isForgotten($0) }
    // In order of preference.
    var healthy: [ReplicaID] = staying.filter { $0 == leader } + staying.filter { $0 != leader && !isDead($0) } + candidates
    // The third voter keeps its place while it restarts. Otherwise the cluster would depend on one node until it is back.
    if healthy.count == 2, staying.count == 2, configuration.voters.count >= 3,
      let third = configuration.voters.first(where: { members[$0]?.isLeaving == true })
    {
      return healthy + [third]
    }
    // A dead voter keeps its place until it is replaced or forgotten, because it is probably restarting.
    let available: Int = min(VoterPlan.votersMax, max(healthy.count, staying.count))
    let count: Int = available.isMultiple(of: 2) ? available - 1 : available
    var (chosen, perZone): ([ReplicaID], [String?: Int]) = ([], [:])
    while chosen.count < count,
      let best = healthy.min(by: { perZone[members[$0]?.zone, default: 0] < perZone[members[$1]?.zone, default: 0] })
    {
      chosen.append(best)
      healthy.removeAll { $0 == best }
      if let zone = members[best]?.zone { perZone[zone, default: 0] += 1 }
    }
    return chosen + staying.filter(isDead).prefix(max(0, count - chosen.count))
  }

  private func isDead(_ id: ReplicaID) -> Bool {
    contact(id).silence >= (members[id] == nil ? settings.electionTimeout : settings.replacementDelay)
  }

  private func isForgotten(_ id: ReplicaID) -> Bool { members[id] == nil && contact(id).silence >= settings.removalDelay }
}
