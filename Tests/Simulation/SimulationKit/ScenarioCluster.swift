// Scenarios that happen to any cluster: to simulated memberships on virtual time, and to real processes on real sockets and clocks. What
// they ask of a cluster is here, and what the simulation answers; what real processes answer is RealCluster's.
import Gossip

/// What a node believes of another.
public struct Belief: Equatable {
  public var state: MemberState
  public var generation: UInt64
  public var isDraining: Bool

  public init(state: MemberState, generation: UInt64, isDraining: Bool) {
    (self.state, self.generation, self.isDraining) = (state, generation, isDraining)
  }
}

/// Nodes to which things can happen, by their numbers from 0. All look for the first three.
public protocol ScenarioCluster: AnyObject {
  var size: Int { get }
  func isUp(_ i: Int) -> Bool
  /// How often a node has been started.
  func generation(of i: Int) -> UInt64
  /// What a node that is up believes of another; nil for one that it does not know.
  func belief(of i: Int, about j: Int) -> Belief?
  /// How often others have declared a node dead.
  func deathsDeclared(of j: Int) -> Int

  /// Starts a node that is down: the same identity and address, the next generation.
  func begin(_ i: Int) throws
  /// kill -9.
  func crash(_ i: Int)
  /// SIGSTOP: it neither runs nor answers; what comes waits in its socket.
  func freeze(_ i: Int)
  /// SIGCONT.
  func thaw(_ i: Int)
  /// The node says goodbye, and ends.
  func leave(_ i: Int)
  /// The node tells all that it takes no new clients.
  func drain(_ i: Int)

  func pass(_ nanoseconds: UInt64) throws
  /// Lets time pass until a condition holds, and throws `what` when it has not within a minute.
  func wait(for what: String, _ condition: () -> Bool) throws
}

extension ScenarioCluster {
  public var up: [Int] { (0..<size).filter(isUp) }

  /// Whether all that are up believe all others that are up alive, in the lives that they are in, and nobody else present.
  public var isOfOneMind: Bool {
    up.allSatisfy { i in
      (0..<size).allSatisfy { j in
        guard i != j else { return true }
        let belief = belief(of: i, about: j)
        if !isUp(j) { return belief.map { $0.state >= .dead } ?? true }
        return belief?.state == .alive && belief?.generation == generation(of: j)
      }
    }
  }

  /// Whether all others that are up believe a node gone.
  public func isGone(_ j: Int) -> Bool {
    up.allSatisfy { i in i == j || belief(of: i, about: j).map { $0.state >= .dead } ?? true }
  }
}

extension Simulation: ScenarioCluster {
  public var size: Int { nodes.count }
  public func isUp(_ i: Int) -> Bool { nodes[i].isUp }
  public func generation(of i: Int) -> UInt64 { nodes[i].generation }

  public func deathsDeclared(of j: Int) -> Int {
    nodes.reduce(0) { sum, node in sum + node.changes.count { $0.change.kind == .died && $0.change.member == nodes[j].id } }
  }

  public func belief(of i: Int, about j: Int) -> Belief? {
    nodes[i].membership?[nodes[j].id].map {
      Belief(state: $0.state, generation: $0.version.generation, isDraining: $0.record.isDraining)
    }
  }

  public func begin(_ i: Int) { start(i) }
  public func crash(_ i: Int) { kill(i) }
  public func freeze(_ i: Int) { pause(i) }
  public func thaw(_ i: Int) { resume(i) }
  public func drain(_ i: Int) { update(i) { $0.isDraining = true } }
  public func pass(_ nanoseconds: UInt64) { run(nanoseconds) }

  public func wait(for what: String, _ condition: () -> Bool) throws {
    if run(atMost: 60_000_000_000, until: { _ in condition() }) == nil { throw Violation(description: "not within a minute: \(what)") }
  }
}
