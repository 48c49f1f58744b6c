import Runtime
import Testing

@testable import Gossip

@Suite struct CounterTableTests {
  private static let second: UInt64 = 1_000_000_000
  private static let start: UInt64 = CounterSlice.start(CounterSlice.of(1_700_000_000_000_000_000))
  private let key: UInt64 = 77

  private func admitted(_ table: inout CounterTable, _ policy: CounterPolicy, _ count: Int, now: UInt64) -> Int {
    (0..<count).reduce(0) { sum, _ in sum + (table.consume(key, policy: policy, now: now).verdict == .allowed ? 1 : 0) }
  }

  @Test(
    "numbers that make no limit are refused", arguments: [(0, 1, 1), (1, 0, 1), (1, 1, 0), (1, 1 << 60, 1)] as [(UInt32, UInt64, UInt32)])
  func invalid(limit: UInt32, period: UInt64, burst: UInt32) {
    #expect(CounterPolicy.bucket(limit, per: period, burst: burst) == nil)
  }

  @Test func aBucketHoldsItsBurstAndFillsAtItsRate() {
    var table = CounterTable()
    let policy = CounterPolicy.bucket(100, per: Self.second, burst: 20)!
    var counts = [admitted(&table, policy, 50, now: Self.start)]
    counts.append(admitted(&table, policy, 50, now: Self.start + 50_000_000))
    counts.append(admitted(&table, policy, 50, now: Self.start + 60_000_000))
    counts.append(admitted(&table, policy, 50, now: Self.start + 10 * Self.second))
    #expect(counts == [20, 5, 1, 20])
  }

  @Test func aBurstBelowTheRateHoldsAtEveryMoment() {
    // 670 units flow in within one slice; none but the burst may go at once.
    var table = CounterTable()
    let policy = CounterPolicy.bucket(10_000, per: Self.second, burst: 10)!
    for step in 0..<20 {
      let now = Self.start + UInt64(step) * 61_000_000
      let count = admitted(&table, policy, 500, now: now)
      #expect(count == 10)
    }
  }

  @Test func whatIsDeniedSaysWhenToComeAgain() {
    var table = CounterTable()
    let policy = CounterPolicy.bucket(10, per: Self.second, burst: 2)!
    _ = admitted(&table, policy, 2, now: Self.start)
    let denied = table.consume(key, policy: policy, now: Self.start)
    #expect(denied == CounterDecision(verdict: .denied, remaining: 0, reset: 200_000_000, retryAfter: 100_000_000))
    let early = table.consume(key, policy: policy, now: Self.start + denied.retryAfter - 1_000)
    let late = table.consume(key, policy: policy, now: Self.start + denied.retryAfter)
    #expect([early.verdict, late.verdict] == [.denied, .allowed])
    let never = table.consume(key, cost: 3, policy: policy, now: Self.start + Self.second)
    #expect(never.verdict == .denied && never.retryAfter == .max)
  }

  @Test func aSlidingWindowNeverAdmitsMoreThanItsLimitAndASlicesWorthInAnyWindow() {
    for period in [Self.second, 60 * Self.second] {
      var table = CounterTable()
      let policy = CounterPolicy.slidingWindow(300, per: period)!
      var times: [UInt64] = []
      var random = SeededRandom(seed: 4)
      var now = Self.start
      while now < Self.start + 4 * period {
        now += random.below(period / 300)
        if table.consume(key, policy: policy, now: now).verdict == .allowed { times.append(now) }
      }
      let most = times.indices.map { i in times[i...].prefix { $0 < times[i] + period }.count }.max()!
      // A cell of the window's memory is a fifteenth of it.
      #expect(most >= 300 && most <= 300 + 300 / 15 + 1, "\(most) within \(period) ns")
      #expect(times.count > 1_100)
    }
  }

