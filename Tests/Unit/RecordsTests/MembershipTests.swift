// Choosing and replacing voters, handing over, catching up by snapshot, and recovering from a lost majority.
import RecordSimulation
import Testing

@testable import Records

@Suite struct MembershipTests {
  @Test(arguments: [(1, 1), (2, 1), (3, 3), (4, 3), (5, 5), (8, 5)]) func oneThreeOrFiveNodesVoteAndAllFollow(
    nodes: Int, voters: Int
  ) throws {
    let cluster = SimulatedCluster.settled(nodes)
    #expect(cluster.voters.count == voters)
    try cluster.commit(.put("a", "1"), on: nodes - 1)
    cluster.run(for: 200)
    #expect(try cluster.nodes.allSatisfy { try $0.stored("a") == "1" })
  }

  @Test func votersMoveIntoNewZonesAndThenStayWhereTheyAre() {
    let cluster = SimulatedCluster.settled(5, zones: ["a", "a", "a", "a", "a"])
    for zone in ["b", "b", "c"] { cluster.addNode(zone: zone) }
    var most: Int = 0
    for _ in 0..<60 {
      cluster.run(for: 50)
      most = max(most, cluster.voters.count)
    }
    #expect(cluster.voters.map { cluster.nodes[$0].member.zone } == ["a", "a", "b", "b", "c"] && most == 5)
    let index: UInt64? = cluster.leader?.store?.status.appliedIndex
    cluster.run(for: 1_000)
    #expect(cluster.leader?.store?.status.appliedIndex == index)
  }

  @Test func aDeadVoterKeepsItsPlaceUntilAJoiningNodeTakesIt() throws {
    let cluster = SimulatedCluster.settled(3) { $0.removalDelay = 8_000 }
    cluster.kill(cluster.nodes[1])
    cluster.run(for: 4_000)
    #expect(cluster.voters == [0, 1, 2])
    cluster.addNode()
    cluster.run(for: 1_500)
    #expect(cluster.voters == [0, 2, 3] && cluster.leader?.store?.status.configuration.standbys == [cluster.nodes[1].id])
    cluster.run(for: 3_000)
    #expect(cluster.leader?.store?.status.configuration.standbys == [])
  }

  @Test func aVoterThatIsAMemberButDoesNotRespondIsReplaced() throws {
    let cluster = SimulatedCluster.settled(4)
    let voter: Int = try #require(cluster.voters.last)
    cluster.nodes[voter].failsWrites = true
    try cluster.commit(.put("a", "1"), on: 0)
    cluster.run(for: 2_000)
    #expect(cluster.voters.contains(voter))
    cluster.run(for: 2_000)
    #expect(cluster.voters == (0..<4).filter { $0 != voter })
  }

  @Test func aLeaderThatHasLostItsMemberListDemotesNobody() {
    let configuration = RaftConfiguration(voters: [1, 2, 3], standbys: [4])
    let plan = VoterPlan(leader: 1, configuration: configuration, members: [:], settings: ReplicationSettings()) { _ in VoterPlan.Contact()
    }
    #expect(plan.nextStep == nil)
  }

  @Test(arguments: [2, 3, 6]) func aLeavingLeaderHandsOverWithoutAFailedChange(nodes: Int) throws {
    let cluster = SimulatedCluster.settled(nodes)
    cluster.nodes[0].announce(isLeaving: true)
    for value in 0..<20 {
      let start: Milliseconds = cluster.now
      try cluster.commit(.put("a", "\(value)"), on: value % nodes)
      #expect(cluster.now - start < cluster.settings.electionTimeout / 2)
      cluster.run(for: 50)
    }
    // The third of three voters keeps its place, in case it restarts.
    #expect(cluster.leader !== cluster.nodes[0] && cluster.voters.contains(0) == (nodes == 3))
    cluster.kill(cluster.nodes[0])
    #expect(try cluster.read("a", on: 1) == "19")
  }

  @Test func nodesThatLeaveInTurnPassTheVoteToTheLastOne() throws {
    let cluster = SimulatedCluster.settled(5)
    for node in cluster.nodes[..<4] {
      node.announce(isLeaving: true)
      cluster.run(for: 1_500)
      cluster.kill(node)
      try cluster.commit(.put("a", "\(node.address)"), on: 4)
    }
    #expect(cluster.voters == [4])
  }

  @Test(arguments: [ClusterTransition.renewID, .leave]) func aNodeReturnsUnderANewID(after transition: ClusterTransition) throws {
    let cluster = SimulatedCluster.settled(3)
    let (node, oldID) = (cluster.nodes[2], cluster.nodes[2].id)
    try cluster.commit(.put("a", "1"), on: 2)
    cluster.kill(node)
    try cluster.commit(.delete("a"), on: 0)
    cluster.restart(node, after: transition)
    #expect(try node.stored("a") == "1" && node.id != oldID)
    #expect(try cluster.read("a", on: 2) == nil)
    #expect(cluster.run(for: 5_000) { cluster.voters == [0, 1, 2] })
  }

