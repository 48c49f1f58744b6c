// The pipes of our bootstraps: framing, sending ahead, and taking events back.
import AWSWire
import Glibc
import Proxy
import Runtime
import Testing

@testable import Functions

struct ChannelTests {
  let marker: [UInt8] = [0xff, 1, 2, 3, 4, 5, 6, 7]

  func frame(_ kind: ChannelDecoder.Kind, _ body: [UInt8]) -> [UInt8] {
    let fields: [UInt8] = [9, 0, 0, 0, 2, 0, 0, 0, UInt8(body.count), 0, UInt8(kind.rawValue), 0]
    return marker + fields + body
  }

  func message(_ kind: ChannelDecoder.Kind, _ body: [UInt8]?) -> ChannelDecoder.Item {
    .message(ChannelDecoder.Message(kind: kind, callNumber: 9, nanoseconds: 2000, body: body))
  }

  @Test func framesAndTextAreSeparatedWhereverReadsEnd() {
    let parts: [[UInt8]] = [[65, 0xff, 1, 2], frame(.part, marker), [0xff], frame(.result, [7]), frame(.error, []), [66]]
    let input = Array(parts.joined())
    for size in 1...input.count {
      var (decoder, items) = (ChannelDecoder(marker: marker, bodyBytesMax: 9), [ChannelDecoder.Item]())
      for start in stride(from: 0, to: input.count, by: size) {
        for item in decoder.decode(input[start...].prefix(size)) {
          if case .text(let more) = item, case .text(let text)? = items.last {
            items[items.count - 1] = .text(text + more)
          } else {
            items.append(item)
          }
        }
      }
      let expected: [ChannelDecoder.Item] = [
        .text([65, 0xff, 1, 2, 0xff]), message(.result, marker + [7]), message(.error, []), .text([66]),
      ]
      #expect(items == expected)
    }
  }

  @Test func anOverlongMessageLosesOnlyItsOwnBody() {
    var decoder = ChannelDecoder(marker: marker, bodyBytesMax: 2)
    let input = Array([frame(.part, [1, 2]), frame(.result, [3]), frame(.result, [4])].joined())
    #expect(decoder.decode(input[...]) == [message(.result, nil), message(.result, [4])])
  }

  @Test(arguments: [(20_000, 31), (900_000, 4), (6_000_000, 0)] as [(UInt64, Int)])
  func onlyShortCallsAreSentAhead(duration: UInt64, depth: Int) {
    var policy = SendAheadPolicy()
    #expect(policy.depth == 0)
    for _ in 0..<200 { policy.callEnded(duration: duration) }
    #expect(policy.depth == depth)
  }

  /// Fifty events overflow the pipe.
  @Test(arguments: [(0, 50, 0), (1, 49, 2047), (2048, 49, 0), (5000, 47, 1144)])
  func onlyUnreadEventsAreTakenBack(bytesRead: Int, takenBack: Int, bytesLeft: Int) throws {
    let worker = try Worker(WorkerOptions(index: 0, count: 1, seed: 1, cells: MetricCells(), metrics: EngineMetrics(MetricRegistry())))
    let pipe = try EventPipe(worker: worker)
    let end = try pipe.openProcessEnd().reopened(O_RDONLY | O_NONBLOCK)
    let calls = (0..<50).map { _ in LocalCall(FunctionRequest(payload: [49]), inbox: SupervisorInbox(), worker: nil) { _ in } }
    for call in calls { pipe.append(call, head: UnsafeBufferPointer(start: nil, count: 0)) }
    pipe.flush()
    var buffer = [UInt8](repeating: 0, count: 8192)
    #expect(read(end.number, &buffer, bytesRead) == bytesRead)
    #expect(pipe.takeBack(calls) == takenBack)
    #expect(max(read(end.number, &buffer, 8192), 0) == bytesLeft && pipe.isEmpty && !pipe.isBlocked)
    withExtendedLifetime(end) {}
  }
}