  @Test func whatAWindowDeniesIsAllowedWhenItSays() {
    var table = CounterTable()
    let policy = CounterPolicy.slidingWindow(2, per: Self.second)!
    _ = admitted(&table, policy, 2, now: Self.start)
    let denied = table.consume(key, policy: policy, now: Self.start + 300_000_000)
    #expect(denied.verdict == .denied && denied.retryAfter == 700_000_000)
    let early = table.consume(key, policy: policy, now: Self.start + 999_000_000)
    let allowed = table.consume(key, policy: policy, now: Self.start + 300_000_000 + denied.retryAfter)
    #expect(early.verdict == .denied && allowed.verdict == .allowed, "a window of few units knows their moments, not only their slices")
  }

  @Test func aWindowOfFewUnitsIsAsExactAsAListOfTimes() {
    var table = CounterTable()
    let policy = CounterPolicy.slidingWindow(10, per: Self.second)!
    var random = SeededRandom(seed: 8)
    var (times, now) = ([UInt64](), Self.start)
    for _ in 0..<500 {
      now += 18_000_000 + random.below(60_000_000)
      let isAllowed = table.consume(key, policy: policy, now: now).verdict == .allowed
      // Of the place that becomes free next a 256th of a slice is not known.
      let oldest = times.count < 10 ? 0 : times[times.count - 10] + Self.second
      if now >= oldest || now + CounterSlice.length / 256 < oldest { #expect(isAllowed == (now >= oldest)) }
      if isAllowed { times.append(now) }
    }
    #expect(times.count > 150)
  }

  @Test func whoeverGetsNoAnswerFromAWindowsOwnerIsDeniedWhatAllMightTake() {
    var table = CounterTable()
    table.setMembers((1...50).map { CounterMember(MemberID($0), generation: 1) }, me: MemberID(1), now: Self.start)
    let policy = CounterPolicy.slidingWindow(10, per: Self.second)!
    _ = table.consume(key, policy: policy, now: Self.start, mode: .local)
    let denied = table.consume(key, policy: policy, now: Self.start, mode: .unanswered)
    #expect(denied.verdict == .denied && denied.remaining == 9 && denied.retryAfter == 0)
  }

  enum Loss: CaseIterable { case atOnce, oneByOne, ownerLast }

  @Test("what lost members may have granted unheard is counted once, by the first in rank of who is left", arguments: Loss.allCases)
  func lostMembers(_ loss: Loss) {
    let all = (1...8).map { CounterMember(MemberID($0), generation: 1) }
    let policy = CounterPolicy.bucket(1_000, per: Self.second, burst: 1_000)!
    var before = CounterTable()
    before.setMembers(all, me: all[0].id, now: Self.start)
    _ = admitted(&before, policy, 1, now: Self.start)
    let owner = before.owners(of: key)[0]
    var lost = Array(all.filter { $0.id != owner }.prefix(loss == .ownerLast ? 3 : 4))
    if loss == .ownerLast { lost += all.filter { $0.id == owner } }
    var counted: [Double] = []
    for member in all where !lost.contains(member) {
      var table = CounterTable()
      table.setMembers(all, me: member.id, now: Self.start)
      _ = admitted(&table, policy, 100, now: Self.start)
      let left = table.level(of: key, now: Self.start)!
      for gone in loss == .atOnce ? [lost.count] : Array(1...lost.count) {
        table.setMembers(all.filter { !lost.prefix(gone).contains($0) }, me: member.id, now: Self.start)
      }
      counted.append(left - table.level(of: key, now: Self.start)!)
    }
    // Half of a unit and of 28 ms; a little more where each takes a greater part of who is left.
    #expect(counted.sorted() == [0, 0, 0, loss == .atOnce ? 15 : 18])
  }

  @Test func aLostNodeCostsNobodyTheOnlyUnitOfADay() {
    var table = CounterTable()
    let two = (1...2).map { CounterMember(MemberID($0), generation: 1) }
    table.setMembers(two, me: two[0].id, now: Self.start)
    let policy = CounterPolicy.bucket(2, per: 86_400 * Self.second, burst: 2)!
    let first = table.consume(key, policy: policy, now: Self.start, mode: .local)
    for _ in 0..<9 {
      table.setMembers([two[0]], me: two[0].id, now: Self.start)
      table.setMembers(two, me: two[0].id, now: Self.start)
    }
    let second = table.consume(key, policy: policy, now: Self.start, mode: .local)
    #expect(first.verdict == .allowed && second.verdict == .allowed)
  }

  @Test func aChangedLimitKeepsWhatWasConsumed() {
    var table = CounterTable()
    let small = CounterPolicy.bucket(10, per: Self.second, burst: 10)!
    let large = CounterPolicy.bucket(20, per: Self.second, burst: 20)!
    _ = admitted(&table, small, 10, now: Self.start)
    let count = admitted(&table, large, 30, now: Self.start)
    #expect(count == 10)
  }

  @Test func aRaisedLimitHoldsAtOnceWhateverTheOldOneHadMadeWait() {
    var table = CounterTable()
    _ = admitted(&table, CounterPolicy.bucket(5, per: 3600 * Self.second, burst: 5)!, 6, now: Self.start)
    let count = admitted(&table, CounterPolicy.bucket(1000, per: 3600 * Self.second, burst: 1000)!, 2000, now: Self.start + 3 * Self.second)
    #expect(count == 995)
  }

  @Test("no stretch of a long window's length has more than its limit, however requests come", arguments: 0..<UInt64(20))
  func longWindow(seed: UInt64) {
    var (table, draw) = (CounterTable(), SeededRandom(seed: seed))
    let period = (5 + draw.below(120)) * Self.second
    let policy = CounterPolicy.slidingWindow(100, per: period)!
    var (now, times) = (Self.start, [UInt64]())
    while now < Self.start + 6 * period {
      now += draw.below(period / 40)
      times += Array(repeating: now, count: admitted(&table, policy, draw.below(8) == 0 ? 100 : 3, now: now))
    }
    #expect(times.count >= 500)
    #expect(zip(times, times.dropFirst(100)).allSatisfy { $1 - $0 >= period })
  }

  @Test func aBurstLeavesALongWindowWhenItsTimeIsOver() {
    var table = CounterTable()
    let policy = CounterPolicy.slidingWindow(100, per: 60 * Self.second)!
    let counts = [0, 59_900, 60_100].map { admitted(&table, policy, 150, now: Self.start + $0 * 1_000_000) }
    #expect(counts == [100, 0, 100])
  }

  @Test func aFullTableForgetsOnlyWhatIsFullAgainAndSaysWhenItCountsNothing() {
    var limits = CounterLimits()
    limits.keysMax = 16
    var table = CounterTable(limits: limits)
    let policy = CounterPolicy.bucket(1, per: Self.second, burst: 1)!
    for key in UInt64(0)..<16 { _ = table.consume(key, policy: policy, now: Self.start) }
    let untracked = table.consume(99, policy: policy, now: Self.start)
    #expect(!untracked.isTracked && untracked.verdict == .allowed && table.statistics.untracked == 1)
    let held = table.consume(3, policy: policy, now: Self.start)
    #expect(held.verdict == .denied, "no live limit was reset")
    let later = table.consume(99, policy: policy, now: Self.start + 3 * Self.second)
    #expect(later.isTracked && table.statistics.evicted == 1 && table.count == 16)
    table.sweep(visits: 100, now: Self.start + 10 * Self.second)
    #expect(table.count == 0)
  }

  @Test func aClockThatStepsBackHarmsNothing() {
    var table = CounterTable()
    let policy = CounterPolicy.bucket(10, per: Self.second, burst: 10)!
    _ = admitted(&table, policy, 10, now: Self.start)
    let back = admitted(&table, policy, 10, now: Self.start - 3600 * Self.second)
    let forth = admitted(&table, policy, 20, now: Self.start + Self.second)
    #expect([back, forth] == [0, 10])
  }

  @Test func theIndexFindsWhatIsThereThroughInsertionsAndRemovals() {
    var random = SeededRandom(seed: 8)
    var index = SlotIndex()
    var model: [UInt64: Int] = [:]
    for step in 0..<20_000 {
      let id = random.below(600)
      if model[id] != nil, random.below(2) == 0 {
        index.remove(id)
        model[id] = nil
      } else if model[id] == nil {
        index.insert(id, step)
        model[id] = step
      }
      let probe = random.below(600)
      #expect(index.find(probe) == model[probe])
    }
    #expect(index.count == model.count)
  }
}