  @Test func replacingEveryNodeLosesNothing() throws {
    let cluster = SimulatedCluster.settled(3) { $0.trailEntries = 2 }
    for old in 0..<3 {
      try cluster.commit(.put(RecordKey("k\(old)"), "v"), on: old)
      cluster.nodes[old].announce(isLeaving: true)
      #expect(cluster.run(for: 2_000) { cluster.leader != nil && cluster.leader !== cluster.nodes[old] })
      cluster.kill(cluster.nodes[old])
      cluster.addNode()
      cluster.run(for: 2_000)
    }
    #expect(try cluster.voters == [3, 4, 5] && cluster.nodes[5].records.summaries(prefix: "k").count == 3)
  }

  @Test func ofTwoNodesBothHaveAChangeWhileBothAreAlive() throws {
    let cluster = SimulatedCluster.settled(2)
    cluster.nodes[1].writeTime = 200...200
    try cluster.commit(.put("a", "1"), on: 0)
    for node in cluster.nodes { cluster.kill(node, losingPower: true) }
    cluster.start(cluster.nodes[1])
    cluster.restart(cluster.nodes[1], after: .found(writes: [:]))
    #expect(try cluster.read("a", on: 1) == "1")
  }

  @Test func ofTwoNodesTheVoterGoesOnAlone() throws {
    let cluster = SimulatedCluster.settled(2)
    cluster.kill(cluster.nodes[1])
    try cluster.commit(.put("a", "1"), on: 0)
    #expect(try cluster.read("a", on: 0) == "1")
  }

  @Test func aRecoveredClusterIgnoresItsOldNodesUntilTheyAreWiped() throws {
    let cluster = SimulatedCluster.settled(3)
    try cluster.commit(.put("a", "before"), on: 2)
    for node in cluster.nodes[..<2] { cluster.kill(node) }
    cluster.restart(cluster.nodes[2], after: .found(writes: [:]))
    #expect(try cluster.read("a", on: 2) == "before")
    try cluster.commit(.put("a", "after"), on: 2)
    let old: SimulatedNode = cluster.nodes[0]
    let oldID: ReplicaID = old.id
    cluster.start(old)
    cluster.run(for: 2_000)
    #expect(try old.stored("a") != "after" && cluster.counts["messages from another cluster", default: 0] > 0)
    cluster.kill(old)
    cluster.start(old, wiped: true)
    #expect(try cluster.read("a", on: 0) == "after" && old.id != oldID)
  }

  @Test func aNodeWithoutAClusterRefusesUntilItJoins() throws {
    let cluster = SimulatedCluster.settled(1)
    cluster.isolate(1)
    let new: SimulatedNode = cluster.addNode()
    #expect(cluster.perform(.put("a", "1"), on: new) == .refused(.noCluster))
    cluster.heal()
    #expect(try cluster.read("a", on: 1) == nil)
    try cluster.commit(.put("a", "2"), on: 1)
    #expect(new.store?.status.cluster == cluster.nodes[0].store?.status.cluster)
  }

  @Test(arguments: [false, true]) func aNodeBehindTheLogGetsASnapshotInChunks(isInterrupted: Bool) throws {
    let cluster = SimulatedCluster.settled(3) { ($0.trailEntries, $0.messageBytes) = (4, 500) }
    let late: SimulatedNode = cluster.nodes[2]
    try cluster.commit(.put("deleted", "1"), on: 2)
    cluster.kill(late)
    try cluster.commit(.delete("deleted"), on: 0)
    for number in 0..<40 { try cluster.commit(.put(RecordKey("k\(number)"), String(repeating: "x", count: 100)), on: 0) }
    #expect(try #require(cluster.nodes[0].store).status.logLength <= 8)
    cluster.counts = [:]
    cluster.start(late)
    if isInterrupted {
      // Half a snapshot is on disk, and none of it shows.
      #expect(cluster.run(for: 2_000) { late.disk.visible.pairs.count > 40 })
      cluster.kill(late)
      #expect(try late.stored("deleted") == "1" && late.records.summaries(prefix: "k").isEmpty)
      try cluster.commit(.delete("k0"), on: 0)
      try cluster.commit(.put("k40", ""), on: 0)
      cluster.start(late)
    }
    #expect(try cluster.read("deleted", on: 2) == nil)
    #expect(try late.records.summaries(prefix: "") == cluster.nodes[0].records.summaries(prefix: ""))
    #expect(cluster.counts["installed snapshots"] == 1 && cluster.largestMessage < 700)
    // Two pairs for each record, the log, the node's state and the applied state.
    #expect(late.disk.visible.pairs.count == 2 * 40 + (try #require(late.store).status.logLength) + 2)
  }

  @Test func theLogIsBoundedInBytesAndADeadNodeIsSentNoEntries() throws {
    let cluster = SimulatedCluster.settled(3) { $0.trailBytes = 100_000 }
    cluster.kill(cluster.nodes[2])
    let change = Change(conditions: [], writes: ["a": Array(repeating: 7, count: 40_000)])
    for _ in 0..<20 { try cluster.commit(change, on: 0) }
    #expect(cluster.nodes[0].disk.visible.pairs.reduce(0) { $0 + $1.value.count } < 250_000)
    cluster.run(for: 1_000)
    try cluster.commit(change, on: 0)
    let sent: Int = cluster.sentBytes
    cluster.run(for: 1_000)
    #expect(cluster.sentBytes - sent < 5_000)
  }
}
