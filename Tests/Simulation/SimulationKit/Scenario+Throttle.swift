// One seed, one life of a shared limit: a load that changes, nodes that die and come back, splits that heal, datagrams that are lost. In
// any stretch of time no more may pass than docs/guides/api-keys.md#limit-request-rates says.
import Gossip
import Runtime

extension CounterSimulation {
  /// What happened that lets more pass than one counter would, and when.
  private struct Fault {
    var at: Double
    /// How many parts there are from now on; nil where it was no split.
    var parts: Int?
    /// By how many seconds a node's clock has jumped.
    var jump = 0.0
  }

  /// Seconds for which a view of the others may lag: what a node has not told yet, and a question to an owner that is gone.
  private static let lag = 0.05 + 0.014

  /// Runs the life that `seed` decides, for some 20 seconds.
  /// - Returns: how many requests were admitted.
  @discardableResult
  public static func life(seed: UInt64) throws -> Int {
    var draw = SeededRandom(seed: seed ^ 0x7468_726F)
    let count = Int(2 + draw.below(11))
    // 4 to 4,000 a second, as many small ones as large ones.
    let rate = UInt32(1 << (2 + draw.below(11)))
    let burst = max(1, rate / 2 + UInt32(draw.below(UInt64(rate) * 2)))
    let policy = seed % 4 == 0 ? CounterPolicy.slidingWindow(rate, per: second)! : .bucket(rate, per: second, burst: burst)!
    var network = Network()
    network.lost = draw.below(2) == 0 ? 0 : draw.below(20_000)
    let load = Double(rate) * (0.3 + draw.unitInterval() * 5)
    var s = CounterSimulation(
      seed: seed, nodes: count, policy: policy, load: load, network: network)
    var faults: [Fault] = []
    var at = 2.0
    var down: Int?
    var skews = [UInt64](repeating: 0, count: count)
    while at < 16 {
      let victim = Int(draw.below(UInt64(count)))
      let noticed = 0.5 + draw.unitInterval() * 1.3
      switch draw.below(5) {
      case 0 where down == nil && count > 2:
        down = victim
        s.at(at) { $0.kill(victim) }
        s.at(at + noticed) { $0.tellMembers() }
        faults.append(Fault(at: at))
      case 1 where down != nil:
        let back = down!
        down = nil
        s.at(at) { s in
          s.restart(back)
          s.tellMembers(back)
        }
        s.at(at + 0.1) { $0.tellMembers() }
        faults.append(Fault(at: at))
      case 2:
        let mask = draw.next() | 1
        s.at(at) { $0.split { Int(mask >> UInt64($0) & 1) } }
        s.at(at + noticed) { s in
          for i in s.nodes.indices where s.nodes[i].isUp {
            s.tellMembers(i, without: s.nodes.indices.filter { mask >> UInt64($0) & 1 != mask >> UInt64(i) & 1 })
          }
        }
        let healed = at + 2 + draw.unitInterval() * 2
        s.at(healed) { s in
          s.split { _ in 0 }
          s.tellMembers()
        }
        faults += [Fault(at: at, parts: 2), Fault(at: healed, parts: 1)]
        at = healed
      case 3:
        // As far as clocks that are kept by NTP go astray.
        let skew = draw.below(200_000_000)
        s.at(at) { $0.skew(victim, by: skew) }
        faults.append(Fault(at: at, jump: abs(Double(skew) - Double(skews[victim])) / 1e9))
        skews[victim] = skew
      case _: break
      }
      at += 1 + draw.unitInterval() * 2
    }
    s.run(until: 20)
    try s.check(faults, seed: seed)
    if (faults.last?.at ?? 0) < 15 { try s.checkQuiet(from: 17, to: 20, skew: Double(skews.max()!) / 1e9, seed: seed) }
    try floods(seed: seed)
    return s.admitted.count
  }

