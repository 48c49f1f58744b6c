// The figures of shared rate limits with their bars.
import Gossip
import Runtime

private let second: UInt64 = 1_000_000_000

extension GossipFigure {
  /// What a limit over all nodes admits.
  public static let counters: [GossipFigure] = {
    var all = kinds.flatMap { kind in [3, 10, 50].flatMap { nodes in [10, 100, 10_000].map { steady(nodes, $0, kind) } } }
    all.append(steady(5, 50_000, .bucket))
    all += [3, 10, 50].map(killing) + [3, 10, 50].flatMap { nodes in [2, 3].map { parts(nodes, $0) } }
    all += kinds.flatMap { kind in [3, 10, 50].map { partition($0, kind) } } + [20, 80, 200].map(distance)
    all += [10, 30, 100, 300, 1_000].map { traffic($0, limit: 1_000) }
    // Of each key twice the limit is asked for.
    all += [10, 30, 100].map { traffic($0, limit: UInt32($0)) }
    return all
  }()

  private static let kinds: [CounterPolicy.Kind] = [.bucket, .slidingWindow]

  /// 1 % of ten windows, or one request.
  private static func isWithin(_ error: Double, _ limit: UInt32, share: Double, windows: Double) -> Bool {
    abs(error) <= max(Double(limit) * windows * share, 1)
  }

  private static func steady(_ nodes: Int, _ limit: UInt32, _ kind: CounterPolicy.Kind) -> GossipFigure {
    let policy = CounterPolicy(kind, limit: limit, period: second, burst: limit)!
    return GossipFigure(
      name: (kind == .bucket ? "limit" : "sliding window of")
        + " \(limit) a second, N = \(nodes), load 2 x, links 0.5 to 2 ms, 0 and 1 % loss",
      bar: "ten windows within max(1 %, 1)" + (kind == .bucket ? "" : " of one exact counter")
    ) { short in
      var worst = 0.0
      var datagrams = 0.0
      let seeds = short || limit >= 10_000 ? 2 : 10
      for seed in 1...UInt64(seeds) {
        for lost in [0, 10_000] as [UInt64] {
          var network = CounterSimulation.Network()
          network.lost = lost
          var s = CounterSimulation(
            seed: seed, nodes: nodes, policy: policy, load: Double(limit) * 2, network: network)
          s.run(until: 12)
          // A place in a window stays free until the next request: one exact counter, too, admits fewer than the limit.
          let exact = kind == .bucket ? Int(limit) * 10 : s.exactPerSecond(2..<12).reduce(0, +)
          let error = Double(s.admitted(from: 2, to: 12) - exact)
          if abs(error) > abs(worst) { worst = error }
          datagrams += Double(s.totals.datagrams) / 12 / Double(nodes) / Double(2 * seeds)
        }
      }
      return Result(
        text: "worst \(Int(worst)) of \(limit * 10); \(Int(datagrams)) datagrams a node and second",
        holds: isWithin(worst, limit, share: 0.01, windows: 10))
    }
  }

