// Which log events wait for CloudWatch Logs, which are dropped, and when a group is tried again.
import Runtime
import Testing

@testable import Logs
@testable import Node

struct LogExportBufferTests {
  /// Each counts 100 bytes.
  private func events(_ times: Range<UInt64>) -> [LogEvent] {
    times.map { LogEvent(position: LogPosition(time: $0, serial: $0), stream: "s", message: String(repeating: "x", count: 74)) }
  }

  private func fail(_ name: String, in buffer: inout LogExportBuffer, code: String = "AccessDeniedException") -> Bool {
    let batch: [LogEvent] = buffer.takeBatch(of: name)
    return buffer.failed(name, batch: batch, code: code, at: .zero)
  }

  @Test func aFailingGroupLosesItsNewestEventsBeforeALargerGroupLosesAny() {
    var buffer = LogExportBuffer(bytesMax: 1000)
    buffer.add(["denied": events(0..<4)])
    _ = fail("denied", in: &buffer)
    buffer.add(["allowed": events(0..<9)])
    let (allowed, denied): ([LogEvent], [LogEvent]) = (buffer.takeBatch(of: "allowed"), buffer.takeBatch(of: "denied"))
    #expect(allowed == events(0..<9) && denied == events(0..<1))
    #expect(buffer.dropped == 3 && buffer.isEmpty)
  }

  @Test func amongEqualsTheLargestGroupLoses() {
    var buffer = LogExportBuffer(bytesMax: 1000)
    buffer.add(["loud": events(0..<50)])
    buffer.add(["quiet": events(0..<2)])
    let counts: [Int] = ["loud", "quiet"].map { buffer.takeBatch(of: $0).count }
    #expect(counts == [8, 2])
  }

  @Test func eachGroupHasItsOwnPauseAndRetriesComeLast() {
    var buffer = LogExportBuffer(bytesMax: 1000)
    buffer.add(["denied": events(0..<1), "allowed": events(0..<1)])
    let isNew: [Bool] = [fail("denied", in: &buffer), fail("denied", in: &buffer), fail("denied", in: &buffer, code: "Throttling")]
    #expect(isNew == [true, false, true])
    let times: [MonotonicTime?] = [MonotonicTime.zero + .seconds(3), MonotonicTime.zero + .seconds(4), nil]
    let due: [[String]] = times.map { time in buffer.due(at: time).map { $0.name } }
    #expect(due == [["allowed"], ["allowed", "denied"], ["allowed", "denied"]])
  }
}
