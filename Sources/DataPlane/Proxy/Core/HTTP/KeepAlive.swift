// Reads the `timeout` parameter of a response's `Keep-Alive` field (RFC 2068 §19.7.1.1, draft-thomson-hybi-http-timeout §2.1).
import Runtime

extension MessageHead {
  /// How long the connection can safely stay idle, in nanoseconds. That is one second less than the server announces, or half of a
  /// one-second timeout, so that a request does not meet the server's close. Nil if no timeout is announced.
  @inline(never)
  func safeIdleTime(_ p: Bytes) -> UInt64? {
    var seconds: UInt64?
    for k in 0..<count where fields[k].id == FieldID.keepAlive {
      eachToken(p, Int(fields[k].value), Int(fields[k].valueCount)) { token, n in
        guard n > 8, equalsIgnoringCase(token, 8, "timeout=") else { return }
        let quotes = n > 10 && token[8] == 0x22 && token[n &- 1] == 0x22 ? 1 : 0
        var value: UInt64 = 0
        for i in (8 &+ quotes)..<(n &- quotes) {
          if token[i] &- 48 > 9 { return }
          value = min(value &* 10 &+ UInt64(token[i] &- 48), 1 << 30)
        }
        seconds = min(seconds ?? value, value)
      }
    }
    return seconds.map { $0 > 1 ? ($0 &- 1) &* 1_000_000_000 : $0 &* 500_000_000 }
  }
}
