import APIModel
import Runtime
import Testing

@testable import Gateway

@Suite("Recording requests")
struct CaptureTests {
  final class Clock: TimeSource {
    let seconds = Locked<UInt64>(1)

    func monotonic() -> MonotonicTime { MonotonicTime(nanoseconds: seconds.withLock { $0 } * 1_000_000_000) }
    func wall() -> WallTime { WallTime(secondsSinceEpoch: seconds.withLock { $0 }) }
  }

  func send(_ path: String, status: Int = 200, bytes: Int = 0, to recorder: RequestRecorder) {
    var record = RecordedRequest(.init(method: "GET", path: path), id: path, time: WallTime(secondsSinceEpoch: 0))
    guard let bodies = recorder.wantsBodies(of: record.subject), let key = recorder.open(record, trace: "Root=\(path);Sampled=0") else {
      return
    }
    record.status = status
    record.request = RecordedMessage(body: RecordedBody([UInt8](repeating: 65, count: bytes), isStored: bodies))
    recorder.close(key, as: record)
  }

  @Test func aCaptureEndsAtItsCountOfMatchingRequests() throws {
    let recorder = RequestRecorder(time: Clock())
    send("/a/before", status: 500, to: recorder)
    recorder.start(try Capture(["path": "/a", "status": "5xx", "count": 2]))
    for (path, status) in [("/a/1", 200), ("/b", 500), ("/a/2", 502), ("/a/3", 500), ("/a/4", 500)] {
      send(path, status: status, to: recorder)
    }
    #expect(recorder.records.map(\.id) == ["/a/3", "/a/2"])
    #expect(recorder.status["mode"] == "off")
  }

  @Test func aCaptureEndsAtItsTimeAndItsRecordsExpire() throws {
    let clock = Clock()
    let recorder = RequestRecorder(time: clock)
    recorder.start(try Capture(["seconds": 10]))
    send("/early", to: recorder)
    clock.seconds.withLock { $0 += 10 }
    send("/late", to: recorder)
    #expect(recorder.records.map(\.id) == ["/early"])
    clock.seconds.withLock { $0 += 3_601 }
    #expect(recorder.records.isEmpty && !recorder.isFollowingCalls)
  }

  @Test func theOldestRecordsGoAtTheMemoryLimit() {
    let recorder = RequestRecorder(recordsEverything: true)
    for number in 1...600 { send("/\(number)", bytes: 100_000, to: recorder) }
    #expect(recorder.records.first?.id == "/600")
    #expect((450...512).contains(recorder.records.count))
    #expect(recorder.records.map(\.size).reduce(0, +) <= RecordBuffer.bytesMax)
  }

  @Test func aCaptureRecordsOnlyTheCallsOfItsRequests() throws {
    let recorder = RequestRecorder(time: Clock())
    recorder.start(try Capture(["count": 1]))
    send("/a", to: recorder)
    #expect(recorder.beginCall(function: "other", requestID: "1", trace: "Root=/b", event: [], initNanoseconds: nil) == nil)
    let call = try #require(
      recorder.beginCall(function: "worker", requestID: "2", trace: "Parent=1;Root=/a", event: [49], initNanoseconds: nil))
    recorder.log("done", of: call)
    recorder.end(call, result: [50], failure: nil, nanoseconds: 1)
    let shown = RecordView(recorder.records[0], mask: DataMask()).detail[at: "calls"].elements
    #expect(shown.map { [$0["function"], $0["log"], $0["event"]] } == [["worker", ["done"], ["bytes": 1, "truncated": false]]])
  }

  @Test(arguments: [
    (#"{"tokens":{"id":"a}","all":[7]},"n":1}"#, #"{"tokens":{"id":"***","all":[***]},"n":1}"#),
    ("/a?SID=x&n=1 with Bearer abcdefgh", "/a?SID=***&n=1 with Bearer ***"),
    (#"{"user":"ann","password":"a\"b","n":1}"#, #"{"user":"ann","password":"***","n":1}"#),
    (#"{"body":"{\"token\": \"a\\\"b\\\\\",\"n\":1}"}"#, #"{"body":"{\"token\": \"***\",\"n\":1}"}"#),
    (#"{"cookies":["a=1", "b=2"],"routeKey":"GET /"}"#, #"{"cookies":["***", "***"],"routeKey":"GET /"}"#),
    (#"{"apiKey":null,"pass":1234,"secret":"cut of"#, #"{"apiKey":null,"pass":***,"secret":"***"#),
    (#"{"body":"cGFzc3dvcmQ9eA=="}"#, #"{"body":"***"}"#), ("user=ann&password=true1234&n=1", "user=ann&password=***&n=1"),
    ("{'Authorization': 'Basic eDp5'}", "{'Authorization': '***'}"), ("the token: it has expired", "the token: it has expired"),
  ])
  func valuesWithSecretNamesAreHidden(text: String, shown: String) { #expect(DataMask(identityNames: ["sid"]).text(text) == shown) }
}
