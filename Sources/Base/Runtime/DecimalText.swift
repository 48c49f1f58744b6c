// Unsigned numbers as decimal text, written into memory that somebody has: heads, log lines and limits hold many of them.

public enum DecimalText {
  /// The most bytes that a number takes.
  public static let bytesMax = 20

  /// Writes a number without leading zeros.
  /// - Parameter out: room for its digits.
  /// - Returns: how many there are.
  @inlinable
  public static func write(_ value: UInt64, to out: UnsafeMutablePointer<UInt8>) -> Int {
    if value < 10 {
      out[0] = 0x30 &+ UInt8(truncatingIfNeeded: value)
      return 1
    }
    // 10^19 is the greatest power in 64 bits.
    var (digits, bound) = (1, UInt64(10))
    while value >= bound {
      digits &+= 1
      if digits == bytesMax { break }
      bound &*= 10
    }
    var (rest, at) = (value, digits)
    while at >= 2 {
      at &-= 2
      let hundreds = rest / 100
      let two = UInt32(truncatingIfNeeded: rest &- hundreds &* 100)
      // A tenth of what is below 179.
      let ten = (two &* 103) &>> 10
      out[at] = 0x30 &+ UInt8(truncatingIfNeeded: ten)
      out[at &+ 1] = 0x30 &+ UInt8(truncatingIfNeeded: two &- ten &* 10)
      rest = hundreds
    }
    if at == 1 { out[0] = 0x30 &+ UInt8(truncatingIfNeeded: rest) }
    return digits
  }
}

extension String {
  /// The digits of a number, with leading zeros up to `width`.
  public init(_ number: UInt64, radix: Int = 10, width: Int) {
    let digits: String = String(number, radix: radix)
    self = String(repeating: "0", count: Swift.max(0, width - digits.utf8.count)) + digits
  }
}
