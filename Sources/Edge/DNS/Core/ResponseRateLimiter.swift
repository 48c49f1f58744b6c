// Limits UDP responses for each client network, so that queries with a forged source cannot flood a third party.
import Runtime

/// One bucket (GCRA) for each IPv4 /24 and IPv6 /56, in a table of fixed size. Networks whose keyed hashes collide share a bucket.
struct ResponseRateLimiter {
  enum Decision: Equatable {
    case send
    /// Send an empty, truncated response. A real resolver then repeats its query over TCP.
    case truncate
    case drop
  }

  static let bucketCount: Int = 1 << 16
  private static let burstNanoseconds: UInt64 = 1_000_000_000

  private let key: KeyedHash.Key
  private var arrivals: [UInt64] = Array(repeating: 0, count: bucketCount)
  private var truncatesNext: [Bool] = Array(repeating: true, count: bucketCount)

  init(key: KeyedHash.Key) { self.key = key }

  /// - Parameter rate: responses per second, which is also the burst. 0 is no limit.
  mutating func decide(_ client: SocketAddress, rate: Int, now: MonotonicTime) -> Decision {
    guard rate > 0 else { return .send }
    let address: SocketAddress = client.unmapped
    var hash = KeyedHash(key)
    hash.add(address.isIPv4 ? UInt64(address.ipv4 >> 8) | 1 << 63 : address.high >> 8)
    let slot: Int = Int(hash.value() % UInt64(ResponseRateLimiter.bucketCount))
    let arrival: UInt64 = max(arrivals[slot], now.nanoseconds) + ResponseRateLimiter.burstNanoseconds / UInt64(rate)
    if arrival <= now.nanoseconds + ResponseRateLimiter.burstNanoseconds {
      arrivals[slot] = arrival
      return .send
    }
    defer { truncatesNext[slot].toggle() }
    return truncatesNext[slot] ? .truncate : .drop
  }
}
