// What a change and a read promise, with and without faults.
import RecordSimulation
import Runtime
import Testing

@testable import Records

@Suite struct ChangeTests {
  @Test func aChangeThroughOneNodeIsReadThroughEveryOther() throws {
    let cluster = SimulatedCluster.settled(4)
    for writer in 0..<4 {
      try cluster.commit(.put("a", "from \(writer)"), on: writer)
      #expect(try cluster.read("a", on: (writer + 1) % 4) == "from \(writer)")
    }
    cluster.run(for: 50)
    #expect(cluster.nodes.allSatisfy { $0.changedKeys == ["a", "a", "a", "a"] })
  }

  @Test func aChangeThroughAFollowerWaitsForNoHeartbeat() throws {
    let cluster = SimulatedCluster.settled(3)
    try cluster.commit(.put("a", "0"), on: 1)
    let start: Milliseconds = cluster.now
    for value in 1...10 { try cluster.commit(.put("a", "\(value)"), on: 1) }
    #expect(cluster.now - start < 4 * cluster.settings.heartbeatInterval)
  }

  @Test func aBuilderSeesItsOwnWritesAndConflictsIfWhatItReadHasChanged() throws {
    let cluster = SimulatedCluster.settled(1)
    let version: UInt64 = try cluster.commit(Change(conditions: [], writes: ["p/a": [1], "p/b": [2], "q": [3]]), on: 0)
    var builder = ChangeBuilder(try cluster.nodes[0].records)
    #expect(try builder.value("q") == [3] && builder.change == nil)
    try builder.write("p/a", nil)
    try builder.write("p/c", [4])
    #expect(try builder.value("p/a") == nil && builder.value("p/c") == [4] && builder.keys(prefix: "p/") == ["p/b", "p/c"])
    try cluster.commit(.put("q", "other"), on: 0)
    #expect(cluster.perform(builder.change, on: cluster.nodes[0]) == .conflict(.record("q", version: version)))
    #expect(try cluster.nodes[0].records.summaries(prefix: "p/").map(\.key) == ["p/a", "p/b"])
  }

  @Test(arguments: [
    (Change.put("p/c", ""), true), (.put("p/a", ""), true), (.delete("p/a"), true),
    (Change(conditions: [], writes: ["p/a": nil, "p/c": []]), true), (.put("p", ""), false), (.put("p0", ""), false),
  ])
  func aListingConflictsExactlyWithChangesUnderItsPrefix(other: Change, conflicts: Bool) throws {
    let cluster = SimulatedCluster.settled(1)
    try cluster.commit(Change(conditions: [], writes: ["p/a": [1], "p/b": [2]]), on: 0)
    var builder = ChangeBuilder(try cluster.nodes[0].records)
    try builder.write("count", [UInt8(try builder.keys(prefix: "p/").count)])
    try cluster.commit(other, on: 0)
    #expect((cluster.perform(builder.change, on: cluster.nodes[0])?.index == nil) == conflicts)
  }

  @Test func twoEncodingsOfOneCharacterAreDifferentKeys() throws {
    let cluster = SimulatedCluster.settled(1)
    try cluster.commit(.put("\u{E9}", "composed"), on: 0)
    #expect(try cluster.read("e\u{301}", on: 0) == nil)
  }

  @Test func limitsRefuseGrowthButNotDeletion() throws {
    let cluster = SimulatedCluster.settled(1)
    let node: SimulatedNode = cluster.nodes[0]
    var quota = Change.Quota()
    (quota.records, quota.bytes) = (1, 4)
    try cluster.commit(Change(conditions: [], writes: ["a": [1, 2], "b": [3, 4], "c": [5]]), on: 0)
    #expect(cluster.perform(Change(conditions: [], writes: ["d": []], quota: quota), on: node) == .refused(.quotaExceeded))
    #expect(cluster.perform(Change(conditions: [], writes: ["c": [5, 6]], quota: quota), on: node) == .refused(.quotaExceeded))
    try cluster.commit(Change(conditions: [], writes: ["a": nil], quota: quota), on: 0)
    #expect(cluster.perform(.put(RecordKey(String(repeating: "k", count: 4_097)), ""), on: node) == .refused(.tooLarge))
    let large: [UInt8] = Array(repeating: 0, count: Change.valueBytesMax + 1)
    #expect(cluster.perform(Change(conditions: [], writes: ["a": large]), on: node) == .refused(.tooLarge))
  }

  @Test func aMajorityThatIsLowOnSpaceTakesOnlyDeletions() throws {
    let cluster = SimulatedCluster.settled(3)
    cluster.nodes[0].announce(isLowOnSpace: true)
    cluster.run(for: 300)
    try cluster.commit(.put("a", "1"), on: 2)
    cluster.nodes[1].announce(isLowOnSpace: true)
    cluster.run(for: 300)
    #expect(cluster.perform(.put("b", "1"), on: cluster.nodes[2]) == .refused(.lowOnSpace))
    try cluster.commit(.delete("a"), on: 2)
    #expect(try cluster.read("a", on: 0) == nil)
  }

  @Test func aChangeIsNotAcknowledgedUntilAMajorityHasSyncedIt() throws {
    let cluster = SimulatedCluster.settled(3)
    (cluster.nodes[1].writeTime, cluster.nodes[2].writeTime) = (400...400, 700...700)
    let start: Milliseconds = cluster.now
    try cluster.commit(.put("a", "1"), on: 0)
    #expect((400..<700).contains(cluster.now - start))
    for node in cluster.nodes { cluster.kill(node, losingPower: true) }
    for node in cluster.nodes[1...] {
      node.writeTime = 1...5
      cluster.start(node)
    }
    #expect(try cluster.read("a", on: 2) == "1")
  }

