// Writes HTTP/1 head text into a buffer of fixed size, without allocating.
import Glibc
import Runtime

/// Appends to an engine buffer. What does not fit is dropped and sets `isTruncated`.
///
/// SAFETY: `start` has room for `capacity` bytes, and every write is checked against it.
public struct HeadBuilder {
  public let start: UnsafeMutablePointer<UInt8>
  public private(set) var count: Int = 0
  public private(set) var isTruncated: Bool = false
  private let capacity: Int

  @inline(__always)
  public init(_ start: UnsafeMutablePointer<UInt8>, capacity: Int) {
    self.start = start
    self.capacity = capacity
  }

  /// - Parameter write: writes at most `bytesMax` bytes and returns their number.
  @inline(__always)
  public mutating func append(bytesMax: Int, _ write: (UnsafeMutablePointer<UInt8>) -> Int) {
    if bytesMax <= capacity &- count { count &+= write(start + count) } else { isTruncated = true }
  }

  @inline(__always)
  public mutating func append(_ bytes: ByteView) { append(bytesMax: bytes.count) { put($0, 0, bytes.start, bytes.count) } }

  @inline(__always)
  public mutating func append(_ text: StaticString) { append(bytesMax: text.utf8CodeUnitCount) { put($0, 0, text) } }

  @inline(__always)
  public mutating func append(_ byte: UInt8) {
    append(bytesMax: 1) { out in
      out.pointee = byte
      return 1
    }
  }

  public mutating func append(_ bytes: ArraySlice<UInt8>) {
    bytes.withUnsafeBufferPointer { if let start = $0.baseAddress { append(ByteView(start, $0.count)) } }
  }

  /// - Parameter number: not negative.
  @inline(__always)
  public mutating func append(decimal number: Int) { append(bytesMax: 20) { putDecimal($0, 0, number) } }

  /// Appends a header line with its CRLF.
  @inline(__always)
  public mutating func append(name: ByteView, value: ByteView) {
    append(bytesMax: name.count &+ value.count &+ 4) { out in
      put(out, put(out, put(out, put(out, 0, name.start, name.count), ": "), value.start, value.count), "\r\n")
    }
  }
}

extension MessageHead {
  /// Whether text that the gateway has built is exactly one request head that the engine can send.
  // SAFETY: the parser stays within the bytes that it is given.
  public static func isValidRequest(_ head: [UInt8]) -> Bool {
    var (parsed, text) = (MessageHead(), head)
    defer { parsed.deallocate() }
    let limits = HeadLimits(targetBytesMax: 1 << 19, headBytesMax: 1 << 19, fieldsMax: MessageHead.receivedMax)
    return text.withUnsafeMutableBufferPointer { text in
      text.baseAddress.map { parsed.parseRequest($0, text.count, limits) == text.count } ?? false
    }
  }
}
