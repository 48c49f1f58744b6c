import Runtime
import Testing

@testable import Gossip

@Suite struct MembershipRestartTests {
  @Test("an unanswered probe makes a member suspect, unless it has restarted since", arguments: [false, true])
  func unansweredProbe(restarts: Bool) throws {
    let own = MemberRecord(name: "a", peer: SocketAddress(ipv4: 0x0a00_0001, port: 7))
    let other = MemberRecord(name: "b", peer: SocketAddress(ipv4: 0x0a00_0002, port: 7))
    var now: UInt64 = 1_000_000_000
    var membership = Membership(me: MemberID(1), generation: 1, record: own, seed: 3, now: now)
    func announce(generation: UInt64) {
      let alive = Rumour(MemberID(2), MemberVersion(generation: generation, incarnation: 0), .alive, origin: MemberID(2))
      _ = membership.received([.statements([MemberStatement(alive, other)])], from: other.peer, now: now)
    }
    func advance(until isDone: () -> Bool) {
      for _ in 0..<100 where !isDone() {
        now = max(now, membership.nextDeadline)
        _ = membership.tick(now: now)
      }
    }
    announce(generation: 1)
    advance { !membership.probes.isEmpty }
    let number = try #require(membership.probes.first?.number)
    if restarts { announce(generation: 2) }
    advance { !membership.probes.contains { $0.number == number } }
    #expect(membership[MemberID(2)]?.state == (restarts ? .alive : .suspect))
  }
}
