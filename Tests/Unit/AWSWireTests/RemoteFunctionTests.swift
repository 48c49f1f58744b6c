import CZlib
import Foundation
import Proxy
import Runtime
import Testing

@testable import AWSWire

private func bigEndian(_ value: some BinaryInteger, _ count: Int) -> [UInt8] {
  (0..<count).reversed().map { UInt8(truncatingIfNeeded: Int(value) >> (8 * $0)) }
}

private func frame(_ type: String, _ payload: String, kind: String = "event") -> [UInt8] {
  func checked(_ bytes: [UInt8]) -> [UInt8] { bytes + bigEndian(crc32(0, bytes, uInt(bytes.count)), 4) }
  var headers: [UInt8] = [1, 0x6E, 4, 0, 0, 0, 7]  // an integer header, which is skipped
  for (name, value) in [(":message-type", kind), (":\(kind)-type", type)] {
    headers += bigEndian(name.utf8.count, 1) + Array(name.utf8)
    headers += [7] + bigEndian(value.utf8.count, 2) + Array(value.utf8)
  }
  let prelude = checked(bigEndian(16 + headers.count + payload.utf8.count, 4) + bigEndian(headers.count, 4))
  return checked(prelude + headers + Array(payload.utf8))
}

@Suite("functions at AWS, against a mock of Lambda")
final class RemoteFunctionTests {
  private static let arn = "arn:aws:lambda:eu-west-1:123456789012:function:legacy"
  private static let began = FunctionEvent.streamBegan(requestID: "id", contentType: nil)
  private var clients: [LambdaClient] = []

  deinit { for client in clients { client.shutdown() } }

  private func function(_ mock: MockService, _ name: String = arn) -> RemoteFunction {
    let keys = ["AWS_ACCESS_KEY_ID": "KEY", "AWS_SECRET_ACCESS_KEY": "secret-of-KEY", "AWS_SESSION_TOKEN": "hush"]
    clients.append(LambdaClient(environment: mock.environment.merging(keys) { $1 }, defaultRegion: "ap-south-1") { _ in })
    return clients.last!.function(FunctionReference(name)!)
  }

  private func request(_ payload: String = "{}", _ mode: FunctionRequest.Mode = .buffered) -> FunctionRequest {
    FunctionRequest(payload: Array(payload.utf8), mode: mode)
  }

