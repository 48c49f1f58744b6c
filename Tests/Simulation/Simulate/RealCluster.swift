// A cluster of real processes on loopback as its parent sees it: starts, kills and restarts nodes, follows what they say of their views.
// What is measured with it is RealLimits' and RealDeaths'; what else happens to it, RealScenarios'.
import CEpoll
import Glibc
import Gossip
import Runtime
import SimulationKit

/// Real nodes, each a process with one gossip loop.
final class RealCluster {
  struct Node {
    let id: MemberID
    let address: SocketAddress
    var generation: UInt64 = 0
    /// nil while it is down.
    var process: RealProcess?
    var isBound = false
    var isJoined = false
    var isDone = false
    /// Whether it was asked to leave, and may end by itself.
    var isLeaving = false
    var view: [MemberID: Belief] = [:]
    /// When its last life was ended by kill -9, monotonic nanoseconds.
    var killedAt: UInt64?
    /// Logs of all its lives.
    var logs: [AdmissionLog] = []
  }

  /// Nanoseconds for what takes a moment when all is well: then a measurement is given up.
  static let patience: UInt64 = 60_000_000_000

  private(set) var nodes: [Node]
  /// Times at which nodes declared the life of a member dead, and whether it had ended.
  private(set) var deaths: [(node: Int, member: Int, generation: UInt64, at: UInt64, isTrue: Bool)] = []
  var falseDeaths: Int { deaths.count { !$0.isTrue } }
  private let capacity: Int
  private let secret: String
  private var random: SeededRandom

  /// Nodes that are down.
  /// - Parameter admissionsMax: that a node may make in one life.
  init(nodes count: Int, seed: UInt64, admissionsMax: Int = 1) {
    random = SeededRandom(seed: seed)
    capacity = admissionsMax
    var fresh = SeededRandom.fromSystem()
    secret = (0..<4).map { _ in String(fresh.next() | 1 << 63, radix: 16) }.joined()
    nodes = (0..<count).map { Node(id: RealNode.member(UInt64($0)), address: RealCluster.place(of: $0)) }
  }

  /// Starts all nodes, and waits until they see each other.
  func beginAll() throws {
    for i in nodes.indices { try start(i) }
    try wait(for: "\(nodes.count) nodes that are reached") { nodes.allSatisfy(\.isBound) }
    for i in nodes.indices { seek(i) }
    try wait(for: "\(nodes.count) nodes that see each other") { isOfOneMind }
  }

  /// Ends all processes.
  func end() { for node in nodes { node.process?.end() } }

  deinit { end() }

  // MARK: lives

  private func start(_ i: Int) throws {
    let log = try AdmissionLog(capacity: capacity)
    nodes[i].generation += 1
    (nodes[i].isBound, nodes[i].isJoined, nodes[i].isDone, nodes[i].isLeaving) = (false, false, false, false)
    (nodes[i].killedAt, nodes[i].view) = (nil, [:])
    nodes[i].logs.append(log)
    let process = try RealProcess(
      [
        "real-node", "--number", "\(i)", "--generation", "\(nodes[i].generation)", "--seed", "\(random.next())", "--bind",
        nodes[i].address.description,
      ], log: log)
    nodes[i].process = process
    process.say([secret])
  }

  /// A loopback address of this run and node alone. The port is below those that the kernel gives to connections, so that a node has it
  /// again when it comes back.
  private static func place(of i: Int) -> SocketAddress {
    SocketAddress(ipv4: 127 << 24 | 64 << 16 | UInt32(getpid() & 0x3fff) << 8 | UInt32(i + 1), port: 17_946)
  }

  /// Has a node look for the first three.
  private func seek(_ i: Int) { say(i, ["seek"] + nodes.prefix(3).map(\.address.description)) }

