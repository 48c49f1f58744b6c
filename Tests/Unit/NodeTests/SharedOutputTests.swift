// Lines of two writers on one pipe.
import Glibc
import Testing

@testable import Node
@testable import Observability

struct SharedOutputTests {
  @Test func nobodyGetsIntoALongLine() throws {
    var ends: [Int32] = [0, 0]
    try #require(pipe(&ends) == 0)
    defer { for end in ends { close(end) } }
    let (output, one, other) = (SharedOutput(ends[1]), ObjectIdentifier(Int.self), ObjectIdentifier(Bool.self))
    let long = [UInt8](repeating: 0x61, count: LogLine.bytesMax + 9) + [0x0A]
    #expect(output.write(long, by: one) == .taken(LogLine.bytesMax))
    #expect(output.write("b\n".utf8, by: other) == .busy)
    #expect(output.write(long.suffix(10), by: one) == .taken(10))
    #expect(output.write("b\nc".utf8, by: other) == .taken(2))
    #expect(output.write(long, by: one) == .taken(LogLine.bytesMax))
    output.leave(one)
    #expect(output.write("b\n".utf8, by: other) == .taken(2))
  }
}
