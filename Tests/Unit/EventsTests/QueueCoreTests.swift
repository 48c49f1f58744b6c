// How the entries of SQS's batch calls are repeated.
import Runtime
import Testing

@testable import Events

struct QueueCoreTests {
  @Test func entriesThatAlwaysFailHoldUpNoOthersAndAreGivenUp() {
    var retries = EntryRetries((0..<95).map { "\($0)" })
    var random = SeededRandom(seed: 1)
    var done: [Int] = []
    while case let sent = retries.next.compactMap({ Int($0) }), !sent.isEmpty {
      let failed = sent.indices.filter { sent[$0] < 10 || random.below(5) == 0 }
      done += sent.indices.filter { !failed.contains($0) }.map { sent[$0] }
      retries.note(failed: (failed + [-1, 10]).map { EntryRetries.FailedEntry(index: $0, code: "InternalError", isTransient: true) })
    }
    #expect(done.sorted() == Array(10..<95) && retries.succeeded == 85)
  }

  @Test(arguments: [(true, 10), (false, 2)]) func aFailingCallIsRepeatedWithinLimits(isTransient: Bool, expected: Int) {
    var retries = EntryRetries(["a"])
    var calls = 0
    while !retries.next.isEmpty {
      calls += 1
      retries.note(error: "no", isTransient: isTransient)
    }
    #expect(calls == expected)
  }
}