  /// Ends a node as kill -9 does.
  /// - Returns: the monotonic time just before.
  @discardableResult
  func kill(_ i: Int) -> UInt64 {
    let now = tg_now(CLOCK_MONOTONIC)
    nodes[i].killedAt = now
    nodes[i].process?.end()
    nodes[i].process = nil
    return now
  }

  /// Starts a node that is down: the same identity and address, the next generation.
  func begin(_ i: Int) throws {
    try start(i)
    seek(i)
  }

  func say(_ i: Int, _ words: [String]) { nodes[i].process?.say(words) }

  // MARK: news

  /// Waits until a condition holds.
  func wait(for what: String, _ condition: () -> Bool) throws {
    guard try listen(until: tg_now(CLOCK_MONOTONIC) + RealCluster.patience, or: condition) else {
      throw RealFault("not within a minute: \(what)")
    }
  }

  /// Takes in what nodes say until a monotonic time, or until a condition holds.
  /// - Returns: whether the condition holds.
  @discardableResult
  func listen(until deadline: UInt64, or condition: () -> Bool = { false }) throws -> Bool {
    while true {
      try hear()
      if condition() { return true }
      let now = tg_now(CLOCK_MONOTONIC)
      if now >= deadline { return false }
      var waits = nodes.compactMap { $0.process.map { pollfd(fd: $0.output, events: Int16(POLLIN), revents: 0) } }
      // Up to the last millisecond, and then in turns of none, so that what is due is done on time.
      _ = poll(&waits, nfds_t(waits.count), Int32((deadline - now) / 1_000_000))
    }
  }

  private func hear() throws {
    for i in nodes.indices {
      guard let process = nodes[i].process else { continue }
      guard let lines = process.lines() else {
        if nodes[i].isLeaving {
          nodes[i].process = nil
          continue
        }
        throw RealFault("node \(i) has ended by itself; what it said of it is on standard error")
      }
      for line in lines {
        guard let news = RealNews(line: line) else { throw RealFault("node \(i) says `\(line)`") }
        hear(i, news)
      }
    }
  }

  private func hear(_ i: Int, _ news: RealNews) {
    switch news {
    case .bound: nodes[i].isBound = true
    case .joined(let isJoined): nodes[i].isJoined = isJoined
    case .done: nodes[i].isDone = true
    case .view(let at, let id, let change, let belief):
      nodes[i].view[id] = belief
      guard change == .died, let generation = belief?.generation, let member = nodes.firstIndex(where: { $0.id == id }) else { return }
      let isTrue = generation < nodes[member].generation || nodes[member].killedAt.map { $0 <= at } == true
      deaths.append((i, member, generation, at, isTrue))
    }
  }

  /// When the last of the others declared a node's latest life dead; nil while one has not.
  func deadEverywhere(_ member: Int) -> UInt64? {
    let generation = nodes[member].generation
    let times = up.map { i in deaths.first { $0.isTrue && $0.node == i && $0.member == member && $0.generation == generation }?.at }
    return times.contains(nil) ? nil : times.compactMap { $0 }.max()
  }
}

extension RealCluster: ScenarioCluster {
  var size: Int { nodes.count }
  func isUp(_ i: Int) -> Bool { nodes[i].process != nil }
  func generation(of i: Int) -> UInt64 { nodes[i].generation }
  func belief(of i: Int, about j: Int) -> Belief? { nodes[i].view[nodes[j].id] }
  func deathsDeclared(of j: Int) -> Int { deaths.count { $0.member == j } }
  func crash(_ i: Int) { kill(i) }
  func freeze(_ i: Int) { nodes[i].process?.signal(SIGSTOP) }
  func thaw(_ i: Int) { nodes[i].process?.signal(SIGCONT) }
  func drain(_ i: Int) { say(i, ["drain"]) }
  func pass(_ nanoseconds: UInt64) throws { try listen(until: tg_now(CLOCK_MONOTONIC) + nanoseconds) }

  func leave(_ i: Int) {
    nodes[i].isLeaving = true
    say(i, ["leave"])
  }
}
