// Owns: the cases of whom a worker asks how often, of what is hot, and of fetches that wait for their turn.
import Runtime
import Testing

@testable import Gateway

@Suite struct AskedLoadTests {
  /// - Parameter endpoint: nil for this node.
  private func member(_ endpoint: UInt64?, weight: Double = 1) -> CacheMember {
    CacheMember(name: "", node: endpoint ?? 0, weight: weight, endpoint: endpoint)
  }

  private func ranked(_ endpoints: UInt64?...) -> [CacheMember] { endpoints.map { member($0) } }

  private func asked(_ counts: [UInt64: Int], now: Int64 = 0) -> AskedLoad {
    var load = AskedLoad()
    for (endpoint, count) in counts { for _ in 0..<count { load.note(member(endpoint), now: now) } }
    return load
  }

  @Test func aNodeIsOverBeyondAQuarterMoreThanTheAverage() {
    let load = asked([1: 1_000, 2: 1_000, 3: 1_260, 4: 600])
    #expect(load.isOver(ranked(3, 4), among: 4) && load.isOver(ranked(3, 2), among: 4) && load.isOver(ranked(3, nil), among: 4))
    #expect(!load.isOver(ranked(1, 4), among: 4) && !load.isOver(ranked(4, 1), among: 4))
  }

  @Test func nobodyIsSentToANodeThatIsOverItself() {
    let load = asked([1: 1_000, 2: 1_000, 3: 100, 4: 100])
    #expect(!load.isOver(ranked(1, 2), among: 4) && load.isOver(ranked(1, 3), among: 4))
  }

  @Test func whoCannotBeReachedIsLeftOutForAWhile() {
    var load = AskedLoad()
    load.noteLost(1, now: 1_000)
    #expect(load.isLost(1, now: 1_000) && load.isLost(1, now: 5_999) && !load.isLost(1, now: 6_000) && !load.isLost(2, now: 1_000))
    // A clock that was set back does not leave anybody out for longer.
    #expect(!load.isLost(1, now: 0))
  }

  @Test func whatIsAskedForMostStaysAmongMoreKeysThanThereIsRoomFor() throws {
    var top = TopKeys()
    for turn in 0..<20_000 {
      let key = turn % 4 == 0 ? 1 : UInt64(turn + 2)
      top.note(key) { [UInt8(truncatingIfNeeded: key)] }
    }
    let most = try #require(top.all.max { $0.count < $1.count })
    #expect(most.key == [1] && top.all.count == TopKeys.itemsMax)
  }

  @Test func fewQuestionsSayNothing() {
    #expect(!asked([1: 200, 2: 10]).isOver(ranked(1, 2), among: 2))
  }

  @Test func sharesGoByWeightAndThoseCountWhoAreNotAsked() {
    let load = asked([1: 2_000, 2: 1_000])
    #expect(load.isOver(ranked(1, 2), among: 2) && !load.isOver([member(1, weight: 2), member(2)], among: 3))
    #expect(asked([1: 10_000]).isOver(ranked(1, 2), among: 4) && !asked([1: 10_000]).isOver(ranked(1, nil), among: 1))
  }

  @Test func whatWasLongAgoIsForgotten() {
    var load = asked([1: 1_000, 2: 100])
    #expect(load.isOver(ranked(1, 2), among: 2))
    load.note(member(2), now: 1_000)
    #expect(load.isOver(ranked(1, 2), among: 2), "the window before counts half")
    load.note(member(2), now: 5_000)
    #expect(!load.isOver(ranked(1, 2), among: 2))
  }

  @Test func aSlowNodeIsSlowForAMoment() {
    var load = AskedLoad()
    load.noteSlow(1, now: 50)
    #expect(load.isSlow(1, now: 50) && load.isSlow(1, now: 1_049) && !load.isSlow(1, now: 1_050) && !load.isSlow(2, now: 50))
    #expect(!load.isSlow(1, now: -10_000), "the clock was set back")
  }
}

@Suite struct HotKeysTests {
  @Test func whatIsAskedForOftenInOneWindowIsHot() {
    var keys = HotKeys()
    for i in 1..<HotKeys.countMin { let isHot = keys.note(5, now: Int64(i)); #expect(!isHot) }
    let isHot = keys.note(5, now: 200); #expect(isHot)
  }

  @Test func whatIsAskedForNowAndThenIsNot() {
    var keys = HotKeys()
    for i in 0..<100 { let isHot = keys.note(5, now: Int64(i) * 60); #expect(!isHot) }
  }

  @Test func aHotKeyStaysAmongOthersThatShareItsPlace() {
    var keys = HotKeys()
    var isHot = false
    for i in 0..<60 {
      isHot = keys.note(5, now: 0) || isHot
      if i % 3 == 0 { _ = keys.note(5 + 512 * UInt64(i + 1), now: 0) }
    }
    #expect(isHot)
  }
}

@Suite struct FillGateTests {
  private final class Counter: Sendable {
    let begun = Locked<[Int]>([])
    let places = Locked<[FillPlace]>([])
    func begin(_ i: Int, _ place: FillPlace) {
      begun.withLock { $0.append(i) }
      places.withLock { $0.append(place) }
    }
    // Given back outside of the lock: that lets in the next.
    func leave() { _ = places.withLock { $0.removeFirst() } }
    var all: [Int] { begun.withLock { $0 } }
  }

  @Test func thoseBeyondTheBoundWaitInTurn() {
    let gate = FillGate()
    gate.set(most: 2)
    let counter = Counter()
    for i in 0..<2 { if let place = gate.enter() { counter.begin(i, place) } }
    #expect(gate.enter() == nil)
    let turns = (2..<5).map { i in gate.wait { counter.begin(i, $0) } }
    #expect(counter.all == [0, 1] && gate.waiting == 3)
    #expect(turns[1].take(), "its time has passed")
    counter.leave()
    #expect(counter.all == [0, 1, 2])
    counter.leave()
    #expect(counter.all == [0, 1, 2, 4], "who was turned away is left out")
    #expect(gate.enter() == nil)
    counter.leave()
    counter.leave()
    #expect(gate.enter() != nil && gate.waiting == 0)
  }

  @Test func aHigherBoundLetsThoseInWhoWait() {
    let gate = FillGate()
    gate.set(most: 1)
    let counter = Counter()
    for i in 0..<3 { _ = gate.wait { counter.begin(i, $0) } }
    #expect(counter.all == [0])
    gate.set(most: 3)
    #expect(counter.all == [0, 1, 2])
    // Each place holds the gate.
    for _ in 0..<3 { counter.leave() }
  }
}
