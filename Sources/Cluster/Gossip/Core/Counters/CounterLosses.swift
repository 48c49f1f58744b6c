// How much of the cluster has been lost, and how much of that just now: members that are cut off are found out one by one.

struct CounterLosses: Sendable {
  /// Nanoseconds without a loss after which the next one begins anew.
  private static let pause: UInt64 = 10_000_000_000

  /// Sums of the parts that members had of their cluster when they were lost: now, before the last change, and before those that belong to
  /// it. They only grow, so that of parts that are rounded to units one by one none is lost.
  private var sum = 0.0
  private var before = 0.0
  private var beforeAll = 0.0
  private var last: UInt64 = 0

  /// - Parameters:
  ///   - gone: who is lost.
  ///   - rest: the weight of all that are left.
  mutating func note(_ gone: [CounterMembers.Peer], of rest: Double, now: UInt64) {
    let weight = gone.reduce(0) { $0 + $1.member.weight }
    before = sum
    if now > last && now - last > CounterLosses.pause { beforeAll = sum }
    last = now
    if weight + rest > 0 { sum += weight / (weight + rest) }
  }

  /// What was lost, in whole units.
  /// - Parameters:
  ///   - each: the units that all of the cluster stands for.
  ///   - ofAll: with those that were lost shortly before the last change, or of that alone.
  func units(_ each: Double, ofAll: Bool) -> Double { max((sum * each).rounded() - ((ofAll ? beforeAll : before) * each).rounded(), 0) }
}
