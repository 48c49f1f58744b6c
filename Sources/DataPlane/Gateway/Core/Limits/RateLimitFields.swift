// Owns how clients are told of limits: `RateLimit` and `RateLimit-Policy` as draft-ietf-httpapi-ratelimit-headers-10 has them, and
// `Retry-After` (RFC 9110 §10.2.3). Written into memory of the caller's, since it is done for every request of a limited route.
import APIModel
import Runtime

/// Writes field lines into a buffer of a known size. What does not fit is left out as a whole.
struct RateLimitFields {
  private let start: UnsafeMutablePointer<UInt8>
  private let room: Int
  private(set) var count = 0

  /// - Parameter buffer: outlives this.
  init(_ buffer: UnsafeMutableBufferPointer<UInt8>) {
    start = buffer.baseAddress!
    room = buffer.count
  }

  /// The most bytes that a limit has in `RateLimit` besides its name: `"";r=4294967295;t=18446744073, `.
  static let itemBytesMax = 40
  /// Beyond what limits take: names of fields and line ends, and `Retry-After`.
  static let linesBytesMax = 64

  /// Begins `RateLimit`, or goes on with it.
  // SAFETY: the guard has found room for all that follows it.
  @inline(__always)
  mutating func add(_ name: UnsafeBufferPointer<UInt8>, _ verdict: RateVerdict, isFirst: Bool) {
    guard room - count >= name.count + RateLimitFields.itemBytesMax + 11 else { return }
    var place = start + count
    @inline(__always) func put(_ text: StaticString) {
      place.initialize(from: text.utf8Start, count: text.utf8CodeUnitCount)
      place += text.utf8CodeUnitCount
    }
    if isFirst { put("RateLimit: \"") } else { put(", \"") }
    if let text = name.baseAddress { place.initialize(from: text, count: name.count) }
    place += name.count
    put("\";r=")
    place += DecimalText.write(UInt64(verdict.remaining), to: place)
    put(";t=")
    place += DecimalText.write(RateLimitFields.seconds(verdict.reset), to: place)
    count = place - start
  }

  mutating func endLine() { put("\r\n") }

  /// Writes lines that are there already.
  mutating func add(_ lines: UnsafeBufferPointer<UInt8>) { if let text = lines.baseAddress { put(text, lines.count) } }

  mutating func addRetryAfter(_ verdict: RateVerdict) {
    // No time helps.
    if verdict.retryAfter == .max { return }
    put("Retry-After: ")
    put(decimal: max(RateLimitFields.seconds(verdict.retryAfter), 1))
    put("\r\n")
  }

  /// Whole seconds, rounded up.
  static func seconds(_ nanoseconds: UInt64) -> UInt64 {
    nanoseconds / 1_000_000_000 + (nanoseconds % 1_000_000_000 > 0 ? 1 : 0)
  }

  /// The line that says what the limits of a route are; empty where none is told.
  static func policy(_ limits: [RateLimit]) -> [UInt8] {
    let items = limits.filter(\.tellsClients).map { limit in
      let unit = limit.algorithm == .concurrent ? "qu=\"concurrent-requests\"" : "w=\(limit.windowSeconds)"
      return "\"\(limit.name)\";q=\(limit.quota);\(unit)"
    }
    return items.isEmpty ? [] : Array("RateLimit-Policy: \(items.joined(separator: ", "))\r\n".utf8)
  }

  // SAFETY: nothing is written at or beyond `start + room`.
  @inline(__always)
  private mutating func put(_ text: UnsafePointer<UInt8>, _ n: Int) {
    guard room &- count >= n else { return }
    (start + count).update(from: text, count: n)
    count &+= n
  }

  @inline(__always)
  private mutating func put(_ text: StaticString) { put(text.utf8Start, text.utf8CodeUnitCount) }

  private mutating func put(decimal value: UInt64) {
    guard room &- count >= DecimalText.bytesMax else { return }
    count &+= DecimalText.write(value, to: start + count)
  }
}
