// Slices and searches borrowed bytes without allocating.
import CPCRE2
import Glibc
import Proxy
import Runtime

/// Lets bytes be compared with character literals. A literal is one ASCII character.
@inline(__always) func == (byte: UInt8, character: Unicode.Scalar) -> Bool { UInt32(byte) == character.value }
@inline(__always) func != (byte: UInt8, character: Unicode.Scalar) -> Bool { UInt32(byte) != character.value }
@inline(__always) func ~= (character: Unicode.Scalar, byte: UInt8) -> Bool { UInt32(byte) == character.value }

extension UInt8 {
  var isDigit: Bool { self &- 0x30 < 10 }
  var isLetter: Bool { (self | 0x20) &- 0x61 < 26 }
  var isWordByte: Bool { isDigit || isLetter || self == "_" }
  /// As AWS WAF defines it, with the non-breaking space.
  var isWhiteSpace: Bool { ASCII.isBlank(self) || self == 0xA0 }
  /// Its value as a digit of a radix up to 36, or else 36.
  var digitValue: Int { isDigit ? Int(self &- 0x30) : isLetter ? Int((self | 0x20) &- 0x57) : 36 }
}

// SAFETY: every offset is clamped to the view, and reading outside it gives 0.
extension ByteView {
  init(literal: StaticString) { self.init(literal.utf8Start, literal.utf8CodeUnitCount) }

  static var empty: ByteView { ByteView(literal: "") }

  var buffer: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(start: start, count: count) }

  @inline(__always) subscript(index: Int) -> UInt8 { UInt(bitPattern: index) < UInt(bitPattern: count) ? start[index] : 0 }

  @inline(__always) func upTo(_ end: Int) -> ByteView { ByteView(start, max(0, min(end, count))) }

  @inline(__always) func from(_ offset: Int) -> ByteView {
    let skipped: Int = max(0, min(offset, count))
    return ByteView(start + skipped, count &- skipped)
  }

  func isEqual(to other: ByteView) -> Bool { count == other.count && memcmp(start, other.start, count) == 0 }
  func starts(with other: ByteView) -> Bool { upTo(other.count).isEqual(to: other) }
  func ends(with other: ByteView) -> Bool { from(count - other.count).isEqual(to: other) }
  func has(_ literal: StaticString, at offset: Int) -> Bool { from(offset).hasPrefix(ignoringCase: ByteView(literal: literal)) }
  func isNamed(_ lowercase: ByteView) -> Bool { count == lowercase.count && hasPrefix(ignoringCase: lowercase) }

  func find(_ part: ByteView) -> Int? { tg_find_bytes(start, count, part.start, part.count).map { $0 - UnsafeRawPointer(start) } }
  func find(literal: StaticString) -> Int? { find(ByteView(literal: literal)) }

  /// What comes before and after the first separator. Without one, the second part is nil.
  @inline(__always)
  func cut(at separator: Unicode.Scalar) -> (before: ByteView, after: ByteView?) {
    guard let found = memchr(start, Int32(separator.value), count) else { return (self, nil) }
    let offset: Int = UnsafeRawPointer(found) - UnsafeRawPointer(start)
    return (ByteView(start, offset), from(offset &+ 1))
  }

  /// The parts between separators, without empty ones.
  func parts(_ separator: Unicode.Scalar) -> SeparatedParts { SeparatedParts(rest: self, separator: separator) }

  var trimmedStart: ByteView {
    var first: Int = 0
    while ASCII.isBlank(self[first]) { first &+= 1 }
    return from(first)
  }

  var trimmedEnd: ByteView {
    var end: Int = count
    while ASCII.isBlank(self[end &- 1]) { end &-= 1 }
    return upTo(end)
  }

  var trimmed: ByteView { trimmedStart.trimmedEnd }

  /// Reads as many digits as `digits` allows. Nil if there are too few.
  @inline(__always)
  func number(at offset: Int, radix: Int, digits: ClosedRange<Int>) -> (value: Int, end: Int)? {
    var (value, end): (Int, Int) = (0, offset)
    while end &- offset < digits.upperBound, self[end].digitValue < radix {
      value = (value &* radix &+ self[end].digitValue) & 0xFFFF_FFFF
      end &+= 1
    }
    return end &- offset >= digits.lowerBound ? (value, end) : nil
  }
}

struct SeparatedParts: Sequence, IteratorProtocol {
  var rest: ByteView
  let separator: Unicode.Scalar

  mutating func next() -> ByteView? {
    while rest.count > 0 {
      let (part, after) = rest.cut(at: separator)
      rest = after ?? .empty
      if part.count > 0 { return part }
    }
    return nil
  }
}