  @Test func aPausedLeaderNeitherReadsStaleRecordsNorOverwritesNewerOnes() throws {
    let cluster = SimulatedCluster.settled(3)
    let version: UInt64 = try cluster.commit(.put("a", "old"), on: 0)
    cluster.pause(cluster.nodes[0])
    try cluster.commit(.put("a", "new"), on: 1)
    var (outcome, seen): (RequestOutcome?, String?) = (nil, nil)
    cluster.isolate(0)
    cluster.resume(cluster.nodes[0])
    cluster.request(.put("a", "stale", if: [.record("a", version: version)]), on: cluster.nodes[0]) { outcome = $0 }
    cluster.request(nil, on: cluster.nodes[0]) { seen = $0.index == nil ? "failed" : try? cluster.nodes[0].stored("a") }
    cluster.run(for: 500)
    #expect(outcome == nil && seen == nil)
    cluster.heal()
    cluster.run(for: 1_000)
    #expect(outcome == .conflict(.record("a", version: version)) && seen == "new")
  }

  @Test func aMinorityFailsRequestsAndStillHasItsRecordsAfterARestart() throws {
    let cluster = SimulatedCluster.settled(3)
    try cluster.commit(.put("a", "1"), on: 0)
    cluster.isolate(0)
    #expect(cluster.perform(.put("a", "2"), on: cluster.nodes[0]) == .unknown)
    cluster.kill(cluster.nodes[0])
    cluster.start(cluster.nodes[0])
    #expect(cluster.perform(.put("a", "3"), on: cluster.nodes[0]) == .refused(.noLeader))
    #expect(cluster.perform(nil, on: cluster.nodes[0]) == .refused(.noLeader))
    #expect(try cluster.nodes[0].stored("a") == "1")
  }

  @Test(arguments: 1...5 as ClosedRange<UInt64>) func aChangeOutlivesTheLeaderAndIsDoneWithinThreeSimulatedSeconds(seed: UInt64) throws {
    let cluster = SimulatedCluster.settled(3, seed: seed)
    cluster.kill(cluster.nodes[0])
    let start: Milliseconds = cluster.now
    try cluster.commit(.put("a", "1"), on: 1)
    #expect(cluster.now - start < 3_000)
  }

  @Test(arguments: [true, false]) func aRepeatedProposalIsAppliedOnce(isGuarded: Bool) throws {
    let cluster = SimulatedCluster.settled(3) { $0.disabledSafeguards = isGuarded ? [] : [.deduplication] }
    // The follower hears nothing, so it repeats its proposal.
    cluster.network.isCut = { _, receiver in receiver == 1 }
    cluster.request(.put("a", "1", if: [.record("a", version: 0)]), on: cluster.nodes[1]) { _ in }
    cluster.run(for: 50)
    try cluster.commit(.delete("a"), on: 0)
    cluster.run(for: 600)
    #expect(try cluster.read("a", on: 0) == (isGuarded ? nil : "1"))
  }

  @Test func aNodeWhoseDiskFailsSaysSoAndCatchesUpWhenTheDiskWorksAgain() throws {
    let cluster = SimulatedCluster.settled(3)
    let failing: SimulatedNode = cluster.nodes[0]
    failing.failsWrites = true
    cluster.request(.put("a", "never sent"), on: failing) { _ in }
    try cluster.commit(.put("b", "1"), on: 1)
    #expect(failing.store?.status.isFailing == true)
    #expect(cluster.perform(nil, on: failing) == .refused(.nodeFailing))
    failing.failsWrites = false
    cluster.run(for: 1_000)
    #expect(try cluster.read("b", on: 0) == "1")
    #expect(failing.store?.status.isFailing == false && cluster.errors.isEmpty)
  }

  @Test func readsThatOverlapShareEntries() throws {
    let cluster = SimulatedCluster.settled(3)
    var indexes: [UInt64?] = []
    for _ in 0..<50 { cluster.request(nil, on: cluster.nodes[1]) { indexes.append($0.index) } }
    cluster.run(for: 500)
    #expect(indexes.count == 50 && !indexes.contains(nil) && Set(indexes).count == 2)
  }

  @Test func aLeaseIsTakenOverOnlyWhenItIsNotRenewedAndThenFencesItsHolder() throws {
    let cluster = SimulatedCluster.settled(3)
    var first = LeaseContender(name: "stack", holder: "first", duration: .seconds(2))
    var second = LeaseContender(name: "stack", holder: "second", duration: .seconds(2))
    func claim(_ contender: inout LeaseContender, on address: Int) throws -> Change? {
      try contender.claim(in: cluster.nodes[address].records, now: cluster.clock(of: cluster.nodes[address]))
    }
    let losing: Change = try #require(try claim(&second, on: 2))
    let lease = Lease(name: "stack", token: try cluster.commit(try #require(try claim(&first, on: 1)), on: 1))
    #expect(cluster.perform(losing, on: cluster.nodes[2])?.index == nil)
    for _ in 0..<3 {
      try cluster.commit(lease.renewal, on: 1)
      cluster.run(for: 1_000)
      #expect(try claim(&second, on: 2) == nil)
    }
    try cluster.commit(.put("step", "1", if: [lease.fence]), on: 1)
    cluster.run(for: 2_000)
    let next = Lease(name: "stack", token: try cluster.commit(try #require(try claim(&second, on: 2)), on: 2))
    #expect(next.token > lease.token)
    for change in [.put("step", "2", if: [lease.fence]), lease.renewal, lease.release] {
      #expect(cluster.perform(change, on: cluster.nodes[1]) == .conflict(lease.fence))
    }
    try cluster.commit(next.release, on: 1)
    #expect(try claim(&first, on: 1) != nil && cluster.nodes[1].stored("step") == "1")
  }
}
