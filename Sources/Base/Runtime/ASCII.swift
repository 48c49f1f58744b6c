// Case-insensitive comparison, trimming and number parsing for bytes that hold ASCII text.

/// Bytes as ASCII letters, where a protocol takes both cases for one.
public enum ASCII {
  @inline(__always)
  @inlinable public static func lowercased(_ byte: UInt8) -> UInt8 {
    byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") ? byte | 0x20 : byte
  }

  @inline(__always)
  @inlinable public static func equalsIgnoringCase(_ left: ArraySlice<UInt8>, _ right: ArraySlice<UInt8>) -> Bool {
    if left.count != right.count { return false }
    return left.withUnsafeBufferPointer { left in right.withUnsafeBufferPointer { $0.isEmpty || equalsIgnoringCase(left, $0.baseAddress!) }
    }
  }

  // SAFETY: the callers have compared the two lengths.
  @inlinable public static func equalsIgnoringCase(_ left: UnsafeBufferPointer<UInt8>, _ right: UnsafePointer<UInt8>) -> Bool {
    for place in 0..<left.count where left[place] != right[place] {
      if lowercased(left[place]) != lowercased(right[place]) { return false }
    }
    return true
  }

  @inline(__always)
  @inlinable public static func equals(_ bytes: ArraySlice<UInt8>, _ text: StaticString) -> Bool {
    bytes.count == text.utf8CodeUnitCount
      && bytes.withUnsafeBufferPointer { bytes in bytes.indices.allSatisfy { bytes[$0] == text.utf8Start[$0] } }
  }

  /// Space, tab and line ends.
  @inlinable public static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || (byte >= 0x09 && byte <= 0x0D) }

  @inlinable public static func trimmed(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var bytes = bytes
    while let first = bytes.first, isBlank(first) { bytes.removeFirst() }
    while let last = bytes.last, isBlank(last) { bytes.removeLast() }
    return bytes
  }

  /// A decimal integer with an optional minus sign, at most 18 digits.
  @inlinable public static func integer(_ text: ArraySlice<UInt8>) -> Int? {
    var digits = text
    let isNegative = digits.first == UInt8(ascii: "-")
    if isNegative { digits.removeFirst() }
    if digits.isEmpty || digits.count > 18 { return nil }
    var value = 0
    for byte in digits {
      guard byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") else { return nil }
      value = value * 10 + Int(byte - UInt8(ascii: "0"))
    }
    return isNegative ? -value : value
  }
}
