// One blow after the other without a rest between them, as `ops/chaos members` deals them to real nodes.
import Gossip

private let second: UInt64 = 1_000_000_000

extension Simulation {
  public enum Blow: CaseIterable, Sendable { case kill, freeze, killTwo, part }

  /// Each blow comes as soon as all are of one mind after the one before: nodes that have just started, or have just been cut off, find the
  /// next death.
  /// - Returns: for each blow how long until every view shows it.
  public static func blows(seed: UInt64, nodes: Int, count: Int, links: LinkOptions) -> [(blow: Blow, time: UInt64)] {
    let s = settled(seed: seed, nodes: nodes, links: links)
    var times: [(Blow, UInt64)] = []
    for _ in 0..<count {
      let blow = Blow.allCases[Int(s.draw(UInt64(Blow.allCases.count)))]
      let first = Int(s.draw(UInt64(nodes)))
      // Neighbours by number are none on the ring.
      let victims = blow == .killTwo ? [first, (first + 1) % nodes] : [first]
      let others = s.nodes.indices.filter { !victims.contains($0) }
      switch blow {
      case .kill, .killTwo: for victim in victims { s.kill(victim) }
      case .freeze: s.pause(first)
      case .part: s.network.part { victims.contains($0) ? 0 : 1 }
      }
      let time = s.run(atMost: 60 * second) { $0.agree(others) && (blow != .part || $0.agree(victims)) }
      times.append((blow, time ?? .max))
      switch blow {
      case .kill, .killTwo: for victim in victims { s.start(victim) }
      case .freeze: s.resume(first)
      case .part: s.network.heal()
      }
      precondition(s.run(atMost: 60 * second) { $0.agrees } != nil, "seed \(seed): nodes \(victims) did not come back")
    }
    return times
  }
}