  private static func killing(_ nodes: Int) -> GossipFigure {
    GossipFigure(
      name: "limits 10, 100, 10,000 while a node (every other time the owner) is killed and restarted, N = \(nodes), 1 % loss",
      bar: "each window within max(5 %, 1) of the limit and of one exact counter, what the bucket saved or owes from before aside"
    ) { isShort in
      var texts: [String] = []
      var holds = true
      for limit in [10, 100, 10_000] as [UInt32] {
        var (over, short) = (0.0, 0.0)
        for seed in 1...UInt64(isShort || limit >= 10_000 ? 2 : limit >= 100 ? 20 : 200) {
          var network = CounterSimulation.Network()
          network.lost = 10_000
          var s = CounterSimulation(
            seed: seed, nodes: nodes, policy: .bucket(limit, per: second, burst: limit)!, load: Double(limit) * 2, network: network)
          let owner = s.nodes[0].table.owners(of: s.keys[0])[0]
          let victim = seed % 2 == 1 ? s.nodes.firstIndex { $0.member.id == owner }! : 0
          // The survivors alone offer twice the limit.
          s.load /= 1 - s.parts[victim] / s.parts.reduce(0, +)
          // In every part of a second alike.
          s.at(4.03 + Double(seed / 2 % 50) / 50) { $0.kill(victim) }
          s.at(5.8) { $0.tellMembers() }
          s.at(7.1) { s in
            s.restart(victim)
            s.tellMembers(victim)
          }
          for k in 0..<nodes { s.at(7.15 + Double(k) * 0.3 / Double(nodes)) { $0.tellMembers(k) } }
          s.run(until: 12)
          // Beside one exact counter that decides about the same requests at the same moments: at limit 10 it admits 9 to 11 in a second,
          // since a bucket saves.
          let exact = s.exactTimes()
          func counted(_ from: Double, _ to: Double) -> Int { exact.reduce(0) { $0 + ($1 >= from && $1 < to ? 1 : 0) } }
          for second in 2..<12 {
            let (from, to) = (Double(second), Double(second + 1))
            // A bucket keeps what was denied too much before, and owes what was admitted too much.
            let saved = max(counted(2, from) - s.admitted(from: 2, to: from), 0)
            let owed = max(s.admitted(from: 2, to: from) - counted(2, from), 0)
            over = max(over, Double(s.admitted(from: from, to: to) - max(counted(from, to), Int(limit)) - saved))
            short = min(short, Double(s.admitted(from: from, to: to) - min(counted(from, to), Int(limit)) + owed))
          }
        }
        holds = holds && isWithin(max(over, -short), limit, share: 0.05, windows: 1)
        texts.append("limit \(limit): \(Int(over)) over, \(Int(-short)) short at most")
      }
      return Result(text: texts.joined(separator: ", "), holds: holds)
    }
  }

  /// Each part is offered twice its limit, as the whole is elsewhere.
  private static func parts(_ nodes: Int, _ count: Int) -> GossipFigure {
    let name = "\(count == 2 ? "two" : "three") parts of N = \(nodes) for 8 s, each offered 2 x its limit, limits 10, 100, 10,000"
    return GossipFigure(name: name, bar: "summed up, never over as many times the limit") { short in
      var texts: [String] = []
      var holds = true
      for limit in [10, 100, 10_000] as [UInt32] {
        let most = Int(limit) * 8 * count
        let all = (1...UInt64(short ? 1 : 10)).map { seed in
          split(nodes, count, .bucket, limit, load: Double(2 * count), seed: seed).admitted(from: 4, to: 12)
        }
        holds = holds && all.max()! <= most
        texts.append("limit \(limit): \(all.max()!) of \(most)")
      }
      return Result(text: texts.joined(separator: ", "), holds: holds)
    }
  }

  /// - Parameter load: in limits.
  private static func split(
    _ nodes: Int, _ parts: Int, _ kind: CounterPolicy.Kind, _ limit: UInt32, load: Double, seed: UInt64
  ) -> CounterSimulation {
    var s = CounterSimulation(
      seed: seed, nodes: nodes, policy: CounterPolicy(kind, limit: limit, period: second, burst: limit)!, load: Double(limit) * load)
    s.at(4) { $0.split { $0 % parts } }
    // Found out one by one, within a second.
    for k in 0..<nodes {
      s.at(5.0 + Double(k) / Double(nodes)) { s in
        for i in s.nodes.indices { s.tellMembers(i, without: (0...k).filter { $0 % parts != i % parts }) }
      }
    }
    s.run(until: 12)
    return s
  }