  /// A small limit, of any period and burst, that is flooded now and then while nothing fails: between any two requests no more may pass
  /// than one counter would let, and what the nodes may decide without asking while their news are on the way: a quarter of the burst.
  private static func floods(seed: UInt64) throws {
    var draw = SeededRandom(seed: seed ^ 0x666C_6F6F)
    let seconds = [1, 3, 10, 60][Int(draw.below(4))] as UInt64
    let units = UInt32(1 + draw.below(200))
    let isWindow = seconds > 1 && draw.below(2) == 0
    let burst = UInt32(1 + draw.below(UInt64(units) * 2))
    let policy =
      isWindow ? CounterPolicy.slidingWindow(units, per: seconds * second)! : .bucket(units, per: seconds * second, burst: burst)!
    var s = CounterSimulation(seed: seed, nodes: Int(2 + draw.below(11)), policy: policy, load: 5)
    // Behind the second in which nodes that have just come leave decisions to others.
    for at in stride(from: 2.0, to: 20, by: 2) {
      let (begin, load) = (at + draw.unitInterval(), 50 + draw.unitInterval() * 2000)
      s.at(begin) { $0.load = load }
      s.at(begin + 0.2 + draw.unitInterval() * 0.3) { $0.load = 5 }
    }
    s.run(until: 20)
    let times = s.admitted.map { Double($0.at - epoch) / 1e9 }
    let rate = Double(units) / Double(seconds)
    for first in times.indices {
      for last in first..<times.count {
        // Who has asked hears of it a round trip later, and a bucket that was full gains the inflow of one slice.
        let time = times[last] - times[first] + 0.01
        let windows = isWindow ? (time / Double(seconds)).rounded(.up) : 1
        let bound = Double(policy.burst + policy.burst / 4) * windows + (isWindow ? 0 : rate * (time + 0.068))
        if Double(last - first + 1) > bound + 1 {
          throw Violation(
            description:
              "seed \(seed): \(policy) over \(s.nodes.count) nodes let \(last - first + 1) requests pass from \(times[first]) to "
              + "\(times[last]) s; \(Int(bound) + 1) are the most")
        }
      }
    }
  }

  /// Where nothing has happened for a while, what is free is given: about as much passes as one exact counter would admit.
  /// - Parameter skew: seconds between the first clock and the last. What one that is ahead has counted stays in a window for longer.
  private func checkQuiet(from: Double, to: Double, skew: Double, seed: UInt64) throws {
    let exact = exactTimes().reduce(0) { $0 + ($1 >= from && $1 < to ? 1 : 0) }
    let passed = admitted(from: from, to: to)
    let share = policy.kind == .slidingWindow ? 0.95 - skew : 0.97
    if Double(passed) < Double(exact) * share - 2 {
      throw Violation(
        description: "seed \(seed): a limit of \(policy.limit) a second, burst \(policy.burst), let \(passed) requests pass from \(from) "
          + "to \(to) s, where nothing had happened for 2 s and one counter would have admitted \(exact)")
    }
  }

  /// In every stretch between two moments that are half a second apart, or a multiple of that.
  private func check(_ faults: [Fault], seed: UInt64) throws {
    let (rate, burst) = (Double(policy.limit), Double(policy.burst))
    let steps = 40
    let counts = (0..<steps).map { admitted(from: Double($0) / 2, to: Double($0 + 1) / 2) }
    for first in 0..<steps {
      var passed = 0
      for last in first..<steps {
        passed += counts[last]
        let (from, to) = (Double(first) / 2, Double(last + 1) / 2)
        let inside = faults.filter { $0.at >= from - 0.5 - $0.jump && $0.at < to }
        let before = faults.last { $0.parts != nil && $0.at < from - 0.5 }?.parts ?? 1
        let parts = Double(max(before, inside.compactMap(\.parts).max() ?? 1))
        // Each part has a bucket and its inflow, also of the time that a clock has skipped; the views lag once, and once more for each
        // fault.
        let time = to - from + inside.reduce(0) { $0 + $1.jump }
        var bound = parts * (burst + rate * time) + (load * CounterSimulation.lag + 1) * Double(1 + inside.count)
        // A window forgets what was too much, with what it counted in the cell that its beginning lies in.
        if policy.kind == .slidingWindow { bound += parts * (rate / 15 + 1) * time }
        if Double(passed) > bound {
          throw Violation(
            description: "seed \(seed): a limit of \(Int(rate)) a second, burst \(Int(burst)), let \(passed) requests pass from \(from) to "
              + "\(to) s; \(Int(bound)) are the most, with \(inside.count) faults in \(Int(parts)) parts")
        }
      }
    }
  }
}
