// Each known defect of libraft 0.22.1, as a script. Every script runs with its guard and without, so the tests also show that the defect
// is still there. docs/internals/decisions/0006-raft.md has the list.
import Testing

@testable import Records

@Suite struct LibraryDefectTests {
  @Test(arguments: [true, false]) func defect1ACommittedEntrySurvivesTwoCompetingConfigurations(isGuarded: Bool) throws {
    let servers = try ScriptedServers(voters: [1, 2, 3, 4], standbys: [5], without: isGuarded ? nil : .commitBeforeReconfiguring)
    try servers.campaign(1, among: servers.ids)
    try servers.propose(on: 1)
    try servers.run(servers.ids, for: 300)
    // Only 5 hears of its promotion.
    #expect(try servers[1].reconfigure(to: RaftConfiguration(voters: [1, 2, 3, 4, 5])))
    try servers.run([1, 5], for: 300)
    try servers.depose(1)
    // 4 votes for 2 and then hears nothing more. With 1 removed, 2 and 3 would be a majority.
    try servers.campaign(2, among: [2, 3, 4]) { $0.to == 4 && $0.message.isAppend }
    try #require(servers[2].isLeader)
    #expect(try servers[2].reconfigure(to: RaftConfiguration(voters: [2, 3, 4], standbys: [5])) != isGuarded)
    let index: UInt64 = try servers.propose(on: 2)
    try servers.run([2, 3], for: 300)
    let wasCommitted: Bool = servers[2].commitIndex >= index
    // 1, 4 and 5 are a majority of the other configuration.
    try servers.campaign(1, among: [1, 4, 5])
    try #require(servers[1].isLeader)
    for _ in 0..<3 { try servers.propose(on: 1) }
    try servers.run([1, 4, 5], for: 500)
    try #require(servers[1].commitIndex >= index)
    let isLost: Bool = wasCommitted && servers[1].log[index] != servers[2].log[index]
    #expect(isLost != isGuarded)
  }

  @Test(arguments: [true, false]) func defect2AStandbyThatMissedItsPromotionVotes(isGuarded: Bool) throws {
    let servers = try ScriptedServers(voters: [1], standbys: [2], without: isGuarded ? nil : .standbyVotes)
    try servers.run([1, 2], for: 1_500)
    #expect(try servers[1].reconfigure(to: RaftConfiguration(voters: [1, 2])))
    try servers.depose(1)
    #expect(servers.leaders.isEmpty)
    try servers.run([1, 2], for: 20_000)
    #expect(servers.leaders == (isGuarded ? [1] : []))
  }

  @Test func defect2AStandbyIsPromotedOnlyWhenItHasTheCurrentConfiguration() throws {
    let servers = try ScriptedServers(voters: [1])
    try servers.start(2, ballot: Ballot(), log: RaftLog())
    #expect(try servers[1].reconfigure(to: RaftConfiguration(voters: [1], standbys: [2])))
    #expect(try !servers[1].reconfigure(to: RaftConfiguration(voters: [1, 2])))
    try servers.run([1, 2], for: 500)
    #expect(try servers[1].reconfigure(to: RaftConfiguration(voters: [1, 2])))
  }

  @Test(arguments: [true, false]) func defect3AFollowerThatGotAConfigurationInMidBatchCanReconfigure(isGuarded: Bool) throws {
    let servers = try ScriptedServers(voters: [1, 2, 3], without: isGuarded ? nil : .splitBatches)
    try servers.campaign(1, among: [1, 2, 3])
    try servers.run([1, 2, 3], for: 300)
    try servers.propose(on: 1)
    #expect(try servers[1].reconfigure(to: RaftConfiguration(voters: [1, 2, 3], standbys: [4])))
    try servers.run([1, 3], for: 300)
    // 2 gets both entries in one message.
    try servers.run([1, 2, 3], for: 500)
    try servers.depose(1)
    try servers.campaign(2, among: [2, 3])
    try servers.run([2, 3], for: 500)
    try #require(servers[2].isLeader && servers[2].commitIndex == servers[2].log.lastIndex)
    #expect(try servers[2].reconfigure(to: RaftConfiguration(voters: [1, 2, 3])) == isGuarded)
  }

  @Test func defect3ADiscardedConfigurationRollsBackToTheOneBeforeIt() throws {
    let servers = try ScriptedServers(voters: [1, 2], standbys: [3])
    let promoted = LogEntry(term: 2, payload: .configuration(RaftConfiguration(voters: [1, 2, 3])))
    let extended = LogEntry(term: 2, payload: .configuration(RaftConfiguration(voters: [1, 2, 3], standbys: [4])))
    let (first, second): (LogPosition, LogPosition) = (LogPosition(index: 1, term: 1), LogPosition(index: 2, term: 2))
    try servers[3].receive(RaftMessage(term: 2, body: .append(previous: first, commitIndex: 1, entries: [promoted])), from: 1)
    try servers[3].receive(RaftMessage(term: 2, body: .append(previous: second, commitIndex: 2, entries: [extended])), from: 1)
    let replacement = LogEntry(term: 3, payload: .empty)
    try servers[3].receive(RaftMessage(term: 3, body: .append(previous: second, commitIndex: 2, entries: [replacement])), from: 2)
    // Only a voter campaigns.
    try servers.campaign(3, among: [2, 3])
    #expect(servers.leaders == [3])
  }

