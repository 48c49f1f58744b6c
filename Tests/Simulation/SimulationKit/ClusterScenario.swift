// What happens to clusters of six nodes that are down at first, and what must come of it. No bounds in seconds: those are figures'.

private let second: UInt64 = 1_000_000_000

/// One of the things that happen to clusters.
public struct ClusterScenario: Sendable, CustomStringConvertible {
  public static let nodes = 6

  public let description: String
  private let body: @Sendable (any ScenarioCluster) throws -> Void

  /// Lets it happen to a cluster of `nodes` that are down.
  /// - Throws: a `Violation` that says what did not come about.
  public func happen(to cluster: some ScenarioCluster) throws { try body(cluster) }

  private init(_ description: String, _ body: @escaping @Sendable (any ScenarioCluster) throws -> Void) {
    (self.description, self.body) = (description, body)
  }

  public static let all = [
    ClusterScenario("a node is killed and comes back") { try killed([4], $0) },
    ClusterScenario("two nodes are killed at once and come back, a seed among them") { try killed([1, 5], $0) },
    ClusterScenario("all nodes are killed and come back") { try killed(Array(0..<nodes), $0) },
    ClusterScenario("a node that leaves is missed by nobody") { cluster in
      try settle(cluster)
      cluster.leave(2)
      try cluster.wait(for: "node 2 has left") { !cluster.isUp(2) && cluster.isGone(2) }
      try cluster.pass(3 * second)
      try expect(cluster.deathsDeclared(of: 2) == 0, "nobody declares node 2 dead")
    },
    ClusterScenario("a node that was frozen is itself again") { cluster in
      try settle(cluster)
      cluster.freeze(3)
      try cluster.wait(for: "node 3 is taken for dead") { cluster.isGone(3) }
      cluster.thaw(3)
      try cluster.wait(for: "all believe node 3 alive again, and it them") { cluster.isOfOneMind }
      try expect(cluster.generation(of: 3) == 1, "it is in its first life")
    },
    ClusterScenario("a drain is known to all, and its end with the next start") { cluster in
      try settle(cluster)
      cluster.drain(5)
      try cluster.wait(for: "all know that node 5 drains") { cluster.isOfOneMind && isKnown(5, draining: true, to: cluster) }
      cluster.crash(5)
      try cluster.begin(5)
      try cluster.wait(for: "all know that node 5 serves again") { cluster.isOfOneMind && isKnown(5, draining: false, to: cluster) }
    },
    ClusterScenario("nodes find each other when their seeds come last") { cluster in
      for i in 3..<nodes { try cluster.begin(i) }
      try cluster.pass(3 * second)
      for i in 0..<3 { try cluster.begin(i) }
      try cluster.wait(for: "all see each other") { cluster.isOfOneMind }
    },
  ]

  private static func killed(_ victims: [Int], _ cluster: some ScenarioCluster) throws {
    try settle(cluster)
    for victim in victims { cluster.crash(victim) }
    try cluster.wait(for: "nodes \(victims) are dead in all views") { cluster.isOfOneMind }
    for victim in victims { try cluster.begin(victim) }
    try cluster.wait(for: "nodes \(victims) are back in all views") { cluster.isOfOneMind }
  }

  private static func settle(_ cluster: some ScenarioCluster) throws {
    for i in 0..<nodes { try cluster.begin(i) }
    try cluster.wait(for: "all see each other") { cluster.isOfOneMind }
  }

  private static func isKnown(_ j: Int, draining: Bool, to cluster: some ScenarioCluster) -> Bool {
    cluster.up.allSatisfy { $0 == j || cluster.belief(of: $0, about: j)?.isDraining == draining }
  }

  private static func expect(_ isSo: Bool, _ what: String) throws {
    if !isSo { throw Violation(description: "not so: \(what)") }
  }
}
