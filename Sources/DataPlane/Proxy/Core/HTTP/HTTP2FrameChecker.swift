// Checks the frame headers of an HTTP/2 connection before libnghttp2 reads them. libnghttp2 silently ignores frames on streams that it
// no longer knows, and limits header blocks by their number of frames instead of their size.

/// Follows the received bytes from one frame header to the next. It does not allocate.
///
/// SAFETY: `check` reads only `p[0..<n]`.
struct HTTP2FrameChecker {
  /// A connection error. The raw value is its code (RFC 9113 §7).
  enum Violation: UInt32 {
    /// A new stream has a lower id than an earlier one (RFC 9113 §5.1.1).
    case streamOutOfOrder = 1
    /// DATA or HEADERS on a stream that the client has ended or reset (RFC 9113 §5.1).
    case streamClosed = 5
    /// A header block does not end (RFC 9113 §10.5.1).
    case headerBlockTooLarge = 11
  }

  private enum FrameType {
    static let data: UInt8 = 0
    static let headers: UInt8 = 1
    static let reset: UInt8 = 3
    static let continuation: UInt8 = 9
  }

  private static let headerBytes: Int = 9
  private static let prefaceBytes: Int = 24
  /// A CONTINUATION frame counts as at least this many bytes, which also limits the number of empty ones.
  private static let continuationCostMin: Int = 128

  private let isServer: Bool
  /// Payload bytes before the next frame header.
  private var skip: Int
  /// A frame header that is split over two reads.
  private var partial: InlineArray<9, UInt8> = InlineArray(repeating: 0)
  private var partialCount: Int = 0
  private var blockBytes: Int = 0
  /// The highest stream id that the client has used.
  private var highest: UInt32 = 0
  /// Bit `i` stands for stream `highest - 2 * i`: whether the client has opened it, and whether it may still send on it.
  private var opened: UInt64 = 0
  private var sending: UInt64 = 0
  /// Covers all streams that were still sending when they left those 64 bits. Frames on them are left to libnghttp2.
  private var longLived: ClosedRange<UInt32>?

  init(isServer: Bool) {
    self.isServer = isServer
    skip = isServer ? HTTP2FrameChecker.prefaceBytes : 0
  }

  /// Checks the next received bytes. After a violation the connection must be closed.
  /// - Parameter blockBytesMax: the largest header block as it is sent.
  /// - Returns: the first violation, and the number of bytes before its frame.
  mutating func check(_ p: UnsafePointer<UInt8>, _ n: Int, blockBytesMax: Int) -> (violation: Violation, validBytes: Int)? {
    var i = 0
    while n &- i > skip {
      i &+= skip
      skip = 0
      let start = i
      let taken = min(HTTP2FrameChecker.headerBytes &- partialCount, n &- i)
      for k in 0..<taken { partial[partialCount &+ k] = p[i &+ k] }
      i &+= taken
      partialCount &+= taken
      if partialCount < HTTP2FrameChecker.headerBytes { return nil }
      partialCount = 0
      skip = Int(partial[0]) << 16 | Int(partial[1]) << 8 | Int(partial[2])
      let high = UInt32(partial[5] & 0x7f) << 24 | UInt32(partial[6]) << 16
      let stream = high | UInt32(partial[7]) << 8 | UInt32(partial[8])
      if let violation = frame(partial[3], endsStream: partial[4] & 1 != 0, stream, length: skip, blockBytesMax) {
        return (violation, start)
      }
    }
    skip &-= n &- i
    return nil
  }

  private mutating func frame(_ type: UInt8, endsStream: Bool, _ stream: UInt32, length: Int, _ blockBytesMax: Int) -> Violation? {
    if type == FrameType.continuation {
      blockBytes &+= max(length, HTTP2FrameChecker.continuationCostMin)
      return blockBytes > blockBytesMax ? .headerBlockTooLarge : nil
    }
    if type == FrameType.headers { blockBytes = length }
    // libnghttp2 refuses even and idle stream ids itself.
    guard isServer, stream & 1 == 1, type == FrameType.data || type == FrameType.headers || type == FrameType.reset else { return nil }
    if stream > highest {
      if type == FrameType.headers { open(stream, isSending: !endsStream) }
      return nil
    }
    let age = (highest &- stream) / 2
    if age >= 64 && longLived?.contains(stream) == true { return nil }
    let bit: UInt64 = 1 << age  // 0 for older streams
    if type != FrameType.reset && sending & bit == 0 {
      return type == FrameType.headers && opened & bit == 0 ? .streamOutOfOrder : .streamClosed
    }
    if endsStream || type == FrameType.reset { sending &= ~bit }
    return nil
  }

  private mutating func open(_ stream: UInt32, isSending: Bool) {
    let shift = (stream &- highest) / 2
    let leaving = sending & ~(UInt64.max >> shift)
    if leaving != 0 {
      let oldest = highest &- 2 &* UInt32(63 &- leaving.leadingZeroBitCount)
      longLived = (longLived?.lowerBound ?? oldest)...(highest &- 2 &* UInt32(leaving.trailingZeroBitCount))
    }
    opened = opened << shift | 1
    sending = sending << shift | (isSending ? 1 : 0)
    highest = stream
  }
}
