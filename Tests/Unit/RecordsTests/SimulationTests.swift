// A few random runs of the real store, and evidence that the checks can fail. `make simulate-records` runs many more seeds.
import RecordSimulation
import Records
import Testing

@Suite struct SimulationTests {
  @Test(arguments: 1...6 as ClosedRange<UInt64>) func aClusterUnderRandomFaultsIsLinearizableAndRecovers(seed: UInt64) {
    let report: RandomRun.Report = RandomRun.run(seed: seed, seconds: 15)
    #expect(report.failure == nil)
    #expect(report.counts["acknowledged changes", default: 0] > 0 && report.counts["reads", default: 0] > 0)
  }

  @Test func aSeedDecidesTheWholeRun() {
    #expect(RandomRun.run(seed: 7, seconds: 3) == RandomRun.run(seed: 7, seconds: 3))
  }

  /// The search begins at a seed that is known to fail. It goes on, slowly, if a change to the store has altered that run.
  @Test(arguments: [(Safeguard.readBarrier, 1 as UInt64)])
  func theCheckerCatchesARemovedSafeguard(safeguard: Safeguard, firstSeed: UInt64) {
    let isCaught: Bool = (firstSeed..<firstSeed + 300).contains { seed in
      if case .notLinearizable = RandomRun.run(seed: seed, seconds: 30, without: safeguard).failure { true } else { false }
    }
    #expect(isCaught)
  }

  @Test func aReadMaySeeAConcurrentWriteButMustSeeAnEarlierOne() {
    let write = History.Operation(start: 1, end: 4, writes: [0: 7])
    for value in [0, 7] { #expect(History([write, .init(start: 2, end: 3, expected: [0: value])], registerCount: 1).violation == nil) }
    #expect(History([write, .init(start: 5, end: 6, expected: [0: 0])], registerCount: 1).violation != nil)
  }

  @Test func aWriteWithoutAnOutcomeMayTakeEffectLateButOnlyOnce() {
    let write = History.Operation(start: 1, end: .max, writes: [0: 7])
    func reads(_ values: [Int]) -> [History.Operation] {
      values.enumerated().map { History.Operation(start: 2 + 2 * $0.offset, end: 3 + 2 * $0.offset, expected: [0: $0.element]) }
    }
    #expect(History([write] + reads([0, 0, 7]), registerCount: 1).violation == nil)
    #expect(History([write] + reads([0, 7, 0]), registerCount: 1).violation != nil)
  }

  @Test func ofTwoChangesFromOneStateExactlyOneConflicts() {
    for (firstConflicts, secondConflicts) in [(false, false), (false, true), (true, false), (true, true)] {
      let first = History.Operation(start: 1, end: 3, expected: [0: 0], writes: [0: 1], isConflict: firstConflicts)
      let second = History.Operation(start: 2, end: 4, expected: [0: 0], writes: [0: 2], isConflict: secondConflicts)
      #expect((History([first, second], registerCount: 1).violation == nil) == (firstConflicts != secondConflicts))
    }
  }

  @Test func halfOfAChangeIsNeverSeen() {
    let write = History.Operation(start: 1, end: 4, writes: [0: 7, 1: 7])
    #expect(History([write, .init(start: 2, end: 3, expected: [0: 7, 1: 0])], registerCount: 2).violation != nil)
  }
}
