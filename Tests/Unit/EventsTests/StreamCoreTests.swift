// The pace of reads, the start of `LATEST`, expiry, and stalls.
import APIModel
import Runtime
import Testing

@testable import Events

struct StreamCoreTests {
  private let now = 1_800_000_000.0

  private func records(_ ages: [Double]) -> [SourceRecord] { ages.map { SourceRecord(id: "\($0)", key: "", arrival: now - $0, json: [:]) } }

  @Test func onlyAReaderThatIsBehindHurries() {
    let pages: [(ShardPage, Bool)] = [
      (ShardPage(records: records([0]), secondsBehind: 0), false), (ShardPage(secondsBehind: 60), true),
      (ShardPage(records: records([100])), true), (ShardPage(), true), (ShardPage(), false), (ShardPage(records: records([2])), false),
      (ShardPage(records: records(Array(repeating: 0, count: 1_000))), true), (ShardPage(), false),
    ]
    var pace = ReadPace(secondsBehind: 0)
    for (page, isBehind) in pages {
      pace.note(page, isClosed: false, now: now)
      #expect(pace.interval == .milliseconds(isBehind ? 250 : 1_000))
    }
  }

  @Test func onlyANewMappingStartsAtTheEndAndOnlyOfAnOlderShard() {
    let cases: [(String, Double, Bool)] = [
      ("shardId-00000001799999999000-ab", 1, true), ("shardId-00000001799999999000-ab", 31, false),
      ("shardId-00000001800000000500-ab", 1, false), ("shardId-00000000000000000000-00", 1, false), ("shardId-000000000001", 1, false),
    ]
    for (id, delay, expected) in cases { #expect(StreamShard.startsAtEnd(id, start: now, now: now + delay) == expected) }
  }

  @Test func theOldestPageDecidesWhatHasExpired() throws {
    let mapping = try EventSourceMapping(json: ["EventSourceArn": "arn:aws:kinesis:r:1:stream/s", "StartingPosition": "LATEST"])
    let batch = records([200_000, 100_000, 10])
    let pages: [(ShardPage, Int)] = [
      (ShardPage(records: [batch[0]], next: ""), 0), (ShardPage(records: [batch[1]], next: ""), 1),
      (ShardPage(next: "", secondsBehind: 300_000), 0), (ShardPage(next: "", secondsBehind: 150_000), 1), (ShardPage(), 2),
    ]
    for (page, count) in pages {
      var retries = BatchRetries(batch, mapping: mapping)
      retries.note(.failed)
      retries.expire(before: page, now: now)
      let expected: BatchRetries.Step = count == 0 ? .invoke(batch) : .discard(Array(batch[..<count]), .tooOld, invocations: 1)
      #expect(retries.next(now: now) == expected)
    }
  }

  @Test func aStallTakesRepeatedFailuresAndAQueueForgetsIt() {
    let cases: [([Int], Bool, Int, Bool)] = [
      ([0], true, 99, false), ([0, 14], false, 99, false), ([0, 15], true, 99, true), ([0, 15], true, 400, false),
      ([0, 15], false, 400, true),
    ]
    for (failures, isQueue, time, expected) in cases {
      var stalls = SourceStalls()
      for second in failures { stalls.noteFailure(of: "a", reason: "", now: MonotonicTime.zero + .seconds(second)) }
      let isStalled = stalls.longest(isQueue: isQueue, now: MonotonicTime.zero + .seconds(time)) != nil
      #expect(isStalled == expected)
    }
  }
}
