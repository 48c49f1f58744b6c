// One seed, one life of what a cluster shares: the register, the log of purges, ticket keys and verdicts, while nodes are killed and parted
// and datagrams are lost; then peace, with a bound on how long it takes until all know the same.
import Gossip
import Runtime

extension FactsSimulation {
  /// Runs the life that `seed` decides.
  /// - Returns: how many purges were told.
  public static func life(seed: UInt64, steps: Int = 40) throws -> Int {
    var draw = SeededRandom(seed: seed ^ 0x6661_6374)
    let count = Int(2 + draw.below(6))
    let s = FactsSimulation(count, seed: seed)
    for i in s.nodes.indices { s.nodes[i].skew = Int64(draw.below(800)) * 1_000_000 - 400_000_000 }
    let watches = (1...4).map { EndpointWatch(EndpointID($0), patience: 2 * second) }
    s.run(3 * second)
    s.watchAll(watches)
    s.lossPerMille = draw.below(300)
    var isHealthy = watches.map { _ in true }
    var purges = 0
    for step in 0..<steps {
      let i = Int(draw.below(UInt64(count)))
      switch draw.below(7) {
      case 0, 1: s.write(i, "name-\(draw.below(10))", draw.below(4) == 0 ? nil : "value-\(step)")
      case 2 where s.nodes[i].facts != nil:
        s.purge(i, "purge-\(step)")
        purges += 1
      case 3:
        let parts = s.nodes.map { _ in Int(draw.below(2)) }
        s.part(parts)
      case 4: s.kill(i)
      case 5: isHealthy[Int(draw.below(UInt64(watches.count)))].toggle()
      case _ where s.nodes[i].facts == nil:
        s.launch(i)
        s.watch(i, watches)
      case _: break
      }
      s.check(watches, isHealthy)
      s.run(draw.below(2 * second))
    }
    s.part(s.nodes.map { _ in 0 })
    for i in s.nodes.indices where s.nodes[i].facts == nil { s.launch(i) }
    s.watchAll(watches)
    s.lossPerMille = 0
    guard s.run(15 * second, until: { s.agree }) else {
      throw Violation(description: "seed \(seed): 15 s of peace, and not all know the same")
    }
    for _ in 0..<10 {
      s.check(watches, isHealthy)
      s.run(second)
    }
    if let fault = s.fault(watches, isHealthy) { throw Violation(description: "seed \(seed): \(fault)") }
    return purges
  }

  private func watch(_ i: Int, _ watches: [EndpointWatch]) { with(i) { $0.watch(watches, now: $1) } }

  private func watchAll(_ watches: [EndpointWatch]) { for i in nodes.indices { watch(i, watches) } }

  /// Those whose turn it is look how the endpoints are.
  private func check(_ watches: [EndpointWatch], _ isHealthy: [Bool]) {
    for (watch, isHealthy) in zip(watches, isHealthy) {
      for i in nodes.indices where nodes[i].standings[watch.endpoint]?.isMine == true {
        with(i) { $0.found(watch.endpoint, isHealthy: isHealthy, now: $1) }
      }
    }
  }

  /// What is wrong though all is quiet.
  private func fault(_ watches: [EndpointWatch], _ isHealthy: [Bool]) -> String? {
    for (i, node) in nodes.enumerated() {
      if !node.facts!.log.isSettled { return "node \(i) does not know whether it missed a purge" }
      if Set(node.applied).count != node.applied.count { return "node \(i) applied a purge twice in one life" }
      for (watch, isHealthy) in zip(watches, isHealthy) where node.standings[watch.endpoint]?.state != (isHealthy ? .healthy : .unhealthy) {
        return "node \(i) takes \(watch.endpoint) for \(String(describing: node.standings[watch.endpoint]?.state))"
      }
    }
    // None is older than the log reaches back: nobody may have dropped anything for one.
    if Set(nodes.map { $0.facts!.log.streamCount }).count != 1 { return "some nodes know of fewer purges" }
    return nil
  }
}