  @Test(arguments: [true, false]) func defect4AnElectionIsWonWithFullDisksAndAnUncommittedEntry(isGuarded: Bool) throws {
    let servers = try ScriptedServers(voters: [1, 2, 3], without: isGuarded ? nil : .noCapacityThreshold)
    try servers.start(1, log: RaftLog(entries: servers[1].log.entries + [LogEntry(term: 1, payload: .empty)]))
    if isGuarded {
      try servers.campaign(1, among: [1, 2, 3])
      #expect(servers[1].commitIndex == 3)
    } else {
      #expect(throws: RaftLibraryError.self) { try servers.campaign(1, among: [1, 2, 3]) }
    }
  }

  @Test(arguments: [true, false]) func defect5AFollowerWithANewerSnapshotThanTheLeaderCatchesUp(isGuarded: Bool) throws {
    let servers = try ScriptedServers(voters: [1, 2, 3], without: isGuarded ? nil : .skipCommittedEntries)
    servers.settings.trailEntries = 0
    for id in servers.ids { try servers.start(id) }
    try servers.campaign(1, among: [1, 2, 3])
    try servers.run([1, 2, 3], for: 300)
    try servers[1].compact(beyond: 1)
    // 3 gets ten entries and compacts them, but the leader misses the confirmations.
    for _ in 0..<10 { try servers.propose(on: 1) }
    try servers.exchange(among: [1, 2, 3]) { $0.from == 3 }
    servers.wait(servers.settings.heartbeatInterval)
    try servers[1].tick()
    try servers.exchange(among: [1, 2, 3]) { $0.from == 3 }
    try servers[3].compact(beyond: 1)
    try #require(servers[3].log.snapshot.position.index == servers[1].log.snapshot.position.index + 10)
    try servers.run([1, 2], for: 500)
    let index: UInt64 = try servers.propose(on: 1)
    try servers.run([1, 2, 3], for: 3_000)
    #expect((servers[3].commitIndex == index) == isGuarded)
  }

  @Test(arguments: [true, false]) func defect6TheServerWithTheBestLogLearnsOfAHigherTerm(isGuarded: Bool) throws {
    let servers = try ScriptedServers(voters: [1, 2, 3], without: isGuarded ? nil : .reportTermInPreVote)
    try servers.start(1, log: RaftLog(entries: servers[1].log.entries + [LogEntry(term: 1, payload: .empty)]))
    // 2 took part in elections with 3 and has restarted. 3 is down.
    try servers.start(2, ballot: Ballot(term: 5))
    try servers.run([1, 2], for: 20_000)
    #expect(servers.leaders == (isGuarded ? [1] : []))
  }

  @Test(arguments: [true, false]) func defect7ALateRejectionDoesNotStopReplication(isGuarded: Bool) throws {
    let servers = try ScriptedServers(voters: [1, 2, 3], without: isGuarded ? nil : .ignoreStaleRejections)
    try servers.campaign(1, among: [1, 2, 3])
    try servers.run([1, 2, 3], for: 300)
    let committed: UInt64 = servers[1].commitIndex
    for _ in 0..<3 { try servers.propose(on: 1) }
    try servers.exchange(among: [])
    servers.wait(servers.settings.heartbeatInterval)
    try servers[1].tick()
    let rejection = try #require(try servers.exchange(among: [1, 3]) { $0.from == 3 }.last)
    // 3 gets the entries and confirms them, but does not learn that they are committed.
    try servers[1].receive(rejection.message, from: 3)
    try servers.exchange(among: [1, 3]) { _ in servers[1].commitIndex > committed }
    try #require(servers[1].matchIndex(of: 3) == committed + 3 && servers[3].commitIndex == committed)
    // A short silence makes the leader probe again, and then the old rejection arrives.
    try servers.run([1, 2], for: 300)
    try servers[1].receive(rejection.message, from: 3)
    let index: UInt64 = try servers.propose(on: 1)
    try servers.run([1, 2, 3], for: 3_000)
    #expect((servers[3].log.lastIndex == index) == isGuarded)
  }

  @Test func anAppendFromAnOldTermConfirmsNothing() throws {
    let servers = try ScriptedServers(voters: [1, 2, 3])
    try servers.start(2, ballot: Ballot(term: 4))
    try servers[2].receive(RaftMessage(term: 2, body: .append(previous: LogPosition(), commitIndex: 0, entries: [])), from: 1)
    #expect(servers[2].outbox.map(\.message) == [RaftMessage(term: 4, body: .appendResult(rejectedIndex: 0, lastIndex: 0))])
  }

  @Test func aSoleVoterLeadsInANewTermAfterARestart() throws {
    let servers = try ScriptedServers(voters: [1])
    let term: UInt64 = servers[1].term
    try servers.start(1)
    #expect(servers[1].isLeader && servers[1].term == term + 1)
  }
}