  private func stream(_ body: [UInt8]) -> [FunctionEvent] {
    let mock = MockService { $0.respond(200, ["x-amzn-RequestId": "id", "Content-Type": "application/vnd.amazon.eventstream"], body) }
    defer { #expect(mock.requests.map(\.target) == ["/2021-11-15/functions/f/response-streaming-invocations"]) }
    return function(mock, "f").invokeAndWait(request("{}", .streamed))
  }

  @Test func callsAreSignedAndShareAConnection() {
    let mock = MockService { $0.respond($0.fields["x-amz-invocation-type"] == "Event" ? 202 : 200, ["X-Amzn-RequestId": "id"], $0.body) }
    let remote = function(mock, Self.arn + ":live")
    let large = String(repeating: "é", count: 1 << 20)
    #expect(remote.invokeAndWait(request(large)) == [.completed(FunctionResult(payload: Array(large.utf8), requestID: "id"))])
    var event = request("", .event)
    (event.qualifier, event.traceID) = ("$LATEST", "Root=1")
    #expect(remote.invokeAndWait(event) == [.completed(FunctionResult(status: 202, payload: [], requestID: "id"))])
    let path = "/2015-03-31/functions/arn%3Aaws%3Alambda%3Aeu-west-1%3A123456789012%3Afunction%3Alegacy"
    #expect(mock.requests.map(\.target) == ["\(path)%3Alive/invocations", "\(path)/invocations?Qualifier=%24LATEST"])
    #expect(mock.requests.map { $0.signer(for: "lambda") } == ["KEY", "KEY"])
    #expect(mock.requests.map(\.connection) == [1, 1])
    let fields = mock.requests[1].fields
    #expect(fields["x-amzn-trace-id"] == "Root=1" && fields["x-amz-security-token"] == "hush")
    #expect(fields["authorization"]!.contains("/eu-west-1/lambda/") && fields["authorization"]!.contains("x-amz-security-token"))
  }

  @Test func errorsOfTheFunctionAndOfTheService() {
    let mock = MockService { request in
      let fields = request.body == "200" ? ["X-Amz-Function-Error": "Unhandled"] : ["x-amzn-ErrorType": "BadSignature:http://internal/"]
      request.respond(Int(request.body)!, fields, #"{"Message":"token hush"}"#)
    }
    let remote = function(mock)
    let failed = FunctionResult(payload: Array(#"{"Message":"token hush"}"#.utf8), isFunctionError: true, requestID: "")
    #expect(remote.invokeAndWait(request("200")) == [.completed(failed)])
    #expect(remote.invokeAndWait(request("429", .streamed)) == [.rejected(.throttled)])
    #expect(remote.invokeAndWait(request("413")) == [.rejected(.payloadTooLarge)])
    for status in [403] + Array(repeating: 500, count: 8) {
      #expect(
        remote.invokeAndWait(request("\(status)")) == [.rejected(.service(status: status, type: "BadSignature", message: "token [hidden]"))]
      )
    }
    #expect(remote.invokeAndWait(FunctionRequest(payload: Array(repeating: 32, count: (6 << 20) + 1))) == [.rejected(.payloadTooLarge)])
    #expect(mock.requests.count == 12)
  }

  @Test(arguments: ["", "lose"]) func aCallThatMayHaveRunIsNotRepeated(payload: String) {
    let mock = MockService { $0.body == "warm" ? $0.respond() : $0.hangUp() }
    let remote = function(mock)
    _ = remote.invokeAndWait(request("warm"))
    let reason = "\(mock.url) closed the connection before its response was complete"
    #expect(remote.invokeAndWait(request(payload)) == [.rejected(.unavailable(reason: reason))])
    #expect(mock.requests.map(\.body) == ["warm", payload])
  }

  @Test func anOversizedResultIsRefused() {
    let mock = MockService { $0.respond(200, [:], [UInt8](repeating: 32, count: 8 << 20)) }
    let reason = "\(mock.url): the response is larger than the limit of 7340032 bytes"
    #expect(function(mock).invokeAndWait(request()) == [.rejected(.unavailable(reason: reason))])
  }

  @Test func streamsEndWithExactlyOneFinalEvent() {
    let (chunk, data) = (frame("PayloadChunk", "a"), FunctionEvent.streamData([0x61]))
    let failure = frame("InvokeComplete", #"{"ErrorCode":"Boom","ErrorDetails":"why"}"#)
    #expect(stream(chunk + frame("Unknown", "") + frame("InvokeComplete", "{}") + chunk) == [Self.began, data, .streamEnded(error: nil)])
    #expect(stream(chunk + failure) == [Self.began, data, .streamEnded(error: "Boom: why")])
    let early = FunctionResult(payload: Array(#"{"errorType":"Boom","errorMessage":"why"}"#.utf8), isFunctionError: true, requestID: "id")
    #expect(stream(failure) == [.completed(early)])
    #expect(stream(chunk + frame("Busy", #"{"message":"m"}"#, kind: "exception")).last == .streamEnded(error: "Busy: m"))
    #expect(stream(chunk).last == .streamEnded(error: "Lambda's response stream ended without an InvokeComplete event"))
    #expect("\(stream(chunk + chunk.dropLast() + [chunk.last! ^ 1]).dropFirst(2))".contains("wrong checksum"))
  }

  @Test func theDecoderTakesAnySplitAndNoticesAnyChangedByte() throws {
    let bytes = frame("PayloadChunk", "hello")
    var decoder = EventStreamDecoder()
    var messages: [EventStreamMessage] = []
    for byte in bytes + bytes {
      decoder.append([byte])
      if let message = try decoder.next() { messages.append(message) }
    }
    let expected = EventStreamMessage(headers: [":message-type": "event", ":event-type": "PayloadChunk"], payload: Array("hello".utf8))
    #expect(messages == [expected, expected])
    for index in bytes.indices {
      var (damaged, decoder) = (bytes, EventStreamDecoder())
      damaged[index] ^= 0x10
      decoder.append(damaged)
      #expect(throws: AWSFailure.self) { try decoder.next() }
    }
  }

  @Test func shutdownEndsCallsInFlightAndLaterOnes() {
    let (arrived, events) = (Inbox<Bool>(), Inbox<[FunctionEvent]>())
    let mock = MockService { _ in arrived.put(true) }
    let (remote, call) = (function(mock), request())
    Thread.detachNewThread { events.put(remote.invokeAndWait(call)) }
    #expect(arrived.take() == true)
    clients[0].shutdown()
    let ended: [FunctionEvent] = [.rejected(.unavailable(reason: "the node is shutting down"))]
    #expect(events.take() == ended)
    #expect(remote.invokeAndWait(call) == ended)
    #expect(mock.requests.count == 1)
  }

  /// Used on the worker's thread only.
  private final class Caller: @unchecked Sendable {
    var call: (any FunctionCall)?
    var bytes = 0
    var isCancelled = false
  }

  @Test func pauseHoldsAnEndlessStreamBackAndCancelClosesIt() throws {
    let (progress, milestones) = (Inbox<String>(), Inbox<String>())
    let mock = MockService { request in
      request.write(Array("HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n".utf8))
      let chunk = frame("PayloadChunk", String(repeating: "x", count: 1 << 16))
      var watched = pollfd(fd: request.socket, events: Int16(POLLOUT), revents: 0)
      var hasStalled = false
      repeat {
        guard !hasStalled, poll(&watched, 1, 500) == 0 else { continue }
        hasStalled = true
        progress.put("stalled")
      } while request.write(chunk)
      progress.put("closed")
    }
    let worker = try Worker(WorkerOptions(index: 0, count: 1, seed: 1, cells: MetricCells(), metrics: EngineMetrics(MetricRegistry())))
    Thread.detachNewThread { worker.run() }
    defer { worker.post { $0.stop() } }
    let (remote, call, caller) = (function(mock), request("{}", .streamed), Caller())
    worker.post { worker in
      caller.call = remote.invoke(call, on: worker) { event in
        if caller.isCancelled || !worker.isCurrent { milestones.put("misplaced event") }
        if case .streamData(let data) = event { caller.bytes += data.count }
        guard caller.bytes > 32 << 20 else { return }
        caller.isCancelled = true
        caller.call?.cancel()
      }
      caller.call?.pause()
    }
    #expect(progress.take() == "stalled")
    worker.post { _ in
      milestones.put(caller.bytes < 1 << 20 ? "held back" : "\(caller.bytes) bytes")
      caller.call?.resume()
    }
    #expect(progress.take() == "closed")
    worker.post { _ in milestones.put(caller.isCancelled ? "cancelled" : "not cancelled") }
    #expect([milestones.take(), milestones.take()] == ["held back", "cancelled"])
  }
}
