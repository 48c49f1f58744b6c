import Gossip
import SimulationKit
import Testing

@Suite struct SimulationTests {
  /// Those that once failed in `make simulate-many`. They stay for good, although each change of the code makes other lives of them.
  private static let failed: [UInt64] = [2867]

  @Test("a life from its seed keeps what it must, and heals", arguments: (1...48).map { UInt64($0) } + failed)
  func life(seed: UInt64) throws {
    _ = try Simulation.life(seed: seed, steps: 40)
  }

  @Test("a shared limit lets no more pass than it may, whatever happens", arguments: (1...24).map { UInt64($0) })
  func throttle(seed: UInt64) throws {
    let admitted = try CounterSimulation.life(seed: seed)
    #expect(admitted > 0)
  }

  @Test("what a cluster shares is equal everywhere after whatever happened", arguments: (1...24).map { UInt64($0) })
  func facts(seed: UInt64) throws {
    _ = try FactsSimulation.life(seed: seed)
  }

  @Test func theSameSeedRunsTheSameWay() throws {
    let first = try Simulation.life(seed: 77, steps: 30)
    let second = try Simulation.life(seed: 77, steps: 30)
    let other = try Simulation.life(seed: 78, steps: 30)
    #expect(first == second && first != other)
  }

  @Test("the figures of membership hold in their short form", arguments: 0..<GossipFigure.membership.count)
  func membership(_ i: Int) {
    let result = GossipFigure.membership[i].take(true)
    #expect(result.holds, "\(GossipFigure.membership[i].name): \(result.text)")
  }

  /// The same on real processes: `simulate real scenarios`.
  @Test("what happens to a cluster comes out well", arguments: ClusterScenario.all)
  func scenario(_ scenario: ClusterScenario) throws {
    for seed in 1...5 { try scenario.happen(to: Simulation(seed: UInt64(seed), nodes: ClusterScenario.nodes)) }
  }

  @Test func nodesThatForgetAtDifferentTimesDoNotRemindEachOther() {
    var options = MembershipOptions()
    options.tombstoneAge = 160_000_000_000
    let s = Simulation.settled(seed: 9, nodes: 5, options: options)
    for node in 0..<4 {
      s.kill(node)
      s.run(2_500_000_000)
      s.start(node)
      s.run(5_000_000_000)
    }
    s.kill(4)
    s.run(2 * options.tombstoneAge + 30_000_000_000)
    #expect(s.upIndices.allSatisfy { s.nodes[$0].membership!.members.count == 3 })
  }

  @Test func aSplitHealsAfterItsTombstonesExpired() {
    var options = MembershipOptions()
    options.tombstoneAge = 5_000_000_000
    let s = Simulation.settled(seed: 9, nodes: 8, options: options)
    s.network.part { $0 % 2 }
    s.run(30_000_000_000)
    #expect(s.upIndices.allSatisfy { s.nodes[$0].membership!.members.count == 3 }, "both sides have forgotten the other")
    s.network.heal()
    #expect(s.run(atMost: 5_000_000_000) { $0.agrees } != nil)
  }
}
