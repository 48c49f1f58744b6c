import Testing

@testable import Proxy

@Suite("The Keep-Alive field of a response")
struct HTTPKeepAliveTests {
  @Test(
    "the connection is given up before the announced timeout",
    arguments: [
      ("timeout=5", 4000), ("max=100, TIMEOUT=2", 1000), ("timeout=\"3\"", 2000), ("timeout=1", 500), ("timeout=0", 0),
      ("timeout=9, timeout=3", 2000), ("timeout=99999999999999999999999", ((1 << 30) - 1) * 1000), ("max=5", nil), ("timeout=", nil),
      ("timeout=-1", nil), ("timeout=5s", nil),
    ] as [(String, UInt64?)])
  func safeIdleTime(value: String, milliseconds: UInt64?) {
    var head = MessageHead()
    defer { head.deallocate() }
    withBytes(Array("HTTP/1.1 200 OK\r\nKeep-Alive: \(value)\r\n\r\n".utf8)) { p, n in
      #expect(head.parseResponse(p, n, HeadLimits()) == n)
      #expect(head.safeIdleTime(p).map { $0 / 1_000_000 } == milliseconds)
    }
  }
}
