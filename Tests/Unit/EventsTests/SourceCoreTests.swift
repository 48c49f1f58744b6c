// The decisions that pollers make about batches, shards, leases and filters.
import APIModel
import AWSWire
import Runtime
import Testing

@testable import Events

struct SourceCoreTests {
  private let records = (0..<8).map { SourceRecord(id: "\($0)", key: "", arrival: Double($0), json: ["n": JSONValue($0)]) }

  private func mapping(_ settings: JSONValue) throws -> EventSourceMapping {
    try EventSourceMapping(json: settings.merging(["EventSourceArn": "arn:aws:kinesis:r:1:stream/s", "StartingPosition": "LATEST"]))
  }

  @Test(arguments: [false, true]) func exactlyTheBadRecordsAreGivenUpAndOrderIsKept(reportsItems: Bool) throws {
    let settings = try mapping(["BisectBatchOnFunctionError": true, "MaximumRetryAttempts": 2])
    for bad in 0..<256 {
      func isBad(_ record: SourceRecord) -> Bool { bad >> Int(record.arrival) & 1 == 1 }
      var (retries, done) = (BatchRetries(records, mapping: settings), [SourceRecord]())
      while let step = retries.next(now: 0) {
        switch step {
        case .invoke(let batch):
          let failed = batch.indices.filter { isBad(batch[$0]) }
          retries.note(failed.isEmpty ? .succeeded : reportsItems ? .partlyFailed(Set(failed)) : .failed)
          if failed.isEmpty || reportsItems { done += batch.prefix { !isBad($0) } }
        case .discard(let batch, let condition, let invocations):
          #expect(batch.map(isBad) == [true] && condition == .retriesExhausted && invocations == 3)
          retries.advance(by: batch.count)
          done += batch
        }
        #expect(retries.completed == done.last?.id)
      }
      #expect(done == records)
    }
  }

  @Test func onlyTheOldPartOfABatchExpires() throws {
    var retries = BatchRetries(records, mapping: try mapping(["MaximumRecordAgeInSeconds": 60]))
    #expect(retries.next(now: 62.5) == .discard(Array(records[..<3]), .tooOld, invocations: 1))
    retries.advance(by: 3)
    #expect(retries.next(now: 62.5) == .invoke(Array(records[3...])))
  }

  @Test func aReportThatCannotBeUnderstoodFailsTheBatch() {
    func outcome(_ text: String) -> BatchOutcome {
      BatchOutcome(FunctionResult(payload: Array(text.utf8), requestID: ""), of: records, reportsItemFailures: true)
    }
    for text in ["", "null", "{}", "[]", #"{"batchItemFailures":null}"#] { #expect(outcome(text) == .succeeded) }
    for text in ["{", "[1]", #"{"batchItemFailures":1}"#, #"{"batchItemFailures":[{"itemIdentifier":"9"}]}"#] {
      #expect(outcome(text) == .failed)
    }
    #expect(outcome(#"{"batchItemFailures":[{"itemIdentifier":"2"}]}"#) == .partlyFailed([2]))
  }

  @Test func shardsWaitForAllTheirParents() {
    let shards = [
      StreamShard(id: "a", parents: ["expired"]), StreamShard(id: "b", parents: ["a"]), StreamShard(id: "c", parents: ["a"]),
      StreamShard(id: "d", parents: ["b", "c"]),
    ]
    let steps = (0...4).map { StreamShard.readable(shards, finished: Set(shards.prefix($0).map(\.id))).joined() }
    #expect(steps == ["a", "bc", "c", "d", ""])
  }

  @Test func oneNodeClaimsAtOnceAndAnotherOnlyStandsIn() throws {
    let (names, start) = (["a", "b", "c"], MonotonicTime.zero)
    let placements = names.map { name in
      var placement = LeasePlacement(lease: "shard")
      placement.observe(own: name, peers: names.filter { $0 != name }, isFree: true, now: start)
      return placement
    }
    #expect(placements.filter { $0.shouldClaim(now: start) }.count == 1)
    var other = try #require(placements.first { !$0.shouldClaim(now: start) })
    #expect(other.shouldClaim(now: start + .seconds(3)))
    let offers = [4, 5, 10, 305].map { other.shouldRelease(now: start + .seconds($0)) }
    #expect(offers == [false, true, false, true])
  }

  @Test func aCheckpointHasAFixedStoredForm() throws {
    let stored = try JSONValue.parse(#"{"sequence":"49","finished":false,"window":60,"state":"{\"sum\":3}"}"#)
    let checkpoint = try ShardCheckpoint(json: stored)
    #expect(checkpoint == ShardCheckpoint(sequence: "49", window: 60, state: ["sum": 3]) && checkpoint.json == stored)
  }

  @Test(arguments: [
    (#"{"a":[{"numeric":[">",0,"<=",5]}]}"#, #"{"a":5.0}"#, #"{"a":0}"#), (#"{"a.b":[1]}"#, #"{"a":{"b":[2,1]}}"#, #"{"a":1}"#),
    (#"{"a":[{"wildcard":"x*y*y"}]}"#, #"{"a":"xyy"}"#, #"{"a":"xy"}"#), (#"{"a":[{"anything-but":"x"}]}"#, #"{"a":null}"#, "{}"),
    (#"{"$or":[{"a":[1]},{"b":[{"exists":false}]}]}"#, "{}", #"{"b":null}"#), (#"[{"prefix":"x"}]"#, "xy", "yx"),
    (#"{"a":{"b":[1],"c":[2]}}"#, #"{"a":[{"b":1,"c":2}]}"#, #"{"a":[{"b":1},{"c":2}]}"#),
  ])
  func filtersSeeIntoTheBody(pattern: String, wanted: String, other: String) throws {
    let (filter, queue) = (try EventPattern(#"{"body":\#(pattern)}"#), try #require(ResourceARN("arn:aws:sqs:r:1:q")))
    #expect([wanted, other].map { SourceRecord(message: ["Body": .string($0)], queue: queue).passes([filter]) } == [true, false])
  }
}
