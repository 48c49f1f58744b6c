// Streamed responses: order, errors in trailers, back-pressure, cancellation and the size limit.
import AWSWire
import Testing

@testable import Functions

@Suite(.serialized) struct StreamingTests {
  static let source = """
    const { once } = require('events');
    exports.handler = awslambda.streamifyResponse(async (event, stream) => {
      if (event === 'early') throw new Error('early');
      if (event === 'http') return awslambda.HttpResponseStream.from(stream, { statusCode: 201 }).end('body');
      if (typeof event === 'number') {
        for (let sent = 0; sent < event; sent++) if (!stream.write(Buffer.alloc(1 << 20, sent))) await once(stream, 'drain');
        console.log('all written');
        return stream.end();
      }
      await new Promise((resolve) => stream.write('first', resolve));
      if (event === 'late') throw new RangeError('late');
      if (event === 'exit') process.exit(1);
      if (event === 'hold') await new Promise(() => setInterval(() => {}, 1000));
      if (event !== 'unended') stream.end('second');
    });
    """

  @Test func streamsBeginFailAndEnd() throws {
    let test = try TestHost()
    let function = try test.node(StreamingTests.source)
    func stream(_ event: String) throws -> [FunctionEvent] { try test.start(function, "\"\(event)\"", mode: .streamed).wait() }
    let http = try stream("http")
    guard case .streamBegan(_, let type) = http[0] else { throw FunctionError("\(http)") }
    #expect(type == "application/vnd.awslambda.http-integration-response" && http.last == .streamEnded(error: nil))
    #expect(http.streamedBytes == Array("{\"statusCode\":201}\0\0\0\0\0\0\0\0body".utf8))
    #expect(try stream("early").result().errorMessage == "early")
    let late = try stream("late")
    #expect(late.streamedBytes == Array("first".utf8) && late.last == .streamEnded(error: "RangeError: late"))
    #expect(try stream("unended").last == .streamEnded(error: nil))
    #expect(try function.call().text == "firstsecond")
    #expect(try function.call(#""late""#).errorType == "RangeError")
    guard case .streamEnded(let error) = try stream("exit").last else { throw FunctionError("the stream did not end") }
    #expect(error?.hasPrefix("Runtime.") == true)
    let held = test.start(function, #""hold""#, mode: .streamed)
    #expect(eventually { held.events.streamedBytes == Array("first".utf8) })
    #expect(held.events.last?.endsCall == false)
  }

  @Test func aPausedCallerStopsTheFunctionUntilItResumes() throws {
    let test = try TestHost()
    let function = try test.node(StreamingTests.source) { $0.memoryBytes = 512 << 20 }
    let paused = test.start(function, "48", mode: .streamed, paused: true)
    try #require(eventually { !paused.events.isEmpty })
    // An equal stream that starts later and finishes shows that the first one has had enough time.
    #expect(try test.start(function, "48", mode: .streamed).wait().last == .streamEnded(error: nil))
    #expect(paused.events.streamedBytes.count < 1 << 20 && test.lines.count { $0.hasSuffix("all written") } == 1)
    paused.onWorker { paused.handle?.resume() }
    let bytes = try paused.wait().streamedBytes
    try #require(bytes.count == 48 << 20)
    let firsts: [UInt8] = stride(from: 0, to: bytes.count, by: 1 << 20).map { bytes[$0] }
    #expect(firsts == Array(0..<48))
  }

  @Test func aCancelledStreamRunsToItsEndWithoutEvents() throws {
    let test = try TestHost()
    let call = test.start(try test.node(StreamingTests.source), "24", mode: .streamed, paused: true)
    try #require(eventually { !call.events.isEmpty })
    call.onWorker { call.handle?.cancel() }
    let count = call.events.count
    #expect(eventually { test.recorder["succeeded"] == 1 })
    call.onWorker {}
    #expect(call.events.count == count)
  }

  @Test func aStreamIsLimitedInSize() throws {
    let test = try TestHost { $0.limits.streamBytesMax = 1 << 20 }
    let function = try test.node(StreamingTests.source) { $0.concurrencyMax = 1 }
    let events = try test.start(function, "3", mode: .streamed).wait()
    let error = "Function.ResponseSizeTooLarge: Response payload size exceeded maximum allowed payload size (1048576 bytes)."
    #expect(events.last == .streamEnded(error: error) && events.streamedBytes.count <= 1 << 20)
    #expect(try function.call().text == "firstsecond")
  }
}
