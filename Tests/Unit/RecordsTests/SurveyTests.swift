// The decisions about founding, joining another cluster and stopping.
import Testing

@testable import Records

@Suite struct SurveyTests {
  private func status(_ id: UInt64, cluster: UInt64, _ change: (inout ReplicaStatus) -> Void = { _ in }) -> ReplicaStatus {
    var status = ReplicaStatus(member: id, id: id, cluster: cluster, leader: id, serverCount: 3, last: LogPosition(index: 10, term: 2))
    (status.appliedIndex, status.checkedIndex, status.lastChange, status.fingerprint) = (10, 10, 8, cluster)
    change(&status)
    return status
  }

  private func survey(_ own: ReplicaStatus, _ others: ReplicaStatus...) -> ReplicaSurvey {
    let peers = others.map { ReplicaSurvey.Peer(node: RecordNode(id: $0.member, name: "n\($0.member)"), status: $0) }
    var membership = RecordMembership(own: RecordNode(id: own.member, name: "own"))
    membership.peers = peers.map(\.node)
    return ReplicaSurvey(membership: membership, own: own, voters: [1, 2, 3], peers: peers)
  }

  /// Live peers, answered seeds, silent seeds, missing members.
  @Test(arguments: [
    ([0, 0, 0, 0], true), ([0, 0, 1, 0], false), ([0, 0, 2, 0], false), ([1, 1, 1, 0], true), ([1, 1, 2, 0], false),
    ([1, 0, 1, 0], true), ([0, 0, 0, 2], false), ([1, 1, 0, 2], false), ([2, 2, 0, 4], true),
  ]) func onlyAMajorityMayFound(counts: [Int], mayFound: Bool) {
    var membership = RecordMembership(own: RecordNode(id: 1, name: "own"))
    let names = counts.map { Array(repeating: "x", count: $0) }
    membership.peers = names[0].map { RecordNode(id: 2, name: $0) }
    (membership.answeredSeeds, membership.silentSeeds, membership.missing) = (names[1], names[2], names[3])
    #expect((membership.minorityReason == nil) == mayFound)
  }

  @Test func ofTwoUnfinishedOrIdenticalClustersExactlyOneJoinsTheOther() {
    let changes: [(inout ReplicaStatus) -> Void] = [{ $0.isFounding = true }, { ($0.serverCount, $0.fingerprint) = (1, 5) }]
    for change in changes {
      let (low, high) = (status(1, cluster: 1, change), status(2, cluster: 2, change))
      #expect(survey(low, high).betterCluster == nil && survey(high, low).betterCluster != nil && survey(low, high).rivals.isEmpty)
    }
  }

  @Test func ofTwoClustersWithChangesOnlyTheLargerTakesCalls() {
    let (a, b, other) = (status(1, cluster: 1), status(2, cluster: 1), status(3, cluster: 2))
    #expect(survey(a, other).isOutnumbered && survey(other, a, b).isOutnumbered && !survey(a, b, other).isOutnumbered)
    #expect(survey(other, a, b).betterCluster == nil && survey(a, b, other).members.map(\.id) == [2, 1])
  }

  @Test func aStandbyThatJoinedAnotherClusterIsRemovedAtOnce() {
    func step(whenIn cluster: UInt64) -> VoterPlan.Step? {
      let outsiders = survey(status(1, cluster: 1), status(2, cluster: cluster)).outsiders
      let configuration = RaftConfiguration(voters: [1]).setting(2, isVoter: false)
      return VoterPlan(leader: 1, configuration: configuration, members: [:], outsiders: outsiders, settings: ReplicationSettings()) { _ in
        VoterPlan.Contact()
      }.nextStep
    }
    #expect([0, 1, 2].map(step) == [nil, nil, .reconfigure(RaftConfiguration(voters: [1]))])
  }

  @Test func aLostNodeJoinsTheRecoveredClusterUnlessItMayHaveLaterChanges() {
    let recovered = status(3, cluster: 2) {
      $0.origins = [ClusterOrigin(cluster: 1, appliedIndex: 10, last: $0.last), ClusterOrigin(cluster: 9, appliedIndex: 20, last: $0.last)]
    }
    #expect(survey(status(1, cluster: 1) { $0.last.index = 12 }, recovered).betterCluster != nil)
    let changes: [(inout ReplicaStatus) -> Void] = [{ $0.hasPendingChanges = true }, { $0.lastChange = 11 }]
    for change in changes {
      var ahead = status(1, cluster: 1, change)
      ahead.last.index = 12
      #expect(survey(ahead, recovered).betterCluster == nil && survey(ahead, recovered).isSuperseded)
      #expect(!survey(recovered, ahead, ahead).isOutnumbered)
    }
  }

  @Test func copiesRecoverByThemselvesOnlyIfEveryVoterIsAmongThem() {
    let moved = (UInt64(1)...3).map { old in status(old + 10, cluster: 1) { ($0.formerID, $0.leader) = (old, 0) } }
    #expect(survey(moved[2], moved[0], moved[1]).recoversAfterMove && !survey(moved[0], moved[1], moved[2]).recoversAfterMove)
    #expect(!survey(moved[2], moved[0], moved[0]).recoversAfterMove)
  }

  @Test func aNodeMayNotStopWhileOnlyItHasAnUpload() {
    let (own, lacking) = (status(1, cluster: 1), [2, 3].map { status($0, cluster: 1) { $0.missingUploads = 1 } })
    #expect(survey(own, lacking[0], lacking[1]).reasonsNotToStop(since: own).count == 1)
    #expect(survey(own, lacking[0], status(3, cluster: 1)).reasonsNotToStop(since: own).isEmpty)
  }

  @Test func aVoterThatCannotReachTheLeaderDoesNotCountWhenAnotherStops() {
    let own = status(1, cluster: 1)
    #expect(survey(own, status(2, cluster: 1), status(3, cluster: 1) { $0.leader = 0 }).reasonsNotToStop(since: own).count == 1)
  }

  @Test func aVoterWithAFullDiskPassesOnItsVoteOnlyIfAnotherNodeCanTakeIt() {
    let (full, others) = (status(1, cluster: 1) { $0.isLowOnSpace = true }, [2, 3, 4].map { status($0, cluster: 1) { $0.canVote = true } })
    #expect(survey(full, others[0], others[1], others[2]).members.filter(\.isLeaving).map(\.id) == [1])
    #expect(survey(full, others[0], others[1]).members.filter(\.isLeaving).isEmpty)
    var midway = survey(full, others[0])
    midway.voters = [1, 2]
    #expect(midway.members.filter(\.isLeaving).map(\.id) == [1])
  }

  @Test func aStatusIsReadBackAndATruncatedOneIsRefused() throws {
    let sent = status(1, cluster: 7) { ($0.canVote, $0.origins) = (true, [ClusterOrigin(cluster: 1, appliedIndex: 3, last: $0.last)]) }
    #expect(try ReplicaStatus.decode(sent.encoded + [9]) == sent)
    for count in 0..<sent.encoded.count { #expect((try? ReplicaStatus.decode(Array(sent.encoded.prefix(count)))) == nil) }
  }
}