  /// Over the whole split it is judged as a steady limit is, beside one exact counter in each part. One second swings by what the nodes of
  /// a part have yet to hear of each other, and the next ones lack it.
  private static func partition(_ nodes: Int, _ kind: CounterPolicy.Kind) -> GossipFigure {
    GossipFigure(
      name: "two parts of N = \(nodes) for 8 s, load 6 x, " + (kind == .bucket ? "limits" : "sliding windows of") + " 10, 100, 10,000",
      bar: "over the split at most max(1 %, 1) above one exact counter in each part, and max(1 %, 2) below, since some is held back; "
        + "no second over max(5 %, 2) above two limits"
    ) { short in
      var texts: [String] = []
      var holds = true
      for limit in [10, 100, 10_000] as [UInt32] {
        var (least, greatest, most) = (Int.max, Int.min, 0)
        for seed in 1...UInt64(short ? 1 : 5) {
          let s = split(nodes, 2, kind, limit, load: 6, seed: seed)
          let exact = (0..<2).reduce(0) { sum, side in
            sum + s.exactPerSecond(4..<12) { node, time in time < 4 || node % 2 == side }.reduce(0, +)
          }
          let error = s.admitted(from: 4, to: 12) - exact
          (least, greatest) = (min(least, error), max(greatest, error))
          most = max(most, s.admittedPerSecond(4..<12).max()!)
        }
        let isSteady = most <= Int(limit) * 2 + max(2, Int(limit) / 10)
        holds = holds && isSteady && greatest <= max(2, Int(limit) * 16 / 100) && -least <= max(4, Int(limit) * 16 / 100)
        texts.append("limit \(limit): \(least) to \(greatest) off of \(limit * 16), \(most) at most in one second")
      }
      return Result(text: texts.joined(separator: ", "), holds: holds)
    }
  }

  /// The bound of docs/internals/gossip.md for buckets that are exhausted all the time: λ D, with D = flush and half a round trip,
  /// twice where an owner collects.
  private static func distance(_ milliseconds: UInt64) -> GossipFigure {
    GossipFigure(name: "limit 10,000 over round trips of \(milliseconds) ms, N = 3, 9, 12, load 2 x", bar: "ten windows within λ D") {
      short in
      var texts: [String] = []
      var holds = true
      for nodes in short ? [3] : [3, 9, 12] {
        var network = CounterSimulation.Network()
        network.delay = (milliseconds * 500_000)...(milliseconds * 520_000)
        var s = CounterSimulation(
          seed: 1, nodes: nodes, policy: .bucket(10_000, per: second, burst: 10_000)!, load: 20_000, network: network)
        s.run(until: 12)
        let error = Double(s.admitted(from: 2, to: 12)) - 100_000
        let view = (0.005 + Double(milliseconds) / 2_000) * (nodes > 8 ? 2 : 1)
        holds = holds && abs(error) <= 20_000 * view
        texts.append("N = \(nodes): \(Int(error)) of 100000, bound \(Int(20_000 * view))")
      }
      return Result(text: texts.joined(separator: ", "), holds: holds)
    }
  }

  private static func traffic(_ nodes: Int, limit: UInt32) -> GossipFigure {
    GossipFigure(
      name: "bytes a second of the busiest node, 20,000 requests a second and node over 10,000 keys, limit \(limit), N = \(nodes)",
      bar: "<= 3 MB/s",
      isLong: nodes >= 1_000
    ) { short in
      var limits = CounterLimits()
      limits.keysMax = 16_384
      limits.rowsMax = 1 << 20
      // The first second is the nodes' start, in which they ask instead of deciding.
      let count = short ? min(nodes, 10) : nodes
      let seconds = short || nodes > 50 ? 0.3 : 1.0
      var s = CounterSimulation(
        seed: 1, nodes: count, policy: .bucket(limit, per: second, burst: limit)!, load: 20_000 * Double(count), keys: 10_000,
        limits: limits)
      s.parts = Array(repeating: 1, count: count)
      s.run(until: 1.2)
      let (before, datagrams) = (s.bytes, s.totals.datagrams)
      s.run(until: 1.2 + seconds)
      let most = zip(s.bytes, before).map { Double($0 - $1) / seconds }.max()!
      let rate = Double(s.totals.datagrams - datagrams) / seconds / Double(count)
      return Result(text: "\(Int(most)) B/s, \(Int(rate)) datagrams a node and second", holds: most <= 3e6)
    }
  }
}
