import APIModel
import Testing

@testable import Gateway

@Suite struct RateLimitFieldsTests {
  private func written(_ room: Int = 256, _ body: (inout RateLimitFields) -> Void) -> String {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: room) { buffer in
      var fields = RateLimitFields(buffer)
      body(&fields)
      return String(decoding: buffer[..<fields.count], as: UTF8.self)
    }
  }

  private func add(_ name: String, _ verdict: RateVerdict, isFirst: Bool, to fields: inout RateLimitFields) {
    Array(name.utf8).withUnsafeBufferPointer { fields.add($0, verdict, isFirst: isFirst) }
  }

  @Test func eachLimitSaysWhatIsLeftAndWhenAllIsThereAgain() {
    let text = written { fields in
      add("route", RateVerdict(.allowed, remaining: 9, reset: 1), isFirst: true, to: &fields)
      add("account", RateVerdict(.allowed, remaining: 0, reset: 2_000_000_001), isFirst: false, to: &fields)
      fields.endLine()
    }
    #expect(text == "RateLimit: \"route\";r=9;t=1, \"account\";r=0;t=3\r\n")
  }

  @Test(arguments: [(0, 1), (1, 1), (1_000_000_000, 1), (1_000_000_001, 2), (59_900_000_000, 60)] as [(UInt64, Int)])
  func retryAfterIsInWholeSecondsAndNeverTooEarly(_ nanoseconds: UInt64, _ seconds: Int) {
    #expect(written { $0.addRetryAfter(RateVerdict(.denied, retryAfter: nanoseconds)) } == "Retry-After: \(seconds)\r\n")
  }

  @Test func theLongestItemFitsWhatIsSetAsideForIt() {
    let verdict = RateVerdict(.allowed, remaining: .max, reset: .max)
    let item = written { add("n", verdict, isFirst: false, to: &$0) }
    #expect(item.utf8.count - 1 <= RateLimitFields.itemBytesMax)
  }

  @Test func whatDoesNotFitIsLeftOutAsAWhole() {
    let text = written(70) { fields in
      add("one", RateVerdict(.allowed, remaining: 1, reset: 0), isFirst: true, to: &fields)
      add("two", RateVerdict(.allowed, remaining: 1, reset: 0), isFirst: false, to: &fields)
      fields.endLine()
    }
    #expect(text == "RateLimit: \"one\";r=1;t=0\r\n")
  }

  @Test func thePolicySaysWhatMayBeAskedForAtOnceAndInWhatTimeThatFlowsIn() {
    let second: UInt64 = 1_000_000_000
    let limits = [
      RateLimit(scope: "a", name: "route", units: 10, period: second, burst: 25),
      RateLimit(scope: "a", name: "api", units: 30, period: 60 * second, burst: 30, algorithm: .slidingWindow),
      RateLimit(scope: "a", name: "silent", units: 1, period: second, burst: 1, tellsClients: false),
    ]
    #expect(
      String(decoding: RateLimitFields.policy(limits), as: UTF8.self)
        == "RateLimit-Policy: \"route\";q=25;w=3, \"api\";q=30;w=60\r\n")
    #expect(RateLimitFields.policy([limits[2]]).isEmpty)
    let smooth = RateLimit(scope: "a", name: "route", units: 1000, period: second, burst: 100)
    #expect(String(decoding: RateLimitFields.policy([smooth]), as: UTF8.self) == "RateLimit-Policy: \"route\";q=1000;w=1\r\n")
  }
}
