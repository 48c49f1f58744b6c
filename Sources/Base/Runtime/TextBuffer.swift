// Text that is written piece by piece into memory that is kept for the next one: without an allocation, once it has grown.

/// A growing text. What is appended is copied.
///
/// SAFETY: `start` has `capacity` bytes, of which `count` are written; `claim` makes room before anything is, and `deinit` frees them.
public struct TextBuffer: ~Copyable {
  @usableFromInline var memory: UnsafeMutablePointer<UInt8>
  @usableFromInline var written = 0
  @usableFromInline var capacity: Int
  /// Since 1970, of `date`.
  private var second = UInt64.max
  private var date = InlineArray<26, UInt8>(repeating: 0)

  public init(capacity: Int = 1024) {
    self.capacity = capacity
    memory = .allocate(capacity: capacity)
  }

  deinit { memory.deallocate() }

  @inlinable public var start: UnsafeMutablePointer<UInt8> { memory }
  @inlinable public var count: Int { written }

  public var bytes: [UInt8] { Array(UnsafeBufferPointer(start: start, count: count)) }

  public mutating func removeAll() { written = 0 }

  /// Makes room for bytes that the caller writes at once, all of them.
  @inlinable @inline(__always)
  public mutating func claim(_ bytes: Int) -> UnsafeMutablePointer<UInt8> {
    if count &+ bytes > capacity { grow(by: bytes) }
    let place = start + count
    written &+= bytes
    return place
  }

  @inline(never) @usableFromInline
  mutating func grow(by bytes: Int) {
    capacity = max(2 * capacity, count + bytes)
    let larger = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
    larger.update(from: start, count: count)
    start.deallocate()
    memory = larger
  }

  @inlinable public mutating func append(_ byte: UInt8) { claim(1).pointee = byte }

  @inlinable @inline(__always)
  public mutating func append(_ text: StaticString) { append(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)) }

  @inlinable @inline(__always)
  public mutating func append(_ text: UnsafeBufferPointer<UInt8>) {
    if let source = text.baseAddress { claim(text.count).initialize(from: source, count: text.count) }
  }

  @inlinable @inline(__always)
  public mutating func append(_ text: ArraySlice<UInt8>) { text.withUnsafeBufferPointer { append($0) } }

  public mutating func append(_ text: [UInt8]) { text.withUnsafeBufferPointer { append($0) } }

  /// "31/Jan/2026:12:00:00 +0000", made once for all texts of a second.
  public mutating func append(commonLog time: WallTime) {
    let place = claim(CivilTime.commonLogBytes)
    if time.secondsSinceEpoch == second {
      for i in 0..<CivilTime.commonLogBytes { place[i] = date[i] }
      return
    }
    second = time.secondsSinceEpoch
    CivilTime(time).writeCommonLog(to: place)
    for i in 0..<CivilTime.commonLogBytes { date[i] = place[i] }
  }

  public mutating func append(decimal number: UInt64) {
    let place = claim(DecimalText.bytesMax)
    written &-= DecimalText.bytesMax &- DecimalText.write(number, to: place)
  }
}
