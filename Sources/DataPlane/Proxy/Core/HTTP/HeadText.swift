// A finished HTTP/1 head in an engine buffer, edited in place without allocating.
import Glibc
import Runtime

/// A start line, header lines and the blank line, each ending in CRLF. Callers keep it well-formed.
///
/// SAFETY: `start` has room for `capacity` bytes. Edits that would exceed it are refused. Bytes that are inserted are outside the buffer.
public struct HeadText {
  public let start: UnsafeMutablePointer<UInt8>
  public private(set) var count: Int
  private let capacity: Int

  public init(_ start: UnsafeMutablePointer<UInt8>, count: Int, capacity: Int) {
    (self.start, self.count, self.capacity) = (start, count, capacity)
  }

  /// The offset of the first header line.
  @inline(__always) public var fieldsStart: Int { offset(of: 10, from: 0) &+ 1 }

  /// The position of the target in a request line.
  public var target: Range<Int> { offset(of: 0x20, from: 0) &+ 1..<fieldsStart &- " HTTP/1.1\r\n".utf8.count }

  /// Replaces a range with what `write` produces.
  /// - Parameter write: writes at most `bytesMax` bytes and returns their number.
  /// - Returns: false, with nothing changed, if the buffer is too small.
  @inline(__always) @discardableResult
  public mutating func replace(_ range: Range<Int>, bytesMax: Int, _ write: (UnsafeMutablePointer<UInt8>) -> Int) -> Bool {
    let tail = count &- range.upperBound
    guard range.lowerBound &+ bytesMax &+ tail <= capacity else { return false }
    let out = start + range.lowerBound
    memmove(out + bytesMax, start + range.upperBound, tail)
    let written = write(out)
    if written != bytesMax { memmove(out + written, out + bytesMax, tail) }
    count = range.lowerBound &+ written &+ tail
    return true
  }

  @discardableResult
  public mutating func replace(_ range: Range<Int>, with bytes: ByteView) -> Bool {
    replace(range, bytesMax: bytes.count) { put($0, 0, bytes.start, bytes.count) }
  }

  /// Adds whole header lines before the blank line.
  @inline(__always) @discardableResult
  public mutating func append(lines: ByteView) -> Bool {
    guard count &+ lines.count <= capacity else { return false }
    count = put(start, put(start, count &- 2, lines.start, lines.count), "\r\n")
    return true
  }

  /// Visits each header line, without its CRLF.
  /// - Parameter visit: returns how many bytes to cut from the front of the line: 0 keeps it, and its length removes it.
  @inline(__always)
  public mutating func filterLines(_ visit: (ByteView) -> Int) {
    var read = fieldsStart
    var write = read
    let end = count &- 2
    while read < end {
      let next = offset(of: 10, from: read) &+ 1
      let length = next &- read &- 2
      let cut = visit(ByteView(start + read, length))
      if cut < length {
        if write != read &+ cut { memmove(start + write, start + (read &+ cut), next &- read &- cut) }
        write &+= next &- read &- cut
      }
      read = next
    }
    count = put(start, write, "\r\n")
  }

  /// Visits the name and the trimmed value of each header line.
  public func forEachField(_ visit: (_ name: ByteView, _ value: ByteView) -> Void) {
    var at = fieldsStart
    while at < count &- 2 {
      let next = offset(of: 10, from: at) &+ 1
      let (name, value) = HeadText.split(ByteView(start + at, next &- at &- 2))
      visit(name, value)
      at = next
    }
  }

  /// The name and the trimmed value of a header line without its CRLF.
  public static func split(_ line: ByteView) -> (name: ByteView, value: ByteView) {
    var colon = 0
    while colon < line.count && line.start[colon] != 0x3a { colon &+= 1 }
    var (first, end) = (min(colon &+ 1, line.count), line.count)
    while first < end && (line.start[first] == 0x20 || line.start[first] == 9) { first &+= 1 }
    while end > first && (line.start[end &- 1] == 0x20 || line.start[end &- 1] == 9) { end &-= 1 }
    return (ByteView(line.start, colon), ByteView(line.start + first, end &- first))
  }

  @inline(__always)
  private func offset(of byte: Int32, from: Int) -> Int {
    memchr(start + from, byte, count &- from).map { $0.assumingMemoryBound(to: UInt8.self) - start } ?? count &- 1
  }
}

extension ByteView {
  /// - Parameter lower: in lower case.
  @inline(__always)
  public func hasPrefix(ignoringCase lower: ByteView) -> Bool {
    count >= lower.count && equalsIgnoringCase(start, lower.start, lower.count)
  }

  /// - Parameter lower: in lower case.
  @inline(__always)
  public func equals(ignoringCase lower: StaticString) -> Bool { equalsIgnoringCase(start, count, lower) }
}
